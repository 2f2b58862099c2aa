import type { Cancel } from '../../../../actors/core/world.ts';
import { Quota } from '../../api/retry/quota.ts';
import type { Demand, QuotaNote } from '../../messages/quota-messages.ts';
import { arrivalAfter, type ProtocolOptions } from './protocol.ts';
import type { RateRecords, StoredWindow } from './rate-records.ts';

/** The coordinator's copy of a request, which is a waiter until it holds a permit. */
interface Ticket extends Demand {
  readonly node: string;
  readonly number: number;
  readonly semaphore: Semaphore;
}

interface Semaphore {
  readonly name: string;
  readonly queue: Quota<Ticket>;
  readonly total: Semaphore | undefined;
  /** Set once a ticket has had a rate. */
  perMs?: number | undefined;
  /** Undefined without a rate, and until the record has been read. */
  window?: StoredWindow | undefined;
  /** The number of starts that are not in the window yet. */
  starts: number;
  cancelAlarm?: Cancel | undefined;
}

/**
 * Grants the permits of this shard's semaphores. See `Quota` for their order. A semaphore exists only while it has tickets, and
 * tickets are not stored. After a restart, the coordinator grants nothing until every shard has listed its tickets.
 */
export class FifoCoordinator {
  readonly #options: ProtocolOptions;
  readonly #rates: RateRecords;
  readonly #semaphores = new Map<string, Semaphore>();
  /** By shard and number. */
  readonly #tickets = new Map<string, Map<number, Ticket>>();
  /** By shard, the permits of its earlier runs. Their attempts may have outlived those runs. */
  readonly #inherited = new Map<string, Ticket[]>();
  readonly #changed = new Set<Semaphore>();
  /** The semaphores whose windows are being loaded. */
  readonly #loading = new Set<Semaphore>();
  readonly #awaited: Set<string>;
  #arrivalMs = 0;

  /** @param awaited The shards that may hold permits from an earlier run. */
  constructor(options: ProtocolOptions, rates: RateRecords, awaited: readonly string[]) {
    this.#options = options;
    this.#rates = rates;
    this.#awaited = new Set(awaited);
    if (this.isRecovered) this.#rates.begin();
  }

  /** Whether every shard has listed its tickets, so that all held permits are known. */
  get isRecovered(): boolean {
    return this.#awaited.size === 0;
  }

  get isEmpty(): boolean {
    return this.#semaphores.size === 0;
  }

  /** Whether {@link grant} has work to do. */
  get hasChanged(): boolean {
    return this.#changed.size > 0 && this.isRecovered;
  }

  receive(node: string, note: QuotaNote): void {
    if (note.kind === 'complete') {
      for (const ticket of this.#inherited.get(node)?.splice(0) ?? []) this.#close(ticket);
      if (this.#awaited.delete(node) && this.isRecovered) this.#rates.begin();
    } else if (note.kind === 'opened') {
      this.#open(node, note);
    } else {
      const ticket = this.#tickets.get(node)!.get(note.ticket)!;
      if (note.kind === 'started') this.#noteStart(ticket);
      else if (this.#tickets.get(node)!.delete(note.ticket)) this.#close(ticket);
    }
  }

  /** Removes the waiters of a shard that has restarted. It may have used each permit, and keeps them until it has listed its tickets. */
  forget(node: string): void {
    const inherited = this.#inherited.get(node) ?? [];
    this.#inherited.set(node, inherited);
    for (const ticket of this.#tickets.get(node)?.values() ?? []) {
      this.#noteStart(ticket);
      if (ticket.semaphore.queue.isHeldBy(ticket)) inherited.push(ticket);
      else this.#close(ticket);
    }
    this.#tickets.delete(node);
  }

  /** Grants the free permits of the semaphores that have changed. Called on every turn. */
  grant(granted: (ticket: Ticket) => void): void {
    const { reads, clock } = this.#options;
    if (!reads.isLoading) for (const semaphore of this.#loading) this.#noteChanged({ semaphore });
    if (!this.hasChanged) return;
    for (const semaphore of this.#changed) {
      this.#changed.delete(semaphore);
      const { name, queue, perMs } = semaphore;
      if (perMs !== undefined) semaphore.window ??= this.#rates.open(name, perMs);
      if (perMs !== undefined && semaphore.window === undefined) {
        this.#loading.add(semaphore);
        continue;
      }
      this.#loading.delete(semaphore);
      this.#updateWindow(semaphore);
      const nowMs = Math.floor(clock.timeMs());
      const dueMs = queue.grant(semaphore.window, nowMs, (ticket) => {
        // This loop still reaches the key, whose rate must count the permit in the same commit.
        if (ticket.semaphore !== semaphore) this.#changed.add(ticket.semaphore);
        granted(ticket);
      });
      this.#updateWindow(semaphore);
      semaphore.cancelAlarm?.();
      semaphore.cancelAlarm =
        dueMs === undefined ? dueMs : clock.alarm(Math.ceil(dueMs), () => this.#noteChanged({ semaphore }));
      if (!queue.isEmpty) continue;
      this.#semaphores.delete(name);
      if (semaphore.window !== undefined) this.#rates.close(semaphore.window);
    }
  }

  #open(node: string, note: Extract<QuotaNote, { readonly kind: 'opened' }>): void {
    const { ticket: number, pool, state, concurrencyMax, rate, priority, total, sinceMs } = note;
    const semaphore = this.#semaphoreOf(
      pool,
      rate,
      total && this.#semaphoreOf(total.pool, total.rate, undefined),
    );
    const ticket = { node, number, semaphore, concurrencyMax, rate, priority, total };
    this.#tickets.set(node, (this.#tickets.get(node) ?? new Map()).set(number, ticket));
    this.#arrivalMs = arrivalAfter(this.#arrivalMs, this.#options.clock);
    if (state === 'waiting') semaphore.queue.enqueue(ticket, sinceMs ?? this.#arrivalMs);
    else semaphore.queue.hold(ticket);
    // The stored windows have this start already, at least as a pending one.
    if (state === 'started') for (const { queue } of semaphoresOf(ticket)) queue.noteStart(ticket);
    this.#noteChanged(ticket);
  }

  #semaphoreOf(name: string, rate: Demand['rate'], total: Semaphore | undefined): Semaphore {
    const semaphore = this.#semaphores.get(name) ?? {
      name,
      queue: new Quota<Ticket>(total?.queue),
      total,
      starts: 0,
    };
    this.#semaphores.set(name, semaphore);
    semaphore.perMs ??= rate?.perMs;
    return semaphore;
  }

  #noteStart(ticket: Ticket): void {
    for (const semaphore of semaphoresOf(ticket)) {
      if (semaphore.queue.noteStart(ticket)) semaphore.starts += 1;
      // A shard that is closing grants nothing any more, but still stores what its executors report.
      this.#updateWindow(semaphore);
    }
    this.#noteChanged(ticket);
  }

  /** Keeps a total behind its keys, because it must know their next attempts before it grants a permit. */
  #noteChanged({ semaphore }: Pick<Ticket, 'semaphore'>): void {
    this.#changed.add(semaphore);
    if (semaphore.total === undefined) return;
    this.#changed.delete(semaphore.total);
    this.#changed.add(semaphore.total);
  }

  #close(ticket: Ticket): void {
    ticket.semaphore.queue.remove(ticket);
    this.#noteChanged(ticket);
  }

  #updateWindow(semaphore: Semaphore): void {
    if (semaphore.window === undefined) return;
    this.#rates.update(semaphore.window, semaphore.starts, semaphore.queue.unstarted);
    semaphore.starts = 0;
  }
}

function semaphoresOf({ semaphore }: Ticket): Semaphore[] {
  return semaphore.total === undefined ? [semaphore] : [semaphore, semaphore.total];
}
