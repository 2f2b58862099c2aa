import type { Cancel, Clock } from '../../../../actors/core/world.ts';
import type { Report } from '../../messages/executor-messages.ts';
import type { EmitRecorder } from '../instance/emit-recorder.ts';

/**
 * Delays the events that an executor's actors emit between steps, so that a stream of small events does not cost one
 * flush each. An event after a pause is not delayed.
 */
export class HeldEmits {
  readonly #clock: Clock;
  readonly #report: (report: Report) => void;
  /** By activation number. */
  readonly #recorders = new Map<number, EmitRecorder>();
  #releasedMs = Number.NEGATIVE_INFINITY;
  #cancelTimer: Cancel | undefined;
  #isDueSoon = false;

  constructor(clock: Clock, report: (report: Report) => void) {
    this.#clock = clock;
    this.#report = report;
  }

  /** Reports the events of a recorder `intervalMs` after the previous release, at the latest. */
  hold(activation: number, recorder: EmitRecorder, intervalMs: number): void {
    this.#recorders.set(activation, recorder);
    if (this.#isDueSoon) return;
    const waitMs = this.#releasedMs + intervalMs - this.#clock.now();
    if (waitMs > 0) {
      this.#cancelTimer ??= this.#clock.after(waitMs, () => this.release());
      return;
    }
    this.#isDueSoon = true;
    this.#clock.soon(() => {
      this.#isDueSoon = false;
      this.release();
    });
  }

  /** Reports all held events. Call it before any other report, which may reveal what has followed them. */
  release(): void {
    if (this.#recorders.size === 0) return;
    const recorders = [...this.#recorders];
    this.#recorders.clear();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#releasedMs = this.#clock.now();
    for (const [activation, recorder] of recorders)
      this.#report({ kind: 'emitted', activation, ...recorder.takeBetweenSteps()! });
  }
}
