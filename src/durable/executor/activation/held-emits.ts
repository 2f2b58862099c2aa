import type { Cancel, Clock } from '../../../../actors/core/world.ts';
import type { Report } from '../../messages/executor-messages.ts';
import type { EmitRecorder } from '../instance/emit-recorder.ts';

/**
 * Delays the events that an executor's actors emit between macrosteps, so that a stream of small events does
 * not cost one flush each. An event after a pause is not delayed.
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

  /** Reports the events of a recorder `intervalMs` after the previous release, unless it waits for a receipt. */
  hold(activation: number, recorder: EmitRecorder, intervalMs: number): void {
    this.#recorders.set(activation, recorder);
    if (this.#isDueSoon || recorder.awaitsReceipt) return;
    const waitMs = this.#releasedMs + intervalMs - this.#clock.now();
    if (waitMs > 0) {
      this.#cancelTimer ??= this.#clock.after(waitMs, () => this.#release());
      return;
    }
    this.#isDueSoon = true;
    this.#clock.soon(() => {
      this.#isDueSoon = false;
      this.#release();
    });
  }

  /**
   * Reports the held events ahead of another report, which may reveal what has followed them. A recorder that waits for
   * a receipt keeps its events if that report concerns another actor.
   */
  releaseBefore(report: Report): void {
    if (this.#recorders.size > 0) this.#release('activation' in report ? report.activation : 'all');
  }

  /** Drops all held events, because the shard no longer accepts them. */
  clear(): void {
    this.#recorders.clear();
  }

  /** @param forced The activations whose events do not wait for a receipt. */
  #release(forced?: number | 'all'): void {
    const due = [...this.#recorders].filter(
      ([activation, { awaitsReceipt }]) => !awaitsReceipt || forced === 'all' || forced === activation,
    );
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    for (const [activation] of due) this.#recorders.delete(activation);
    for (const [activation, recorder] of due) {
      const batch = recorder.takeBetweenMacrosteps();
      if (batch === undefined) continue;
      this.#releasedMs = this.#clock.now();
      this.#report({ kind: 'emitted', activation, ...batch });
    }
  }
}
