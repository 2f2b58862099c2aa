import type { ChartState } from '../../../../actors/core/inspection/chart.ts';
import type { SourcedTransition } from './graph.ts';
import type { Line } from './text.ts';

export const TITLE_HEIGHT = 26;
export const PADDING = 12;

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface Box extends Point, Size {}

/** A state with its position and size. */
export interface StateBox extends Box {
  readonly state: ChartState;
  readonly rows: readonly Line[];
  /** The area in the top left corner that holds the name, the tokens and the rows. No arrow crosses it. */
  readonly head: Size;
  /** Whether the parent is a parallel state. */
  readonly isRegion: boolean;
}

/** An arrow label, or a dashed text box from which arrows start. */
export interface Note extends Box {
  readonly lines: readonly Line[];
}

export interface Arrow {
  readonly points: readonly Point[];
  /** The id of the target state. */
  readonly target: string;
  readonly label: Note | undefined;
  /** The transitions that the arrow represents. Empty for the arrow of an initial marker. */
  readonly transitions: readonly SourcedTransition[];
}

/** A chart after layout. */
export interface Drawing extends Size {
  /** Each state precedes its descendants. */
  readonly states: readonly StateBox[];
  readonly arrows: readonly Arrow[];
  /** The boxes from which the transitions of a state to its descendants start. */
  readonly origins: readonly Note[];
  /** The dots of the initial markers. */
  readonly dots: readonly Box[];
}

export const EMPTY: Drawing = { width: 0, height: 0, states: [], arrows: [], origins: [], dots: [] };

export function movedBy(drawing: Drawing, by: Point): Drawing {
  const move = <Placed extends Point>(placed: Placed): Placed => ({
    ...placed,
    x: placed.x + by.x,
    y: placed.y + by.y,
  });
  return {
    ...drawing,
    states: drawing.states.map(move),
    arrows: drawing.arrows.map((arrow) => ({
      ...arrow,
      points: arrow.points.map(move),
      label: arrow.label && move(arrow.label),
    })),
    origins: drawing.origins.map(move),
    dots: drawing.dots.map(move),
  };
}

export function combined({ width, height }: Size, parts: readonly Drawing[]): Drawing {
  return {
    width,
    height,
    states: parts.flatMap(({ states }) => states),
    arrows: parts.flatMap(({ arrows }) => arrows),
    origins: parts.flatMap(({ origins }) => origins),
    dots: parts.flatMap(({ dots }) => dots),
  };
}

/** Returns the largest scale at which `size` fits into `area`. */
export function scaleToFit(size: Size, area: Size): number {
  return Math.min(area.width / size.width, area.height / size.height);
}

/** Returns the bounding box of each segment of a path. */
export function segmentsOf(points: readonly Point[]): Box[] {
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

/** Returns the size of the intersection of two boxes. A negative side is the gap between them. */
export function intersection(one: Box, other: Box): Size {
  return {
    width: Math.min(one.x + one.width, other.x + other.width) - Math.max(one.x, other.x),
    height: Math.min(one.y + one.height, other.y + other.height) - Math.max(one.y, other.y),
  };
}

/** Returns whether a path of horizontal and vertical segments passes through the interior of a box. */
export function crosses(points: readonly Point[], { x, y, width, height }: Box): boolean {
  return points.slice(1).some((to, index) => {
    const from = points[index]!;
    return (
      Math.max(from.x, to.x) > x + 0.5 &&
      Math.min(from.x, to.x) < x + width - 0.5 &&
      Math.max(from.y, to.y) > y + 0.5 &&
      Math.min(from.y, to.y) < y + height - 0.5
    );
  });
}
