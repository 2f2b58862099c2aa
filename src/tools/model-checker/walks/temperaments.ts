import type { Random } from '../../../../actors/core/world.ts';
import { drawMagnitude, pick } from '../../simulation/pick.ts';
import { type CellOf, changeCellOf, diskCellOf } from './cells.ts';

/** The settings of one walk. A weight is relative to that of a frame that was just sent. */
export interface Mood {
  /** The maximum number of events. */
  readonly length: number;
  /** The number of seeds among which each event chooses for its draws. With fewer, more steps are memoized. */
  readonly seeds: number;
  /** Multiplies the weight of a crash for each earlier one. */
  readonly nextCrash: number;
  /** The weights of a node's next timer, of a request, and of a node's crash. */
  readonly timer: number;
  readonly request: number;
  readonly crash: number;
  /** Multiplies the weight of a frame for each newer one of its type on its link. */
  readonly stale: number;
  /** Multiplies the weight of a frame for each event since it was sent. */
  readonly decay: number;
  /** Multiplies the weight of the events that have seldom changed a node, such as heartbeats. */
  readonly routine: number;
  /** The probabilities that a delivery leaves a duplicate, and that an event has one of its `Variations`. */
  readonly duplicate: number;
  readonly variation: number;
  /** The mean number of events in a phase, during which the same links are slow. */
  readonly phase: number;
  /** The probabilities that a phase slows down a node, and a type of event. */
  readonly slowNode: number;
  readonly slowType: number;
}

/** A family of walks. */
export interface Temperament {
  /** Its share of the work, relative to the others. */
  readonly share: number;
  /** Its share if no timer runs in the initial state. Such a protocol has no leader whose failure it must detect. */
  readonly shareWithoutTimers?: number;
  /** The fraction of its walks that continue from a rare cell. */
  readonly branches: number;
  readonly cellOf: CellOf;
  draw(random: Random): Mood;
}

/** Draws from a range with the given probability, and otherwise returns 0. */
function drawSometimes(random: Random, probability: number, min: number, max: number): number {
  return random.next() < probability ? drawMagnitude(random, min, max) : 0;
}

/** Lets a protocol make progress between its timeouts, for bugs that need several elections or view changes. */
const patient: Temperament = {
  share: 0.55,
  shareWithoutTimers: 0.08,
  branches: 0.9,
  cellOf: diskCellOf,
  draw: (random) => ({
    length: drawMagnitude(random, 20, 60),
    seeds: pick(random, [1, 1, 2]),
    nextCrash: 0.5,
    timer: drawMagnitude(random, 0.005, 0.025),
    request: drawMagnitude(random, 0.4, 2),
    crash: drawSometimes(random, 0.2, 0.001, 0.005),
    stale: drawMagnitude(random, 0.01, 0.06),
    decay: drawMagnitude(random, 0.92, 0.965),
    routine: 0.04,
    duplicate: 0,
    variation: 0,
    phase: drawMagnitude(random, 10, 40),
    slowNode: drawMagnitude(random, 0.15, 0.5),
    slowType: 0.02,
  }),
};

/**
 * Reorders the messages of concurrent requests, with at most one other kind of event. Each kind has its own family, because
 * states after a crash or a timeout would otherwise crowd out the rest.
 */
function racing(share: number, drawOthers: (random: Random) => Partial<Mood>): Temperament {
  return {
    share,
    branches: 0.8,
    cellOf: (state, before) => diskCellOf(state) + changeCellOf(state, before),
    draw: (random) => ({
      length: drawMagnitude(random, 5, 22),
      seeds: 1,
      nextCrash: 0.03,
      timer: 0,
      request: drawMagnitude(random, 0.8, 5),
      crash: 0,
      stale: 1,
      decay: drawMagnitude(random, 0.65, 1),
      routine: 0.02,
      duplicate: 0,
      variation: 0,
      phase: drawMagnitude(random, 3, 20),
      slowNode: 0,
      slowType: 0.1,
      ...drawOthers(random),
    }),
  };
}

/** Mixes a few timeouts and crashes into the start of a run. Most steps are then memoized. */
const brief: Temperament = {
  share: 0.09,
  branches: 0,
  cellOf: changeCellOf,
  draw: (random) => ({
    length: drawMagnitude(random, 8, 17),
    seeds: 1,
    nextCrash: 0.1,
    timer: drawMagnitude(random, 0.1, 0.7),
    request: drawMagnitude(random, 0.01, 1),
    crash: drawSometimes(random, 0.6, 0.01, 0.04),
    stale: drawMagnitude(random, 0.2, 1),
    decay: drawMagnitude(random, 0.8, 1),
    routine: 0.05,
    duplicate: drawSometimes(random, 0.1, 0.05, 0.3),
    variation: 0,
    phase: Number.POSITIVE_INFINITY,
    slowNode: 0,
    slowType: 0.05,
  }),
};

/** Takes long walks with widely varying weights, and uses every kind of fault. */
const erratic: Temperament = {
  share: 0.05,
  branches: 0.3,
  cellOf: diskCellOf,
  draw: (random) => ({
    length: drawMagnitude(random, 30, 120),
    seeds: pick(random, [1, 1, 2, 1000]),
    nextCrash: 0.7,
    timer: drawMagnitude(random, 0.02, 0.3),
    request: drawMagnitude(random, 0.005, 1),
    crash: drawSometimes(random, 0.7, 0.005, 0.03),
    stale: drawMagnitude(random, 0.02, 1),
    decay: drawMagnitude(random, 0.75, 1),
    routine: drawMagnitude(random, 0.05, 1),
    duplicate: drawSometimes(random, 0.4, 0.03, 0.4),
    variation: drawSometimes(random, 0.3, 0.01, 0.1),
    phase: drawMagnitude(random, 4, 40),
    slowNode: drawMagnitude(random, 0.01, 0.3),
    slowType: drawMagnitude(random, 0.01, 0.2),
  }),
};

export const TEMPERAMENTS: readonly Temperament[] = [
  patient,
  racing(0.15, () => ({})),
  racing(0.24, (random) => ({ crash: drawMagnitude(random, 0.015, 0.08) })),
  racing(0.09, (random) => ({ timer: drawMagnitude(random, 0.02, 0.3) })),
  brief,
  erratic,
];
