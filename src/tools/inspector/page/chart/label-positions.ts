import {
  type Arrow,
  type Box,
  crosses,
  type Drawing,
  intersection,
  PADDING,
  type Point,
  type Size,
  type StateBox,
  segmentsOf,
} from '../../drawing/geometry.ts';
import { type Measure, widthOfAll } from '../../drawing/text.ts';

/** The distance between a label and its arrow. It keeps the arrowhead visible, and leaves no room for another arrow. */
const GAP = 6;
/**
 * A label is often wider than the space between two neighbouring states. Beside a horizontal segment, it can then
 * move this far, to clear their boxes.
 */
const GAP_MAX = 24;
/** A label is tried at this many points of each segment of its arrow. The number is odd to include the middle. */
const ANCHORS = 11;
/** The minimum distance between a stem and the rounded corners of its label. */
const CORNER = 6;
/**
 * The cost of each square pixel that a label hides. The reader can follow a line that passes behind a label, but
 * cannot guess hidden text.
 */
const COSTS = { margin: 0.2, wire: 1, highlightedWire: 10, text: 10 } as const;
/** The cost of each pixel between a label and its arrow. A label rather hides a few lines than moves away. */
const GAP_COST = 50;
/** The cost of another arrow between a label and its own, which makes the label misleading. */
const CROSSING_COST = 10_000;
/** Among equally free positions, this small cost for each pixel selects the one nearest to the arrow's middle. */
const OFF_CENTRE_COST = 0.05;

export interface Label extends Size {
  readonly arrow: Arrow;
}

export interface Placement extends Box {
  /** The line from the arrow to the label, which identifies the arrow where several pass the label. */
  readonly stem: readonly [Point, Point];
}

interface Obstacle extends Box {
  readonly cost: number;
  /** The arrow to which a line belongs. */
  readonly arrow?: Arrow;
}

/** Places each label directly beside its arrow, where it hides the least and, if possible, is inside `view`. */
export function placeLabels<Given extends Label>(
  labels: readonly Given[],
  drawing: Drawing,
  view: Box,
  measure: Measure,
): (Given & Placement)[] {
  if (labels.length === 0) return [];
  const obstacles = obstaclesIn(drawing, new Set(labels.map(({ arrow }) => arrow)), measure);
  return labels.map((label) => {
    const placement = cheapestPlacement(label, obstacles, view);
    obstacles.push({ ...grown(placement, 1), cost: COSTS.text });
    return { ...label, ...placement };
  });
}

function obstaclesIn(
  { states, arrows, origins, dots }: Drawing,
  highlighted: ReadonlySet<Arrow>,
  measure: Measure,
): Obstacle[] {
  const texts = [
    ...states.map((box) => writtenPartOf(box, measure)),
    ...origins,
    ...dots,
    ...arrows.flatMap(({ label }) => label ?? []),
  ];
  const wires = arrows.flatMap((arrow) => {
    const cost = highlighted.has(arrow) ? COSTS.highlightedWire : COSTS.wire;
    const arrowhead = grown({ ...arrow.points.at(-1)!, width: 0, height: 0 }, GAP);
    const lines = segmentsOf(arrow.points).map((segment) => grown(segment, 2));
    return [{ ...arrowhead, cost }, ...lines.map((box) => ({ ...box, cost, arrow }))];
  });
  // A label that touches a state would seem to belong to that state.
  const margins = texts.map((box) => ({ ...grown(box, 4), cost: COSTS.margin }));
  return [...texts.map((box) => ({ ...box, cost: COSTS.text })), ...margins, ...wires];
}

function writtenPartOf({ x, y, head, state, rows }: StateBox, measure: Measure): Box {
  const canHoldTokens = state.states.length === 0 || state.type === 'parallel';
  if (canHoldTokens) return { x, y, ...head };
  const width = PADDING + Math.max(measure(state.key, 'title'), widthOfAll(rows, measure));
  return { x, y, width, height: head.height };
}

function cheapestPlacement(label: Label, obstacles: readonly Obstacle[], view: Box): Placement {
  const { points } = label.arrow;
  const start = points[0]!;
  const end = points.at(-1)!;
  const middle = { x: (start.x + end.x) / 2, y: (start.y + end.y) / 2 };
  const rated = segmentsOf(points).flatMap((segment) => {
    // A running chart places its labels after every change, so distant obstacles are left out early.
    const reach = grown(segment, GAP_MAX + Math.max(label.width, label.height));
    const near = obstacles.filter((obstacle) => overlap(reach, obstacle) > 0);
    const otherLines = near.filter(({ arrow }) => arrow !== undefined && arrow !== label.arrow);
    return placementsAlong(segment, label).map((placement) => {
      const { x, y, width, height } = placement;
      const hidden = near.reduce((sum, obstacle) => sum + overlap(placement, obstacle) * obstacle.cost, 0);
      const clipped = width * height - overlap(placement, view);
      const offCentre = Math.hypot(x + width / 2 - middle.x, y + height / 2 - middle.y);
      const [from, to] = placement.stem;
      const crossings = otherLines.filter((line) => crosses(placement.stem, line)).length;
      const gap = Math.hypot(to.x - from.x, to.y - from.y);
      const remoteness = gap * GAP_COST + crossings * CROSSING_COST + offCentre * OFF_CENTRE_COST;
      return { placement, cost: hidden + clipped * COSTS.text + remoteness };
    });
  });
  return rated.reduce((best, other) => (other.cost < best.cost ? other : best)).placement;
}

function placementsAlong(segment: Box, size: Size): Placement[] {
  const anchors = Array.from({ length: ANCHORS }, (_, index) => (index + 1) / (ANCHORS + 1)).map((share) => ({
    x: segment.x + share * segment.width,
    y: segment.y + share * segment.height,
  }));
  if (segment.width < segment.height) return anchors.flatMap((anchor) => leftAndRightOf(anchor, size));
  const gaps = [GAP, (GAP + GAP_MAX) / 2, GAP_MAX];
  return anchors.flatMap((anchor) => gaps.flatMap((gap) => aboveAndBelow(anchor, size, gap)));
}

function leftAndRightOf(anchor: Point, { width, height }: Size): Placement[] {
  const left = { x: anchor.x - GAP, y: anchor.y };
  const right = { x: anchor.x + GAP, y: anchor.y };
  const y = anchor.y - height / 2;
  return [
    { x: right.x, y, width, height, stem: [anchor, right] },
    { x: left.x - width, y, width, height, stem: [anchor, left] },
  ];
}

function aboveAndBelow(anchor: Point, { width, height }: Size, gap: number): Placement[] {
  const above = { x: anchor.x, y: anchor.y - gap };
  const below = { x: anchor.x, y: anchor.y + gap };
  return [width / 2, CORNER, width - CORNER].flatMap((offset): Placement[] => [
    { x: anchor.x - offset, y: above.y - height, width, height, stem: [anchor, above] },
    { x: anchor.x - offset, y: below.y, width, height, stem: [anchor, below] },
  ]);
}

function grown({ x, y, width, height }: Box, by: number): Box {
  return { x: x - by, y: y - by, width: width + 2 * by, height: height + 2 * by };
}

function overlap(one: Box, other: Box): number {
  const { width, height } = intersection(one, other);
  return Math.max(0, width) * Math.max(0, height);
}
