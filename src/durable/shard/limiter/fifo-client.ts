import { QueueDelayedError } from '../../logic/errors.ts';
import { machineOf } from '../../messages/addresses.ts';
import { attemptIdOf } from '../../messages/executor-messages.ts';
import type { FifoNote, FifoNotes } from '../../messages/limiter-messages.ts';
import { type RankedQueues, semaphoreOfQueue } from '../../messages/queues.ts';
import { FifoChannels } from './fifo-channels.ts';
import { FifoCoordinator } from './fifo-coordinator.ts';
import { Flushes } from './flushes.ts';
import {
  type Grant,
  isDeclinedAs,
  isSent,
  type OnGranted,
  type PermitRequest,
  processOf,
} from './permit-request.ts';
import {
  coordinatorOf,
  DELAY_WARNING_MS,
  isListed,
  type ProtocolOptions,
  type Unlisted,
} from './protocol.ts';
import type { QueueRecords } from './queue-records.ts';
import type { RateRecords } from './rate-records.ts';
import type { Routes } from './routes.ts';

/** The first attempt of an actor's first step. */
const FIRST_ATTEMPT = attemptIdOf(1, 1);

/** A request as its coordinator knows it. `request.state` instead concerns the request's executor. */
interface Ticket {
  readonly number: number;
  readonly request: PermitRequest;
  readonly coordinator: string;
  /**
   * - `granted`: it has a permit, and the coordinator's rate still needs a report when the code starts.
   * - `started`: it has a permit, and the coordinator expects only its release. Without a rate, the code may not have begun.
   */
  state: 'waiting' | 'granted' | 'started';
}

/**
 * Sends each change of a request to its coordinator, which queues the waiters of all shards. Also hosts the coordinator
 * of this shard's semaphores.
 */
export class FifoClient {
  readonly #options: ProtocolOptions;
  readonly #channels: FifoChannels;
  readonly #coordinator: FifoCoordinator;
  readonly #queues: QueueRecords;
  readonly #routes: Routes;
  /** In order of arrival. */
  readonly #byNumber = new Map<number, Ticket>();
  readonly #byRequest = new Map<PermitRequest, Ticket>();
  /** The tickets whose permits have arrived in this turn. */
  readonly #granted = new Map<Ticket, Grant>();
  /** The shards that wait for all of this shard's tickets, including those of its stored waiters. */
  readonly #incomplete = new Set<string>();
  /** Those of them that know what it has yet to list. */
  readonly #informed = new Set<string>();
  /** What the current run of each shard has yet to list. */
  readonly #unlistedOf = new Map<string, Unlisted>();
  readonly #flushes: Flushes;
  #unlisted: Unlisted;
  #lastTicket = 0;

  constructor(options: ProtocolOptions, rates: RateRecords, queues: QueueRecords, routes: Routes) {
    this.#routes = routes;
    this.#queues = queues;
    this.#options = options;
    this.#channels = new FifoChannels(options, {
      connected: (node) => this.#connected(node),
      received: (node, note) => this.#handle(node, note),
      silent: (node) => this.#warnOfCoordinator(node),
      isBusy: () => this.#byNumber.size > 0 || !this.#coordinator.isEmpty,
    });
    this.#flushes = new Flushes(options, (to, note) => this.#send(to, note));
    this.#unlistedOf.set(options.node, []);
    const others = options.nodes.filter((node) => node !== options.node);
    this.#coordinator = new FifoCoordinator(
      options,
      rates,
      queues,
      {
        hasListed: (node, queue) => {
          const hasListed = isListed(this.#unlistedOf.get(node), queue);
          if (!hasListed) this.#channels.connectAll();
          return hasListed;
        },
        send: (node, note) => this.#send(node, note),
      },
      this.#channels.mayHaveRestarted ? others : [],
    );
  }

  /** Whether this shard has made requests for all its stored waiters. */
  get hasAllWaiters(): boolean {
    return this.#unlisted?.length === 0;
  }

  /** Whether anything waits for {@link hasAllWaiters}. */
  get isInUse(): boolean {
    return this.#byNumber.size + this.#incomplete.size > 0 || !this.#coordinator.isEmpty;
  }

  /** Notes the progress of the search for stored waiters. A queue grants no permit while any of its own may be missing. */
  noteUnlisted(unlisted: Unlisted): void {
    if (unlisted === undefined || unlisted === this.#unlisted) return;
    this.#unlisted = unlisted;
    this.#informed.clear();
    this.#coordinator.noteListed(this.#options.node, unlisted);
  }

  permitsOf(queue: string, process?: string): number {
    return this.#coordinator.permitsOf(queue, process);
  }

  /** Sends the declarations of this shard to their coordinators, and to all shards that may still have earlier ones. */
  announceQueues(): void {
    const { node: self, nodes } = this.#options;
    for (const node of this.#channels.peers) this.#incomplete.add(node);
    for (const [name] of this.#queues.own!.queues)
      this.#incomplete.add(coordinatorOf(semaphoreOfQueue(name), nodes));
    this.#incomplete.delete(self);
    this.#informed.clear();
  }

  acquire(request: PermitRequest): void {
    const { total, queue } = request.limits;
    // All keys of a total have the same coordinator.
    const root = queue === undefined ? (total?.pool ?? request.semaphore) : semaphoreOfQueue(queue);
    const coordinator = coordinatorOf(root, this.#options.nodes);
    const state = isSent(request) ? 'started' : 'waiting';
    const ticket: Ticket = { number: ++this.#lastTicket, request, coordinator, state };
    this.#byNumber.set(ticket.number, ticket);
    this.#byRequest.set(request, ticket);
    this.#announce(ticket);
  }

  /** Records that the attempt has started, or may have. Only a rate depends on this. */
  noteStarted(request: PermitRequest): void {
    const ticket = this.#byRequest.get(request)!;
    if (ticket.state !== 'granted') return;
    ticket.state = 'started';
    this.#send(ticket.coordinator, { kind: 'started', ticket: ticket.number });
  }

  /** Closes the ticket, which frees its place or its permit. An attempt that has not started does not count against the rate. */
  release(request: PermitRequest): void {
    const ticket = this.#byRequest.get(request);
    if (ticket === undefined) return;
    this.#byNumber.delete(ticket.number);
    this.#byRequest.delete(request);
    this.#granted.delete(ticket);
    const declined = isDeclinedAs(request, 'unavailable') && { unavailable: processOf(request)! };
    this.#send(ticket.coordinator, { kind: 'closed', ticket: ticket.number, ...declined });
  }

  receive(from: string, message: FifoNotes): void {
    this.#channels.receive(from, message);
  }

  /** Processes the changes of this turn, and calls `granted` for each request that gets a permit. */
  advance(granted: OnGranted): void {
    const mayGrant = this.#unlisted !== undefined;
    if (mayGrant) this.#announceListed();
    do {
      this.#flushes.advance();
      if (mayGrant)
        this.#coordinator.grant(({ node, number, borrower }, hasRate) =>
          this.#sendPermit(node, number, hasRate, borrower),
        );
      for (const [ticket, grant] of this.#granted) {
        this.#granted.delete(ticket);
        granted(ticket.request, grant);
      }
      // An actor that cannot be loaded has just released its permit. A barrier may have just asked this shard.
    } while (mayGrant && (this.#coordinator.hasChanged || this.#flushes.advance()));
    this.#channels.flush(!this.hasAllWaiters);
  }

  /** Reports to the coordinators for which queues they have all tickets of this run, so that they drop those of earlier runs. */
  #announceListed(): void {
    if (this.#incomplete.size === this.#informed.size) return;
    for (const node of this.#incomplete) {
      if (this.#informed.has(node)) continue;
      const declared = this.#declaredFor(node);
      if (this.hasAllWaiters) {
        this.#channels.push(node, { kind: 'complete', declared });
        this.#incomplete.delete(node);
        continue;
      }
      this.#channels.push(node, { kind: 'listed', declared, unlisted: this.#unlisted! });
      this.#informed.add(node);
    }
  }

  #sendPermit(node: string, ticket: number, hasRate: boolean, borrower: string | undefined): void {
    const { node: self, origin, transaction } = this.#options;
    const send = (): void =>
      this.#send(node, { kind: 'granted', ticket, hasRate, ...(borrower && { borrower }) });
    // Like a message to another shard, the permit must wait until the rate has counted it on disk.
    if (node === self && origin === 0 && hasRate) transaction.afterDurable(send);
    else send();
  }

  #declaredFor(node: string): RankedQueues | undefined {
    const { own } = this.#queues;
    const isThere = (name: string): boolean =>
      coordinatorOf(semaphoreOfQueue(name), this.#options.nodes) === node;
    return own && { rank: own.rank, queues: own.queues.filter(([name]) => isThere(name)) };
  }

  #announce(ticket: Ticket): void {
    const { number, request, coordinator, state } = ticket;
    const { semaphore, limits, sinceMs, processMax, job, unfit, isPlaceholder } = request;
    const process = this.#granted.get(ticket)?.borrower ?? processOf(request);
    const isFirst = limits.queue !== undefined && request.attemptId === FIRST_ATTEMPT;
    this.#send(coordinator, {
      kind: 'opened',
      ticket: number,
      semaphore,
      state,
      ...limits,
      sinceMs,
      ...(process !== undefined && { process }),
      ...(processMax !== undefined && { processMax }),
      ...(job !== undefined && { job }),
      ...(unfit && { unfit }),
      ...(isPlaceholder && { isPlaceholder }),
      ...(isFirst && { startOf: machineOf(request.key) }),
    });
  }

  #send(to: string, note: FifoNote): void {
    if (to === this.#options.node) this.#handle(to, note);
    else this.#channels.push(to, note);
  }

  #handle(from: string, note: FifoNote): void {
    if (note.kind === 'granted') {
      const ticket = this.#byNumber.get(note.ticket);
      if (ticket === undefined) return;
      const grant = { hasRate: note.hasRate, borrower: note.borrower };
      ticket.state = grant.hasRate ? 'granted' : 'started';
      this.#granted.set(ticket, grant);
      return;
    }
    if (note.kind === 'flush') {
      this.#flushes.add(from, note);
      return;
    }
    if (note.kind === 'complete') this.#unlistedOf.set(from, []);
    if (note.kind === 'listed') this.#unlistedOf.set(from, note.unlisted);
    if (note.kind === 'closed' && note.unavailable !== undefined)
      this.#routes.noteUnavailable(note.unavailable);
    if (note.kind === 'opened' && !this.#coordinator.isRecovered) this.#channels.connectAll();
    this.#coordinator.receive(from, note);
  }

  /** A coordinator that is down cannot warn of its own queues. */
  #warnOfCoordinator(node: string): void {
    const queues = new Set<string>();
    for (const { coordinator, state, request } of this.#byNumber.values()) {
      const { queue } = request.limits;
      if (coordinator === node && state === 'waiting' && queue !== undefined) queues.add(queue);
    }
    for (const queue of queues)
      this.#options.warnings.warnOnce(
        `silent coordinator ${node} ${queue}`,
        () => new QueueDelayedError(queue, DELAY_WARNING_MS, [node]),
      );
  }

  /** Lists this shard's tickets again for a new run of another shard, because coordinators do not store them. */
  #connected(node: string): void {
    this.#options.warnings.forget(`silent coordinator ${node} `);
    this.#unlistedOf.delete(node);
    this.#informed.delete(node);
    this.#flushes.noteNewRun(node);
    this.#coordinator.noteNewRun(node);
    for (const ticket of this.#byNumber.values()) if (ticket.coordinator === node) this.#announce(ticket);
    this.#incomplete.add(node);
  }
}
