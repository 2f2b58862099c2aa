import type { AnyMachineSnapshot } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import { RECOVERY_MS } from './deployment.ts';
import type { Ledger } from './ledger.ts';
import type { Runs } from './runs.ts';

const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY };

/** The callers that wait for a run or follow it. */
export class Observers {
  readonly #runs: Runs;
  readonly #ledger: Ledger;
  readonly #waits = new Set<{ readonly id: string }>();
  readonly #subscribers = new Set<{ readonly id: string; latest?: AnyMachineSnapshot }>();

  constructor(runs: Runs, ledger: Ledger) {
    this.#runs = runs;
    this.#ledger = ledger;
  }

  awaitOutput(id: string): void {
    this.#wait(id, this.#runs.actor(id).output(FOREVER));
  }

  waitForEnd(id: string): void {
    this.#wait(
      id,
      this.#runs.actor(id).waitFor(({ status }) => status === 'done', FOREVER),
    );
  }

  subscribe(id: string): void {
    const subscriber = { id };
    const end = () => this.#subscribers.delete(subscriber);
    this.#subscribers.add(subscriber);
    this.#runs
      .actor(id)
      .subscribe({ next: (latest) => Object.assign(subscriber, { latest }), error: end, complete: end });
  }

  /** Checks that each caller knows what a settled system has stored. */
  async check(): Promise<void> {
    if (this.#waits.size + this.#subscribers.size === 0) return;
    const ledger = this.#ledger;
    await pause(ledger.clock, RECOVERY_MS);
    const runs = new Map((await this.#runs.settle()).map((run) => [run.id, run]));
    for (const { id } of this.#waits)
      ledger.check(runs.get(id)?.status === 'active', 'a wait ends with its run', id);
    for (const { id, latest } of this.#subscribers) {
      const run = runs.get(id);
      if (run === undefined) continue;
      const seen = latest && outlineOf(latest);
      ledger.check(
        seen === outlineOf(run),
        'a subscriber has the latest snapshot',
        `${id} has ${seen}, not ${outlineOf(run)}`,
      );
    }
  }

  #wait(id: string, result: Promise<unknown>): void {
    const wait = { id };
    this.#waits.add(wait);
    void Promise.allSettled([result]).then(() => this.#waits.delete(wait));
  }
}

function outlineOf({ status, value, context }: Record<'status' | 'value' | 'context', unknown>): string {
  const { state, steps = [] } = Object(context) as { state?: number; steps?: { status: string }[] };
  return JSON.stringify([status, value, state, steps.map((step) => step.status)]);
}
