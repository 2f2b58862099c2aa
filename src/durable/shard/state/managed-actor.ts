import type { Cancel } from '../../../../actors/core/world.ts';
import type { JournalWrite } from '../../../../actors/storage/journal.ts';
import { type ActorRecord, calleesOf, type FoundRecord } from '../../data/actor-record.ts';
import { isBucket } from '../../data/queues/queue-buckets.ts';
import { type ActorKey, isInvocationPath, uniqueName, type Watcher } from '../../messages/addresses.ts';
import type { State } from '../../messages/executor-messages.ts';
import { bytesOf, type Operation } from '../../messages/operations.ts';
import type { Summary } from '../../messages/summary.ts';
import { Execution } from './actor/execution.ts';
import { Mailbox } from './actor/mailbox.ts';
import { type ActivePhase, isActivePhase, type Phase, SHARED_PHASES } from './actor/phase.ts';
import { StoredRecords } from './actor/stored-records.ts';
import { Usage } from './actor/usage.ts';
import {
  type LifecycleAction,
  type LifecycleEvent,
  type LifecycleState,
  stepLifecycle,
} from './actor-lifecycle.ts';
import type { Entry } from './mailbox-entries.ts';

/** The lifecycle events that carry no data. The others are {@link ManagedActor.finish} and {@link ManagedActor.strand}. */
export type BareEvent = Exclude<LifecycleEvent, 'finished' | 'unreadable'>;

/** A change of state whose actions the `Runner` has yet to execute. */
export interface Transition {
  readonly from: Readonly<Phase>;
  readonly actions: readonly LifecycleAction[];
}

/** A shard's in-memory state for one actor id: the record, the mailbox and the lifecycle state. */
export class ManagedActor {
  readonly key: ActorKey;
  readonly name: string;
  readonly execution: Readonly<Execution> = new Execution();
  readonly usage: Readonly<Usage> = new Usage();
  /** The actor's entry in the index. Undefined while the actor does not exist. */
  summary: Summary | undefined;
  /** Describes the permits that the actor holds or is waiting for. It is stored with the due time. See `claimsNoteOf`. */
  claimsNote: string | undefined;
  readonly #mailbox = new Mailbox();
  readonly #stored: StoredRecords;
  #phase: Phase = SHARED_PHASES.evicted;
  #record: ActorRecord | undefined;
  #exists: boolean;
  #wasUnreadable = false;

  constructor(key: ActorKey, found: FoundRecord | undefined, summary?: Summary) {
    this.key = key;
    this.name = uniqueName(key);
    this.summary = summary;
    this.#stored = new StoredRecords(found);
    this.#record = found?.record;
    this.#exists = found !== undefined;
  }

  // The lifecycle

  get phase(): Readonly<Phase> {
    return this.#phase;
  }

  get state(): LifecycleState {
    return this.#phase.state;
  }

  /** The phase if the actor is loading or running. */
  get active(): Readonly<ActivePhase> | undefined {
    return isActivePhase(this.#phase) ? this.#phase : undefined;
  }

  /** The error if the actor is failed or unreadable. */
  get error(): Uint8Array | undefined {
    return this.#phase.state === 'unreadable' ? this.#phase.error : this.#record?.error;
  }

  /** Whether the actor has been unreadable since it was last loaded. */
  get wasUnreadable(): boolean {
    return this.#wasUnreadable;
  }

  /**
   * Enters the state that follows an event.
   * @throws Error if the event is not valid in the current state.
   */
  change(event: BareEvent, clock: { timeMs(): number }): Transition {
    const { state, actions } = stepLifecycle(this.state, event);
    switch (state) {
      case 'loading': {
        const loadMs = clock.timeMs();
        const isLoadedForCancel = this.isCancelQueued;
        return this.#enter(
          { state, loadMs, isLoadedForCancel, isAdapting: false, hasLosses: false },
          actions,
        );
      }
      case 'running':
        return this.#enter({ ...this.active!, state }, actions);
      case 'done':
      case 'unreadable':
        throw new Error(`the event ${event} lacks the data of the lifecycle state ${state}`);
      default:
        return this.#enter(SHARED_PHASES[state], actions);
    }
  }

  /** Enters the state `done`. */
  finish(output: Uint8Array, isCancelled: boolean): Transition {
    return this.#enter({ state: 'done', output, isCancelled }, stepLifecycle(this.state, 'finished').actions);
  }

  /** Enters the state `unreadable`. */
  strand(error: Uint8Array): Transition {
    return this.#enter({ state: 'unreadable', error }, stepLifecycle(this.state, 'unreadable').actions);
  }

  /** Gives an actor that is backing off the function that cancels its restart. */
  noteRestartScheduled(cancelRestart: Cancel): void {
    if (this.#phase.state === 'backingOff') this.#phase = { state: 'backingOff', cancelRestart };
  }

  noteAdapting(isAdapting: boolean): void {
    if (isActivePhase(this.#phase)) this.#phase.isAdapting = isAdapting;
  }

  /** Notes what a reported state says about the values and the promises that exist only on the executor. */
  noteReported({ hasLosses = false, hasPromises }: State): void {
    if (isActivePhase(this.#phase)) this.#phase.hasLosses = hasLosses;
    this.execution.notePromises(hasPromises === true);
  }

  #enter(phase: Phase, actions: readonly LifecycleAction[]): Transition {
    const from = this.#phase;
    this.#phase = phase;
    if (phase.state === 'unreadable') this.#wasUnreadable = true;
    else if (phase.state === 'running' || phase.state === 'done') this.#wasUnreadable = false;
    return { from, actions };
  }

  // The record

  /** Undefined while the actor does not exist. */
  get record(): ActorRecord | undefined {
    return this.#record;
  }

  /** The due time of the record. For a waiting job, which has a bucket instead, this is when it began to wait. */
  get dueMs(): number | undefined {
    const dueMs = this.#record?.dueMs;
    return isBucket(dueMs) ? (this.summary?.enteredAt ?? dueMs) : dueMs;
  }

  get isPaused(): boolean {
    return this.#record?.isPaused === true;
  }

  get hasSnapshot(): boolean {
    return this.#record?.snapshot !== undefined;
  }

  /** Gives the id the record of a new actor. */
  begin(record: ActorRecord): void {
    this.#record = record;
  }

  /** Drops the record. The mailbox stays, for the next actor with this id. */
  remove(): void {
    this.#record = undefined;
    this.#wasUnreadable = false;
    this.execution.noteRemoved();
  }

  /** See {@link StoredRecords.collect}. */
  collect(writes: JournalWrite[], referrers: number): boolean {
    return this.#stored.collect(this.key, this.#record, this.claimsNote, writes, referrers);
  }

  // The mailbox

  /** Entries are added through the actor, which keeps {@link exists} and {@link usage} up to date. */
  get mailbox(): Readonly<Omit<Mailbox, 'push' | 'rearrange' | 'unpark'>> {
    return this.#mailbox;
  }

  /** Whether the actor will exist once its mailbox is processed. */
  get exists(): boolean {
    return this.#exists;
  }

  /** Whether the actor is paused, and no entry of its mailbox will change that. */
  get staysPaused(): boolean {
    return this.isPaused && !this.#mailbox.hasStopOrControl;
  }

  /** Whether the actor's events wait for something other than an executor, possibly forever. */
  get isBlocked(): boolean {
    const { state } = this.#phase;
    return state === 'backingOff' || state === 'unreadable' || state === 'failed' || this.isPaused;
  }

  get isCancelQueued(): boolean {
    return this.#mailbox.hasCancel || Boolean(this.#mailbox.parked && this.#record?.hasParkedCancel);
  }

  /** Whether a pause or a deletion has reached the actor before it has started, as in a backlog. */
  get haltsAfterStart(): boolean {
    if (this.hasSnapshot || !this.#mailbox.hasStopOrControl) return false;
    return this.#mailbox.slice(0).some(({ operation: { kind } }) => kind === 'pause' || kind === 'stop');
  }

  /** Returns whether the actor is a function that may have no room for the events in its mailbox, and a further one. */
  exceedsCapacity(mailboxMax: number, further?: Operation): boolean {
    const mailbox = this.#mailbox;
    const capacity = mailbox.stops > 0 ? undefined : this.#record?.capacity;
    if (capacity === undefined) return false;
    const queued = mailbox.events + mailbox.parkedCount + (further === undefined ? 0 : 1);
    const bytes = mailbox.bytes + (further === undefined ? 0 : bytesOf(further));
    return capacity.unreceived + queued > mailboxMax || bytes > capacity.bytes;
  }

  push(entry: Entry): void {
    const { kind } = entry.operation;
    this.#mailbox.push(entry);
    this.usage.markUsed();
    if (kind === 'start' || kind === 'stop') this.#exists = kind === 'start';
  }

  /** See {@link Mailbox.rearrange}. */
  rearrange(change: (entries: Entry[]) => readonly Entry[]): void {
    this.#mailbox.rearrange(change);
    if (this.#mailbox.length > 0) this.usage.markUsed();
  }

  /** See {@link Mailbox.unpark}. */
  unpark(entries: readonly Entry[]): void {
    this.#mailbox.unpark(entries);
    if (this.#mailbox.length > 0) this.usage.markUsed();
  }

  /** Removes and returns the wanted entries among those before the first one for which `isEnd` is true. */
  extract(isEnd: (entry: Entry) => boolean, isWanted: (entry: Entry) => boolean): Entry[] {
    const entries = this.#mailbox.slice(0);
    const end = entries.findIndex(isEnd);
    const wanted = new Set(entries.slice(0, end < 0 ? undefined : end).filter(isWanted));
    if (wanted.size > 0) this.rearrange((all) => all.filter((entry) => !wanted.has(entry)));
    return [...wanted];
  }

  // The watchers

  get callees(): Watcher[] {
    return this.#record === undefined ? [] : calleesOf(this.#record);
  }

  /** Removes and returns the watchers. */
  takeWatchers(): ActorRecord['watchers'] {
    this.#stored.noteWatchersCleared();
    return this.#record?.watchers.splice(0) ?? [];
  }

  /** Returns whether the actor has the watcher of an invocation. */
  hasWatcher(watcher: Watcher): boolean {
    return isInvocationPath(watcher.path) && this.#indexOf(watcher) >= 0;
  }

  /** Removes and returns a watcher or a link, if there is one. */
  removeWatcher(watcher: Watcher): Watcher | undefined {
    const watchers = this.#record?.watchers ?? [];
    const index = this.#indexOf(watcher);
    if (index < 0) return undefined;
    const removed = watchers[index];
    // Fill the gap with the last watcher, so that only one record has to be rewritten.
    watchers[index] = watchers.at(-1)!;
    watchers.pop();
    this.#stored.noteWatcherReplaced(index, watchers.length);
    return removed;
  }

  #indexOf({ machine, id, path: [address], isLink }: Watcher): number {
    return (this.#record?.watchers ?? []).findIndex(
      (other) =>
        other.path[0] === address && other.id === id && other.machine === machine && other.isLink === isLink,
    );
  }
}
