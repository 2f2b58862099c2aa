import type { Chart, ChartState } from '../../../../actors/core/inspection/chart.ts';
import type { Engine } from './engine.ts';
import {
  combined,
  type Drawing,
  EMPTY,
  movedBy,
  PADDING,
  type Size,
  type StateBox,
  scaleToFit,
  TITLE_HEIGHT,
} from './geometry.ts';
import { aroundStates } from './graph.ts';
import { layered } from './layered.ts';
import { linksOf } from './links.ts';
import { memoized } from './memoized.ts';
import { type Detail, LINE_HEIGHT, type Line, type Measure, printable, rowsOf, widthOfAll } from './text.ts';

export interface LayoutOptions {
  readonly engine: Engine;
  readonly measure: Measure;
  readonly detail: Detail;
  /** The number of tokens to leave room for next to the name of a state. Defaults to 2. */
  readonly tokens?: number;
  /** Whether to leave less room around the bends of arrows. Defaults to false. */
  readonly isTight?: boolean;
}

const TOKEN_WIDTH = 16;
const TOKENS_MAX = 7;
export const MARGIN = 4;
const REGION_GAP = 10;

/**
 * Returns layouts of a chart in different proportions, for {@link bestFit} to choose from. A state whose
 * border no arrow crosses is laid out separately, so that it can run in a different direction than its parent.
 * A user's machine has only one layout, which runs downwards, so that it looks the same in every view and window.
 */
export async function layoutsOf(chart: Chart, options: LayoutOptions): Promise<Drawing[]> {
  return inAllDirections(chart, lazyLayoutsOf(chart, options));
}

/** Returns the layouts whose outermost level runs downwards, or those where it runs rightwards. */
type LayOut = (down: boolean) => Promise<Drawing[]>;

async function inAllDirections(chart: Chart, layOut: LayOut): Promise<Drawing[]> {
  const found: Drawing[] = [];
  for (const down of directionsOf(chart)) found.push(...(await layOut(down)));
  return withoutDominated(found);
}

/** Like {@link layoutsOf}, but lays out each direction only when the caller first asks for it. */
export function lazyLayoutsOf(chart: Chart, options: LayoutOptions): LayOut {
  const { engine, measure, detail, isTight = false } = options;
  const top = aroundStates(chart, detail);
  const links = linksOf(top, detail);
  const open = new Set(links.flatMap(({ crossed }) => crossed));
  const regions = new Set(regionsIn(top));
  const boxOf = (state: ChartState) => emptyBox(state, rowsOf(state, detail), regions.has(state), options);
  const membersOf = (state: ChartState): ChartState[] =>
    state.states.flatMap((child) => [child, ...(open.has(child) ? membersOf(child) : [])]);

  const framed = (state: ChartState, contents: readonly Drawing[]) =>
    contents.map((content) => around(boxOf(state), content));
  const drawingsOf = memoized(async (state: ChartState) =>
    framed(state, await inAllDirections(chart, (down) => contentsOf(state, down))),
  );
  const contentsOf = async (parent: ChartState, down: boolean): Promise<Drawing[]> => {
    if (parent.states.length === 0) return [EMPTY];
    const members = membersOf(parent);
    const own = links.filter(
      ({ container }) => container === parent || (open.has(container) && members.includes(container)),
    );
    const isUnconnected = own.length === 0 && parent.initial === undefined;
    if (isUnconnected && members.length === 1)
      return framed(members[0]!, await contentsOf(members[0]!, down));
    const inner = new Map<ChartState, Drawing[]>();
    for (const state of members.filter((member) => !open.has(member)))
      inner.set(state, await drawingsOf(state));
    // Try only two combinations: the widest layout of each child, and the tallest.
    const hasChoice = [...inner.values()].some(({ length }) => length > 1);
    const found: Drawing[] = [];
    for (const index of hasChoice ? [0, -1] : [0]) {
      const closed = new Map([...inner].map(([state, drawings]) => [state, drawings.at(index)!]));
      found.push(
        isUnconnected
          ? shelves([...closed.values()], down ? 1.2 : 4)
          : await layered({ parent, closed, links: own, boxOf, measure, engine, isTight }, down),
      );
    }
    return withoutDominated(found);
  };
  return memoized(async (down: boolean) => (await contentsOf(top, down)).map(withMargin));
}

function withMargin(content: Drawing): Drawing {
  return {
    ...movedBy(content, { x: MARGIN, y: MARGIN }),
    width: content.width + 2 * MARGIN,
    height: content.height + 2 * MARGIN,
  };
}

/** Returns the layout that can be shown at the largest scale in `area`. */
export function bestFit(layouts: readonly Drawing[], area: Size): Drawing {
  return layouts.reduce((one, other) => (scaleToFit(other, area) > scaleToFit(one, area) ? other : one));
}

/** Returns the directions in which a chart is laid out: true for downwards, and false for rightwards. */
export function directionsOf(chart: Chart): boolean[] {
  // Labels are wider than they are high, so most machines are more compact downwards.
  return chart.isHosted ? [true] : [true, false];
}

function regionsIn(state: ChartState): ChartState[] {
  return [...(state.type === 'parallel' ? state.states : []), ...state.states.flatMap(regionsIn)];
}

/** Returns the box of a state without its children. */
export function emptyBox(
  state: ChartState,
  rows: readonly Line[],
  isRegion: boolean,
  { measure, tokens = 2 }: LayoutOptions,
): StateBox {
  const title =
    measure(printable(state.key), 'title') +
    (tokens === 0 ? 0 : 8 + Math.min(tokens, TOKENS_MAX) * TOKEN_WIDTH);
  const head = {
    width: Math.ceil(Math.max(title, widthOfAll(rows, measure))) + 2 * PADDING,
    height: TITLE_HEIGHT + rows.length * LINE_HEIGHT + (rows.length > 0 ? 6 : 0),
  };
  return { state, rows, head, isRegion, x: 0, y: 0, ...head };
}

/** Draws a state around its content. */
export function around(own: StateBox, content: Drawing): Drawing {
  const width = Math.max(own.width, content.width + 2 * PADDING);
  const height = own.height + (content === EMPTY ? 0 : 6 + content.height + PADDING);
  const box = { ...own, width, height, head: { width, height: own.height } };
  return combined(box, [
    { ...EMPTY, states: [box] },
    movedBy(content, { x: (width - content.width) / 2, y: own.height + 6 }),
  ]);
}

/** Packs parallel regions into rows, aiming for a width-to-height ratio of `aspect`. */
function shelves(regions: readonly Drawing[], aspect: number): Drawing {
  const area = regions.reduce((sum, { width, height }) => sum + width * height, 0);
  const widthMax = Math.max(Math.sqrt(area * aspect), ...regions.map(({ width }) => width));
  const drawings: Drawing[] = [];
  let [x, y, height, width] = [0, 0, 0, 0];
  for (const region of regions) {
    if (x > 0 && x + region.width > widthMax) [x, y, height] = [0, y + height + REGION_GAP, 0];
    drawings.push(movedBy(region, { x, y }));
    x += region.width + REGION_GAP;
    height = Math.max(height, region.height);
    width = Math.max(width, x - REGION_GAP);
  }
  return combined({ width, height: y + height }, drawings);
}

/** Removes every layout that is at least as wide and as tall as another, and sorts the rest widest first. */
function withoutDominated(layouts: readonly Drawing[]): Drawing[] {
  const kept: Drawing[] = [];
  for (const layout of layouts.toSorted((one, other) => one.width - other.width || one.height - other.height))
    if (kept.length === 0 || layout.height < kept[0]!.height) kept.unshift(layout);
  return kept;
}
