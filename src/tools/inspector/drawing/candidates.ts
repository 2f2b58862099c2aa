import type { Chart } from '../../../../actors/core/inspection/chart.ts';
import { type Drawing, type Size, scaleToFit } from './geometry.ts';
import { bestFit, directionsOf, type LayoutOptions, lazyLayoutsOf } from './layout.ts';
import { leastSizesOf } from './least-sizes.ts';

/** The layouts of a chart in one direction, which are computed on demand. */
export interface Candidate {
  /** Each of the layouts is at least this wide and this tall. */
  readonly leastSize: Size;
  /** Returns the layouts. Only the first call runs the engine. */
  readonly layOut: () => Promise<Drawing[]>;
}

export function candidatesOf(chart: Chart, options: LayoutOptions): Candidate[] {
  const leastSizes = leastSizesOf(chart, options);
  const layOut = lazyLayoutsOf(chart, options);
  return directionsOf(chart).map((down, index) => ({
    leastSize: leastSizes[index]!,
    layOut: () => layOut(down),
  }));
}

/**
 * Returns the layout that can be shown at the largest scale in `area`, or undefined if none reaches `scaleMin`.
 * The engine is slow, so this skips each candidate whose least size already shows that it cannot win.
 */
export async function largestIn(
  area: Size,
  candidates: readonly Candidate[],
  scaleMin: number,
): Promise<Drawing | undefined> {
  const scaleMaxOf = ({ leastSize }: Candidate) => scaleToFit(leastSize, area);
  let best: Drawing | undefined;
  let scaleToReach = scaleMin;
  for (const candidate of candidates.toSorted((one, other) => scaleMaxOf(other) - scaleMaxOf(one))) {
    if (scaleMaxOf(candidate) < scaleToReach) break;
    const drawing = bestFit(await candidate.layOut(), area);
    const scale = scaleToFit(drawing, area);
    if (scale < scaleToReach) continue;
    best = drawing;
    scaleToReach = scale;
  }
  return best;
}
