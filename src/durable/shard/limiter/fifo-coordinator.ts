import type { Cancel } from '../../../../actors/core/world.ts';
import type { Waiter } from '../../logic/retry/next-start.ts';
import { isSerial, Semaphore, type SemaphoreLimits } from '../../logic/retry/semaphore.ts';
import type { Demand, FifoNote } from '../../messages/limiter-messages.ts';
import { hasRate } from '../../messages/limiter-messages.ts';
import { queueOfSemaphore, semaphoreOfQueue } from '../../messages/queues.ts';
import { isListed, type ProtocolOptions, type Unlisted } from './protocol.ts';
import type { QueueRecords } from './queue-records.ts';
import type { RateRecords, StoredWindow } from './rate-records.ts';
import { type AllShards, StartBarrier } from './start-barrier.ts';

/** The coordinator's copy of a request, which is a waiter until it holds a permit. */
interface Ticket extends Demand, Waiter {
  readonly sinceMs: number;
  readonly node: string;
  readonly number: number;
  readonly semaphore: CoordinatedSemaphore;
}

interface DeclaredQueue {
  readonly name: string;
  limits: SemaphoreLimits;
  readonly keys: Set<CoordinatedSemaphore>;
  /** Its tickets are placeholders. */
  readonly barrier: StartBarrier<Ticket>;
}

/** A semaphore with what its coordinator needs to store its rate and to follow its declaration. */
class CoordinatedSemaphore extends Semaphore<Ticket> {
  readonly name: string;
  readonly total: CoordinatedSemaphore | undefined;
  /** Set for all semaphores of a declared queue. */
  readonly declared: DeclaredQueue | undefined;
  /** Set once a ticket has had a rate. */
  perMs: number | undefined;
  /** Undefined without a rate, and until the record has been read. */
  window: StoredWindow | undefined;
  /** The number of starts that are not in the window yet. */
  starts = 0;
  cancelAlarm: Cancel | undefined;

  constructor(name: string, total: CoordinatedSemaphore | undefined, declared: DeclaredQueue | undefined) {
    super(limitsOf, total);
    this.name = name;
    this.total = total;
    this.declared = declared;
  }
}

/**
 * Grants the permits of this shard's semaphores. See `Semaphore` for their order. A semaphore exists only while it has tickets, and
 * tickets are not stored. After a restart, a queue grants nothing until every shard has listed its tickets for that queue.
 */
export class FifoCoordinator {
  readonly #options: ProtocolOptions;
  readonly #rates: RateRecords;
  readonly #semaphores = new Map<string, CoordinatedSemaphore>();
  /** The tickets of each shard's current run, by their numbers. */
  readonly #tickets = new Map<string, Map<number, Ticket>>();
  /** By shard, the placeholders and the permits of its earlier runs. Attempts may have outlived those runs. */
  readonly #inherited = new Map<string, Ticket[]>();
  readonly #changed = new Set<CoordinatedSemaphore>();
  /** The semaphores whose windows are being loaded. */
  readonly #loading = new Set<CoordinatedSemaphore>();
  /** The other shards that may hold permits from an earlier run, until they have listed any tickets. */
  readonly #awaited: Set<string>;
  /** What those shards and this one have yet to list. */
  readonly #unlisted = new Map<string, Unlisted>();
  /** The semaphores that wait for that. */
  readonly #incomplete = new Set<CoordinatedSemaphore>();
  readonly #queues: QueueRecords;
  /** The semaphores for all keys of each declared queue. */
  readonly #totals = new Set<CoordinatedSemaphore>();
  readonly #shards: AllShards;
  /** By queue. A barrier outlives its semaphores, so that it never repeats the number of a `flush`. */
  readonly #barriers = new Map<string, StartBarrier<Ticket>>();
  #queueChanges = 0;

  /** @param awaited The shards that may hold permits from an earlier run. */
  constructor(
    options: ProtocolOptions,
    rates: RateRecords,
    queues: QueueRecords,
    shards: AllShards,
    awaited: readonly string[],
  ) {
    this.#shards = shards;
    this.#options = options;
    this.#rates = rates;
    this.#queues = queues;
    this.#awaited = new Set(awaited);
    for (const node of [options.node, ...awaited]) this.#unlisted.set(node, undefined);
    if (this.isRecovered) this.#rates.begin();
  }

  /** Whether all held permits are known. Each shard lists them before any waiters. */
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

  /** Counts the permits of a queue, or only those for one process. */
  permitsOf(queue: string, process?: string): number {
    const total = this.#semaphores.get(semaphoreOfQueue(queue));
    return (process === undefined ? total?.holders : total?.runningIn(process)) ?? 0;
  }

  receive(node: string, note: Exclude<FifoNote, { readonly kind: 'granted' | 'flush' }>): void {
    if (note.kind === 'complete' || note.kind === 'listed') {
      if (note.declared !== undefined) this.#queues.noteDeclared(node, note.declared);
      this.noteListed(node, note.kind === 'listed' ? note.unlisted : []);
    } else if (note.kind === 'opened') {
      this.#open(node, note);
    } else if (note.kind === 'flushed') {
      this.#barriers.get(note.queue)!.noteFlushed(node, note.number, note.pendingMs);
    } else {
      const ticket = this.#tickets.get(node)!.get(note.ticket)!;
      if (note.kind === 'started') this.#noteStart(ticket);
      else if (this.#tickets.get(node)!.delete(note.ticket)) this.#close(ticket);
    }
  }

  /** Notes that a shard, which may be this one, has listed all its tickets but those of some buckets. */
  noteListed(node: string, unlisted: readonly number[]): void {
    const kept: Ticket[] = [];
    for (const ticket of this.#inherited.get(node) ?? [])
      if (isListed(unlisted, ticket.semaphore.declared?.name)) this.#close(ticket);
      else kept.push(ticket);
    this.#inherited.set(node, kept);
    if (this.#awaited.delete(node) && this.isRecovered) this.#rates.begin();
    if (!this.#unlisted.has(node)) return;
    if (unlisted.length === 0) this.#unlisted.delete(node);
    else this.#unlisted.set(node, unlisted);
    for (const semaphore of this.#incomplete)
      if (this.#hasAllTickets(semaphore)) {
        this.#incomplete.delete(semaphore);
        this.#noteChanged({ semaphore });
      }
  }

  /**
   * Notes that a shard has begun a new run, after a restart or a move. Its earlier tickets remain until the new run has listed
   * its own: each permit stays taken, because its attempt may still be running, and each waiter becomes a placeholder.
   */
  noteNewRun(node: string): void {
    const inherited = this.#inherited.get(node) ?? [];
    this.#inherited.set(node, inherited);
    for (const ticket of this.#tickets.get(node)?.values() ?? []) {
      this.#noteStart(ticket);
      if (!ticket.semaphore.isHeldBy(ticket)) ticket.semaphore.reserve(ticket);
      ticket.semaphore.declared?.barrier.delete(ticket);
      inherited.push(ticket);
    }
    for (const barrier of this.#barriers.values()) barrier.noteNewRun();
    this.#tickets.delete(node);
  }

  /** Grants the free permits of the semaphores that have changed. Called on every turn. */
  grant(granted: (ticket: Ticket, hasRate: boolean) => void): void {
    const { reads, clock } = this.#options;
    this.#followQueues();
    for (const total of this.#totals) if (this.#hasAllTickets(total)) this.#advanceBarrier(total.declared!);
    if (!reads.isLoading) for (const semaphore of this.#loading) this.#noteChanged({ semaphore });
    if (!this.hasChanged) return;
    for (const semaphore of this.#changed) {
      this.#changed.delete(semaphore);
      const { name, declared } = semaphore;
      if (!this.#hasAllTickets(semaphore)) {
        this.#incomplete.add(semaphore);
        continue;
      }
      if (!this.#loadWindow(semaphore)) {
        this.#loading.add(semaphore);
        continue;
      }
      this.#loading.delete(semaphore);
      this.#updateWindow(semaphore);
      const nowMs = Math.floor(clock.timeMs());
      const dueMs = semaphore.grant(semaphore.window, nowMs, (ticket) => {
        // This loop still reaches the key, whose rate must count the permit in the same commit.
        if (ticket.semaphore !== semaphore) this.#changed.add(ticket.semaphore);
        granted(ticket, hasRate(limitsOf(ticket)));
      });
      this.#updateWindow(semaphore);
      semaphore.cancelAlarm?.();
      semaphore.cancelAlarm =
        dueMs === undefined ? dueMs : clock.alarm(Math.ceil(dueMs), () => this.#noteChanged({ semaphore }));
      if (!semaphore.isEmpty) continue;
      this.#semaphores.delete(name);
      this.#totals.delete(semaphore);
      declared?.keys.delete(semaphore);
      if (semaphore.window !== undefined) this.#rates.close(semaphore.window);
    }
  }

  #hasAllTickets({ declared }: CoordinatedSemaphore): boolean {
    for (const unlisted of this.#unlisted.values()) if (!isListed(unlisted, declared?.name)) return false;
    return true;
  }

  #advanceBarrier({ barrier, limits }: DeclaredQueue): void {
    if (barrier.isEmpty || !this.#queues.isReady()) return;
    for (const ticket of isSerial(limits) ? barrier.takePassed() : barrier.takeAll()) {
      ticket.semaphore.remove(ticket);
      ticket.semaphore.enqueue(ticket);
      this.#noteChanged(ticket);
    }
  }

  /** Applies the changed numbers of declared queues. A change of only the total, such as a pause, visits no key. */
  #followQueues(): void {
    if (this.#queueChanges === this.#queues.changes) return;
    this.#queueChanges = this.#queues.changes;
    const ofKeys = (limits: SemaphoreLimits): string =>
      JSON.stringify([limits.concurrencyMax, limits.rate, isSerial(limits)]);
    for (const total of this.#totals) {
      const declared = total.declared!;
      const before = declared.limits;
      declared.limits = this.#queues.limitsOf(queueOfSemaphore(total.name));
      this.#changed.add(total);
      if (ofKeys(before) === ofKeys(declared.limits)) continue;
      for (const semaphore of declared.keys) {
        semaphore.withdraw();
        this.#noteChanged({ semaphore });
      }
    }
  }

  /** Returns whether a semaphore has its window, or is known to need none. */
  #loadWindow(semaphore: CoordinatedSemaphore): boolean {
    const { name, total, declared } = semaphore;
    if (declared !== undefined) {
      if (!this.#queues.isReady()) return false;
      semaphore.perMs ??= (total === undefined ? declared.limits.total! : declared.limits).rate?.perMs;
    }
    if (semaphore.perMs === undefined) return true;
    semaphore.window ??= this.#rates.open(name, semaphore.perMs, total?.name ?? name);
    return semaphore.window !== undefined;
  }

  #open(node: string, note: Extract<FifoNote, { readonly kind: 'opened' }>): void {
    const { ticket: number, state, concurrencyMax, rate, priority, total, queue } = note;
    const { process, processMax, job, unfit } = note;
    const { sinceMs } = note;
    const semaphore = this.#semaphoreOf(note.semaphore, rate, this.#totalOf(note));
    semaphore.declared?.keys.add(semaphore);
    const ticket = {
      node,
      number,
      semaphore,
      concurrencyMax,
      rate,
      priority,
      total,
      sinceMs,
      process,
      processMax,
      job,
      unfit,
    };
    const tickets = this.#tickets.get(node) ?? new Map();
    tickets.set(number, ticket);
    this.#tickets.set(node, tickets);
    if (note.isPlaceholder) semaphore.reserve(ticket);
    else if (state === 'waiting') this.#enqueue(ticket, note.startOf);
    else semaphore.hold(ticket, queue !== undefined);
    // The stored windows have this start already, at least as a pending one.
    if (state === 'started') for (const each of semaphoresOf(ticket)) each.noteStart(ticket);
    this.#noteChanged(ticket);
  }

  #enqueue(ticket: Ticket, startOf: string | undefined): void {
    const { semaphore } = ticket;
    const { declared } = semaphore;
    const mayWait = declared !== undefined && this.#mayBeSerial(declared);
    if (mayWait && declared.barrier.holds(ticket, startOf)) semaphore.reserve(ticket);
    else semaphore.enqueue(ticket);
  }

  #mayBeSerial({ limits }: DeclaredQueue): boolean {
    const isKnown = this.#queues.own !== undefined && this.#queueChanges === this.#queues.changes;
    return !isKnown || isSerial(limits);
  }

  #totalOf({ total, queue }: Demand): CoordinatedSemaphore | undefined {
    if (queue === undefined) return total && this.#semaphoreOf(total.pool, total.rate, undefined);
    const name = semaphoreOfQueue(queue);
    if (!this.#semaphores.has(name)) {
      const barrier = this.#barriers.get(queue) ?? new StartBarrier(queue, this.#options, this.#shards);
      this.#barriers.set(queue, barrier);
      const declared: DeclaredQueue = {
        name: queue,
        limits: this.#queues.limitsOf(queue),
        keys: new Set(),
        barrier,
      };
      this.#totals.add(this.#semaphoreOf(name, undefined, undefined, declared));
    }
    return this.#semaphores.get(name);
  }

  #semaphoreOf(
    name: string,
    rate: Demand['rate'],
    total: CoordinatedSemaphore | undefined,
    declared = total?.declared,
  ): CoordinatedSemaphore {
    const semaphore = this.#semaphores.get(name) ?? new CoordinatedSemaphore(name, total, declared);
    this.#semaphores.set(name, semaphore);
    semaphore.perMs ??= rate?.perMs;
    return semaphore;
  }

  #noteStart(ticket: Ticket): void {
    for (const semaphore of semaphoresOf(ticket)) {
      if (semaphore.noteStart(ticket)) semaphore.starts += 1;
      // A shard that is closing grants nothing any more, but still stores what its executors report.
      this.#updateWindow(semaphore);
    }
    this.#noteChanged(ticket);
  }

  /** Schedules a semaphore for {@link grant}. Its total goes last, because a total chooses among the next attempts of its keys. */
  #noteChanged({ semaphore }: Pick<Ticket, 'semaphore'>): void {
    this.#changed.add(semaphore);
    if (semaphore.total === undefined) return;
    this.#changed.delete(semaphore.total);
    this.#changed.add(semaphore.total);
  }

  #close(ticket: Ticket): void {
    ticket.semaphore.declared?.barrier.delete(ticket);
    ticket.semaphore.remove(ticket);
    this.#noteChanged(ticket);
  }

  #updateWindow(semaphore: CoordinatedSemaphore): void {
    if (semaphore.window === undefined) return;
    this.#rates.update(semaphore.window, semaphore.starts, semaphore.unstarted);
    semaphore.starts = 0;
  }
}

function limitsOf(ticket: Ticket): SemaphoreLimits {
  return ticket.semaphore.declared?.limits ?? ticket;
}

function semaphoresOf({ semaphore }: Ticket): CoordinatedSemaphore[] {
  return semaphore.total === undefined ? [semaphore] : [semaphore, semaphore.total];
}
