import type { Cancel } from '../../../../actors/core/world.ts';
import { SynodError } from '../../../../actors/support/errors.ts';
import type { EarlierStarts, FifoNote } from '../../messages/limiter-messages.ts';
import { arrivalGroupOf } from '../../messages/placement.ts';
import type { Work } from '../state/background.ts';
import { type ProtocolOptions, RESEND_MS, throttle } from './protocol.ts';

/** Longer than the shards of a killed process usually take to move. */
const WARNING_MS = 60_000;

/** How a coordinator reaches all shards, including its own. */
export interface AllShards {
  /** Returns whether the current run of a shard understands `flush`, or undefined until it has listed its tickets. */
  canFlush(node: string): boolean | undefined;
  send(node: string, note: FifoNote): void;
}

interface Round<Ticket> {
  readonly tickets: Set<Ticket>;
  work: Work;
  readonly cancelWarning: Cancel;
}

/**
 * Holds back the new jobs of a serial queue until all earlier jobs have reached its coordinator. Jobs arrive through different
 * shards, so a free permit would otherwise go to the fastest one.
 *
 * A round serves all tickets that have arrived before it. It follows the earlier starts on their way: from the caller of
 * `enqueue`, through the inboxes and outboxes, to the mailboxes. A shard responds on the channel that carries its tickets, so
 * those arrive before its response.
 */
export class StartBarrier<Ticket extends { readonly sinceMs: number }> {
  readonly #queue: string;
  readonly #options: ProtocolOptions;
  readonly #shards: AllShards;
  readonly #machines = new Set<string>();
  readonly #lastByPlace = new Map<number, Ticket>();
  readonly #scheduleTurn: () => void;
  /** The tickets for the next round. */
  #arrived = new Set<Ticket>();
  #round: Round<Ticket> | undefined;
  /** The number of the last `flush`, and the shards that have not responded to it. */
  #flush = { number: 0, awaited: new Set<string>() };

  constructor(queue: string, options: ProtocolOptions, shards: AllShards) {
    this.#queue = queue;
    this.#options = options;
    this.#shards = shards;
    this.#scheduleTurn = throttle(options.clock, RESEND_MS, () => {});
  }

  get isEmpty(): boolean {
    return this.#round === undefined && this.#arrived.size === 0;
  }

  /**
   * Returns whether a ticket has to wait here. The steps that a function begins together have one place, and only their
   * arrival orders them, so the others wait with the first.
   * @param startOf See the note `opened`.
   */
  holds(ticket: Ticket, startOf: string | undefined): boolean {
    if (startOf === undefined && !this.#lastByPlace.has(ticket.sinceMs)) return false;
    if (startOf !== undefined) this.#machines.add(startOf);
    this.#arrived.add(ticket);
    this.#lastByPlace.set(ticket.sinceMs, ticket);
    return true;
  }

  delete(ticket: Ticket): void {
    this.#forgetPlace(ticket);
    this.#arrived.delete(ticket);
    this.#round?.tickets.delete(ticket);
    if (this.#round?.tickets.size === 0) this.#endRound();
  }

  noteFlushed(node: string, number: number): void {
    if (number === this.#flush.number) this.#flush.awaited.delete(node);
  }

  /** Repeats the round, because a new run of a shard has not received its notes, and may process its starts again. */
  noteNewRun(): void {
    if (this.#round !== undefined) this.#round.work = this.#awaitEarlierStarts(this.#round.tickets);
  }

  /** Removes and yields the tickets that no longer have to wait. */
  *takePassed(): Iterable<Ticket> {
    while (!this.isEmpty) {
      this.#round ??= this.#beginRound();
      if (!this.#round.work.next().done) return;
      for (const ticket of this.#endRound()) {
        this.#forgetPlace(ticket);
        yield ticket;
      }
    }
  }

  takeAll(): Ticket[] {
    const tickets = [...this.#endRound(), ...this.#arrived];
    this.#arrived.clear();
    this.#lastByPlace.clear();
    return tickets;
  }

  #forgetPlace(ticket: Ticket): void {
    if (this.#lastByPlace.get(ticket.sinceMs) === ticket) this.#lastByPlace.delete(ticket.sinceMs);
  }

  #beginRound(): Round<Ticket> {
    const tickets = this.#arrived;
    this.#arrived = new Set();
    const cancelWarning = this.#options.clock.after(WARNING_MS, () => this.#warn());
    return { tickets, work: this.#awaitEarlierStarts(tickets), cancelWarning };
  }

  #endRound(): Iterable<Ticket> {
    const round = this.#round;
    this.#round = undefined;
    round?.cancelWarning();
    return round?.tickets ?? [];
  }

  *#awaitEarlierStarts(tickets: ReadonlySet<Ticket>): Work {
    const { nodes, arrivals } = this.#options;
    const machines = [...this.#machines];
    let untilMs = 0;
    for (const { sinceMs } of tickets) untilMs = Math.max(untilMs, sinceMs);
    for (const group of machines.map(arrivalGroupOf))
      while (arrivals.isReservedBefore(group, untilMs)) {
        // The caller causes a turn only at the end of its batch.
        this.#scheduleTurn();
        yield;
      }
    for (const node of nodes) while (this.#shards.canFlush(node) === undefined) yield;
    for (const place of ['transit', 'mailboxes'] as const)
      yield* this.#flushAll({ queue: this.#queue, machines, untilMs, place });
  }

  *#flushAll(starts: EarlierStarts): Work {
    const nodes = this.#options.nodes.filter((node) => this.#shards.canFlush(node));
    const number = this.#flush.number + 1;
    this.#flush = { number, awaited: new Set(nodes) };
    for (const node of nodes) this.#shards.send(node, { kind: 'flush', number, ...starts });
    while (this.#flush.awaited.size > 0) yield;
  }

  #warn(): void {
    this.#options.transaction.warn(
      new SynodError(
        'SYNOD_QUEUE_DELAYED',
        `new jobs of the queue '${this.#queue}' have waited for ${WARNING_MS / 1000} s, because its limit of 1 keeps their order, and earlier jobs may not have reached it yet. ` +
          'Check `status()` for a shard that is down or a blocked thread. A large `enqueue` or a full `inMemoryMax` also delays starts',
      ),
    );
  }
}
