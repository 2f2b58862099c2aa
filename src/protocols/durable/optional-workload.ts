import { type Clock, pause, type Random } from '../../../actors/core/world.ts';
import { Violation } from '../../tools/simulation/violation.ts';
import { callError } from './recorder/history.ts';
import type { ActorWorld } from './worlds/actor-world.ts';

export const NO_TIMEOUT: { readonly timeoutMs: number } = { timeoutMs: Number.POSITIVE_INFINITY };

const RECHECK_MS = 250;

/**
 * Base class of the workloads that a setting adds to an experiment. Each has its own machines, random stream and
 * invariants, and makes its calls from the owner process.
 */
export abstract class OptionalWorkload<Client> {
  readonly clock: Clock;
  readonly random: Random;
  /** The name by which actors find the experiment. See `openRun`. */
  readonly runName: string;
  /** The time at which {@link stop} was called, or `Infinity`. */
  stoppedMs = Number.POSITIVE_INFINITY;
  protected readonly world: ActorWorld;

  constructor(world: ActorWorld, random: Random, runName: string) {
    this.world = world;
    this.clock = world.host.clock;
    this.random = random;
    this.runName = runName;
  }

  /** The owner's client, typed for the machines of this workload. */
  get client(): Client {
    return this.world.owner as unknown as Client;
  }

  /** Notifies the workload that the faults are over, and that it must begin no new work. */
  stop(): void {
    this.stoppedMs = this.clock.now();
  }

  protected get isStopped(): boolean {
    return Number.isFinite(this.stoppedMs);
  }

  /**
   * Repeats a check until it passes, because timers, reports and writes may still be in flight at first.
   * @throws Violation if the check still fails after `patienceMs`.
   */
  protected async eventually(
    patienceMs: number,
    check: () => Promise<void>,
    pauseMs = RECHECK_MS,
  ): Promise<void> {
    for (const untilMs = this.clock.now() + patienceMs; ; await pause(this.clock, pauseMs)) {
      try {
        return await check();
      } catch (error) {
        if (!(error instanceof Violation) || this.clock.now() > untilMs) throw error;
      }
    }
  }
}

/** Returns a rejection handler that ignores the errors with these codes, and rethrows all others. */
export function ignoring(...codes: readonly (string | undefined)[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.includes(callError(error).code)) throw error;
  };
}
