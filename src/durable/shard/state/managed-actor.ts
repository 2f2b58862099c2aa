import type { Cancel } from '../../../../actors/core/world.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import {
  type ActorRecord,
  actorWrite,
  calleesOf,
  dueKey,
  type FoundRecord,
} from '../../data/actor-record.ts';
import { isCancel } from '../../data/event-type.ts';
import { isBucket } from '../../data/queues/queue-buckets.ts';
import { put, putOrRemove, remove, TABLES } from '../../data/records.ts';
import {
  type ActorKey,
  isInvocationPath,
  uniqueName,
  WATCHER,
  type Watcher,
} from '../../messages/addresses.ts';
import { bytesOf, isEvent, OPERATION, type Operation, roleOf } from '../../messages/operations.ts';
import type { Summary } from '../../messages/summary.ts';
import type { LifecycleState } from './actor-lifecycle.ts';
import type { Entry } from './mailbox-entries.ts';

const NOTHING = new Uint8Array(0);
/** A caller may wait for more than the reply, such as the output of a short function that it has started. */
export const CALLED_MS = 1000;

/** A shard's in-memory state for one actor id: the record, the mailbox and the lifecycle state. */
export class ManagedActor {
  readonly key: ActorKey;
  readonly name: string;
  state: LifecycleState = 'evicted';
  /** Undefined while the actor does not exist. */
  record: ActorRecord | undefined;
  /** The actor's entry in the index. Undefined while the actor does not exist. */
  summary: Summary | undefined;
  /** Whether the actor will exist once its mailbox is processed. */
  exists: boolean;
  readonly mailbox = new Queue<Entry>();
  /** The sequence numbers of the entries that precede {@link mailbox} and are only on disk. See `Mailboxes.park`. */
  parked: number[] | undefined;
  /** Whether the mailbox is blocked until the journal has loaded the parked entries. */
  isUnparking = false;
  /**
   * The number of entries at the head of the mailbox that were sent to the current activation or do not need
   * to be sent.
   */
  dispatched = 0;
  /** The numbers of events, of `stop` operations and of control operations in the mailbox. */
  events = 0;
  stops = 0;
  controls = 0;
  /** The cancellations in the mailbox. */
  #cancels: Set<Entry> | undefined;
  /** Whether a cancellation was already queued when the latest load began. */
  isLoadedForCancel = false;
  /** The number of its inputs in `HeldInputs`. */
  heldInputs = 0;
  /** The size of all entries in the mailbox. */
  bytes = 0;
  /** Whether the executor has reported that it is trying new code on the actor. */
  isAdapting = false;
  /** See the report `serviceHeld`. */
  hasHeldService = false;
  /** See `Load.savesEachStep`. */
  savesEachStep = false;
  /** Whether the current activation was instructed to start no attempts, and whether it has responded. */
  executorPause: 'requested' | 'confirmed' | undefined;
  /** The sequence number of the last entry that changed the record. */
  processed = 0;
  activation: number | undefined;
  /** When the shard requested the latest load. */
  loadMs = 0;
  /** The output if the actor is `done`, or the error if it is `unreadable`. */
  result: Uint8Array | undefined;
  /** See `State.isCancelled`. Matters only while the actor is `done`. */
  endedByCancel = false;
  cancelRestart: Cancel | undefined;
  /** Counts the recent thread crashes caused by the actor's asynchronous code. */
  crashes: { readonly count: number; readonly lastMs: number } | undefined;
  /** Whether the actor has been used since the last eviction sweep. */
  isUsed = true;
  /** When a caller, and when another actor last addressed the actor, by the monotonic clock. */
  calledMs: number = Number.NEGATIVE_INFINITY;
  signalledMs: number = Number.NEGATIVE_INFINITY;
  /** Whether an operation has arrived since the actor entered memory. Otherwise, only stored work has woken it. */
  wasAddressed = false;
  /** Whether the stored snapshot lacks values that the executor has, such as functions or class instances. */
  hasLosses = false;
  /** Whether the actor has running promises. Known only for a statechart, or if it was loaded on probation. */
  hasPromises = false;
  /** Describes the permits that the actor holds or is waiting for. It is stored with the due time. See `claimsNoteOf`. */
  claimsNote: string | undefined;
  #storedClaimsNote: string | undefined;
  /** Describes the auxiliary records that the journal holds for this actor. */
  #stored: { dueMs: number | undefined; watchers: number } & Pick<
    ActorRecord,
    'snapshot' | 'failedOperation' | 'heldResponses'
  >;
  /** The number of watchers in the journal that are still valid. */
  #currentWatchers: number;
  /** The indexes below `#currentWatchers` at which the journal holds a watcher that was removed. */
  #replacedWatchers: Set<number> | undefined;

  constructor(key: ActorKey, found: FoundRecord | undefined, summary?: Summary) {
    this.key = key;
    this.name = uniqueName(key);
    this.record = found?.record;
    this.exists = found !== undefined;
    this.#currentWatchers = found?.storedWatchers ?? 0;
    this.summary = summary;
    const { snapshot, dueMs, failedOperation, heldResponses } = this.record ?? {};
    this.#stored = { snapshot, dueMs, watchers: this.#currentWatchers, failedOperation, heldResponses };
  }

  /** The due time of the record. For a waiting job, which has a bucket instead, this is when it began to wait. */
  get dueMs(): number | undefined {
    const { dueMs } = this.record ?? {};
    return isBucket(dueMs) ? (this.summary?.enteredAt ?? dueMs) : dueMs;
  }

  get isPaused(): boolean {
    return this.record?.isPaused === true;
  }

  /** Whether the actor is paused, and no entry of its mailbox will change that. */
  get staysPaused(): boolean {
    return this.isPaused && this.stops + this.controls === 0;
  }

  /** Whether the actor's events wait for something other than an executor, possibly forever. */
  get isBlocked(): boolean {
    return this.state === 'backingOff' || this.state === 'unreadable' || this.isPaused;
  }

  get isCancelQueued(): boolean {
    return Boolean(this.#cancels?.size || (this.parked && this.record?.hasParkedCancel));
  }

  /** Whether a pause or a deletion has reached the actor before it has started, as in a backlog. */
  get haltsAfterStart(): boolean {
    if (this.hasSnapshot || this.stops + this.controls === 0) return false;
    return this.mailbox.slice(0).some(({ operation: { kind } }) => kind === 'pause' || kind === 'stop');
  }

  get callees(): Watcher[] {
    return this.record === undefined ? [] : calleesOf(this.record);
  }

  get hasSnapshot(): boolean {
    return this.record?.snapshot !== undefined;
  }

  /** Returns whether the work of the actor yields to that of the actors that have just been called. */
  isBackgroundAt(nowMs: number): boolean {
    return nowMs - this.calledMs >= CALLED_MS;
  }

  /** Returns whether the actor is a function that may have no room for the events in its mailbox, and a further one. */
  exceedsCapacity(mailboxMax: number, further?: Operation): boolean {
    const capacity = this.stops > 0 ? undefined : this.record?.capacity;
    if (capacity === undefined) return false;
    const queued = this.events + (this.parked?.length ?? 0) + (further === undefined ? 0 : 1);
    const bytes = this.bytes + (further === undefined ? 0 : bytesOf(further));
    return capacity.unreceived + queued > mailboxMax || bytes > capacity.bytes;
  }

  push(entry: Entry): void {
    const { kind } = entry.operation;
    this.mailbox.push(entry);
    this.isUsed = true;
    if (kind === 'start' || kind === 'stop') this.exists = kind === 'start';
    this.#count(entry, 1);
  }

  shift(): Entry {
    const entry = this.mailbox.shift()!;
    if (this.dispatched > 0) this.dispatched -= 1;
    this.#count(entry, -1);
    // A retry may have replaced the operation of an entry.
    if (this.mailbox.length === 0) this.bytes = 0;
    return entry;
  }

  /** Replaces the entries of the mailbox. None of them may be at an executor. */
  rearrange(change: (entries: Entry[]) => readonly Entry[]): void {
    const { exists } = this;
    for (const entry of change(Array.from({ length: this.mailbox.length }, () => this.shift())))
      this.push(entry);
    this.exists = exists;
  }

  /** Removes and returns the wanted entries among those before the first one for which `isEnd` is true. */
  extract(isEnd: (entry: Entry) => boolean, isWanted: (entry: Entry) => boolean): Entry[] {
    const entries = this.mailbox.slice(0);
    const end = entries.findIndex(isEnd);
    const wanted = new Set(entries.slice(0, end < 0 ? undefined : end).filter(isWanted));
    if (wanted.size > 0) this.rearrange((all) => all.filter((entry) => !wanted.has(entry)));
    return [...wanted];
  }

  /** Replaces the operation of the first entry, which keeps its position and its caller. */
  replaceHead(operation: Operation): void {
    const head = this.mailbox.at(0)!;
    this.#count(head, -1);
    head.operation = operation;
    this.#count(head, 1);
  }

  /** Removes and returns the watchers. */
  takeWatchers(): ActorRecord['watchers'] {
    this.#currentWatchers = 0;
    return this.record?.watchers.splice(0) ?? [];
  }

  /** Returns whether the actor has the watcher of an invocation. */
  hasWatcher(watcher: Watcher): boolean {
    return isInvocationPath(watcher.path) && this.#indexOf(watcher) >= 0;
  }

  /** Removes and returns a watcher or a link, if there is one. */
  removeWatcher(watcher: Watcher): Watcher | undefined {
    const watchers = this.record?.watchers ?? [];
    const index = this.#indexOf(watcher);
    if (index < 0) return undefined;
    const removed = watchers[index];
    // Fill the gap with the last watcher, so that only one record has to be rewritten.
    watchers[index] = watchers.at(-1)!;
    watchers.pop();
    this.#currentWatchers = Math.min(this.#currentWatchers, watchers.length);
    this.#replacedWatchers ??= new Set();
    this.#replacedWatchers.add(index);
    return removed;
  }

  /** Adds the writes that bring the journal up to date. Returns whether records of a snapshot may have been deleted. */
  collect(writes: JournalWrite[], referrers: number): boolean {
    const { key, record, claimsNote } = this;
    const { snapshot, dueMs, watchers = [], failedOperation, heldResponses } = record ?? {};
    const stored = this.#stored;
    const replaced = stored.snapshot === snapshot ? undefined : stored.snapshot;
    replaced?.delete(key, writes);
    const isCompacted = snapshot?.collect(key, writes, referrers) === true;
    writes.push(record === undefined ? remove([TABLES.actor, ...key]) : actorWrite(key, record));
    if (dueMs !== stored.dueMs && stored.dueMs !== undefined)
      writes.push(remove(dueKey({ dueMs: stored.dueMs, key })));
    if (dueMs !== undefined && (dueMs !== stored.dueMs || claimsNote !== this.#storedClaimsNote)) {
      const position = dueKey({ dueMs, key });
      writes.push(claimsNote === undefined ? { key: position, value: NOTHING } : put(position, claimsNote));
    }
    this.#storedClaimsNote = claimsNote;
    if (this.#replacedWatchers !== undefined) {
      for (const index of this.#replacedWatchers)
        if (index < this.#currentWatchers)
          writes.push(put([TABLES.watcher, ...key, index], watchers[index]!, WATCHER));
      this.#replacedWatchers = undefined;
    }
    for (let index = this.#currentWatchers; index < Math.max(watchers.length, stored.watchers); index++)
      writes.push(putOrRemove([TABLES.watcher, ...key, index], watchers[index], WATCHER));
    if (failedOperation !== stored.failedOperation)
      writes.push(putOrRemove([TABLES.failedOperation, ...key], failedOperation, OPERATION));
    for (let index = Math.max(heldResponses?.length ?? 0, stored.heldResponses?.length ?? 0); index-- > 0;)
      if (heldResponses?.[index] !== stored.heldResponses?.[index])
        writes.push(putOrRemove([TABLES.heldResponse, ...key, index], heldResponses?.[index], OPERATION));
    this.#currentWatchers = watchers.length;
    this.#stored = { snapshot, dueMs, watchers: watchers.length, failedOperation, heldResponses };
    return isCompacted || replaced !== undefined;
  }

  #indexOf({ machine, id, path: [address], isLink }: Watcher): number {
    return (this.record?.watchers ?? []).findIndex(
      (other) =>
        other.path[0] === address && other.id === id && other.machine === machine && other.isLink === isLink,
    );
  }

  #count(entry: Entry, change: number): void {
    const { operation } = entry;
    if (change < 0) this.#cancels?.delete(entry);
    // A repeated request may never be delivered.
    else if (isCancel(operation) && !(operation.kind === 'post' && operation.isRepeated))
      this.#cancels = (this.#cancels ?? new Set()).add(entry);
    this.bytes += change * bytesOf(operation);
    if (operation.kind === 'stop') this.stops += change;
    else if (isEvent(operation)) this.events += change;
    else if (roleOf(operation) === 'control') this.controls += change;
  }
}
