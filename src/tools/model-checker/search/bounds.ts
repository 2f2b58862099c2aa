import { COUNTS, type Counts, NO_COUNTS } from '../world-state.ts';

/** Limits on the events that the model checker explores. */
export interface Bounds {
  /** The maximum number of times that the clock advances until a timer has an effect. */
  readonly timers: number;
  /** The maximum number of node crashes, each followed by a restart. */
  readonly crashes: number;
  /** The maximum number of times that a link loses its oldest frame, or all its frames. */
  readonly cuts: number;
  /** The maximum number of frames and requests that arrive out of order or twice. If undefined, links are ordered. */
  readonly reorders: number | undefined;
  /** The maximum number of times that a turn waits, so that one more frame or timer shares it. Defaults to 1. */
  readonly batches: number;
  /**
   * The maximum number of times that a flush is still in progress when other events occur. Defaults to 1.
   *
   * If the protocol has a `model`, the checker also lets one node's response overtake another node's
   * response. Each overtaken response counts towards this bound.
   */
  readonly overlaps: number;
  /** The maximum number of times that a client repeats a request, also after a lost response. Defaults to 1. */
  readonly retries: number;
  /**
   * The maximum number of deviations ("surprises") from the default schedule. If undefined, there is no
   * default schedule and any event may come next.
   */
  readonly surprises: number | undefined;
}

/** The runs that one search explores. */
export interface Space extends Bounds {
  /**
   * In basic runs, each input has its own turn and flush, draws are constant, clients lose and repeat nothing, and a
   * crashed node restarts immediately. They are far fewer, and show most bugs.
   */
  readonly isBasic: boolean;
  /** Whether the clocks of the nodes advance independently. */
  readonly hasOwnClocks: boolean;
}

/** For each bound, the number of states in which it excluded events. */
export type LeftOut = { -readonly [Bound in keyof Counts]: number };

/** Applies the bounds of one search, and counts the states in which they exclude events. */
export class Limits {
  readonly leftOut: LeftOut = { ...NO_COUNTS };
  readonly space: Space;
  readonly #counted: { [Bound in keyof Counts]?: Counts } = {};

  constructor(space: Space) {
    this.space = space;
  }

  /** Returns whether one more event of this kind may follow a state. */
  allows(bound: keyof Counts, state: Counts): boolean {
    const max = this.space[bound];
    if (max === undefined) return false;
    if (state[bound] < max) return true;
    if (this.#counted[bound] !== state) this.leftOut[bound] += 1;
    this.#counted[bound] = state;
    return false;
  }

  contains(state: Counts): boolean {
    return COUNTS.every((bound) => state[bound] <= (this.space[bound] ?? 0));
  }
}
