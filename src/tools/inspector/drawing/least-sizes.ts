import type { Chart, ChartState } from '../../../../actors/core/inspection/chart.ts';
import { EMPTY, type Size } from './geometry.ts';
import { aroundStates } from './graph.ts';
import { DOT, INSET, LAYER_GAP, noteSize } from './layered.ts';
import { around, directionsOf, emptyBox, type LayoutOptions, MARGIN } from './layout.ts';
import { type Link, linksOf } from './links.ts';
import { memoized } from './memoized.ts';
import { type Measure, rowsOf } from './text.ts';

/**
 * Returns a lower bound for each of the chart's directions, without running the engine: every layout in that
 * direction is at least as wide and as tall.
 */
export function leastSizesOf(chart: Chart, options: LayoutOptions): Size[] {
  const { detail, measure } = options;
  const directions = directionsOf(chart);
  const top = aroundStates(chart, detail);
  const links = linksOf(top, detail);
  const open = new Set(links.flatMap(({ crossed }) => crossed));

  // Both functions return one size for each of the directions.
  const sizesOf = (state: ChartState): Size[] => {
    const box = emptyBox(state, rowsOf(state, detail), false, options);
    if (state.states.length === 0) return directions.map(() => box);
    return contentsOf(state).map((content) => {
      if (!open.has(state)) return around(box, { ...EMPTY, ...content });
      // The head may be above the children or beside them, so it adds to neither side for certain.
      return enclosing([box, padded(content, INSET)]);
    });
  };
  const contentsOf = (parent: ChartState): Size[] => {
    const children = parent.states.map((state) => ({ state, sizes: sizesOf(state) }));
    const own = links.filter(({ container }) => container === parent);
    const isUnconnected = own.length === 0 && parent.initial === undefined;
    if (isUnconnected && children.length === 1 && !open.has(parent)) return children[0]!.sizes;
    return directions.map((down, index) => {
      // A state whose border no arrow crosses can run in a different direction than its parent.
      const least = new Map(
        children.map(({ state, sizes }) => [state, open.has(state) ? sizes[index]! : enclosed(sizes)]),
      );
      const side = down ? 'height' : 'width';
      return { ...enclosing([...least.values()]), [side]: longestChain(parent, least, own, side, measure) };
    });
  };
  return contentsOf(top).map((content) => padded(content, MARGIN));
}

/** Returns the length of the longest chain of children and labels that arrows force into separate layers. */
function longestChain(
  parent: ChartState,
  sizes: ReadonlyMap<ChartState, Size>,
  links: readonly Link[],
  side: keyof Size,
  measure: Measure,
): number {
  // With the backward arrows reversed, as the engine receives them, there are no cycles.
  const edges = links.flatMap(({ siblings, isBackward, lines }) => {
    if (siblings === undefined) return [];
    const [earlier, later] = isBackward ? [siblings[1], siblings[0]] : siblings;
    const label = lines.length === 0 ? 0 : noteSize(lines, measure)[side] + LAYER_GAP;
    return [{ earlier, later, length: LAYER_GAP + label }];
  });
  const endOf = memoized((state: ChartState): number => {
    const marker = state.id === parent.initial ? DOT + LAYER_GAP : 0;
    const incoming = edges.filter(({ later }) => later === state);
    const start = Math.max(marker, ...incoming.map(({ earlier, length }) => endOf(earlier) + length));
    return start + sizes.get(state)![side];
  });
  return Math.max(...parent.states.map(endOf));
}

function padded({ width, height }: Size, padding: number): Size {
  return { width: width + 2 * padding, height: height + 2 * padding };
}

/** Returns the smallest size that can contain each of `sizes`. */
function enclosing(sizes: readonly Size[]): Size {
  return {
    width: Math.max(...sizes.map(({ width }) => width)),
    height: Math.max(...sizes.map(({ height }) => height)),
  };
}

/** Returns the largest size that each of `sizes` can contain. */
function enclosed(sizes: readonly Size[]): Size {
  return {
    width: Math.min(...sizes.map(({ width }) => width)),
    height: Math.min(...sizes.map(({ height }) => height)),
  };
}
