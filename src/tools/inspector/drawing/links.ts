import type { ChartState } from '../../../../actors/core/inspection/chart.ts';
import { drawnTransitions, type SourcedTransition } from './graph.ts';
import { type Detail, eventLines, type Line, textOf, wholeLine, wrapped } from './text.ts';

/** An arrow before layout. */
export interface Link {
  readonly source: ChartState;
  readonly target: ChartState;
  /** Whether the target is a descendant of the source. */
  readonly isInward: boolean;
  /** The innermost state that contains the whole arrow, including the borders at which it ends. */
  readonly container: ChartState;
  /** The states inside the container whose borders the arrow crosses or reaches from the inside. */
  readonly crossed: readonly ChartState[];
  /** The children of the container that the arrow leaves and enters. Undefined if one end contains the other. */
  readonly siblings: readonly [ChartState, ChartState] | undefined;
  /** Whether the arrow runs against the order of the states. */
  readonly isBackward: boolean;
  readonly lines: readonly Line[];
  readonly transitions: SourcedTransition[];
}

/**
 * Returns an arrow for each target of each transition, except self-transitions, which are rows of their
 * state. Transitions share an arrow only if they have the same source, target and label.
 * @param top A state that no transition targets.
 */
export function linksOf(top: ChartState, detail: Detail): Link[] {
  const paths = new Map<string, readonly ChartState[]>();
  const visit = (state: ChartState, ancestors: readonly ChartState[]) => {
    const path = [...ancestors, state];
    paths.set(state.id, path);
    for (const inner of state.states) visit(inner, path);
  };
  visit(top, []);

  const links = new Map<string, Draft>();
  for (const from of paths.values()) {
    const source = from.at(-1)!;
    for (const transition of drawnTransitions(source)) {
      const lines =
        detail === 'states'
          ? []
          : detail === 'events'
            ? eventLines([transition])
            : wrapped(wholeLine(transition));
      for (const id of transition.target ?? []) {
        const to = paths.get(id);
        if (to === undefined || to === from) continue;
        const key = JSON.stringify([source.id, id, lines.map(textOf)]);
        if (!links.has(key)) links.set(key, { ...between(from, to), lines, transitions: [] });
        links.get(key)!.transitions.push({ source: source.id, transition });
      }
    }
  }
  const drafts = [...links.values()];
  const order = [...paths.values()].flatMap((path) => inReadingOrder(path.at(-1)!, drafts));
  return drafts.map(({ siblings, ...link }) => ({
    ...link,
    siblings,
    isBackward: siblings !== undefined && order.indexOf(siblings[0]) > order.indexOf(siblings[1]),
  }));
}

type Draft = Omit<Link, 'isBackward'>;

function between(
  from: readonly ChartState[],
  to: readonly ChartState[],
): Omit<Draft, 'lines' | 'transitions'> {
  const [source, target] = [from.at(-1)!, to.at(-1)!];
  const depth = to.slice(0, -1).findLastIndex((state) => from.includes(state));
  const crossed = [...from.slice(depth + 1, -1), ...to.slice(depth + 1, -1)];
  const isInward = to.includes(source);
  const siblings =
    isInward || from.includes(target) ? undefined : ([from[depth + 1]!, to[depth + 1]!] as const);
  return { source, target, isInward, container: to[depth]!, crossed, siblings };
}

/** Sorts the children of a state so that the chart reads from the initial state onwards. */
function inReadingOrder({ states, initial }: ChartState, drafts: readonly Draft[]): ChartState[] {
  const seen = new Set<ChartState>();
  const order: ChartState[] = [];
  const visit = (state: ChartState) => {
    if (seen.has(state)) return;
    seen.add(state);
    const targets = new Set(drafts.flatMap(({ siblings }) => (siblings?.[0] === state ? [siblings[1]] : [])));
    for (const next of states) if (targets.has(next)) visit(next);
    order.unshift(state);
  };
  for (const state of [...states.filter(({ id }) => id === initial), ...states]) visit(state);
  return order;
}
