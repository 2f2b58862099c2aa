import {
  type Arrow,
  type Drawing,
  type Note,
  PADDING,
  type Point,
  type StateBox,
  TITLE_HEIGHT,
} from './geometry.ts';
import { LINE_HEIGHT, type Line, printable } from './text.ts';

/** Creates an SVG element in the caller's representation, such as a Preact node or a markup string. */
export type MakeElement<Element> = (
  name: string,
  attributes: Readonly<Record<string, string | number | undefined>>,
  ...children: readonly (Element | string)[]
) => Element;

/** The distance from the baseline of the text to the bottom of its line. */
const DESCENT = 4.5;
const BEND = 7;

/**
 * Returns the SVG content of a chart: the shapes (boxes and arrows), and the arrow labels, which are drawn on
 * top.
 */
export function draw<Element>(
  { states, arrows, origins, dots }: Drawing,
  make: MakeElement<Element>,
): { readonly shapes: Element[]; readonly labels: Element[] } {
  const head = make('path', { d: 'M0,.6 7.4,4 0,7.4z', class: 'head' });
  const marker = {
    id: 'arrow',
    viewBox: '0 0 8 8',
    refX: 7,
    refY: 4,
    markerUnits: 'userSpaceOnUse',
    markerWidth: 8,
    markerHeight: 8,
    orient: 'auto',
  };
  const shapes = [
    make('defs', {}, make('marker', marker, head)),
    ...states.map((box) => drawState(box, make)),
    ...arrows.map(({ points }, index) =>
      make('path', {
        d: pathThrough(points),
        class: 'wire',
        'marker-end': 'url(#arrow)',
        'data-arrow': index,
      }),
    ),
    ...dots.map(({ x, y, width }) =>
      make('circle', { cx: x + width / 2, cy: y + width / 2, r: width / 2, class: 'head' }),
    ),
  ];
  const labels = [
    ...arrows.flatMap(({ label }, index) =>
      label === undefined ? [] : [drawNote(label, 'label', index, make)],
    ),
    ...origins.map((origin) => drawNote(origin, 'origin', undefined, make)),
  ];
  return { shapes, labels };
}

function drawState<Element>(box: StateBox, make: MakeElement<Element>): Element {
  const { x, y, width, height, state, rows, head, isRegion } = box;
  const kind = state.states.length > 0 ? 'compound' : 'atomic';
  const children = [
    make('rect', {
      x,
      y,
      width,
      height,
      rx: kind === 'compound' ? 9 : 7,
      class: 'box',
      'stroke-dasharray': isRegion ? '6 3' : undefined,
    }),
    ...(state.type === 'final'
      ? [make('rect', { x: x + 3, y: y + 3, width: width - 6, height: height - 6, rx: 5, class: 'inner' })]
      : []),
    make('text', { x: x + PADDING, y: y + 17.5, class: 'title' }, printable(state.key)),
    ...(rows.length > 0
      ? [
          make('path', {
            d: `M${x},${y + TITLE_HEIGHT}h${kind === 'atomic' ? width : head.width}`,
            class: 'rule',
          }),
        ]
      : []),
    ...drawLines(rows, x + PADDING, y + TITLE_HEIGHT + 3, make),
  ];
  const description = state.description === undefined ? [] : [make('title', {}, state.description)];
  return make('g', { class: `state ${kind}`, 'data-state': state.id }, ...description, ...children);
}

function drawNote<Element>(
  note: Note,
  kind: string,
  arrow: number | undefined,
  make: MakeElement<Element>,
): Element {
  const { x, y, width, height, lines } = note;
  return make(
    'g',
    { class: kind, 'data-arrow': arrow },
    make('rect', { x, y, width, height, rx: 6 }),
    ...drawLines(lines, x + 6, y + 2, make),
  );
}

function drawLines<Element>(
  lines: readonly Line[],
  x: number,
  top: number,
  make: MakeElement<Element>,
): Element[] {
  return lines.map((line, index) => {
    const y = top + (index + 1) * LINE_HEIGHT - DESCENT;
    return make('text', { x, y }, ...line.map(({ text, kind }) => make('tspan', { class: kind }, text)));
  });
}

/** Returns the SVG path data of a polyline with rounded corners. */
export function pathThrough(points: Arrow['points']): string {
  const corners = points.slice(1, -1).map((corner, index) => {
    const [before, after] = [points[index]!, points[index + 2]!];
    const bend = Math.min(BEND, distance(before, corner) / 2, distance(corner, after) / 2);
    const [enter, leave] = [towards(corner, before, bend), towards(corner, after, bend)];
    return `L${enter.x},${enter.y}Q${corner.x},${corner.y} ${leave.x},${leave.y}`;
  });
  const [first, last] = [points[0]!, points.at(-1)!];
  return `M${first.x},${first.y}${corners.join('')}L${last.x},${last.y}`;
}

function distance(one: Point, other: Point): number {
  return Math.hypot(one.x - other.x, one.y - other.y);
}

function towards(from: Point, to: Point, length: number): Point {
  const share = length / (distance(from, to) || 1);
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}
