import type { Chart, ChartState } from '../../../../actors/core/inspection/chart.ts';
import { aroundStates, type Level, levelsOf } from './graph.ts';
import { type Detail, type Line, plain, rowsOf, textOf } from './text.ts';

/** Renders a chart as a Mermaid state diagram. */
export function toMermaid(chart: Chart, detail: Detail): string {
  const top = aroundStates(chart, detail);
  const levels = levelsOf(top, detail);
  const ids = new Map<string, string>();
  const idOf = (name: string) => {
    if (!ids.has(name)) ids.set(name, `s${ids.size}`);
    return ids.get(name)!;
  };
  const inner = (state: ChartState): string[] => {
    const { connections, shortcuts }: Level = levels.get(state.id) ?? { connections: [], shortcuts: [] };
    return [
      ...state.states.flatMap((one, index) => [
        ...(state.type === 'parallel' && state !== top && index > 0 ? ['--'] : []),
        `state "${textOfLines([[plain(one.key)], ...rowsOf(one, detail)])}" as ${idOf(one.id)}${one.states.length > 0 ? ' {' : ''}`,
        ...(one.states.length > 0 ? [...inner(one).map((line) => `  ${line}`), '}'] : []),
        ...(one.id === state.initial ? [`[*] --> ${idOf(one.id)}`] : []),
        ...(one.type === 'final' ? [`${idOf(one.id)} --> [*]`] : []),
      ]),
      ...connections.map(({ from, to, lines }) => arrow(idOf(from), idOf(to), lines)),
      ...shortcuts.flatMap(({ to, lines }) => {
        const any = idOf(`any ${to}`);
        return [`state "any" as ${any}`, arrow(any, idOf(to), lines)];
      }),
    ];
  };
  return `${['stateDiagram-v2', ...inner(top).map((line) => `  ${line}`)].join('\n')}\n`;
}

function arrow(from: string, to: string, lines: readonly Line[]): string {
  return `${from} --> ${to}${lines.length > 0 ? `: ${textOfLines(lines)}` : ''}`;
}

function textOfLines(lines: readonly Line[]): string {
  return lines.map((line) => escaped(textOf(line))).join('<br/>');
}

/** Escapes Mermaid's special characters and the keyword `end`. */
function escaped(text: string): string {
  return text
    .replace(/[^\w .,()[\]→↻/-]/gu, (sign) => `#${sign.codePointAt(0)};`)
    .replace(/\bend\b/g, '#101;nd');
}
