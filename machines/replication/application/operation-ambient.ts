import type { Ambient } from '../../../actors/platform/ambient.ts';
import { RandomStream } from '../../../actors/support/random-stream.ts';

/** What the log says about all operations of a slot. Deferred operations store it. */
export interface SlotOrigin {
  readonly slot: number;
  /** The leader's date and seed. The entries of 0.6.0 and earlier releases have neither. */
  readonly stamp: { readonly timeMs: number; readonly seed: string } | undefined;
  /** See `ApplicationState.restoreFloor`. */
  readonly restoreFloor: number;
}

/** The clocks and random values of one application's current operation. They depend on no other application. */
export class OperationAmbient implements Ambient {
  readonly #application: string;
  #slot = 0;
  #stamp: SlotOrigin['stamp'];
  /** The number of the application's earlier operations in the slot. */
  #earlier = 0;
  #random: RandomStream | undefined;

  constructor(application: string) {
    this.#application = application;
  }

  /** Moves on to the next operation, whose slot must have a stamp. */
  next({ slot, stamp }: SlotOrigin): this {
    this.#earlier = slot === this.#slot ? this.#earlier + 1 : 0;
    this.#slot = slot;
    this.#stamp = stamp;
    this.#random = undefined;
    return this;
  }

  timeMs(): number {
    return this.#stamp!.timeMs;
  }

  monotonicMs(): number {
    return this.timeMs();
  }

  get random(): RandomStream {
    this.#random ??= new RandomStream(`${this.#stamp!.seed} ${this.#application} ${this.#earlier}`);
    return this.#random;
  }
}
