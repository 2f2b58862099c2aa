import type { Chart, ChartState } from '../../../../actors/core/inspection/chart.ts';
import {
  combined,
  type Drawing,
  EMPTY,
  movedBy,
  PADDING,
  type Size,
  type StateBox,
  TITLE_HEIGHT,
} from './geometry.ts';
import { aroundStates } from './graph.ts';
import { layered } from './layered.ts';
import { linksOf } from './links.ts';
import { type Detail, LINE_HEIGHT, type Line, type Measure, printable, rowsOf, widthOfAll } from './text.ts';

export interface LayoutOptions {
  readonly measure: Measure;
  readonly detail: Detail;
  /** The number of tokens to leave room for next to the name of a state. Defaults to 2. */
  readonly tokens?: number;
}

const TOKEN_WIDTH = 16;
const TOKENS_MAX = 7;
const MARGIN = 4;
const REGION_GAP = 10;

/**
 * Returns layouts of a chart in different proportions, for {@link bestFit} to choose from. A state whose
 * border no arrow crosses is laid out separately, so that it can run in a different direction than its parent.
 * A user's machine has only one layout, which runs downwards, so that it looks the same in every view and window.
 */
export async function layoutsOf(chart: Chart, options: LayoutOptions): Promise<Drawing[]> {
  const { measure, detail } = options;
  // Labels are wider than they are high, so most machines are more compact downwards.
  const directions = chart.isHosted ? [true] : [true, false];
  const top = aroundStates(chart, detail);
  const links = linksOf(top, detail);
  const open = new Set(links.flatMap(({ crossed }) => crossed));
  const regions = new Set(regionsIn(top));
  const boxOf = (state: ChartState) => emptyBox(state, rowsOf(state, detail), regions.has(state), options);
  const membersOf = (state: ChartState): ChartState[] =>
    state.states.flatMap((child) => [child, ...(open.has(child) ? membersOf(child) : [])]);

  const contentsOf = async (parent: ChartState): Promise<Drawing[]> => {
    const members = membersOf(parent);
    const own = links.filter(
      ({ container }) => container === parent || (open.has(container) && members.includes(container)),
    );
    const inner = new Map<ChartState, Drawing[]>();
    for (const state of members.filter((member) => !open.has(member))) {
      const contents = state.states.length === 0 ? [EMPTY] : await contentsOf(state);
      inner.set(
        state,
        contents.map((content) => around(boxOf(state), content)),
      );
    }
    const isUnconnected = own.length === 0 && parent.initial === undefined;
    if (isUnconnected && inner.size === 1) return [...inner.values()][0]!;
    // Try only two combinations: the widest layout of each child, and the tallest.
    const hasChoice = [...inner.values()].some(({ length }) => length > 1);
    const found: Drawing[] = [];
    for (const index of hasChoice ? [0, -1] : [0]) {
      const closed = new Map([...inner].map(([state, drawings]) => [state, drawings.at(index)!]));
      for (const down of directions)
        found.push(
          isUnconnected
            ? shelves([...closed.values()], down ? 1.2 : 4)
            : await layered({ parent, closed, links: own, boxOf, measure }, down),
        );
    }
    return withoutDominated(found);
  };
  return (await contentsOf(top)).map((content) => ({
    ...movedBy(content, { x: MARGIN, y: MARGIN }),
    width: content.width + 2 * MARGIN,
    height: content.height + 2 * MARGIN,
  }));
}

/** Returns the layout that can be shown at the largest scale in `area`. */
export function bestFit(layouts: readonly Drawing[], area: Size): Drawing {
  const scaleOf = ({ width, height }: Size) => Math.min(area.width / width, area.height / height);
  return layouts.reduce((one, other) => (scaleOf(other) > scaleOf(one) ? other : one));
}

function regionsIn(state: ChartState): ChartState[] {
  return [...(state.type === 'parallel' ? state.states : []), ...state.states.flatMap(regionsIn)];
}

function emptyBox(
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
function around(own: StateBox, content: Drawing): Drawing {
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
