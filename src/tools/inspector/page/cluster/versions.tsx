import { nodeColour } from '../colours.ts';
import { Chip, NodeTable, type TableProps } from './node-table.tsx';

const COLUMNS_MAX = 3;

export function Versions({ nodes }: TableProps) {
  const latest = nodes
    .flatMap(({ versions }) => versions?.keys ?? [])
    .flatMap(({ key, versions }) => versions.map(({ writes }) => ({ key, writes })))
    .sort((one, other) => other.writes - one.writes);
  return (
    <NodeTable
      nodes={nodes}
      title="Replicas"
      legend="The clock [0:2 1:1] covers two writes of server 0 and one of server 1. Versions side by side are concurrent, because neither clock covers the other. A read returns the filled one, whose clock is ahead for the highest server."
      columns={[...new Set(latest.map(({ key }) => key))].slice(0, COLUMNS_MAX).sort()}
      heading={(key) => (
        <span class="clipped" title={key}>
          key {key}
        </span>
      )}
      summary={({ versions, isUp }) => (versions && isUp ? routesText(versions.routes) : '')}
      cell={({ versions }, key) => {
        const found = versions?.keys.find((one) => one.key === key);
        if (found === undefined)
          return versions?.isComplete === false ? <small>no recent version</small> : null;
        return (
          <div class="siblings">
            {found.versions.map(({ text, writer, clock, isVisible }) => (
              <Chip key={clock} colour={nodeColour(String(writer))} isFinal={isVisible} text={text}>
                [{clock}] from {writer}
              </Chip>
            ))}
          </div>
        );
      }}
    />
  );
}

function routesText(routes: readonly (readonly [to: number, next: number])[]): string {
  if (routes.length === 0) return 'no routes';
  return `routes to ${routes.map(([to, next]) => (to === next ? to : `${to} (via ${next})`)).join(', ')}`;
}
