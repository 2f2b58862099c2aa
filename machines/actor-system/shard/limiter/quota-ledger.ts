import type { Cancel } from '../../../../actors/core/world.ts';
import { Quota } from '../../api/retry/quota.ts';
import type { Writes } from '../../data/records.ts';
import type { Limits, QuotaNote } from '../../messages/quota-messages.ts';
import { RateRecords, type RateRecordsOptions, type StoredWindow } from './rate-records.ts';

interface Ticket extends Limits {
  readonly node: string;
  readonly number: number;
  readonly pool: Pool;
}

interface Pool {
  readonly name: string;
  readonly quota: Quota<Ticket>;
  /** Set once a ticket has had a rate. */
  perMs?: number | undefined;
  /** Undefined without a rate, and until the record has been read. */
  window?: StoredWindow | undefined;
  /** The number of starts that are not in the window yet. */
  starts: number;
  cancelAlarm?: Cancel | undefined;
}

export type QuotaLedgerOptions = RateRecordsOptions;

/**
 * Distributes the permits of the quotas whose home is this shard. Tickets are not stored. After a restart, the ledger
 * grants nothing until every shard has listed its tickets, once for all quotas.
 */
export class QuotaLedger {
  readonly #options: QuotaLedgerOptions;
  readonly #records: RateRecords;
  readonly #pools = new Map<string, Pool>();
  /** By shard and number. */
  readonly #tickets = new Map<string, Map<number, Ticket>>();
  readonly #changed = new Set<Pool>();
  /** The pools whose windows are being loaded. */
  readonly #unread = new Set<Pool>();
  readonly #awaited: Set<string>;

  /** @param awaited The shards that may hold permits from an earlier run. */
  constructor(options: QuotaLedgerOptions, awaited: readonly string[]) {
    this.#options = options;
    this.#records = new RateRecords(options);
    this.#awaited = new Set(awaited);
    if (this.isComplete) this.#records.begin();
  }

  /** Whether the ledger knows all permits. */
  get isComplete(): boolean {
    return this.#awaited.size === 0;
  }

  get isEmpty(): boolean {
    return this.#pools.size === 0;
  }

  /** Whether {@link grant} has work to do. */
  get hasChanged(): boolean {
    return this.#changed.size > 0 && this.isComplete;
  }

  note(node: string, note: QuotaNote): void {
    if (note.kind === 'complete') {
      if (this.#awaited.delete(node) && this.isComplete) this.#records.begin();
    } else if (note.kind === 'opened') {
      this.#open(node, note);
    } else {
      const ticket = this.#tickets.get(node)!.get(note.ticket)!;
      if (note.kind === 'started') this.#noteStart(ticket);
      else this.#close(ticket);
    }
  }

  /** Removes the tickets of a shard that has restarted. It may have used each permit that it was granted. */
  forget(node: string): void {
    for (const ticket of this.#tickets.get(node)?.values() ?? []) {
      this.#noteStart(ticket);
      this.#close(ticket);
    }
  }

  /** Hands out the free permits of the quotas that have changed. Called on every turn. */
  grant(granted: (node: string, ticket: number, limits: Limits) => void): void {
    const { reads, clock } = this.#options;
    if (!reads.isLoading) for (const pool of this.#unread) this.#changed.add(pool);
    if (!this.hasChanged) return;
    for (const pool of this.#changed) {
      this.#changed.delete(pool);
      const { name, quota, perMs } = pool;
      if (perMs !== undefined) pool.window ??= this.#records.open(name, perMs);
      if (perMs !== undefined && pool.window === undefined) {
        this.#unread.add(pool);
        continue;
      }
      this.#unread.delete(pool);
      this.#record(pool);
      const nowMs = Math.floor(clock.timeMs());
      const dueMs = quota.grant(pool.window, nowMs, (ticket) => granted(ticket.node, ticket.number, ticket));
      this.#record(pool);
      pool.cancelAlarm?.();
      pool.cancelAlarm =
        dueMs === undefined ? dueMs : clock.alarm(Math.ceil(dueMs), () => this.#changed.add(pool));
      if (!quota.isEmpty) continue;
      this.#pools.delete(name);
      if (pool.window !== undefined) this.#records.close(pool.window);
    }
  }

  collect(writes: Writes): void {
    this.#records.collect(writes);
  }

  #open(node: string, note: Extract<QuotaNote, { readonly kind: 'opened' }>): void {
    const { ticket: number, pool: name, state, concurrencyMax, rate } = note;
    const pool = this.#pools.get(name) ?? { name, quota: new Quota<Ticket>(), starts: 0 };
    const ticket = { node, number, pool, concurrencyMax, rate };
    this.#pools.set(name, pool);
    this.#tickets.set(node, (this.#tickets.get(node) ?? new Map()).set(number, ticket));
    pool.perMs ??= rate?.perMs;
    if (state === 'waiting') pool.quota.enqueue(ticket);
    else pool.quota.hold(ticket);
    // The stored window has this start already, at least as a pending one.
    if (state === 'started') pool.quota.noteStart(ticket);
    this.#changed.add(pool);
  }

  #noteStart(ticket: Ticket): void {
    const { pool } = ticket;
    if (pool.quota.noteStart(ticket)) pool.starts += 1;
    this.#changed.add(pool);
    // A shard that is closing grants nothing any more, but still stores what its executors report.
    this.#record(pool);
  }

  #close(ticket: Ticket): void {
    const { node, number, pool } = ticket;
    this.#tickets.get(node)!.delete(number);
    pool.quota.remove(ticket);
    this.#changed.add(pool);
  }

  #record(pool: Pool): void {
    if (pool.window === undefined) return;
    this.#records.update(pool.window, pool.starts, pool.quota.unstarted);
    pool.starts = 0;
  }
}
