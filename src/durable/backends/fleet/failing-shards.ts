import type { Clock } from '../../../../actors/core/world.ts';
import type { View } from './database.ts';

/** A takeover or a lost response can end a run, so fewer failures in a row are not a problem. */
const FAILURES_MIN = 3;
/** A run that has committed, and has then lasted for this part of a lease, has started successfully. */
const PROVEN_LEASE_PART = 0.5;
/** A commit of the previous owner can lock a shard for a few seconds. The count is that of one lease, without an outage. */
const BLOCKED = { claimsMin: 60, msMin: 5000 };
const LOCKED =
  'another transaction locks its row in the table of shards. Find that in pg_stat_activity, and end it';

interface Failures {
  readonly count: number;
  readonly cause: unknown;
  /** When the present run of the shard has first committed. */
  committedMs: number | undefined;
}

/** Finds the shards of a member whose runs keep ending at their start, or whose claims keep failing. */
export class FailingShards {
  readonly #member: string;
  readonly #leaseMs: number;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #failures = new Map<number, Failures>();
  #claims = new Map<number, { readonly count: number; readonly sinceMs: number }>();

  constructor(member: string, leaseMs: number, clock: Pick<Clock, 'now'>) {
    this.#member = member;
    this.#leaseMs = leaseMs;
    this.#clock = clock;
  }

  /** One such shard, with the cause of its latest failure. */
  get first(): { readonly shard: number; readonly cause: unknown } | undefined {
    for (const [shard, { cause }] of this.#failures) if (this.has(shard)) return { shard, cause };
    for (const [shard, { count, sinceMs }] of this.#claims)
      if (count >= BLOCKED.claimsMin && this.#clock.now() - sinceMs >= BLOCKED.msMin)
        return { shard, cause: LOCKED };
    return undefined;
  }

  has(shard: number): boolean {
    return (this.#failures.get(shard)?.count ?? 0) >= FAILURES_MIN;
  }

  noteFailure(shard: number, cause: unknown): void {
    const count = (this.#failures.get(shard)?.count ?? 0) + 1;
    this.#failures.set(shard, { count, cause, committedMs: undefined });
  }

  noteCommitted(shard: number): void {
    const failures = this.#failures.get(shard);
    if (failures !== undefined) failures.committedMs ??= this.#clock.now();
  }

  /** Notes the shards that the member still has to claim after a renewal. */
  noteClaims(shards: readonly number[]): void {
    const earlier = this.#claims;
    this.#claims = new Map();
    for (const shard of shards) {
      const { count = 0, sinceMs = this.#clock.now() } = earlier.get(shard) ?? {};
      this.#claims.set(shard, { count: count + 1, sinceMs });
    }
  }

  /** Forgets the shards that have recovered, or that the member no longer owns. */
  noteView({ shards }: Pick<View, 'shards'>): void {
    const provenMs = this.#clock.now() - PROVEN_LEASE_PART * this.#leaseMs;
    for (const [shard, { committedMs }] of this.#failures) {
      const hasRecovered = committedMs !== undefined && committedMs <= provenMs;
      if (hasRecovered || shards[shard]?.owner !== this.#member) this.#failures.delete(shard);
    }
  }
}
