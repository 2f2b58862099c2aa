import type { Queue } from '../../../../machines/shared/queue.ts';
import {
  erasedKey,
  isPending,
  type KeyRecord,
  mayAwaitRetry,
  mayBeUnreceived,
} from '../../data/key-record.ts';
import {
  type ActorKey,
  type ActorPredicate,
  type Caller,
  type KeyAddress,
  keyOf,
  keyPath,
  uniqueName,
  type Watcher,
} from '../../messages/addresses.ts';
import type { Reply, Result } from '../../messages/client-messages.ts';
import { type EndOperation, type EventOperation, isKeyChange } from '../../messages/operations/event.ts';
import type { KeyedOperation } from '../../messages/operations/keyed.ts';
import { detached, type Operation, withTrace } from '../../messages/operations.ts';
import type { Watchers } from '../mailboxes/watchers.ts';
import type { Notices } from '../responses/notices.ts';
import { type Replies, replyOf } from '../responses/replies.ts';
import type { Background, Work } from '../state/background.ts';
import type { Directory } from '../state/directory.ts';
import type { QueuedKeys } from '../state/queued-keys.ts';
import { type KeyStore, type KeyTime, keyTimesIn } from '../storage/key-records.ts';
import { Sweeper, type SweeperOptions } from '../storage/sweeper.ts';

const KEYS_PER_PAGE = 512;
/** A wait in the mailbox or for a reply renews the key at its end, if it has taken this part of `keysMs`. */
const DELAYED_SHARE = 0.1;

interface CallKeysOptions extends SweeperOptions {
  readonly keyRecords: KeyStore;
  readonly queued: QueuedKeys;
  readonly directory: Directory;
  readonly watchers: Pick<Watchers, 'renewKey'>;
  readonly replies: Replies;
  readonly notices: Notices;
  readonly outgoing: Queue<Operation>;
  readonly keysMs: number;
}

/**
 * Deduplicates the calls that have an idempotency key. A key is stored in the commit that queues its event, and is
 * kept even if its actor is deleted.
 *
 * The event belongs to the key, and not to a caller: its outcome is sent to a {@link keyPath}, and stored with the key. All
 * callers, including the first, wait for the key. The outcome is therefore kept even if no caller is left.
 *
 * The failure of the actor is the only outcome that is not final, because a retry can still lead to a reply. An event
 * that becomes a dead letter frees its key for another call. A key does not expire while its event waits in the mailbox, in a
 * function or for a retry, or while its request has no reply.
 */
export class CallKeys {
  readonly #options: CallKeysOptions;
  readonly #sweeper: Sweeper<KeyTime> | undefined;

  constructor(options: CallKeysOptions) {
    const { queued, watchers, reads, keysMs } = options;
    this.#options = options;
    if (keysMs === Number.POSITIVE_INFINITY) return;
    queued.onDelete = (operation, acceptedMs) => {
      if (this.#isLate(acceptedMs)) watchers.renewKey(operation);
    };
    this.#sweeper = new Sweeper<KeyTime>(options, {
      keptMs: keysMs,
      stored: (fromMs) => keyTimesIn(reads.journal, fromMs),
      probe: (time) => this.#probeSweep(time),
      remove: (time) => this.#sweep(time),
    });
    const [oldest] = keyTimesIn(reads.journal);
    if (oldest !== undefined) this.#sweeper.note(oldest);
  }

  /** Makes the read of a key, if any. See `Reads`. */
  probe(hash: string | undefined): void {
    if (hash !== undefined) this.#options.keyRecords.probe(hash);
  }

  /** Returns the result of a call, or undefined if its key is free and its event should be queued. */
  check(operation: KeyedOperation, caller: Caller | undefined): Result | undefined {
    const { hash, digest, awaits, isRepeated } = operation;
    const record = this.#find(hash);
    if (record === undefined) {
      if (isRepeated) return 'keyExpired';
      return this.#options.keyRecords.isFull ? 'keysFull' : undefined;
    }
    if (record.placement !== undefined) return awaits === 'response' ? 'stopped' : 'accepted';
    if (record.isFree && !isRepeated) return undefined;
    if (record.digest !== digest) {
      if (caller === undefined) this.#options.notices.deadLetter(eventOf(operation), 'conflict');
      return 'conflict';
    }
    if (awaits === record.awaits) return this.#resultOf(hash, record, caller);
    return awaits === 'response' ? 'notRequested' : 'accepted';
  }

  /** Stores a free key. Returns the event that the same commit must queue, and the result of the call. */
  take(operation: KeyedOperation, caller: Caller | undefined): { event: EventOperation; result: Result } {
    const { machine, id, hash, digest, awaits } = operation;
    const freed = this.#options.keyRecords.get(hash);
    const sinceMs = Math.floor(this.#options.clock.timeMs());
    // A late outcome of the call that has freed the key must not count for this one.
    const acceptedMs = Math.max(sinceMs, (freed?.acceptedMs ?? -1) + 1);
    const record = { machine, id, digest, awaits, acceptedMs, sinceMs };
    this.#keep(hash, record, freed?.sinceMs);
    const watcher = watcherOf(hash, record);
    const address = awaits === 'response' ? { requester: watcher } : { receiptPath: watcher.path };
    return { event: { ...eventOf(operation), ...address }, result: this.#resultOf(hash, record, caller) };
  }

  /** Stores the first outcome that arrives for a key, and passes it to the callers. Ignores later ones. */
  settle({ hash, acceptedMs }: KeyAddress, operation: EventOperation | EndOperation): void {
    const { keyRecords } = this.#options;
    const record = keyRecords.get(hash);
    if (isKeyChange('reopen', operation)) {
      this.#reopen({ hash, acceptedMs }, record, operation);
      return;
    }
    if (record?.acceptedMs !== acceptedMs) return;
    if (isKeyChange('free', operation)) {
      keyRecords.set(hash, { ...record, isFree: true }, record.sinceMs);
      return;
    }
    if (isKeyChange('renew', operation)) {
      if (!record.isFree && record.placement === undefined) this.#renew(hash, { ...record, isDelayed: true });
      return;
    }
    if (isKeyChange('keep', operation)) {
      if (record.placement === undefined)
        keyRecords.set(hash, { ...record, isUnreceived: true }, record.sinceMs);
      return;
    }
    if (!isPending(record)) return;
    const reply = replyOf(detached(operation));
    if (this.#isLate(acceptedMs)) this.#renew(hash, { ...record, reply });
    else keyRecords.set(hash, { ...record, reply }, record.sinceMs);
    this.#endWait(hash, record, reply);
  }

  /**
   * Reduces the keys of deleted actors to their hashes. It reads all keys, because an index by actor would cost every
   * call a write. A key that still awaits its outcome belongs to the next actor with that id.
   */
  *erase(isErased: ActorPredicate, background: Background): Work {
    const { keyRecords } = this.#options;
    for (let from = ''; ; yield* background.nextTurn()) {
      const { records, next } = yield* background.read(
        () => keyRecords.page(from, KEYS_PER_PAGE),
        KEYS_PER_PAGE,
      );
      for (const [hash, record] of records)
        if (isErased(keyOf(record)) && !isPending(record))
          keyRecords.set(hash, erasedKey(record), record.sinceMs);
      if (next === undefined) return;
      from = next;
    }
  }

  #reopen(address: KeyAddress, record: KeyRecord | undefined, { machine, id }: Operation): void {
    const { outgoing } = this.#options;
    if (record?.acceptedMs === address.acceptedMs && record.reply?.kind === 'failed')
      this.#renew(address.hash, { ...record, reply: undefined });
    // The key has expired before its actor was retried.
    else outgoing.push({ kind: 'unwatch', machine, id, watcher: { machine, id, path: keyPath(address) } });
  }

  #resultOf(hash: string, record: KeyRecord, caller: Caller | undefined): Result {
    const { replies } = this.#options;
    const { awaits, reply } = record;
    if (awaits === 'acceptance' || caller === undefined) return 'accepted';
    if (reply === undefined) replies.awaitResponse(caller, responderOf(hash));
    else replies.resolve(caller, keyOf(record), reply, true);
    return 'pending';
  }

  /** Returns the record of a key. Removes it first if it has expired, because a sweep can be late. */
  #find(hash: string): KeyRecord | undefined {
    const { keyRecords, clock, keysMs } = this.#options;
    const record = keyRecords.get(hash);
    if (record === undefined || record.sinceMs + keysMs > clock.timeMs()) return record;
    if (this.#isInUse(hash, record)) return this.#renew(hash, record);
    // The function may have received the event just now, so the key lasts for one more period.
    if (mayBeUnreceived(record)) return this.#renew(hash, { ...record, isUnreceived: undefined });
    keyRecords.set(hash, null, record.sinceMs);
    if (isPending(record)) this.#endWait(hash, record, { kind: 'keyExpired' });
    return undefined;
  }

  #isInUse(hash: string, record: KeyRecord): boolean {
    const { queued, directory, replies } = this.#options;
    if (queued.has(hash) || replies.isAwaited(uniqueName(responderOf(hash)))) return true;
    if (isPending(record) && directory.has(keyOf(record))) return true;
    if (!dependsOnActor(record)) return false;
    const actor = directory.recordOf(keyOf(record));
    if (actor?.error !== undefined) return true;
    // Any event counts, because only the snapshot shows which ones are unreceived.
    return mayBeUnreceived(record) && (actor?.capacity?.unreceived ?? 0) > 0;
  }

  #isLate(acceptedMs: number): boolean {
    const { clock, keysMs } = this.#options;
    return clock.timeMs() - acceptedMs >= DELAYED_SHARE * keysMs;
  }

  #needsRecord({ hash, needsRecord }: KeyTime): boolean {
    const { keyRecords, queued } = this.#options;
    return needsRecord || keyRecords.isChanged(hash) || queued.has(hash);
  }

  #probeSweep(time: KeyTime): void {
    const { keyRecords, directory } = this.#options;
    const record = this.#needsRecord(time) ? keyRecords.get(time.hash) : undefined;
    if (record === undefined) return;
    if (dependsOnActor(record)) directory.probe(keyOf(record));
    else if (isPending(record)) directory.has(keyOf(record));
  }

  #sweep(time: KeyTime): void {
    if (this.#needsRecord(time)) this.#find(time.hash);
    else this.#options.keyRecords.set(time.hash, null, time.sinceMs);
  }

  #renew(hash: string, record: KeyRecord): KeyRecord {
    return this.#keep(hash, { ...record, sinceMs: Math.floor(this.#options.clock.timeMs()) }, record.sinceMs);
  }

  #keep(hash: string, record: KeyRecord, previousMs: number | undefined): KeyRecord {
    this.#options.keyRecords.set(hash, record, previousMs);
    this.#sweeper?.note({ hash, sinceMs: record.sinceMs, needsRecord: true });
    return record;
  }

  /** Replies to the callers that wait for a key, and removes the watch that its request has left at the actor. */
  #endWait(hash: string, record: KeyRecord, reply: Reply): void {
    const { directory, replies, outgoing } = this.#options;
    for (const caller of replies.callersOf(uniqueName(responderOf(hash))))
      replies.resolve(caller, keyOf(record), reply, true);
    // A retry finds the keys to reopen among the watchers.
    if (record.awaits !== 'response' || reply?.kind === 'failed') return;
    const watcher = watcherOf(hash, record);
    const actor = directory.inMemory(keyOf(record));
    if (actor?.removeWatcher(watcher)) directory.noteChanged(actor);
    // The request of an expired key may still be in the mailbox.
    else if (actor === undefined || reply?.kind === 'keyExpired')
      outgoing.push({ kind: 'unwatch', machine: record.machine, id: record.id, watcher });
  }
}

/** Returns the event of a call, without an address for its outcome. */
export function eventOf({ machine, id, data, awaits, trace, isUnchecked }: KeyedOperation): EventOperation {
  const kind = awaits === 'acceptance' ? 'send' : 'ask';
  const event = { kind, machine, id, data, path: [], ...(isUnchecked && { isUnchecked }) } as const;
  return withTrace<EventOperation>(awaits === 'response' ? { ...event, wantsResponse: true } : event, trace);
}

/** Returns whether only the record of its actor shows if a key may expire. */
function dependsOnActor(record: KeyRecord): boolean {
  return mayAwaitRetry(record) || mayBeUnreceived(record);
}

function watcherOf(hash: string, { machine, id, acceptedMs }: KeyRecord): Watcher {
  return { machine, id, path: keyPath({ hash, acceptedMs }) };
}

/** Returns what the callers of a key wait for in place of an actor. No machine has an empty name. */
function responderOf(hash: string): ActorKey {
  return ['', hash];
}
