import type { Cancel } from '../../../../actors/core/world.ts';
import { isSerial, Quota, type QuotaLimits } from '../../api/retry/quota.ts';
import { poolOfQueue, queueOfPool } from '../../messages/queues.ts';
import type { Demand, QuotaNote } from '../../messages/quota-messages.ts';
import { hasRate } from '../../messages/quota-messages.ts';
import type { ProtocolOptions } from './protocol.ts';
import type { QueueRecords } from './queue-records.ts';
import type { RateRecords, StoredWindow } from './rate-records.ts';

/** The coordinator's copy of a request, which is a waiter until it holds a permit. */
interface Ticket extends Demand {
  readonly sinceMs: number;
  readonly process: string | undefined;
  readonly node: string;
  readonly number: number;
  readonly semaphore: Semaphore;
}

interface DeclaredQueue {
  limits: QuotaLimits;
  readonly keys: Set<Semaphore>;
}

interface Semaphore {
  readonly name: string;
  readonly quota: Quota<Ticket>;
  readonly total: Semaphore | undefined;
  /** Set for all semaphores of a declared queue. */
  readonly declared: DeclaredQueue | undefined;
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
  /** By shard, the placeholders and the permits of its earlier runs. Attempts may have outlived those runs. */
  readonly #inherited = new Map<string, Ticket[]>();
  readonly #changed = new Set<Semaphore>();
  /** The semaphores whose windows are being loaded. */
  readonly #loading = new Set<Semaphore>();
  readonly #awaited: Set<string>;
  readonly #queues: QueueRecords;
  /** The semaphores for all keys of each declared queue. */
  readonly #totals = new Set<Semaphore>();
  #queueChanges = 0;

  /** @param awaited The shards that may hold permits from an earlier run. */
  constructor(
    options: ProtocolOptions,
    rates: RateRecords,
    queues: QueueRecords,
    awaited: readonly string[],
  ) {
    this.#options = options;
    this.#rates = rates;
    this.#queues = queues;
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

  permitsOf(queue: string): number {
    return this.#semaphores.get(poolOfQueue(queue))?.quota.holders ?? 0;
  }

  receive(node: string, note: QuotaNote): void {
    if (note.kind === 'complete') {
      if (note.declared !== undefined) this.#queues.noteDeclared(node, note.declared);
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

  /** Notes that a shard has restarted. It may have used each permit, and keeps its permits and places until it has listed its tickets. */
  forget(node: string): void {
    const inherited = this.#inherited.get(node) ?? [];
    this.#inherited.set(node, inherited);
    for (const ticket of this.#tickets.get(node)?.values() ?? []) {
      this.#noteStart(ticket);
      if (!ticket.semaphore.quota.isHeldBy(ticket)) ticket.semaphore.quota.reserve(ticket);
      inherited.push(ticket);
    }
    this.#tickets.delete(node);
  }

  /** Grants the free permits of the semaphores that have changed. Called on every turn. */
  grant(granted: (ticket: Ticket, hasRate: boolean) => void): void {
    const { reads, clock } = this.#options;
    this.#followQueues();
    if (!reads.isLoading) for (const semaphore of this.#loading) this.#noteChanged({ semaphore });
    if (!this.hasChanged) return;
    for (const semaphore of this.#changed) {
      this.#changed.delete(semaphore);
      const { name, quota, declared } = semaphore;
      if (!this.#loadWindow(semaphore)) {
        this.#loading.add(semaphore);
        continue;
      }
      this.#loading.delete(semaphore);
      this.#updateWindow(semaphore);
      const nowMs = Math.floor(clock.timeMs());
      const dueMs = quota.grant(semaphore.window, nowMs, (ticket) => {
        // This loop still reaches the key, whose rate must count the permit in the same commit.
        if (ticket.semaphore !== semaphore) this.#changed.add(ticket.semaphore);
        granted(ticket, hasRate(limitsOf(ticket)));
      });
      this.#updateWindow(semaphore);
      semaphore.cancelAlarm?.();
      semaphore.cancelAlarm =
        dueMs === undefined ? dueMs : clock.alarm(Math.ceil(dueMs), () => this.#noteChanged({ semaphore }));
      if (!quota.isEmpty) continue;
      this.#semaphores.delete(name);
      this.#totals.delete(semaphore);
      declared?.keys.delete(semaphore);
      if (semaphore.window !== undefined) this.#rates.close(semaphore.window);
    }
  }

  /** Applies the changed numbers of declared queues. A change of only the total, such as a pause, visits no key. */
  #followQueues(): void {
    if (this.#queueChanges === this.#queues.changes) return;
    this.#queueChanges = this.#queues.changes;
    const ofKeys = (limits: QuotaLimits): string =>
      JSON.stringify([limits.concurrencyMax, limits.rate, isSerial(limits)]);
    for (const total of this.#totals) {
      const declared = total.declared!;
      const before = declared.limits;
      declared.limits = this.#queues.limitsOf(queueOfPool(total.name));
      this.#changed.add(total);
      if (ofKeys(before) === ofKeys(declared.limits)) continue;
      for (const semaphore of declared.keys) {
        semaphore.quota.withdraw();
        this.#noteChanged({ semaphore });
      }
    }
  }

  /** Returns whether a semaphore has its window, or is known to need none. */
  #loadWindow(semaphore: Semaphore): boolean {
    const { name, total, declared } = semaphore;
    if (declared !== undefined) {
      if (!this.#queues.isReady()) return false;
      semaphore.perMs ??= (total === undefined ? declared.limits.total! : declared.limits).rate?.perMs;
    }
    if (semaphore.perMs === undefined) return true;
    semaphore.window ??= this.#rates.open(name, semaphore.perMs, total?.name ?? name);
    return semaphore.window !== undefined;
  }

  #open(node: string, note: Extract<QuotaNote, { readonly kind: 'opened' }>): void {
    const { ticket: number, pool, state, concurrencyMax, rate, priority, total, queue, process } = note;
    const { sinceMs = this.#options.arrivals.nextMs() } = note;
    const semaphore = this.#semaphoreOf(pool, rate, this.#totalOf(note));
    semaphore.declared?.keys.add(semaphore);
    const ticket = { node, number, semaphore, concurrencyMax, rate, priority, total, sinceMs, process };
    const tickets = this.#tickets.get(node) ?? new Map();
    tickets.set(number, ticket);
    this.#tickets.set(node, tickets);
    if (note.isMoving) semaphore.quota.reserve(ticket);
    else if (state === 'waiting') semaphore.quota.enqueue(ticket);
    else semaphore.quota.hold(ticket, queue !== undefined);
    // The stored windows have this start already, at least as a pending one.
    if (state === 'started') for (const { quota } of semaphoresOf(ticket)) quota.noteStart(ticket);
    this.#noteChanged(ticket);
  }

  #totalOf({ total, queue }: Demand): Semaphore | undefined {
    if (queue === undefined) return total && this.#semaphoreOf(total.pool, total.rate, undefined);
    const name = poolOfQueue(queue);
    if (!this.#semaphores.has(name)) {
      const declared: DeclaredQueue = { limits: this.#queues.limitsOf(queue), keys: new Set() };
      this.#totals.add(this.#semaphoreOf(name, undefined, undefined, declared));
    }
    return this.#semaphores.get(name);
  }

  #semaphoreOf(
    name: string,
    rate: Demand['rate'],
    total: Semaphore | undefined,
    declared = total?.declared,
  ): Semaphore {
    const semaphore = this.#semaphores.get(name) ?? {
      name,
      quota: new Quota(limitsOf, total?.quota),
      total,
      declared,
      starts: 0,
    };
    this.#semaphores.set(name, semaphore);
    semaphore.perMs ??= rate?.perMs;
    return semaphore;
  }

  #noteStart(ticket: Ticket): void {
    for (const semaphore of semaphoresOf(ticket)) {
      if (semaphore.quota.noteStart(ticket)) semaphore.starts += 1;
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
    ticket.semaphore.quota.remove(ticket);
    this.#noteChanged(ticket);
  }

  #updateWindow(semaphore: Semaphore): void {
    if (semaphore.window === undefined) return;
    this.#rates.update(semaphore.window, semaphore.starts, semaphore.quota.unstarted);
    semaphore.starts = 0;
  }
}

function limitsOf(ticket: Ticket): QuotaLimits {
  return ticket.semaphore.declared?.limits ?? ticket;
}

function semaphoresOf({ semaphore }: Ticket): Semaphore[] {
  return semaphore.total === undefined ? [semaphore] : [semaphore, semaphore.total];
}
