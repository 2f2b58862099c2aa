import { type Box, type Drawing, intersection, type Point, segmentsOf } from '../../drawing/geometry.ts';

/** Candidate distances between a label and its arrow. The gap keeps the arrow visible. */
const DISTANCES = [5, 14, 26, 40];

/** Returns the areas of a chart that a label should not cover: the text of states, notes and arrows. */
export function writtenOn({ states, arrows, origins }: Drawing): Box[] {
  return [
    ...states.map(({ x, y, head }) => ({ x, y, ...head })),
    ...origins,
    ...arrows.flatMap(({ points }) => segmentsOf(points)).map(thickened),
    ...arrows.flatMap(({ label }) => label ?? []),
  ];
}

function thickened({ x, y, width, height }: Box): Box {
  return { x: x - 1, y: y - 1, width: width + 2, height: height + 2 };
}

/** Returns the position next to an arrow where a label covers the least. */
export function placeBeside(
  points: readonly Point[],
  { width, height }: { readonly width: number; readonly height: number },
  occupied: readonly Box[],
): Box {
  let best: Box | undefined;
  let leastCost = Number.POSITIVE_INFINITY;
  for (let index = 1; index < points.length; index++) {
    const [a, b] = [points[index - 1]!, points[index]!];
    const [x, y] = [(a.x + b.x) / 2, (a.y + b.y) / 2];
    const isVertical = Math.abs(a.x - b.x) < Math.abs(a.y - b.y);
    for (const distance of DISTANCES) {
      for (const side of [-1, 1]) {
        const centre = isVertical
          ? { x: x + side * (distance + width / 2), y }
          : { x, y: y + side * (distance + height / 2) };
        const box = { x: centre.x - width / 2, y: centre.y - height / 2, width, height };
        const hidden = occupied.reduce((sum, other) => sum + overlap(box, other), 0);
        const cost = hidden + distance - Math.hypot(a.x - b.x, a.y - b.y) / 10;
        if (cost < leastCost) [best, leastCost] = [box, cost];
      }
    }
  }
  return best!;
}

function overlap(one: Box, other: Box): number {
  const { width, height } = intersection(one, other);
  return Math.max(0, width) * Math.max(0, height);
}
