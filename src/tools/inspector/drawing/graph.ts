import type { Chart, ChartState, ChartTransition } from '../../../../actors/core/inspection/chart.ts';
import { type Detail, eventLines, type Line, plain, rowsOf, shortened, wholeLine } from './text.ts';

/** A transition and its source state. */
export interface SourcedTransition {
  readonly source: string;
  readonly transition: ChartTransition;
}

/** All transitions from one state to a sibling, including the transitions between their descendants. */
export interface Connection {
  readonly from: string;
  readonly to: string;
  readonly lines: readonly Line[];
  readonly transitions: readonly SourcedTransition[];
}

/** Transitions from a state to one of its descendants, which apply whichever descendant is active. */
export interface Shortcut {
  readonly to: string;
  readonly lines: readonly Line[];
  readonly transitions: readonly SourcedTransition[];
}

/** The arrows drawn inside one state. */
export interface Level {
  readonly connections: readonly Connection[];
  readonly shortcuts: readonly Shortcut[];
}

/**
 * Returns the state whose children are drawn. That is the machine itself, or a synthetic parent if the
 * machine has no states, has rows of its own to show, or is the target of a transition.
 */
export function aroundStates(chart: Chart, detail: Detail): ChartState {
  const isBare = chart.states.length > 0 && rowsOf(chart, detail).length === 0;
  return isBare && !chart.states.some((state) => targets(state, chart.id)) ? chart : parentOf(chart);
}

/** Returns the transitions of a state. The default target of a history state is drawn as a transition too. */
export function drawnTransitions({ transitions, defaultTarget }: ChartState): readonly ChartTransition[] {
  if (defaultTarget === undefined) return transitions;
  return [
    ...transitions,
    { trigger: 'event', on: '', label: 'by default', target: defaultTarget, actions: [] },
  ];
}

function targets(state: ChartState, id: string): boolean {
  return (
    drawnTransitions(state).some(({ target }) => target?.includes(id)) ||
    state.states.some((inner) => targets(inner, id))
  );
}

/** Returns a synthetic state that contains only the machine. */
function parentOf(chart: Chart): ChartState {
  const nothing = { entry: [], exit: [], invoke: [], transitions: [] };
  return { id: '', key: '', type: 'compound', ...nothing, states: [chart] };
}

interface LocatedState {
  readonly state: ChartState;
  /** The states from the root down to this state, inclusive. */
  readonly path: readonly ChartState[];
}

/**
 * Groups the transitions of a chart by the state in which they are drawn. In Mermaid and DOT, each level is a
 * separate graph. A
 * transition that crosses state boundaries is drawn between the ancestors that are siblings, and its label
 * names the nested states.
 */
export function levelsOf(chart: Chart, detail: Detail): ReadonlyMap<string, Level> {
  const located = new Map<string, LocatedState>();
  const visit = (state: ChartState, ancestors: readonly ChartState[]) => {
    const path = [...ancestors, state];
    located.set(state.id, { state, path });
    for (const inner of state.states) visit(inner, path);
  };
  visit(chart, []);

  const drafts = new Map<string, Map<string, Draft>>();
  for (const from of located.values()) {
    for (const transition of drawnTransitions(from.state)) {
      for (const id of transition.target ?? []) {
        const to = located.get(id);
        if (to === undefined || id === from.state.id) continue;
        const taken = { source: from.state.id, transition };
        const { level, ...draft } = draftOf(from, to, transition);
        const key = `${draft.from} ${draft.to}`;
        const known = drafts.get(level) ?? new Map<string, Draft>();
        drafts.set(level, known);
        const same = known.get(key) ?? { from: draft.from, to: draft.to, lines: [], transitions: [] };
        known.set(key, same);
        same.lines.push(draft.line);
        same.transitions.push(taken);
      }
    }
  }
  const levels = [...drafts].map(([level, all]) => [level, toLevel([...all.values()], detail)] as const);
  return new Map(levels);
}

interface Draft {
  /** Undefined for a shortcut. */
  readonly from: string | undefined;
  readonly to: string;
  readonly lines: Line[];
  readonly transitions: SourcedTransition[];
}

function draftOf(
  from: LocatedState,
  to: LocatedState,
  transition: ChartTransition,
): { readonly level: string; readonly from: string | undefined; readonly to: string; readonly line: Line } {
  if (to.path.includes(from.state)) {
    const parent = to.path.at(-2)!;
    return { level: parent.id, from: undefined, to: to.state.id, line: wholeLine(transition) };
  }
  let depth = 0;
  // A transition to an ancestor becomes a loop on that ancestor.
  while (depth < to.path.length - 1 && from.path[depth] === to.path[depth]) depth++;
  const [one, other] = [from.path[depth]!, to.path[depth]!];
  const within = from.path.slice(depth + 1);
  const line = [
    ...(within.length === 0 ? [] : [plain(`${within.map(({ key }) => key).join('.')}: `)]),
    ...wholeLine(transition),
    ...(entered(other).includes(to.state) ? [] : [plain(` → ${to.state.key}`)]),
  ];
  return { level: from.path[depth - 1]!.id, from: one.id, to: other.id, line };
}

/** Returns a state and the descendants that are entered with it by default. */
function entered(state: ChartState): ChartState[] {
  const initial = state.states.find(({ id }) => id === state.initial);
  return [state, ...(initial === undefined ? [] : entered(initial))];
}

function toLevel(drafts: readonly Draft[], detail: Detail): Level {
  const lines = ({ lines: whole, transitions }: Draft) => {
    if (detail === 'states') return [];
    return shortened(detail === 'all' ? whole : eventLines(transitions.map(({ transition }) => transition)));
  };
  return {
    connections: drafts.flatMap(({ from, ...draft }) =>
      from === undefined ? [] : [{ from, ...draft, lines: lines({ from, ...draft }) }],
    ),
    shortcuts: drafts.flatMap(({ from, ...draft }) =>
      from === undefined ? [{ ...draft, lines: lines({ from, ...draft }) }] : [],
    ),
  };
}
