import type { Address } from '../../../../actors/core/address.ts';
import type { Clock } from '../../../../actors/core/world.ts';
import { SESSIONS_MAX } from '../../../../machines/replication/sessions/session-table.ts';
import { partsBySize, sizeMark } from '../../../../machines/shared/limits.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import type { SnapshotLog } from '../../data/snapshot-log.ts';
import type { Revision } from '../../messages/addresses.ts';
import { keyOf, uniqueName } from '../../messages/addresses.ts';
import type { Change, Poll, StreamLost, Update, Updates } from '../../messages/client-messages.ts';
import { type Notification, UPDATE } from '../../messages/client-messages.ts';
import type { SubscribeOperation } from '../../messages/operations/subscribe.ts';
import type { Transaction } from '../storage/transaction.ts';

/** A client that falls further behind than these limits loses its stream and is resynchronized. */
const UPDATES_MAX = 10_000;
const BYTES_MAX = 32 * 1024 * 1024;
/**
 * Clients with subscriptions poll every second, so a client that is silent for this long is presumed gone.
 */
const SILENT_MS_MAX = 60_000;

/** The updates for all subscriptions of one client. */
export interface Stream {
  readonly id: number;
  readonly address: Address;
  readonly subscriptions: Map<number, Subscription>;
  /** Updates that the client has not acknowledged. The first has the number `acknowledged + 1`. */
  readonly updates: Queue<Update>;
  acknowledged: number;
  /** The number of the last update that was sent. */
  sent: number;
  bytes: number;
  /** The number of unacknowledged updates that have ended their subscriptions. */
  ended: number;
  contactMs: number;
  isLost: boolean;
}

export interface Subscription {
  readonly id: number;
  /** The unique name of the actor. */
  readonly actor: string;
  readonly stream: Stream;
  /** Whether the only macrostep that the subscriber receives is the one that reaches a final state. */
  readonly skipsActive: boolean;
  /** False while earlier operations are still queued in the actor's mailbox. */
  isActive: boolean;
}

/** Delivers actor changes to subscribers, in order and without gaps. Streams are not persisted. */
export class Streams {
  readonly #transaction: Transaction;
  readonly #clock: Pick<Clock, 'now'>;
  /** Streams, keyed by session number. */
  readonly #streams = new Map<number, Stream>();
  /** The subscriptions of each actor, without and with `skipsActive`. */
  readonly #toMacrosteps = new Map<string, Set<Subscription>>();
  readonly #toEnd = new Map<string, Set<Subscription>>();
  readonly #unsent = new Set<Stream>();
  /** The streams with updates that are not worth a commit. */
  readonly #quiet = new Set<Stream>();

  constructor(transaction: Transaction, clock: Pick<Clock, 'now'>) {
    this.#transaction = transaction;
    this.#clock = clock;
  }

  awaitsOutput(session: number, actor: string): boolean {
    for (const { stream } of this.#toEnd.get(actor) ?? [])
      if (stream === this.#streams.get(session)) return true;
    return false;
  }

  isOutputAwaited(actor: string): boolean {
    return this.#toEnd.has(actor);
  }

  hasSubscribers(actor: string): boolean {
    return this.#toEnd.has(actor) || this.isObserved(actor);
  }

  /** Returns whether a subscriber needs every macrostep of an actor. */
  isObserved(actor: string): boolean {
    return this.#toMacrosteps.size > 0 && this.#toMacrosteps.has(actor);
  }

  /**
   * Returns a session's stream, replacing any older stream. Returns undefined if the requested stream is
   * outdated or lost.
   */
  open(session: number, id: number, address: Address): Stream | undefined {
    let stream = this.#streams.get(session);
    if (stream === undefined || stream.id < id) {
      this.close(session);
      this.#dropSilent();
      const empty = {
        subscriptions: new Map(),
        updates: new Queue<Update>(),
        acknowledged: 0,
        sent: 0,
        bytes: 0,
        ended: 0,
      };
      stream = { id, address, ...empty, contactMs: 0, isLost: false };
      this.#streams.set(session, stream);
      if (this.#streams.size > SESSIONS_MAX) this.close(this.#streams.keys().next().value!);
    }
    stream.contactMs = this.#clock.now();
    if (stream.isLost) this.#reportLoss(stream);
    return stream.id === id && !stream.isLost ? stream : undefined;
  }

  close(session: number): void {
    const stream = this.#streams.get(session);
    if (stream !== undefined) this.#drop(stream);
    this.#streams.delete(session);
  }

  /**
   * Adds an inactive subscription. Returns undefined if the stream already has a subscription with this id.
   */
  subscribe(stream: Stream, operation: SubscribeOperation): Subscription | undefined {
    const { subscription: id, skipsActive = false } = operation;
    const actor = uniqueName(keyOf(operation));
    if (stream.subscriptions.has(id)) return undefined;
    const subscription = { id, actor, stream, skipsActive, isActive: false };
    stream.subscriptions.set(id, subscription);
    const byActor = skipsActive ? this.#toEnd : this.#toMacrosteps;
    byActor.set(actor, (byActor.get(actor) ?? new Set()).add(subscription));
    return subscription;
  }

  unsubscribe(session: number, id: number): void {
    const subscription = this.#streams.get(session)?.subscriptions.get(id);
    if (subscription !== undefined) this.#remove(subscription);
  }

  /**
   * Activates a subscription and sends its first change, unless the subscription has already ended.
   * @param isQuiet Makes the change wait for the next commit, update or poll.
   */
  activate(subscription: Subscription, change: Change, isQuiet = false): void {
    const { id, stream } = subscription;
    if (stream.subscriptions.get(id) !== subscription) return;
    subscription.isActive = true;
    this.#append(stream, { subscriptions: [id], change }, isQuiet);
  }

  /** Notifies all subscribers of an actor that it has failed or was stopped. */
  publish(actor: string, change: Change): void {
    this.#publishTo(this.#toMacrosteps.get(actor), change);
    this.#publishTo(this.#toEnd.get(actor), change);
  }

  publishMacrostep(actor: string, revision: Revision, notifications: readonly Notification[]): void {
    this.#publishTo([...(this.#toMacrosteps.get(actor) ?? [])], { kind: 'step', revision, notifications });
  }

  /** Sends the final snapshot of an actor to the subscribers that have skipped its macrosteps, and ends their subscriptions. */
  publishFinal(actor: string, revision: Revision, snapshot: SnapshotLog): void {
    if (!this.#toEnd.has(actor)) return;
    const active = [...this.#toEnd.get(actor)!].filter(({ isActive }) => isActive);
    const change: Change = {
      kind: 'step',
      revision,
      notifications: [{ kind: 'snapshot', data: snapshot.bytes }],
    };
    this.#publishTo(active, change, true);
    for (const subscription of active) this.#remove(subscription);
  }

  /** Like {@link activate}, for a subscription whose first change is also its last. */
  finish(subscription: Subscription, change: Change): void {
    const { id, stream } = subscription;
    if (stream.subscriptions.get(id) !== subscription) return;
    this.#append(stream, { subscriptions: [id], change, isLast: true });
    this.#remove(subscription);
  }

  /** Handles an acknowledgement. Returns the number of the last update that was sent on the stream. */
  poll({ session, stream: id, received, isMissingUpdates }: Poll): number {
    const stream = session === undefined ? undefined : this.#streams.get(session);
    if (stream?.id !== id) return 0;
    stream.contactMs = this.#clock.now();
    if (stream.isLost) this.#reportLoss(stream);
    const { sent } = stream;
    for (; stream.acknowledged < received && stream.updates.length > 0; stream.acknowledged++) {
      const update = stream.updates.shift()!;
      stream.bytes -= backlogBytesOf(update);
      if (update.isLast) stream.ended -= 1;
    }
    stream.sent = isMissingUpdates ? stream.acknowledged : Math.max(sent, stream.acknowledged);
    this.#unsent.add(stream);
    return sent;
  }

  /** Adds the new updates to the transaction's messages. */
  send(): void {
    if (this.#unsent.size === 0) return;
    for (const stream of this.#unsent) {
      const { id, address, sent, acknowledged } = stream;
      const unsent = stream.updates.slice(sent - acknowledged);
      if (unsent.length === 0) continue;
      stream.sent += unsent.length;
      for (const { from, items, bytes } of partsBySize(unsent, bytesOf)) {
        const updates = items.map(UPDATE.encode);
        const message: Updates = { type: 'updates', stream: id, first: sent + 1 + from, updates };
        this.#transaction.send(address, { ...message, ...sizeMark(bytes) });
      }
    }
    this.#unsent.clear();
  }

  /** Like {@link send}, for the quiet updates. */
  sendQuiet(): void {
    if (this.#quiet.size === 0) return;
    for (const stream of this.#quiet) this.#unsent.add(stream);
    this.#quiet.clear();
    this.send();
  }

  #publishTo(subscriptions: Iterable<Subscription> | undefined, change: Change, isLast?: true): void {
    if (subscriptions === undefined) return;
    const byStream = new Map<Stream, number[]>();
    for (const { id, stream, isActive } of subscriptions) {
      if (!isActive) continue;
      if (!byStream.has(stream)) byStream.set(stream, []);
      byStream.get(stream)!.push(id);
    }
    for (const [stream, ids] of byStream) this.#append(stream, { subscriptions: ids, change, isLast });
  }

  #append(stream: Stream, update: Update, isQuiet = false): void {
    const { updates, subscriptions, contactMs } = stream;
    const bytes = backlogBytesOf(update);
    const isBehind =
      bytes > 0 &&
      (updates.length - stream.ended >= UPDATES_MAX + subscriptions.size || stream.bytes + bytes > BYTES_MAX);
    if (isBehind || this.#clock.now() - contactMs > SILENT_MS_MAX) {
      this.#drop(stream);
      this.#reportLoss(stream);
      return;
    }
    updates.push(update);
    if (update.isLast) stream.ended += 1;
    stream.bytes += bytes;
    (isQuiet ? this.#quiet : this.#unsent).add(stream);
  }

  #dropSilent(): void {
    const sinceMs = this.#clock.now() - SILENT_MS_MAX;
    for (const stream of this.#streams.values())
      if (stream.contactMs < sinceMs && stream.subscriptions.size + stream.ended > 0) this.#drop(stream);
  }

  #drop(stream: Stream): void {
    for (const subscription of stream.subscriptions.values()) this.#remove(subscription);
    stream.updates.takeAll();
    stream.ended = 0;
    this.#quiet.delete(stream);
    stream.isLost = true;
  }

  #reportLoss({ id, address }: Stream): void {
    this.#transaction.send<StreamLost>(address, { type: 'streamLost', stream: id });
  }

  #remove(subscription: Subscription): void {
    const { id, actor, stream } = subscription;
    stream.subscriptions.delete(id);
    const byActor = subscription.skipsActive ? this.#toEnd : this.#toMacrosteps;
    const actorSubscriptions = byActor.get(actor);
    actorSubscriptions?.delete(subscription);
    if (actorSubscriptions?.size === 0) byActor.delete(actor);
  }
}

/**
 * Returns how many bytes an update adds to the backlog. The first update of a subscription does not count,
 * because a client with many subscriptions could otherwise never resynchronize.
 */
function backlogBytesOf(update: Update): number {
  return update.change.kind === 'step' ? bytesOf(update) : 0;
}

function bytesOf({ subscriptions, change }: Update): number {
  const header = 64 + 4 * subscriptions.length;
  if (change.kind === 'step')
    return change.notifications.reduce((sum, { data }) => sum + data.byteLength, header);
  if (change.kind === 'current') return header + change.snapshot.byteLength;
  return header + (change.kind === 'failed' ? change.error.byteLength : 0);
}
