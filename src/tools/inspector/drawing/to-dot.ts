import type { Chart, ChartState } from '../../../../actors/core/inspection/chart.ts';
import { aroundStates, levelsOf } from './graph.ts';
import { type Detail, type Line, plain, rowsOf, textOf } from './text.ts';

/** Renders a chart in the DOT language of Graphviz. */
export function toDot(chart: Chart, detail: Detail): string {
  const top = aroundStates(chart, detail);
  const levels = levelsOf(top, detail);
  const arrows: string[] = [];
  /**
   * Graphviz edges must end at a node, so an edge to a compound state targets a leaf and is clipped at the
   * cluster.
   */
  const nodeOf = (state: ChartState): string =>
    state.states[0] === undefined ? state.id : nodeOf(state.states[0]);
  const inner = (state: ChartState): string[] => {
    const { connections = [], shortcuts = [] } = levels.get(state.id) ?? {};
    const stateOf = (id: string) => state.states.find((one) => one.id === id)!;
    const cluster = (one: ChartState) => (one.states.length > 0 ? quoted(`cluster ${one.id}`) : undefined);
    const connect = (from: string, to: ChartState, tail: string | undefined, lines: readonly Line[]) => {
      const attributes = { label: textOfLines(lines), ltail: tail, lhead: cluster(to) };
      arrows.push(`${quoted(from)} -> ${quoted(nodeOf(to))}${attributesOf(attributes)}`);
    };
    for (const { from, to, lines } of connections)
      connect(nodeOf(stateOf(from)), stateOf(to), cluster(stateOf(from)), lines);
    for (const { to, lines } of shortcuts) connect(`any ${to}`, stateOf(to), undefined, lines);
    return [
      ...state.states.flatMap((one) => {
        const label = textOfLines([[plain(one.key)], ...rowsOf(one, detail)]);
        if (one.states.length === 0) {
          const peripheries = one.type === 'final' ? '2' : undefined;
          return [`${quoted(one.id)}${attributesOf({ label, peripheries })}`];
        }
        return [
          `subgraph ${cluster(one)} {`,
          `  label=${label}`,
          ...inner(one).map((line) => `  ${line}`),
          '}',
        ];
      }),
      ...shortcuts.map(
        ({ to }) => `${quoted(`any ${to}`)}${attributesOf({ label: '"any"', style: 'dashed' })}`,
      ),
    ];
  };
  const content = inner(top);
  const all = ['compound=true', 'node [shape=box, style=rounded]', ...content, ...arrows];
  return `digraph ${quoted(chart.id)} {\n${all.map((line) => `  ${line}`).join('\n')}\n}\n`;
}

function attributesOf(attributes: Readonly<Record<string, string | undefined>>): string {
  const given = Object.entries(attributes).flatMap(([name, value]) =>
    value === undefined || value === '""' ? [] : [`${name}=${value}`],
  );
  return given.length === 0 ? '' : ` [${given.join(', ')}]`;
}

function textOfLines(lines: readonly Line[]): string {
  return quoted(lines.map(textOf).join('\n'));
}

function quoted(text: string): string {
  return `"${text.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}
