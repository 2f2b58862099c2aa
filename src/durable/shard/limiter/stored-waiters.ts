import type { Cancel } from '../../../../actors/core/world.ts';
import { encodeKey } from '../../../../actors/encoding/key-bytes.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import { type DuePosition, dueKey } from '../../data/actor-record.ts';
import { isBucket } from '../../data/queues/queue-buckets.ts';
import { OrderUnknownError } from '../../logic/errors.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import type { Demand, Limits } from '../../messages/limiter-messages.ts';
import { labelOfSemaphore } from '../../messages/migrations/semaphore-names.ts';
import type { JobLabel } from '../../messages/queues.ts';
import type { DueActor } from '../storage/actor-records.ts';
import type { PermitRequest } from './permit-request.ts';
import type { ProtocolOptions, Unlisted } from './protocol.ts';

/** All shards together load this many waiters for their terms in each period, so that the checks delay no permit. */
const CHECKS = { count: 256, perMs: 1000 };

/** Each save writes the stored requests of its actor, so an actor with more is loaded instead. */
const STORED_REQUESTS_MAX = 16;
/** The permits stop waiting for such loads once none has ended for this long, as when probation holds an actor back. */
const LOADS_STALL_MS = 10_000;

export type StoredRequest = Pick<PermitRequest, 'attemptId' | 'semaphore' | 'limits' | 'sinceMs' | 'label'>;

/** What is stored with the due time of a waiting actor, so that a restarted shard can queue it without loading it. */
export interface StoredWaiter {
  readonly requests: readonly StoredRequest[];
  /** The due time of the actor's next timer. */
  readonly timerMs?: number | undefined;
}

/**
 * Returns what to store with the due time: the waiter, or else the name of a semaphore. No such name starts with a brace.
 * A shard that has to load the actor uses the note as the name of its load group.
 */
export function claimsNoteOf({ requests, timerMs }: StoredWaiter): string | undefined {
  if (requests.length === 0 || requests.length > STORED_REQUESTS_MAX) return requests[0]?.semaphore;
  return JSON.stringify({
    requests: requests.map(({ attemptId, semaphore, limits, sinceMs, label }) => [
      attemptId,
      semaphore,
      limits,
      sinceMs,
      label,
    ]),
    timerMs,
  });
}

function decodeWaiter(claimsNote: string): StoredWaiter | undefined {
  if (!claimsNote.startsWith('{')) return undefined;
  const { requests, timerMs } = JSON.parse(claimsNote);
  const decode = ([attemptId, semaphore, limits, sinceMs, label = labelOfSemaphore(semaphore)]: [
    string,
    string,
    Demand,
    number,
    JobLabel?,
  ]): StoredRequest => ({
    attemptId,
    semaphore,
    limits: limits.total ? { ...unbounded(limits), total: unbounded(limits.total) } : unbounded(limits),
    sinceMs,
    label,
  });
  return { requests: requests.map(decode), timerMs: timerMs ?? undefined };
}

/** JSON turns `Infinity` into null. A reviver would take a fifth of the time of a restart. */
function unbounded<Some extends Limits>(limits: Some): Some {
  return { ...limits, concurrencyMax: limits.concurrencyMax ?? Number.POSITIVE_INFINITY };
}

/** Returns a string that is equal for the actors that wait for the same semaphores on the same terms. */
export function termsOf(requests: readonly Pick<StoredRequest, 'semaphore' | 'limits'>[]): string {
  return JSON.stringify(requests.map(({ semaphore, limits }) => [semaphore, limits]));
}

type Found = (key: ActorKey, waiter: StoredWaiter | undefined) => void;

/**
 * Finds the waiters of a shard's earlier runs. A deploy may have changed their inline limits, which only their code knows, so
 * each of those waiters is loaded once. That happens slowly, unless the terms of a similar waiter have turned out to differ.
 */
export class StoredWaiters {
  /** The actors to load, each with the name of its load group. */
  readonly toLoad: (readonly [ActorKey, string])[] = [];
  readonly #options: ProtocolOptions;
  /** The waiters that have yet to be loaded, by their machine and terms. The groups take turns. */
  readonly #unchecked = new Map<string, Queue<ActorKey>>();
  #isResting = false;
  /** The position of the search that finds the waiters without a bucket, and the first job of each bucket. */
  #from: DuePosition = { dueMs: 0 };
  #isScanned = false;
  /** The positions in the buckets that have jobs left. They take turns. */
  readonly #buckets = new Map<number, DuePosition>();
  #unlisted: Unlisted;
  /** The waiters whose requests only a load can show, by their unique names. */
  readonly #loading = new Map<string, ActorKey>();
  #cancelStall: Cancel | undefined;

  constructor(options: ProtocolOptions) {
    this.#options = options;
  }

  /** A burst gives many waiters the same time, so their keys count too. */
  hasPassed(due: DuePosition): boolean {
    return this.#isScanned || encodeKey(dueKey(due)) <= encodeKey(dueKey(this.#from));
  }

  /**
   * Continues the search, and returns what it has yet to find. The result is the same object for as long as that does not
   * change. `found` gets no waiter if the requests are not stored.
   */
  scan(found: Found, wake: (key: ActorKey) => void): Unlisted {
    this.#isScanned ||= this.#scanPage(found);
    if (this.#isScanned) this.#scanBucket(found, wake);
    if (this.#isScanned && this.#loading.size === 0 && this.#unlisted?.length !== this.#buckets.size)
      this.#unlisted = [...this.#buckets.keys()];
    return this.#unlisted;
  }

  awaitLoad(key: ActorKey): void {
    this.#loading.set(uniqueName(key), key);
    if (this.#loading.size === 1) this.#options.clock.requestTurn();
    this.#noteProgress();
  }

  noteLoaded(name: string): void {
    if (this.#loading.delete(name)) this.#noteProgress();
  }

  #noteProgress(): void {
    this.#cancelStall?.();
    if (this.#loading.size > 0)
      this.#cancelStall = this.#options.clock.after(LOADS_STALL_MS, () => this.#giveUp());
  }

  #giveUp(): void {
    const [first] = this.#loading.values();
    this.#options.transaction.warn(
      new OrderUnknownError(first!.join('/'), this.#loading.size, LOADS_STALL_MS),
    );
    this.#loading.clear();
  }

  #scanPage(found: Found): boolean {
    const { clock } = this.#options;
    for (const due of this.#read(this.#from)) {
      if (due === undefined) return false;
      if (isBucket(due.dueMs)) {
        this.#buckets.set(due.dueMs, due);
        this.#from = { dueMs: due.dueMs + 1 };
        clock.requestTurn();
        return false;
      }
      if (due.dueMs > clock.timeMs()) break;
      this.#from = due;
      if (due.claimsNote !== undefined) found(due.key, decodeWaiter(due.claimsNote));
    }
    return true;
  }

  /** Reads a page of the bucket whose turn it is. */
  #scanBucket(found: Found, wake: (key: ActorKey) => void): void {
    const [first] = this.#buckets;
    if (first === undefined) return;
    const [bucket, from] = first;
    let position = from;
    let count = 0;
    for (const due of this.#read(from)) {
      if (due === undefined) {
        // A bucket keeps its turn until it advances, because a load for another may displace its records. The first is a repeat.
        if (count > 1) this.#buckets.delete(bucket);
        this.#buckets.set(bucket, position);
        return;
      }
      if (due.dueMs !== bucket) break;
      position = due;
      count += 1;
      if (due.claimsNote !== undefined) found(due.key, decodeWaiter(due.claimsNote));
      // This is a timer of early 1970, which `WakeUps` skips with its bucket.
      else if (due.dueMs <= this.#options.clock.timeMs()) wake(due.key);
    }
    this.#buckets.delete(bucket);
    this.#options.clock.requestTurn();
  }

  #read(from: DuePosition): Iterable<DueActor | undefined> {
    const { pace, reads, records, clock } = this.#options;
    return reads.scan(records.due(from), 2 * pace(), () => clock.requestTurn());
  }

  check(key: ActorKey, requests: readonly StoredRequest[]): void {
    if (requests.every(({ limits }) => limits.queue !== undefined)) return;
    const group = groupOf(key, requests);
    if (!this.#unchecked.has(group)) this.#unchecked.set(group, new Queue());
    this.#unchecked.get(group)!.push(key);
  }

  /** Adds the next waiters to {@link toLoad}, unless it is too early. */
  beginChecks(): void {
    if (this.#isResting || this.#unchecked.size === 0) return;
    const { clock, nodes } = this.#options;
    let left = Math.ceil(CHECKS.count / nodes.length);
    for (const [group, keys] of this.#unchecked) {
      if (left-- === 0) break;
      this.toLoad.push([keys.shift()!, group]);
      this.#unchecked.delete(group);
      if (keys.length > 0) this.#unchecked.set(group, keys);
    }
    this.#isResting = true;
    clock.after(CHECKS.perMs, () => {
      this.#isResting = false;
    });
  }

  /** Notes that the code of a waiter no longer makes its stored requests. */
  noteChanged(key: ActorKey, requests: readonly StoredRequest[]): void {
    const group = groupOf(key, requests);
    for (const other of this.#unchecked.get(group) ?? []) this.toLoad.push([other, group]);
    this.#unchecked.delete(group);
  }
}

function groupOf([machine]: ActorKey, requests: readonly StoredRequest[]): string {
  return `${machine} ${termsOf(requests)}`;
}
