import type { Message } from '../../../actors/core/address.ts';
import type { Cancel } from '../../../actors/core/world.ts';
import { ClosedError } from '../../../actors/support/errors.ts';
import type { Gateway, GatewayUser } from '../../client/gateway.ts';
import { OverloadedError } from '../../errors.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { FromShard } from '../messages/client-messages.ts';
import {
  EVENT_PAGE,
  EVENT_READ,
  type EventCursor,
  type EventPage,
  type EventRead,
  type ReadEvents,
} from '../messages/emitted-events.ts';
import type { ShardConnection } from './shard-connection.ts';

/** The interval at which a shard learns which reads are waiting. This recovers lost messages. */
const POLL_MS = 1000;
const READS_MAX = 65_536;
const WHAT = "reading an actor's events";

interface Pending {
  readonly read: EventRead;
  readonly resolve: (page: EventPage | undefined) => void;
  readonly reject: (error: Error) => void;
  /** False while the shard has yet to accept the client's earlier calls. */
  isSendable: boolean;
}

/** The reads for one shard. */
interface ShardReads {
  readonly pending: Map<number, Pending>;
  readonly unsent: Set<number>;
  isPollDue: boolean;
}

export interface PendingPage {
  /** Resolves with undefined if the read is cancelled. Rejects if the client closes. */
  readonly page: Promise<EventPage | undefined>;
  readonly cancel: Cancel;
}

/** Requests pages of emitted events. A read waits for as long as it takes, and keeps the process alive meanwhile. */
export class EventReads implements GatewayUser {
  readonly #gateway: Gateway;
  readonly #name: string;
  /** By node. Has only the shards that had reads at the last poll or since. */
  readonly #byShard = new Map<string, ShardReads>();
  #lastId: number | undefined;
  #cancelPoll: Cancel | undefined;
  #isClosed = false;

  /** @param name The name under which the client has joined the gateway. */
  constructor(gateway: Gateway, name: string) {
    this.#gateway = gateway;
    this.#name = name;
  }

  /** @throws OverloadedError if too many reads are waiting for the shard. */
  read({ node, session }: ShardConnection, actor: ActorKey, cursor: EventCursor): PendingPage {
    if (this.#isClosed) throw new ClosedError(WHAT);
    const shardReads: ShardReads = this.#byShard.get(node) ?? {
      pending: new Map(),
      unsent: new Set(),
      isPollDue: false,
    };
    if (shardReads.pending.size >= READS_MAX)
      throw new OverloadedError(WHAT, READS_MAX, 'End some of its readers');
    this.#byShard.set(node, shardReads);
    // The shard may still hold the reads of an earlier client with the same address.
    const id = (this.#lastId ?? this.#gateway.random.integer(0, 2 ** 31 - 1)) + 1;
    this.#lastId = id;
    const release = this.#gateway.hold();
    const page = new Promise<EventPage | undefined>((resolve, reject) => {
      const pending = { read: { id, actor, ...cursor }, resolve, reject, isSendable: false };
      const send = (): void => {
        pending.isSendable = true;
        this.#send(shardReads, [id]);
      };
      shardReads.pending.set(id, pending);
      if (cursor.writer === undefined) session.afterAccepted(send);
      else send();
    });
    this.#cancelPoll ??= this.#gateway.clock.poll(POLL_MS, () => this.#poll());
    return { page: page.finally(release), cancel: () => settle(shardReads, id, undefined) };
  }

  flush(): void {
    if (this.#byShard.size === 0) return;
    for (const [node, shardReads] of this.#byShard) {
      const { pending, unsent, isPollDue } = shardReads;
      if (unsent.size === 0 && !isPollDue) continue;
      const reads = [...unsent].flatMap((id) => pending.get(id) ?? []).filter(({ isSendable }) => isSendable);
      const message: ReadEvents = {
        type: 'readEvents',
        reads: reads.map(({ read }) => EVENT_READ.encode(read)),
        awaited: isPollDue ? [...pending.keys()] : undefined,
      };
      this.#gateway.send(this.#name, node, message);
      unsent.clear();
      shardReads.isPollDue = false;
      if (isPollDue && pending.size === 0) this.#byShard.delete(node);
    }
  }

  receive(received: Message, node: string): void {
    const shardReads = this.#byShard.get(node);
    const message = received as FromShard;
    if (shardReads === undefined) return;
    if (message.type === 'eventsRead') settle(shardReads, message.id, EVENT_PAGE.decode(message.page));
    else if (message.type === 'readsLost') this.#send(shardReads, message.ids);
  }

  nodeStarted(node: string): void {
    const shardReads = this.#byShard.get(node);
    if (shardReads !== undefined) this.#send(shardReads, shardReads.pending.keys());
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelPoll?.();
    for (const { pending } of this.#byShard.values())
      for (const { reject } of pending.values()) reject(new ClosedError(WHAT));
    this.#byShard.clear();
  }

  #send({ unsent }: ShardReads, ids: Iterable<number>): void {
    if (this.#isClosed) return;
    for (const id of ids) unsent.add(id);
    this.#gateway.requestFlush();
  }

  #poll(): void {
    this.#cancelPoll = undefined;
    if (this.#byShard.size === 0) return;
    for (const shardReads of this.#byShard.values()) shardReads.isPollDue = true;
    this.#gateway.requestFlush();
    this.#cancelPoll = this.#gateway.clock.poll(POLL_MS, () => this.#poll());
  }
}

function settle({ pending }: ShardReads, id: number, page: EventPage | undefined): void {
  pending.get(id)?.resolve(page);
  pending.delete(id);
}
