import type { Clock } from '../../../../actors/core/world.ts';
import { isLastResult } from '../../api/retry/attempt.ts';
import { ATTEMPT_ENDED } from '../../api/retry/attempt-host.ts';
import type { Totals } from '../../messages/measurements.ts';
import type { ActorKey } from '../../messages/operations.ts';
import type { Input } from '../instance/family.ts';
import type { Instance } from '../instance/instance.ts';

export interface MonitorHost {
  readonly clock: Pick<Clock, 'now'>;
  readonly timeMs: () => number;
  readonly totals: Totals;
}

/** Measures the steps of an activation. */
export class StepMonitor {
  readonly #machine: string;
  readonly #host: MonitorHost;
  /** When the current step began or resumed. Undefined between steps. */
  #sinceMs: number | undefined;
  /** How long the current step ran before it was suspended. */
  #spentMs = 0;

  constructor([machine]: ActorKey, host: MonitorHost) {
    this.#machine = machine;
    this.#host = host;
  }

  begin(delivery: Input | { readonly input: unknown }, instance: Instance | undefined): void {
    const dueMs = 'timer' in delivery ? instance?.dueMsOf(delivery.timer) : undefined;
    if (dueMs !== undefined)
      this.#host.totals.observe('lateness', this.#machine, Math.max(0, this.#host.timeMs() - dueMs));
    this.#spentMs = 0;
    this.resume();
  }

  suspend(): void {
    this.#spentMs = this.#host.clock.now() - this.#sinceMs!;
  }

  resume(): void {
    this.#sinceMs = this.#host.clock.now();
  }

  /** Discards a step whose event had no receiver. */
  cancel(): void {
    this.#sinceMs = undefined;
  }

  end(): void {
    if (this.#sinceMs === undefined) return;
    this.#host.totals.observe(
      'processing',
      this.#machine,
      this.#spentMs + this.#host.clock.now() - this.#sinceMs,
    );
    this.#sinceMs = undefined;
  }

  noteArrived(input: Input): void {
    if ('event' in input && input.event.type === ATTEMPT_ENDED && !isLastResult(input.event))
      this.#host.totals.increment('attempt', this.#machine);
  }
}
