import { applyPatches, isPatch, PATCHED_BYTES_MIN } from '../data/patches/patch.ts';
import { scope } from '../logic/scope.ts';
import { type ActorKey, type Revision, uniqueName } from '../messages/addresses.ts';
import type { Change, Poll, Updates } from '../messages/client-messages.ts';
import { UPDATE } from '../messages/client-messages.ts';
import type { Operation } from '../messages/operations.ts';

/**
 * The client acknowledges updates as soon as either limit is reached, and otherwise with its periodic poll.
 */
const UNACKNOWLEDGED = { countMax: 256, bytesMax: 1024 * 1024 };

/** Receives the updates of one subscription. The methods must not throw. */
export interface ActorObserver {
  /** Allows the shard to omit the macrosteps after which the actor is still active, and to end the subscription once it is done. */
  readonly skipsActive?: boolean | undefined;
  /** Makes the shard call {@link conflict} if the actor was started with another input. */
  readonly inputDigest?: string | undefined;
  conflict?(): void;
  /** An observer with this method must unsubscribe when the actor fails, because it may miss the base of a patch. */
  snapshot?(packed: Uint8Array): void;
  emitted?(packed: Uint8Array): void;
  failed?(packed: Uint8Array): void;
  /**
   * Called if the actor does not exist. The subscription stays open, and receives updates if the actor is
   * started later.
   */
  absent?(): void;
  stopped?(): void;
  /** Called when changes may have been missed. The calls that follow describe the current state. */
  resync?(): void;
  /** Called when the system closes. */
  closed?(): void;
}

/** A subscription for which a drain lets its actor continue: one for an output, or one that a step is waiting for. */
export interface Wait {
  readonly key: ActorKey;
  /** Set if a service has subscribed. See `Scope.noteHeld`. */
  readonly noteHeld: (() => void) | undefined;
}

interface Subscription extends Wait {
  readonly id: number;
  readonly observer: ActorObserver;
  /** The most recent `subscribe` operation for this subscription, until an update arrives. */
  request: { readonly sends: number } | undefined;
  /**
   * The last revision that the subscription received. Undefined before the first update and while the actor
   * does not exist.
   */
  revision: Revision | undefined;
  /** The last snapshot, if it is large enough for a patch to follow. */
  snapshot: Uint8Array | undefined;
  hasSeenAnything: boolean;
  /** Whether the subscription has moved to a new stream and has not yet received an update on it. */
  isResuming: boolean;
  /** Whether the shard has ended the subscription. */
  hasEnded: boolean;
}

export interface SubscriptionsHost {
  /** Whether the shard's storage can go back in time, after which a revision stands for another state. */
  readonly mayRewind: boolean;
  submit(operation: Operation): { readonly sends: number };
  poll(): void;
}

/**
 * A client's subscriptions on one shard. They share a stream of numbered updates, which is replaced if it is
 * lost.
 */
export class Subscriptions {
  readonly #host: SubscriptionsHost;
  readonly #subscriptions = new Map<number, Subscription>();
  /** The subscriptions whose first snapshot was large, by actor. */
  readonly #holders = new Map<string, Set<Subscription>>();
  #lastId = 0;
  #stream = 1;
  #received = 0;
  #unacknowledged = { count: 0, bytes: 0 };
  #isMissingUpdates = false;
  /** The value of `#received` when a gap was last reported. */
  #lastGap = -1;

  constructor(host: SubscriptionsHost) {
    this.#host = host;
  }

  get size(): number {
    return this.#subscriptions.size;
  }

  get stream(): number {
    return this.#stream;
  }

  /** Adds a subscription, and returns a function that removes it. */
  add(key: ActorKey, observer: ActorObserver): () => void {
    const id = ++this.#lastId;
    const request = this.#host.submit(subscribeOperation(key, id, observer));
    this.#subscriptions.set(id, {
      id,
      key,
      observer,
      noteHeld: scope.getStore()?.noteHeld,
      request,
      revision: undefined,
      snapshot: undefined,
      hasSeenAnything: false,
      isResuming: false,
      hasEnded: false,
    });
    const [machine, actorId] = key;
    return () => {
      const subscription = this.#subscriptions.get(id);
      if (subscription === undefined) return;
      this.#subscriptions.delete(id);
      const holders = this.#holders.get(uniqueName(key));
      if (holders?.delete(subscription) && holders.size === 0) this.#holders.delete(uniqueName(key));
      if (!subscription.hasEnded)
        this.#host.submit({ kind: 'unsubscribe', machine, id: actorId, subscription: id });
    };
  }

  get waits(): Wait[] {
    return [...this.#subscriptions.values()].filter(
      ({ observer, noteHeld }) => observer.skipsActive || noteHeld,
    );
  }

  /** Starts a new stream and resubscribes on it. Called when the current stream is lost. */
  restart(): void {
    this.#stream += 1;
    this.#received = 0;
    this.#isMissingUpdates = false;
    this.#lastGap = -1;
    for (const subscription of this.#subscriptions.values()) {
      // An unsent `subscribe` will use the new stream anyway. Keeping it preserves its order relative to
      // other calls.
      if (subscription.request?.sends === 0 && !subscription.hasSeenAnything) continue;
      subscription.isResuming = true;
      subscription.request = this.#host.submit(
        subscribeOperation(subscription.key, subscription.id, subscription.observer),
      );
    }
  }

  receive({ stream, first, updates }: Updates): void {
    if (stream !== this.#stream) return;
    if (first > this.#received + 1) {
      this.#noteGap();
      return;
    }
    for (const update of updates.slice(this.#received + 1 - first)) {
      const { subscriptions: ids, change, isLast = false } = UPDATE.decode(update);
      this.#received += 1;
      this.#unacknowledged.count += 1;
      this.#unacknowledged.bytes += bytesOf(change);
      const whole = this.#withoutPatches(ids, change);
      for (const id of ids) this.#apply(id, whole, isLast);
    }
    const { count, bytes } = this.#unacknowledged;
    if (count >= UNACKNOWLEDGED.countMax || bytes >= UNACKNOWLEDGED.bytesMax) this.#host.poll();
  }

  /**
   * Handles the response to a poll. `sent` is the number of the last update that the shard had sent by then.
   */
  notePolled(stream: number, sent: number): void {
    if (stream === this.#stream && sent > this.#received) this.#noteGap();
  }

  /** Allows the last gap to be reported again, because the retransmitted updates may have been lost too. */
  forgetGap(): void {
    this.#lastGap = -1;
  }

  /** Returns the stream position to send in the next poll, and resets the unacknowledged counters. */
  takePosition(): Pick<Poll, 'stream' | 'received' | 'isMissingUpdates'> {
    const isMissingUpdates = this.#isMissingUpdates;
    this.#isMissingUpdates = false;
    this.#unacknowledged = { count: 0, bytes: 0 };
    return { stream: this.#stream, received: this.#received, isMissingUpdates };
  }

  close(): void {
    const all = [...this.#subscriptions.values()];
    this.#subscriptions.clear();
    this.#holders.clear();
    for (const { observer } of all) observer.closed?.();
  }

  #noteGap(): void {
    if (this.#lastGap === this.#received) return;
    this.#lastGap = this.#received;
    this.#isMissingUpdates = true;
    this.#host.poll();
  }

  /**
   * Applies the patches of a change. The subscriptions that share a change, and that observe snapshots, have received
   * the same previous snapshot.
   */
  #withoutPatches(ids: readonly number[], change: Change): Change {
    if (change.kind !== 'current' && change.kind !== 'step') return change;
    const readers = ids
      .flatMap((id) => this.#subscriptions.get(id) ?? [])
      .filter(({ observer }) => observer.snapshot);
    if (readers.length === 0) return change;
    let snapshot = change.kind === 'current' ? change.snapshot : readers[0]!.snapshot;
    const notifications = (change.kind === 'step' ? change.notifications : []).map(({ kind, data }) => {
      if (kind === 'emitted') return { kind, data };
      snapshot = isPatch(data) ? applyPatches(snapshot!, [data]) : data;
      return { kind, data: snapshot };
    });
    if (snapshot !== undefined && snapshot.byteLength < PATCHED_BYTES_MIN) snapshot = undefined;
    // A view would keep the whole frame in memory.
    else if (snapshot?.buffer.byteLength !== snapshot?.byteLength) snapshot = new Uint8Array(snapshot!);
    if (change.kind === 'current' && snapshot !== undefined) snapshot = this.#share(readers[0]!, snapshot);
    for (const reader of readers) reader.snapshot = snapshot;
    return change.kind === 'step'
      ? { ...change, notifications }
      : { ...change, snapshot: snapshot ?? change.snapshot };
  }

  /**
   * Returns the equal snapshot that an earlier subscription to the actor holds, or else the given one. Otherwise, each
   * subscription would keep and decode a copy until the next macrostep.
   */
  #share(reader: Subscription, snapshot: Uint8Array): Uint8Array {
    const holders = this.#holders.get(uniqueName(reader.key)) ?? new Set();
    this.#holders.set(uniqueName(reader.key), holders.add(reader));
    const [earliest] = holders;
    const held = earliest!.snapshot;
    return held !== undefined && Buffer.compare(held, snapshot) === 0 ? held : snapshot;
  }

  #apply(id: number, change: Change, isLast: boolean): void {
    const subscription = this.#subscriptions.get(id);
    if (subscription === undefined) return;
    const { revision: before, isResuming, hasSeenAnything } = subscription;
    const after = change.kind === 'current' || change.kind === 'step' ? change.revision : undefined;
    if (change.kind !== 'failed') subscription.revision = after;
    subscription.hasSeenAnything = true;
    subscription.request = undefined;
    subscription.isResuming = false;
    subscription.hasEnded = isLast;
    // Any observer callback may unsubscribe, so check again before each call.
    const observer = () => (this.#subscriptions.has(id) ? subscription.observer : undefined);
    if (isResuming) {
      const isUnchanged = before?.incarnation === after?.incarnation && before?.steps === after?.steps;
      if (hasSeenAnything && isUnchanged && change.kind !== 'failed' && !this.#host.mayRewind) return;
      observer()?.resync?.();
      if (before !== undefined && change.kind !== 'failed' && before.incarnation !== after?.incarnation)
        observer()?.stopped?.();
    }
    if (change.kind === 'current') observer()?.snapshot?.(change.snapshot);
    else if (change.kind === 'failed') observer()?.failed?.(change.error);
    else if (change.kind === 'step') {
      for (const { kind, data } of change.notifications) if (kind !== 'silent') observer()?.[kind]?.(data);
    } else observer()?.[change.kind]?.();
  }
}

function subscribeOperation(
  [machine, id]: ActorKey,
  subscription: number,
  { skipsActive, inputDigest }: ActorObserver,
): Operation {
  return {
    kind: 'subscribe',
    machine,
    id,
    subscription,
    skipsActive: skipsActive === true,
    ...(inputDigest !== undefined && { inputDigest }),
  };
}

function bytesOf(change: Change): number {
  if (change.kind === 'step') return change.notifications.reduce((sum, { data }) => sum + data.byteLength, 0);
  return change.kind === 'current' ? change.snapshot.byteLength : 0;
}
