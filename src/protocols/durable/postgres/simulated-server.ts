import type { Clock, Random } from '../../../../actors/core/world.ts';
import { Arrivals } from '../../../../machines/shared/arrivals.ts';
import {
  type Exchanged,
  type ExchangeRequest,
  type Renewal,
  type ShardCommit,
  type ShardRow,
  sequenceAfter,
  type View,
} from '../../../durable/backends/fleet/database.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { Tables } from './tables.ts';

const LOCKED_PROBABILITY = 0.05;
/** The number of parcels that a real exchange returns at most. */
const REAL_ROWS_MAX = 64;
/** Small limits for the results of an exchange let a short run reach them. */
const ROWS_MAX: readonly number[] = [1, 3, REAL_ROWS_MAX];

/** Receives the result of a transaction, or undefined if the server has stopped before it could respond. */
export type Finish<Result> = (result: Result | undefined) => void;

/** A connection that waits for notifications. */
export interface Listener {
  notified(): void;
  ended(): void;
}

/** A transaction that is visible, but not yet durable. */
interface Unflushed {
  /** The tables right after the transaction. */
  readonly tables: Tables;
  readonly finish: (isAcknowledged: boolean) => void;
}

export interface ServerOptions {
  readonly shards: number;
  readonly clock: Clock;
  readonly timeMs: () => number;
  readonly random: Random;
  /** Called when a member has acquired a shard, with the row as it was before. */
  readonly acquired: (shard: number, before: ShardRow) => void;
  /** Called after each commit of a shard that writes. */
  readonly committed?: ((shard: number) => void) | undefined;
}

/** A PostgreSQL server with a synchronous standby. The transactions of members are visible before they are durable. */
export class SimulatedServer {
  readonly counts = { repeatedCommits: 0, fencedCommits: 0, lostCommits: 0, outages: 0 };
  readonly listeners = new Map<string, Listener>();
  tables: Tables;
  /** The number of parcels, and of each machine's rows, that an exchange returns at most. */
  rowsMax: number;
  /** Each is called after a commit has deleted rows of the inbox. */
  readonly deliveryListeners: Set<() => void> = new Set();
  flushMsMax = 1;
  /** How far the database's clock has jumped ahead. */
  clockAheadMs = 0;
  /** Until this time, the server accepts no request. */
  downUntilMs = 0;
  /** The number of restores. No request outlives one. */
  timeline = 0;
  readonly #options: ServerOptions;
  readonly #parcels = new Map<string, Uint8Array[]>();
  #durable: Tables;
  #unflushed: Unflushed[] = [];
  #lastInboxId = 0;

  constructor(options: ServerOptions) {
    this.#options = options;
    this.rowsMax = pick(options.random, ROWS_MAX);
    this.tables = new Tables(options.shards);
    this.#durable = this.tables.copy();
  }

  /** Like `clock_timestamp()`, this advances between any two rows or reads. */
  readonly clockTimestamps: Arrivals = new Arrivals(() => this.timeMs);

  get timeMs(): number {
    return this.#options.timeMs();
  }

  get isDown(): boolean {
    return this.#options.clock.now() < this.downUntilMs;
  }

  /** The tables that survive every failover. They never change. */
  get durable(): Tables {
    return this.#durable;
  }

  renew(renewal: Renewal, finish: Finish<View>): void {
    const { clock, random, acquired } = this.#options;
    const { members, shards } = this.tables;
    const [known, before] = [[renewal.member, ...members.keys()], [...shards]];
    const isLocked = (): boolean => random.next() < LOCKED_PROBABILITY;
    const view = this.tables.renew(renewal, clock.now() + this.clockAheadMs, isLocked);
    if (known.some((id) => !members.has(id)))
      for (const receiver of this.#parcels.keys()) if (!members.has(receiver)) this.#parcels.delete(receiver);
    for (const [shard, row] of before.entries()) if (shards[shard]!.run !== row.run) acquired(shard, row);
    this.#flush(view, finish);
  }

  commit(commits: readonly ShardCommit[], finish: Finish<readonly number[]>): void {
    const fenced: number[] = [];
    let hasWritten = false;
    for (const commit of commits) {
      const isFirst = this.tables.holds(commit);
      if (!this.tables.write(commit)) fenced.push(commit.shard);
      else if (sequenceAfter(commit) > commit.sequence) {
        hasWritten = true;
        this.#options.committed?.(commit.shard);
        if (commit.delivered.length > 0) for (const listener of this.deliveryListeners) listener();
        if (!isFirst) this.counts.repeatedCommits += 1;
      }
    }
    this.counts.fencedCommits += fenced.length;
    // A transaction that writes nothing does not wait for the standby.
    if (hasWritten) this.#flush(fenced, finish);
    else finish(fenced);
  }

  exchange({ member, parcels, inboxes }: ExchangeRequest): Exchanged {
    for (const [receiver, parcel] of parcels) {
      if (this.tables.members.has(receiver))
        this.#parcels.set(receiver, [...(this.#parcels.get(receiver) ?? []), parcel]);
      this.listeners.get(receiver)?.notified();
    }
    const taken = this.#parcels.get(member)?.splice(0, this.rowsMax) ?? [];
    const pages = (this.tables.members.has(member) ? inboxes : []).map((request) => {
      const page = this.tables.readInbox({ ...request, countMax: Math.min(request.countMax, this.rowsMax) });
      const readMs = this.clockTimestamps.nextMs();
      return { ...page, readMs, placeMs: request.needsPlace ? readMs : undefined };
    });
    return { parcels: taken, hasMore: taken.length === this.rowsMax, inboxes: pages };
  }

  /** Ends a smaller limit, with which a busy member would read its parcels more slowly than they arrive. */
  useRealLimits(): void {
    this.rowsMax = REAL_ROWS_MAX;
  }

  nextInboxId(): number {
    return ++this.#lastInboxId;
  }

  /** Commits a transaction of the application, together with all earlier ones. Returns false during an outage. */
  transact(change: (tables: Tables) => void): boolean {
    if (this.isDown) return false;
    this.#acknowledge(this.#unflushed.length);
    change(this.tables);
    this.#durable = this.tables.copy();
    return true;
  }

  /**
   * Ends all connections, and empties the unlogged table.
   * @param keptPart The part of the unflushed transactions that the next server has.
   */
  failOver(outageMs: number, keptPart: number): void {
    const kept = Math.floor(keptPart * this.#unflushed.length);
    this.counts.outages += 1;
    this.counts.lostCommits += this.#unflushed.length - kept;
    this.downUntilMs = this.#options.clock.now() + outageMs;
    this.#restart(this.#unflushed[kept - 1]?.tables ?? this.#durable);
  }

  restore(backup: Tables): void {
    this.timeline += 1;
    this.#restart(backup);
  }

  #restart(tables: Tables): void {
    this.#durable = tables;
    this.tables = tables.copy();
    this.#parcels.clear();
    for (const { finish } of this.#unflushed.splice(0)) finish(false);
    for (const listener of [...this.listeners.values()]) listener.ended();
  }

  #flush<Result>(result: Result, finish: Finish<Result>): void {
    const { clock, random } = this.#options;
    const unflushed: Unflushed = {
      tables: this.tables.copy(),
      finish: (isAcknowledged) => finish(isAcknowledged ? result : undefined),
    };
    this.#unflushed.push(unflushed);
    const flushMs = (0.3 + 0.7 * random.next()) * this.flushMsMax;
    clock.after(flushMs, () => this.#acknowledge(this.#unflushed.indexOf(unflushed) + 1));
  }

  /** The log is sequential, so a flush also covers the earlier transactions. */
  #acknowledge(count: number): void {
    for (const { tables, finish } of this.#unflushed.splice(0, count)) {
      this.#durable = tables;
      finish(true);
    }
  }
}
