import type { Chart, ChartState, ChartTransition } from '../../../../actors/core/inspection/chart.ts';
import { type Candidate, candidatesOf } from './candidates.ts';
import type { Drawing } from './geometry.ts';
import type { SourcedTransition } from './graph.ts';
import type { LayoutOptions } from './layout.ts';
import { memoized } from './memoized.ts';
import { eventLines, textOf } from './text.ts';

/** An arrow that stands for more events names only the first ones. */
const EVENTS_MAX = 2;

/**
 * Lays out a chart without what happens inside its states. All transitions between two states share an arrow, which names their events.
 * @param folded The ids of the states to show as one box. Their arrows stand for those of all nested states.
 */
export function outlinesOf(
  chart: Chart,
  options: Omit<LayoutOptions, 'detail'>,
  folded: readonly string[] = outermostIds(chart),
): Candidate[] {
  const shownIds = new Map<string, string>();
  for (const state of within(chart))
    if (folded.includes(state.id) && !shownIds.has(state.id))
      for (const { id } of within(state)) shownIds.set(id, state.id);
  const originals = new Map<ChartTransition, SourcedTransition[]>();
  const arrowsFrom = (sources: readonly ChartState[]): ChartTransition[] => {
    const byTarget = new Map<string, SourcedTransition[]>();
    for (const { id: source, transitions } of sources)
      for (const transition of transitions)
        for (const target of transition.target?.map((id) => shownIds.get(id) ?? id) ?? [])
          byTarget.set(target, [...(byTarget.get(target) ?? []), { source, transition }]);
    byTarget.delete(sources[0]!.id);
    return Array.from(byTarget, ([target, all]) => {
      const arrow: ChartTransition = {
        trigger: 'event',
        on: '',
        label: labelOf(all),
        target: [target],
        actions: [],
      };
      originals.set(arrow, all);
      return arrow;
    });
  };
  const outline = (state: ChartState): ChartState =>
    folded.includes(state.id)
      ? { ...state, invoke: [], states: [], transitions: arrowsFrom(within(state)) }
      : { ...state, invoke: [], states: state.states.map(outline), transitions: arrowsFrom([state]) };
  // The page resets its zoom when it receives a different object.
  const withOriginals = memoized(
    (drawing: Drawing): Drawing => ({
      ...drawing,
      arrows: drawing.arrows.map((arrow) => ({
        ...arrow,
        transitions: arrow.transitions.flatMap((one) => originals.get(one.transition) ?? one),
      })),
    }),
  );
  return candidatesOf(outline(withoutStart(chart)), { ...options, detail: 'events', isTight: true }).map(
    ({ leastSize, layOut }) => ({
      leastSize,
      layOut: async () => (await layOut()).map(withOriginals),
    }),
  );
}

/** Omits the state `starting` in which a role chooses, from its journal, where to begin. No actor is ever seen in it. It stays if it alone leads to a state. */
function withoutStart(chart: Chart): Chart {
  const { initial, ...rest } = chart;
  const start = chart.states.find(({ id, key }) => id === initial && key === 'starting');
  const isPassed = start?.transitions.some(
    ({ trigger, guard }) => trigger === 'always' && guard === undefined,
  );
  const targets = within(chart)
    .filter((state) => state !== start)
    .flatMap(({ transitions }) => transitions.flatMap(({ target = [] }) => target));
  const isUnreached = (state: ChartState): boolean =>
    state !== start && state.states.length === 0 && !targets.includes(state.id);
  const isNeeded = targets.includes(initial ?? '') || chart.states.some(isUnreached);
  return isPassed && !isNeeded && !chart.isHosted
    ? { ...rest, states: chart.states.filter((state) => state !== start) }
    : chart;
}

/** A transition without an event and a guard is best known by what it does. */
function namesOf(transition: ChartTransition): string[] {
  const { trigger, guard, actions } = transition;
  return trigger === 'always' && guard === undefined && actions.length > 0
    ? [`/ ${actions.at(-1)}`]
    : eventLines([transition]).map(textOf);
}

function labelOf(transitions: readonly SourcedTransition[]): string {
  const events = [...new Set(transitions.flatMap(({ transition }) => namesOf(transition)))];
  return [...events.slice(0, EVENTS_MAX), ...(events.length > EVENTS_MAX ? ['…'] : [])].join(', ');
}

/** Returns the outermost states among which a machine moves. */
export function outermostIds(chart: Chart): string[] {
  return outermostIn(chart).map(({ id }) => id);
}

function outermostIn({ type, states }: ChartState): readonly ChartState[] {
  return type === 'parallel' || states.length === 1 ? states.flatMap(outermostIn) : states;
}

export function within(state: ChartState): ChartState[] {
  return [state, ...state.states.flatMap(within)];
}
