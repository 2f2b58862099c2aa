import type { SavedInstance } from '../../data/saved-machine.ts';
import { ATTEMPT_ENDED } from '../../logic/retry/attempt-host.ts';
import type { JoinedReport } from '../../messages/executor-messages.ts';
import type { Input } from '../instance/family.ts';

/** An actor with at most this many children and timers is saved after every macrostep. */
const NARROW_MAX = 32;
/** A save waits this many times as long as the last one took, which bounds the share of saves in the processor time. */
const WAIT_FACTOR = 10;
const WAIT_MS_MAX = 1000;

/**
 * The macrosteps of a wide actor that have not been saved. A save takes time in proportion to the actor's
 * children, so one after each of their results would take quadratic time. The results that arrive together
 * therefore share one save.
 */
export class JoinedMacrosteps {
  /** Is replaced with each save. */
  unsaved: JoinedReport[] = [];
  /** Whether macrosteps may be joined, and for how long. */
  isWide = false;
  waitMs = 0;
  readonly #isEnabled: boolean;
  #lastChild = 0;

  constructor(isEnabled: boolean) {
    this.#isEnabled = isEnabled;
  }

  /**
   * Returns whether an input may be stored ahead of the unsaved macrosteps. Storing the result of an attempt
   * frees its permit.
   */
  mayOvertake(input: Input): boolean {
    return 'event' in input && input.event.type === ATTEMPT_ENDED && input.receiver! <= this.#lastChild;
  }

  /** Returns the macrosteps that a save includes, apart from the last one. */
  noteSave(
    { children = [], timers, lastChild = 0 }: SavedInstance,
    durationMs: number,
  ): readonly JoinedReport[] {
    const { unsaved } = this;
    this.isWide = this.#isEnabled && children.length + timers.length > NARROW_MAX;
    this.waitMs = Math.min(WAIT_FACTOR * durationMs, WAIT_MS_MAX);
    this.#lastChild = lastChild;
    if (unsaved.length > 0) this.unsaved = [];
    return unsaved;
  }
}
