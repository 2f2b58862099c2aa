import { addressOf } from '../../../../actors/core/address.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { Queue } from '../../../shared/queue.ts';
import { put, readValue, TABLES, type Writes } from '../../data/records.ts';
import { type PermitDemand, type PermitGrant, SHARD } from '../../messages/client-messages.ts';
import { placeActor } from '../../messages/placement.ts';
import type { ShardClock } from '../clock.ts';
import type { Transaction } from '../storage/transaction.ts';
import { PermitLedger } from './permit-ledger.ts';

/** Messages are repeated at this interval while an attempt is waiting. */
const RETRY_MS = 250;

/** This shard's part of one pool. */
interface Pool<Request> {
  readonly name: string;
  /** The shard that keeps the ledger. */
  readonly home: string;
  limit: number;
  /** In order of arrival. */
  readonly waiting: Set<Request>;
  held: number;
  homeEpoch: number;
  /** The total number of permits received from the home shard in `homeEpoch`. */
  received: number;
}

export interface PermitPoolsOptions {
  readonly node: string;
  readonly nodes: readonly string[];
  /** A number that increases with each restart of an in-memory shard. 0 for a durable shard. */
  readonly origin: number;
  readonly journal: JournalView;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
}

/**
 * A set of counting semaphores that all shards share. Each shard queues its own requests, and reports their
 * number to the pool's home shard. Messages carry totals instead of changes, so they may be lost, duplicated
 * or reordered. A shard's epoch increases with each restart, which invalidates its earlier messages.
 */
export class PermitPools<Request> {
  readonly #options: PermitPoolsOptions;
  readonly #pools = new Map<string, Pool<Request>>();
  readonly #ledgers = new Map<string, PermitLedger>();
  /** The pools whose demand must be reported. */
  readonly #changed = new Set<Pool<Request>>();
  readonly #inbox = new Queue<{ readonly from: string; readonly message: PermitDemand | PermitGrant }>();
  readonly #previousEpoch: number;
  #knownEpoch: number | undefined;
  #isEpochUnwritten = false;
  #lastDemand = 0;
  #isRetryScheduled = false;

  constructor(options: PermitPoolsOptions) {
    const { origin, journal } = options;
    this.#options = options;
    this.#previousEpoch = this.#storesEpoch
      ? (readValue<number>(journal.get([TABLES.permitEpoch])) ?? 0)
      : origin;
  }

  request(name: string, limit: number, request: Request): void {
    const pool = this.#poolNamed(name);
    pool.limit = limit;
    pool.waiting.add(request);
    this.#changed.add(pool);
  }

  /** Withdraws a waiting request, or releases the permit of a granted one. */
  release(name: string, request: Request): void {
    const pool = this.#poolNamed(name);
    if (!pool.waiting.delete(request)) pool.held -= 1;
    this.#changed.add(pool);
  }

  receive(from: string, message: PermitDemand | PermitGrant): void {
    this.#inbox.push({ from, message });
  }

  /** Processes the messages and changes of this turn, and calls `granted` for each request that gets a permit. */
  settle(granted: (request: Request) => void): void {
    if (this.#inbox.length === 0 && this.#changed.size === 0) return;
    do {
      while (this.#inbox.length > 0) {
        const { from, message } = this.#inbox.shift()!;
        if (message.type === 'permitGrant') this.#accept(message, granted);
        else this.#ledgerOf(message.pool).note(from, message);
      }
      for (const pool of this.#changed) this.#report(pool);
      this.#changed.clear();
    } while (this.#inbox.length > 0);
    this.#scheduleRetry();
  }

  collect(writes: Writes): void {
    if (this.#isEpochUnwritten) writes?.push(put([TABLES.permitEpoch], this.#knownEpoch));
    this.#isEpochUnwritten = false;
  }

  get #storesEpoch(): boolean {
    return this.#options.origin === 0 && this.#options.nodes.length > 1;
  }

  /** Assigned on first use, so that a system without concurrency limits stores nothing. */
  get #epoch(): number {
    if (this.#knownEpoch !== undefined) return this.#knownEpoch;
    this.#isEpochUnwritten = this.#storesEpoch;
    if (this.#isEpochUnwritten) this.#options.transaction.require();
    this.#knownEpoch = this.#previousEpoch + 1;
    return this.#knownEpoch;
  }

  #accept(grant: PermitGrant, granted: (request: Request) => void): void {
    const pool = this.#poolNamed(grant.pool);
    if (grant.homeEpoch < pool.homeEpoch) return;
    if (grant.homeEpoch > pool.homeEpoch) Object.assign(pool, { homeEpoch: grant.homeEpoch, received: 0 });
    this.#changed.add(pool);
    if (grant.epoch !== this.#epoch) return;
    for (const request of pool.waiting) {
      if (pool.received >= grant.granted) break;
      pool.waiting.delete(request);
      pool.received += 1;
      pool.held += 1;
      granted(request);
    }
    // Permits that no request needs any more count as received but not held, which returns them.
    pool.received = Math.max(pool.received, grant.granted);
  }

  #report({ name, home, limit, waiting, held, homeEpoch, received }: Pool<Request>): void {
    const counts = { limit, waiting: waiting.size, held, received };
    const version = { epoch: this.#epoch, homeEpoch, number: ++this.#lastDemand };
    this.#send(home, { type: 'permitDemand', pool: name, ...version, ...counts });
  }

  #send(to: string, message: PermitDemand | PermitGrant): void {
    const { node, transaction } = this.#options;
    if (to === node) this.receive(node, message);
    else transaction.send(addressOf(to, SHARD), message);
  }

  #scheduleRetry(): void {
    const { nodes, clock } = this.#options;
    if (this.#isRetryScheduled || nodes.length === 1) return;
    this.#isRetryScheduled = true;

    clock.after(RETRY_MS, () => {
      this.#isRetryScheduled = false;
      for (const pool of this.#pools.values()) if (pool.waiting.size > 0) this.#changed.add(pool);
      const unsettled = [...this.#ledgers.values()].filter(({ isUnsettled }) => isUnsettled);
      for (const ledger of unsettled) ledger.poll();
      if (unsettled.length > 0) this.#scheduleRetry();
    });
  }

  #poolNamed(name: string): Pool<Request> {
    let pool = this.#pools.get(name);
    if (pool === undefined) {
      const home = placeActor(['', name], this.#options.nodes);
      pool = { name, home, limit: 0, waiting: new Set(), held: 0, homeEpoch: 0, received: 0 };
      this.#pools.set(name, pool);
    }
    return pool;
  }

  #ledgerOf(name: string): PermitLedger {
    let ledger = this.#ledgers.get(name);
    if (ledger === undefined) {
      ledger = new PermitLedger(name, this.#epoch, this.#options.nodes, (to, grant) => this.#send(to, grant));
      this.#ledgers.set(name, ledger);
    }
    return ledger;
  }
}
