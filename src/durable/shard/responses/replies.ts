import type { Address } from '../../../../actors/core/address.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { SESSIONS_MAX } from '../../../../machines/replication/sessions/session-table.ts';
import { partsBySize, sizeMark } from '../../../../machines/shared/limits.ts';
import { remove, type Writes } from '../../data/records.ts';
import type { SnapshotLog } from '../../data/snapshot-log.ts';
import { responseOf } from '../../logic/responses.ts';
import type { Caller } from '../../messages/addresses.ts';
import { type ActorKey, type ActorPredicate, keyOf, uniqueName } from '../../messages/addresses.ts';
import {
  bytesOfReply,
  NUMBERED_REPLY,
  type Replies as RepliesMessage,
  type Reply,
} from '../../messages/client-messages.ts';
import type { EndOperation, EventOperation, NoResponse } from '../../messages/operations/event.ts';
import { isEnd } from '../../messages/operations.ts';
import type { ShardClock } from '../clock.ts';
import type { Transaction } from '../storage/transaction.ts';
import { ReplyChannel } from './reply-channel.ts';
import {
  canRefer,
  FORGOTTEN,
  hasData,
  readReplies,
  replyKey,
  replyWrite,
  type Source,
  type StoredReply,
} from './stored-replies.ts';

/** Unacknowledged replies are discarded, oldest first, when they exceed this total size or this age. */
const BYTES_MAX = 256 * 1024 * 1024;
const AGE_MS_MAX = 3_600_000;
const EXPIRY_INTERVAL_MS = 60_000;
/** A client that has not asked for a response for this long has probably exited. */
const SILENCE_MS_MAX = 60_000;
const STORED_READ_BYTES_MAX = 64 * 1024;

interface RetainedReply extends StoredReply {
  isStored: boolean;
}

/** A map whose keys are callers. It is nested, because building a string key costs more than two lookups. */
class CallerMap<Value> {
  readonly #sessions = new Map<number, Map<number, Value>>();

  get(caller: Caller): Value | undefined {
    return this.#sessions.get(caller.session)?.get(caller.operation);
  }

  set(caller: Caller, value: Value): void {
    const operations = this.#sessions.get(caller.session);
    if (operations === undefined) this.#sessions.set(caller.session, new Map().set(caller.operation, value));
    else operations.set(caller.operation, value);
  }

  delete(caller: Caller): void {
    const operations = this.#sessions.get(caller.session);
    if (operations?.delete(caller.operation) && operations.size === 0) this.#sessions.delete(caller.session);
  }

  valuesOf(session: number): Iterable<Value> {
    return this.#sessions.get(session)?.values() ?? [];
  }
}

/** Groups replies by the unique name of an actor. */
class RepliesByActor {
  readonly #groups = new Map<string, Set<RetainedReply>>();

  of(actor: string): ReadonlySet<RetainedReply> | undefined {
    return this.#groups.get(actor);
  }

  add(key: ActorKey, retained: RetainedReply): void {
    const name = uniqueName(key);
    this.#groups.set(name, (this.#groups.get(name) ?? new Set()).add(retained));
  }

  delete(key: ActorKey, retained: RetainedReply): void {
    const name = uniqueName(key);
    const group = this.#groups.get(name);
    if (group?.delete(retained) && group.size === 0) this.#groups.delete(name);
  }
}

/**
 * Stores and sends the outcomes that are not known when an operation is accepted, such as the snapshot after
 * an `ask`. Each reply is stored until the client acknowledges it, so that a retry receives the same reply.
 * Unlike session results, replies are acknowledged individually, so that a slow actor does not delay the
 * replies of other actors.
 */
export class Replies {
  readonly #transaction: Transaction;
  readonly #clock: ShardClock;
  readonly #shards: number;
  /** Unacknowledged replies, oldest first. */
  readonly #retained = new Set<RetainedReply>();
  readonly #byCaller = new CallerMap<RetainedReply>();
  #bytes = 0;
  /** Reference counts for the snapshots and errors in unacknowledged replies. */
  readonly #referenceCounts = new Map<Uint8Array, number>();
  #nextExpiryMs = 0;
  readonly #pending = new CallerMap<true>();
  readonly #unwritten = new Set<RetainedReply>();
  /** The replies that may refer to the snapshot of an actor. */
  readonly #referrers = new RepliesByActor();
  /** The requests that wait for the response of an actor. */
  readonly #requests = new RepliesByActor();
  #discarded: Caller[] = [];
  readonly #channels = new Map<number, ReplyChannel>();
  /** The channels that may have replies to send. */
  readonly #sending = new Map<number, ReplyChannel>();

  constructor(journal: JournalView, transaction: Transaction, clock: ShardClock, shards: number) {
    this.#shards = shards;
    this.#clock = clock;
    this.#transaction = transaction;
    const stored = readReplies(journal);
    // The journal does not record when a client has last asked for a response.
    for (const request of stored) if (request.responder !== undefined) request.atMs = clock.timeMs();
    for (const reply of stored.sort((a, b) => a.atMs - b.atMs)) this.#retain({ ...reply, isStored: true });
  }

  /** Records that a client is alive, and the address for its replies. */
  noteContact(session: number, address: Address): void {
    const channel = this.#channelOf(session);
    channel.noteContact(address, this.#clock.now());
    if (channel.hasUnsent) this.#sending.set(session, channel);
  }

  /** Marks a reply as pending until {@link resolve} is called for this caller. */
  expect(caller: Caller): void {
    this.#pending.set(caller, true);
  }

  /**
   * Reserves space for a reply of about this size. Returns false if the client must first receive earlier
   * replies.
   */
  reserve({ session, operation }: Caller, bytes: number, isNext: boolean): boolean {
    return this.#channelOf(session).reserve(operation, bytes, isNext, this.#clock.now());
  }

  /**
   * Stores a reply and queues it for sending. `isRepeatable` means that the client retries the operation if a
   * crash loses the reply, so a large reply need not be persisted.
   */
  resolve(caller: Caller, from: ActorKey, reply: Reply, isRepeatable = false): void {
    const isWritten = !isRepeatable || bytesOfReply(reply) <= STORED_READ_BYTES_MAX;
    const source = isWritten ? (reply as { readonly source?: Source } | null)?.source : undefined;
    const actor = hasData(reply) ? from : undefined;
    const retained = { caller, reply, actor, atMs: this.#clock.timeMs(), source, isStored: false };
    this.#pending.delete(caller);
    if (isWritten) this.#unwritten.add(retained);
    this.#retain(retained);
    this.#enqueue(caller, reply);
  }

  /** Keeps a request open after its actor has processed it, for as long as its client keeps asking for the response. */
  awaitResponse(caller: Caller, responder: ActorKey): void {
    const retained = { caller, reply: FORGOTTEN, atMs: this.#clock.timeMs(), responder, isStored: false };
    this.#pending.delete(caller);
    this.#channels.get(caller.session)?.release(caller.operation);
    this.#unwritten.add(retained);
    this.#retain(retained);
  }

  /** Returns the callers whose requests wait for the response of an actor. */
  callersOf(actor: string): Caller[] {
    return Array.from(this.#requests.of(actor) ?? [], ({ caller }) => caller);
  }

  /** Returns whether a client keeps asking for the response of an actor. */
  isAwaited(actor: string): boolean {
    const nowMs = this.#clock.timeMs();
    return Array.from(this.#requests.of(actor) ?? []).some(({ atMs }) => nowMs - atMs < SILENCE_MS_MAX);
  }

  /** Resolves a request with its first response or rejection, and ignores later ones. */
  respond(caller: Caller, operation: EventOperation | EndOperation): void {
    const responder = this.#byCaller.get(caller)?.responder;
    if (responder === undefined || uniqueName(responder) !== uniqueName(keyOf(operation))) return;
    this.#transaction.require();
    this.resolve(caller, responder, replyOf(operation));
  }

  /** Resends a reply, unless the operation is still pending. */
  resend(caller: Caller): void {
    if (this.#pending.get(caller)) return;
    const retained = this.#byCaller.get(caller);
    if (retained?.responder === undefined) {
      this.#enqueue(caller, retained === undefined ? FORGOTTEN : retained.reply);
      return;
    }
    retained.atMs = this.#clock.timeMs();
    this.#retained.delete(retained);
    this.#retained.add(retained);
  }

  acknowledge(caller: Caller): void {
    this.#channels.get(caller.session)?.remove(caller.operation);
    const retained = this.#byCaller.get(caller);
    if (retained === undefined) return;
    this.#retained.delete(retained);
    this.#byCaller.delete(caller);
    this.#count(retained.reply, -1);
    this.#unstore(retained);
    if (retained.responder !== undefined) this.#requests.delete(retained.responder, retained);
  }

  /** Deletes the records of the replies of some actors. Their callers still receive them, unless the shard restarts first. */
  erase(isErased: ActorPredicate): void {
    for (const retained of this.#retained)
      if (retained.actor === undefined ? hasData(retained.reply) : isErased(retained.actor))
        this.#unstore(retained);
  }

  countReferrers(actor: string): number {
    return this.#referrers.of(actor)?.size ?? 0;
  }

  /**
   * Rewrites the replies that refer to the snapshot of an actor, because the same commit deletes its records.
   * @param log The snapshot that the actor has now.
   */
  detach(actor: string, log: SnapshotLog | undefined): void {
    for (const retained of this.#referrers.of(actor) ?? []) {
      this.#unwritten.add(retained);
      if (retained.source!.log !== log) this.#dropSource(retained);
    }
  }

  close(session: number): void {
    this.#channels.delete(session);
    this.#sending.delete(session);
    for (const { caller } of this.#byCaller.valuesOf(session)) this.acknowledge(caller);
  }

  /**
   * Adds the replies that flow control allows to the transaction's messages. The rest are sent after the
   * client's next message.
   */
  send(): void {
    if (this.#sending.size === 0) return;
    for (const [session, channel] of this.#sending) {
      const { address } = channel;
      const sendable = address === undefined ? [] : channel.take(this.#clock.now());
      if (sendable.length === 0) continue;
      for (const { items, bytes } of partsBySize(sendable, ({ reply }) => bytesOfReply(reply)))
        this.#transaction.send<RepliesMessage>(address!, {
          type: 'replies',
          session,
          replies: items.map(NUMBERED_REPLY.encode),
          ...sizeMark(bytes),
        });
    }
    this.#sending.clear();
  }

  collect(writes: Writes): void {
    for (const caller of this.#discarded) writes?.push(remove(replyKey(caller)));
    for (const retained of this.#unwritten) {
      retained.isStored = true;
      writes?.push(replyWrite(retained));
      if (retained.source !== undefined && !canRefer(retained)) this.#dropSource(retained);
    }
    this.#discarded = [];
    if (this.#unwritten.size > 0) this.#unwritten.clear();
  }

  #retain(retained: RetainedReply): void {
    this.acknowledge(retained.caller);
    this.#retained.add(retained);
    this.#byCaller.set(retained.caller, retained);
    this.#count(retained.reply, 1);
    if (retained.source !== undefined) this.#referrers.add(retained.source.key, retained);
    if (retained.responder !== undefined) this.#requests.add(retained.responder, retained);
    if (retained.atMs < this.#nextExpiryMs && this.#bytes <= BYTES_MAX) return;
    this.#nextExpiryMs = retained.atMs + EXPIRY_INTERVAL_MS;
    for (const { caller, atMs, responder } of this.#retained) {
      const isExpired = retained.atMs - atMs > AGE_MS_MAX;
      if (this.#bytes <= BYTES_MAX && !isExpired) return;
      if (isExpired || responder === undefined) this.acknowledge(caller);
    }
  }

  #unstore(retained: RetainedReply): void {
    this.#unwritten.delete(retained);
    if (retained.isStored) this.#discarded.push(retained.caller);
    retained.isStored = false;
    if (retained.source !== undefined) this.#dropSource(retained);
  }

  #dropSource(retained: RetainedReply): void {
    this.#referrers.delete(retained.source!.key, retained);
    retained.source = undefined;
  }

  /** Updates the total size. Reads of an unchanged actor share one snapshot, which is counted only once. */
  #count(reply: Reply, change: 1 | -1): void {
    const data =
      reply?.kind === 'response' ? undefined : reply?.kind === 'snapshot' ? reply.snapshot : reply?.error;
    this.#bytes += change * bytesOfReply(reply);
    if (data === undefined) return;
    const before = this.#referenceCounts.get(data) ?? 0;
    const after = before + change;
    if (after === 0) this.#referenceCounts.delete(data);
    else this.#referenceCounts.set(data, after);
    if (before > 0 && after > 0) this.#bytes -= change * data.byteLength;
  }

  #enqueue({ session, operation }: Caller, reply: Reply): void {
    const channel = this.#channelOf(session);
    channel.push(operation, reply, this.#clock.now());
    this.#sending.set(session, channel);
  }

  #channelOf(session: number): ReplyChannel {
    let channel = this.#channels.get(session);
    if (channel === undefined) {
      channel = new ReplyChannel(this.#shards, this.#clock.now());
      this.#channels.set(session, channel);
      if (this.#channels.size > SESSIONS_MAX) this.#channels.delete(this.#channels.keys().next().value!);
    }
    return channel;
  }
}

/** Converts the response to a request, or the notification that none will follow, to the reply for its caller. */
export function replyOf(operation: EventOperation | EndOperation): Reply {
  if (!isEnd(operation)) return { kind: 'response', data: operation.data };
  const { kind } = responseOf(operation, undefined);
  if (kind === 'failed') return { kind, error: operation.data };
  return { kind: kind === 'done' || kind === 'cancelled' ? 'ended' : (kind as NoResponse) };
}
