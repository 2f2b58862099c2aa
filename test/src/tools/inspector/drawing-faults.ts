import type { Chart, ChartState } from '../../../../actors/core/inspection/chart.ts';
import type { Arrow, Box, Drawing, Point } from '../../../../src/tools/inspector/drawing/geometry.ts';
import { type Measure, widthOfAll } from '../../../../src/tools/inspector/drawing/text.ts';

/** Parallel lines that are closer than this look like one line. */
const GAP_MIN = 3;

function overlap(one: Box, other: Box): boolean {
  return (
    one.x < other.x + other.width &&
    other.x < one.x + one.width &&
    one.y < other.y + other.height &&
    other.y < one.y + one.height
  );
}

function contains(outer: Box, inner: Box): boolean {
  const { x, y, width, height } = grown(outer, 0.01);
  return (
    inner.x >= x && inner.y >= y && inner.x + inner.width <= x + width && inner.y + inner.height <= y + height
  );
}

function grown({ x, y, width, height }: Box, by: number): Box {
  return { x: x - by, y: y - by, width: width + 2 * by, height: height + 2 * by };
}

function segmentsOf({ points }: Arrow): Box[] {
  return points.slice(1).map((to, index) => {
    const { x, y } = points[index]!;
    return {
      x: Math.min(x, to.x),
      y: Math.min(y, to.y),
      width: Math.abs(x - to.x),
      height: Math.abs(y - to.y),
    };
  });
}

function touches(arrow: Arrow, box: Box): boolean {
  return segmentsOf(arrow).some((segment) => overlap(segment, box));
}

function isOnBorder(point: Point, box: Box): boolean {
  const spot = { ...point, width: 0, height: 0 };
  return contains(grown(box, 1.1), spot) && !contains(grown(box, -1.1), spot);
}

function runTogether(one: Box, other: Box): boolean {
  const x = Math.min(one.x + one.width, other.x + other.width) - Math.max(one.x, other.x);
  const y = Math.min(one.y + one.height, other.y + other.height) - Math.max(one.y, other.y);
  return (x > 1 && y > -GAP_MIN) || (y > 1 && x > -GAP_MIN);
}

function familyOf(state: ChartState): ChartState[] {
  return [state, ...state.states.flatMap(familyOf)];
}

function isAncestor(state: ChartState, id: string | undefined): boolean {
  return state.states.flatMap(familyOf).some((inner) => inner.id === id);
}

function nameOf({ transitions: [first], target }: Arrow): string {
  return `${first === undefined ? 'initial' : `${first.source} ${first.transition.on}`} → ${target}`;
}

/** Describes everything that makes a drawing wrong or hard to read. */
export function faultsOf(chart: Chart, drawing: Drawing, measure: Measure): string[] {
  const { states, arrows, origins, dots } = drawing;
  const faults: string[] = [];
  const check = (isRight: boolean, fault: string) => {
    if (!isRight) faults.push(fault);
  };
  const whole = { x: 0, y: 0, width: drawing.width, height: drawing.height };
  const boxes = new Map(states.map((box) => [box.state.id, box]));
  const notes = [...arrows.flatMap(({ label }) => label ?? []), ...origins];
  const marks = [...notes, ...dots];

  for (const { id, initial, transitions } of familyOf(chart)) {
    check(boxes.has(id) || id === chart.id, `${id} is missing`);
    if (initial !== undefined)
      check(
        arrows.some((arrow) => arrow.target === initial && arrow.transitions.length === 0),
        `${id} has no initial marker`,
      );
    for (const transition of transitions)
      for (const target of transition.target ?? []) {
        const isDrawn = arrows.some(
          (arrow) =>
            arrow.target === target && arrow.transitions.some((one) => one.transition === transition),
        );
        check(isDrawn === (target !== id), `${id} ${transition.on} → ${target} is missing`);
      }
  }

  for (const [index, box] of states.entries()) {
    const { state, x, y, rows } = box;
    const head = { x, y, ...box.head };
    check(contains(whole, box), `${state.id} is outside the drawing`);
    check(
      contains(box, head) && head.width >= Math.max(measure(state.key, 'title'), widthOfAll(rows, measure)),
      `${state.id} is too small for its text`,
    );
    for (const other of states.slice(index + 1))
      check(
        isAncestor(state, other.state.id)
          ? contains(box, other) && !overlap(head, other)
          : !overlap(box, other),
        `${state.id} overlaps ${other.state.id}`,
      );
    for (const mark of marks)
      check(
        !overlap(box, mark) || (state.states.length > 0 && contains(box, mark) && !overlap(head, mark)),
        `a label or marker overlaps ${state.id}`,
      );
    for (const arrow of arrows) {
      const isRelated = isAncestor(state, arrow.target) || isAncestor(state, arrow.transitions[0]?.source);
      check(!touches(arrow, grown(isRelated ? head : box, -1.1)), `${nameOf(arrow)} crosses ${state.id}`);
    }
  }

  for (const note of notes)
    check(note.width >= widthOfAll(note.lines, measure), 'a label is too small for its text');
  for (const [index, mark] of marks.entries()) {
    check(contains(whole, mark), 'a label or marker is outside the drawing');
    check(!marks.slice(index + 1).some((other) => overlap(mark, other)), 'labels or markers overlap');
  }

  for (const [index, arrow] of arrows.entries()) {
    const { points, label, target, transitions } = arrow;
    const name = nameOf(arrow);
    const source = boxes.get(transitions[0]?.source ?? '');
    const starts =
      transitions.length === 0
        ? dots
        : source === undefined || isAncestor(source.state, target)
          ? origins
          : [source];
    const start = starts.find((box) => isOnBorder(points[0]!, box));
    check(start !== undefined, `${name} does not start at its source`);
    check(isOnBorder(points.at(-1)!, boxes.get(target)!), `${name} does not end at its target`);
    check(
      segmentsOf(arrow).every(({ width, height }) => Math.min(width, height) < 0.01),
      `${name} is not orthogonal`,
    );
    check(
      label === undefined || touches(arrow, grown(label, -2)),
      `the label of ${name} is not on its arrow`,
    );
    check(
      !marks.some((mark) => mark !== label && mark !== start && touches(arrow, grown(mark, 1))),
      `${name} crosses a label or marker`,
    );
    for (const other of arrows.slice(index + 1)) {
      const isShared = segmentsOf(arrow).some((one) =>
        segmentsOf(other).some((two) => runTogether(one, two)),
      );
      check(!isShared, `${name} shares a segment with ${nameOf(other)}`);
      if (transitions.length === 0 || other.transitions.length === 0)
        check(
          !segmentsOf(other).some((segment) => touches(arrow, grown(segment, 1))),
          `${name} touches ${nameOf(other)}`,
        );
    }
  }
  return faults;
}
