import type { Chart, ChartState, ChartTransition } from '../../../../actors/core/inspection/chart.ts';
import { type Candidate, candidatesOf } from './candidates.ts';
import type { Drawing } from './geometry.ts';
import type { SourcedTransition } from './graph.ts';
import type { LayoutOptions } from './layout.ts';
import { memoized } from './memoized.ts';

/** Lays out only the outermost states among which a machine moves. Their arrows stand for those of all nested states. */
export function outlinesOf(chart: Chart, options: Omit<LayoutOptions, 'detail'>): Candidate[] {
  const folded = new Set(outermostIn(chart));
  const shownIds = new Map([...folded].flatMap((state) => within(state).map(({ id }) => [id, state.id])));
  const shown = (id: string): string => shownIds.get(id) ?? id;
  const originals = new Map<ChartTransition, SourcedTransition>();
  const transitionsOf = ({ id: source, transitions }: ChartState): ChartTransition[] =>
    transitions.map((transition) => {
      const copy = { ...transition, target: transition.target?.map(shown) ?? [] };
      originals.set(copy, { source, transition });
      return copy;
    });
  const outline = (state: ChartState): ChartState =>
    folded.has(state)
      ? { ...state, states: [], transitions: within(state).flatMap(transitionsOf) }
      : { ...state, states: state.states.map(outline), transitions: transitionsOf(state) };
  // The page resets its zoom when it receives a different object.
  const withOriginals = memoized(
    (drawing: Drawing): Drawing => ({
      ...drawing,
      arrows: drawing.arrows.map((arrow) => ({
        ...arrow,
        transitions: arrow.transitions.map((one) => originals.get(one.transition) ?? one),
      })),
    }),
  );
  return candidatesOf(outline(chart), { ...options, detail: 'states' }).map(({ leastSize, layOut }) => ({
    leastSize,
    layOut: async () => (await layOut()).map(withOriginals),
  }));
}

function outermostIn({ type, states }: ChartState): readonly ChartState[] {
  return type === 'parallel' || states.length === 1 ? states.flatMap(outermostIn) : states;
}

function within(state: ChartState): ChartState[] {
  return [state, ...state.states.flatMap(within)];
}
