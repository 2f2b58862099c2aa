import type { Clock } from '../../../../../actors/core/world.ts';
import { marginOf } from '../../../shard/executors/drain.ts';
import type { Lease } from '../leases/lease.ts';
import type { ShardRun } from '../shard-run.ts';
import type { AttemptRelays } from './attempt-relays.ts';

/** How long a member tries to report that it has aborted its remote attempts. Their shards would otherwise wait for a lease. */
const DENIAL_MS = 250;

interface DepartureOptions {
  readonly runs: ReadonlyMap<number, ShardRun>;
  readonly relays: AttemptRelays;
  readonly lease: Lease;
  readonly clock: Clock;
  readonly graceMs: number;
  readonly handOver: (shard: number) => void;
  readonly wake: () => void;
}

/**
 * Takes a member out of its system. From the start, its lease hands over the shards whenever there is a successor.
 *
 * 1. `draining`: the shards that the member keeps start no further attempt. Its host decides how long to wait for the others.
 * 2. `closing`: the same, for half of the grace period.
 * 3. `stopping`: the remaining shards stop, with or without a successor, and the lease ends.
 */
export class Departure {
  phase: 'staying' | 'draining' | 'closing' | 'stopping' | 'ended' = 'staying';
  readonly #options: DepartureOptions;
  readonly #whenIdle: (() => void)[] = [];
  readonly #passed = new Set<'settling' | 'attempts' | 'denials'>();
  #abortAtMs = 0;

  constructor(options: DepartureOptions) {
    this.#options = options;
  }

  /** Calls `done` once the running attempts have finished. */
  quiesce(done: () => void): void {
    this.#whenIdle.push(done);
    this.#enter(this.phase === 'staying' ? 'draining' : this.phase);
  }

  close(): void {
    const { clock, graceMs, wake } = this.#options;
    const halfMs = graceMs / 2;
    this.#abortAtMs = clock.now() + halfMs;
    const limits = [
      ['settling', halfMs - marginOf(graceMs)],
      ['attempts', halfMs],
      ['denials', halfMs + DENIAL_MS],
    ] as const;
    for (const [limit, ms] of limits)
      clock.after(ms, () => {
        this.#passed.add(limit);
        wake();
      });
    this.#enter('closing');
  }

  /** Returns whether the member should run a shard that has no successor. */
  needs(shard: number): boolean {
    return this.phase === 'draining' || (this.phase === 'closing' && this.#options.relays.has(shard));
  }

  /** Called on every turn. */
  advance(): void {
    if (this.phase === 'staying' || this.phase === 'ended') return;
    const { runs, relays, lease, handOver } = this.#options;
    const isIdle = relays.isEmpty && [...runs.values()].every(({ state }) => state === 'settled');
    if (isIdle) for (const done of this.#whenIdle.splice(0)) done();
    if (this.#passed.has('attempts')) relays.abandon(true);
    // The shards keep serving meanwhile, because they may be the ones to store the results.
    if (!relays.isEmpty && !this.#passed.has('denials')) return;
    if (this.phase === 'closing' && (isIdle || this.#passed.has('settling'))) {
      this.phase = 'stopping';
      relays.giveUp();
      for (const run of [...runs.values()]) {
        run.hurry(this.#abortAtMs);
        handOver(run.shard);
      }
    }
    if (this.phase !== 'stopping' || runs.size > 0) return;
    this.phase = 'ended';
    lease.end();
  }

  #enter(phase: Departure['phase']): void {
    const { runs, lease, wake } = this.#options;
    if (this.phase === 'staying') lease.beginLeaving();
    this.phase = phase;
    for (const run of runs.values()) run.quiesce();
    wake();
  }
}
