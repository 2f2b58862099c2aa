import type { Address, Received } from '../../../../actors/core/address.ts';
import { MESSAGE_BYTES_MAX, sizeMark } from '../../../../machines/shared/limits.ts';
import { uniqueName } from '../../messages/addresses.ts';
import {
  bytesOfEmit,
  EVENT_PAGE,
  EVENT_READ,
  type EventPage,
  type EventRead,
  type EventsRead,
  type ReadEvents,
  type ReadsLost,
} from '../../messages/emitted-events.ts';
import type { Inbox } from '../backend.ts';
import type { ShardClock } from '../clock.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { EventPages } from './event-pages.ts';

/** A client that waits sends a message every second. One that is silent for this long is presumed gone. */
const SILENT_MS_MAX = 60_000;
/** Limits the reads that a turn serves, and the records that it requests for them. */
const READS_PER_TURN_MAX = 256;

interface EventServerOptions {
  readonly pages: EventPages;
  readonly reads: Reads;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  readonly inbox: Inbox | undefined;
}

interface Client {
  readonly address: Address;
  readonly waiting: Map<number, Waiting>;
  contactMs: number;
}

interface Waiting {
  readonly read: EventRead;
  readonly client: Client;
  readonly isInboxRead: ReturnType<Inbox['mark']> | undefined;
}

/**
 * Holds each read of emitted events until it has a response. The response leaves with the shard's next commit, so a
 * reader receives only durable events. Nothing here is stored: a client repeats the reads that the shard lacks.
 */
export class EventServer {
  readonly #options: EventServerOptions;
  readonly #clients = new Map<Address, Client>();
  readonly #byActor = new Map<string, Set<Waiting>>();
  /** The reads that may have a response. */
  readonly #due = new Set<Waiting>();

  constructor(options: EventServerOptions) {
    this.#options = options;
  }

  handle({ from, reads, awaited }: Received<ReadEvents>): void {
    const client = this.#clients.get(from) ?? this.#addClient(from);
    const isInboxRead = this.#options.inbox?.mark();
    client.contactMs = this.#options.clock.now();
    for (const read of reads.map(EVENT_READ.decode)) {
      if (client.waiting.has(read.id)) continue;
      const waiting = { read, client, isInboxRead };
      const name = uniqueName(read.actor);
      client.waiting.set(read.id, waiting);
      this.#byActor.set(name, (this.#byActor.get(name) ?? new Set()).add(waiting));
      this.#due.add(waiting);
    }
    if (awaited === undefined) return;
    const kept = new Set(awaited);
    for (const [id, waiting] of client.waiting) if (!kept.has(id)) this.#remove(waiting);
    const ids = awaited.filter((id) => !client.waiting.has(id));
    if (ids.length > 0) this.#options.transaction.send<ReadsLost>(from, { type: 'readsLost', ids });
  }

  noteChange(name: string): void {
    if (this.#byActor.size > 0) for (const waiting of this.#byActor.get(name) ?? []) this.#due.add(waiting);
  }

  /** Responds to the reads that no longer have to wait. Called on every turn. */
  advance(): void {
    const { pages, reads, transaction, clock } = this.#options;
    if (this.#due.size === 0 || reads.isLoading) return;
    let count = 0;
    let turnBytes = 0;
    for (const waiting of this.#due) {
      if (count >= READS_PER_TURN_MAX || turnBytes >= MESSAGE_BYTES_MAX) {
        clock.requestTurn();
        return;
      }
      const { read, client, isInboxRead } = waiting;
      const page = reads.isReady(() => pages.pageFor(read)) ? pages.pageFor(read) : 'missing';
      if (page === 'undecided') continue;
      if (typeof page === 'object' && mayPrecedeStart(read, page) && isInboxRead?.(read.actor) === false)
        continue;
      count += 1;
      if (page === 'unchanged') this.#due.delete(waiting);
      if (typeof page === 'string') continue;
      const bytes =
        page.kind === 'events' ? page.events.reduce((sum, each) => sum + bytesOfEmit(each), 0) : 0;
      const message: EventsRead = { type: 'eventsRead', id: read.id, page: EVENT_PAGE.encode(page) };
      transaction.send(client.address, { ...message, ...sizeMark(bytes) });
      turnBytes += bytes;
      this.#remove(waiting);
    }
  }

  /** Also drops the clients that are gone, so their number stays bounded without a timer. */
  #addClient(address: Address): Client {
    const nowMs = this.#options.clock.now();
    for (const other of this.#clients.values()) {
      if (nowMs - other.contactMs <= SILENT_MS_MAX) continue;
      for (const waiting of other.waiting.values()) this.#remove(waiting);
      this.#clients.delete(other.address);
    }
    const client: Client = { address, waiting: new Map(), contactMs: nowMs };
    this.#clients.set(address, client);
    return client;
  }

  #remove(waiting: Waiting): void {
    const { id, actor } = waiting.read;
    const name = uniqueName(actor);
    const ofActor = this.#byActor.get(name)!;
    ofActor.delete(waiting);
    if (ofActor.size === 0) this.#byActor.delete(name);
    waiting.client.waiting.delete(id);
    this.#due.delete(waiting);
  }
}

/** Returns whether the inbox may hold the start of the wanted actor. An ended one may be a namesake that has expired. */
function mayPrecedeStart({ writer }: EventRead, page: EventPage): boolean {
  if (page.kind === 'absent') return true;
  return writer === undefined && page.kind === 'events' && page.status !== 'active';
}
