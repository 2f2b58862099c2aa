import { introduction } from '../state.ts';
import { NodeTable, type TableProps } from './node-table.tsx';

/** Shows the table that the definition of a user's protocol describes. */
export function OwnTable({ nodes }: TableProps) {
  return (
    <NodeTable
      nodes={nodes}
      title={introduction.value!.view.tableTitle!}
      legend=""
      empty=""
      columns={[...new Set(nodes.flatMap(({ table }) => table?.cells.map(([column]) => column) ?? []))]}
      heading={(column) => column}
      summary={({ table }) => table?.summary}
      cell={({ table }, column) => {
        const text = table?.cells.find(([name]) => name === column)?.[1];
        return (
          <div class="clipped" title={text}>
            {text}
          </div>
        );
      }}
    />
  );
}
