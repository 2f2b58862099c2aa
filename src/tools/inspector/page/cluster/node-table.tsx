import type { ComponentChildren } from 'preact';
import type { NodeSample } from '../../samples/samples.ts';
import { nodeColour } from '../colours.ts';
import { introduction } from '../state.ts';

export interface ShownNode extends NodeSample {
  readonly node: string;
}

export interface TableProps {
  readonly nodes: readonly ShownNode[];
  /** The moment that is shown. */
  readonly at: number;
}

interface NodeTableProps<Column> {
  readonly nodes: readonly ShownNode[];
  readonly title: string;
  readonly legend: string;
  /** Replaces the legend while there are no columns. */
  readonly empty?: string;
  readonly columns: readonly Column[];
  readonly heading: (column: Column) => ComponentChildren;
  /** Describes a node at the start of its row. */
  readonly summary: (node: ShownNode) => ComponentChildren;
  readonly cell: (node: ShownNode, column: Column) => ComponentChildren;
}

/** A table with a row for each node. */
export function NodeTable<Column>({
  nodes,
  title,
  legend,
  empty = 'Nothing has been written yet.',
  columns,
  heading,
  summary,
  cell,
}: NodeTableProps<Column>) {
  const remains = introduction.value!.world === 'threads' ? 'last sample' : 'on its disk';
  return (
    <>
      <table style={{ '--columns': columns.length }}>
        <thead>
          <tr>
            <th>{title}</th>
            {columns.map((column) => (
              <th key={column}>{heading(column)}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {nodes.map((shown) => (
            <tr
              key={shown.node}
              class={shown.isUp ? '' : 'crashed'}
              style={{ '--c': nodeColour(shown.node) }}
            >
              <th scope="row">
                <b class="badge">{shown.node}</b> {shown.isUp ? null : <i>{remains}: </i>}
                {shown.isDamaged ? 'a damaged record' : summary(shown)}
              </th>
              {columns.map((column) => (
                <td key={column}>{cell(shown, column)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <p class="legend">{columns.length === 0 ? empty : legend}</p>
    </>
  );
}

/** A value in a cell. It is filled once it is final, and outlined until then. */
export function Chip(props: {
  readonly colour: string;
  readonly isFinal: boolean;
  readonly text: string;
  readonly children?: ComponentChildren;
}) {
  return (
    <div class={props.isFinal ? 'chip final' : 'chip'} style={{ '--k': props.colour }}>
      <b class="clipped" title={props.text}>
        {props.text}
      </b>
      <small>{props.children}</small>
    </div>
  );
}
