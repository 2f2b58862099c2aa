import type { Cancel } from '../../../../actors/core/world.ts';
import { QueueDelayedError } from '../../logic/errors.ts';
import type { EarlierStarts, FifoNote } from '../../messages/limiter-messages.ts';
import { arrivalGroupOf } from '../../messages/placement.ts';
import type { Work } from '../state/background.ts';
import { DELAY_WARNING_MS, type ProtocolOptions, RESEND_MS, throttle } from './protocol.ts';

/** A running shard responds to a `flush` sooner, at least with its progress. */
const RESPONSE_MS = 10_000;

/** How a coordinator reaches all shards, including its own. */
export interface AllShards {
  /** Returns whether the current run of a shard has listed its tickets for a queue. */
  hasListed(node: string, queue: string): boolean;
  send(node: string, note: FifoNote): void;
}

interface Round<Ticket> {
  readonly tickets: readonly Ticket[];
  /** Returns the place up to which no earlier start is left. */
  readonly work: Work<number>;
}

/**
 * Holds back the new jobs of a serial queue until all earlier jobs have reached its coordinator. Jobs arrive through different
 * shards, so a free permit would otherwise go to the fastest one.
 *
 * A round serves all tickets that have arrived before it. It follows the earlier starts on their way: from the caller of
 * `enqueue`, through the inboxes and outboxes, to the mailboxes. A shard responds on the channel that carries its tickets, so
 * those arrive before its response. Behind a backlog, a round passes only the tickets that precede all remaining starts.
 */
export class StartBarrier<Ticket extends { readonly sinceMs: number }> {
  readonly #queue: string;
  readonly #options: ProtocolOptions;
  readonly #shards: AllShards;
  readonly #machines = new Set<string>();
  readonly #lastByPlace = new Map<number, Ticket>();
  readonly #scheduleTurn: () => void;
  /** In order of arrival. */
  readonly #held = new Set<Ticket>();
  #cancelWarning: Cancel | undefined;
  #round: Round<Ticket> | undefined;
  /** The number of the last `flush`, the shards that have not responded to it, and how far the others have come. */
  #flush = { number: 0, awaited: new Set<string>(), reachedMs: 0, sentMs: 0 };

  constructor(queue: string, options: ProtocolOptions, shards: AllShards) {
    this.#queue = queue;
    this.#options = options;
    this.#shards = shards;
    this.#scheduleTurn = throttle(options.clock, RESEND_MS, () => {});
  }

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  /**
   * Returns whether a ticket has to wait here. The steps that a function begins together have one place, and only their
   * arrival orders them, so the others wait with the first.
   * @param startOf See the note `opened`.
   */
  holds(ticket: Ticket, startOf: string | undefined): boolean {
    if (startOf === undefined && !this.#lastByPlace.has(ticket.sinceMs)) return false;
    if (startOf !== undefined) this.#machines.add(startOf);
    this.#held.add(ticket);
    this.#lastByPlace.set(ticket.sinceMs, ticket);
    if (this.#held.size === 1) this.#restartWarning();
    return true;
  }

  /** Returns whether the ticket was waiting here. */
  delete(ticket: Ticket): boolean {
    if (!this.#held.delete(ticket)) return false;
    if (this.#lastByPlace.get(ticket.sinceMs) === ticket) this.#lastByPlace.delete(ticket.sinceMs);
    if (this.isEmpty) {
      this.#round = undefined;
      this.#restartWarning();
    }
    return true;
  }

  noteFlushed(node: string, number: number, pendingMs: number = Number.POSITIVE_INFINITY): void {
    const flush = this.#flush;
    if (number !== flush.number) return;
    flush.awaited.delete(node);
    flush.reachedMs = Math.min(flush.reachedMs, pendingMs);
  }

  /** Gives up the round, because a new run of a shard has not received its notes, and may process its starts again. */
  noteNewRun(): void {
    this.#round = undefined;
  }

  /** Removes and yields the tickets that no longer have to wait. */
  *takePassed(): Iterable<Ticket> {
    while (!this.isEmpty) {
      this.#round ??= this.#beginRound();
      const { tickets, work } = this.#round;
      const { done, value: reachedMs } = work.next();
      if (!done) return;
      this.#round = undefined;
      const passed = tickets.filter((ticket) => ticket.sinceMs <= reachedMs && this.delete(ticket));
      if (passed.length > 0) this.#restartWarning();
      yield* passed;
    }
  }

  takeAll(): Ticket[] {
    return [...this.#held].filter((ticket) => this.delete(ticket));
  }

  #restartWarning(): void {
    this.#cancelWarning?.();
    this.#cancelWarning = this.isEmpty
      ? undefined
      : this.#options.clock.after(DELAY_WARNING_MS, () => this.#warn());
  }

  #beginRound(): Round<Ticket> {
    const tickets = [...this.#held];
    return { tickets, work: this.#awaitEarlierStarts(tickets.map(({ sinceMs }) => sinceMs)) };
  }

  *#awaitEarlierStarts(places: readonly number[]): Work<number> {
    const { nodes, arrivals } = this.#options;
    const machines = [...this.#machines];
    const firstMs = places.reduce((one, other) => Math.min(one, other));
    let untilMs = places.reduce((one, other) => Math.max(one, other));
    for (const machine of machines)
      untilMs = Math.min(untilMs, arrivals.earliestReservedMs(arrivalGroupOf(machine)));
    if (untilMs < firstMs) {
      // The caller causes a turn only at the end of its batch.
      this.#scheduleTurn();
      yield;
      return 0;
    }
    for (const node of nodes) while (!this.#shards.hasListed(node, this.#queue)) yield;
    for (const place of ['transit', 'mailboxes'] as const)
      untilMs = yield* this.#flushAll({ queue: this.#queue, machines, untilMs, place });
    return untilMs;
  }

  *#flushAll(starts: EarlierStarts): Work<number> {
    const { nodes } = this.#options;
    const number = this.#flush.number + 1;
    const sentMs = this.#options.clock.now();
    this.#flush = { number, awaited: new Set(nodes), reachedMs: starts.untilMs, sentMs };
    for (const node of nodes) this.#shards.send(node, { kind: 'flush', number, ...starts });
    while (this.#flush.awaited.size > 0) yield;
    return this.#flush.reachedMs;
  }

  #warn(): void {
    const { nodes, clock, transaction } = this.#options;
    const { awaited, sentMs } = this.#flush;
    const isOverdue = this.#round !== undefined && clock.now() - sentMs > RESPONSE_MS;
    const silent = nodes.filter(
      (node) => !this.#shards.hasListed(node, this.#queue) || (isOverdue && awaited.has(node)),
    );
    transaction.warn(new QueueDelayedError(this.#queue, DELAY_WARNING_MS, silent));
  }
}
