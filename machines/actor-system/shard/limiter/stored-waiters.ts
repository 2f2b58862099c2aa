import { encodeKey } from '../../../../actors/encoding/key-bytes.ts';
import { type DuePosition, dueKey } from '../../data/actor-record.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { Demand, Limits } from '../../messages/quota-messages.ts';
import type { PermitRequest, ProtocolOptions } from './protocol.ts';

/** All shards together load this many waiters for their terms in each period, so that the checks delay no permit. */
const CHECKS = { count: 256, perMs: 1000 };

type StoredRequest = Pick<PermitRequest, 'ticket' | 'semaphore' | 'limits' | 'sinceMs'>;

/** What is stored with the due time of a waiting actor, so that a restarted shard can queue it without loading it. */
export interface StoredWaiter {
  readonly requests: readonly StoredRequest[];
  /** The due time of the actor's next timer. */
  readonly timerMs?: number | undefined;
}

/** Earlier releases read any string as the name of a lane, and no such name starts with a brace. */
export function encodeWaiter({ requests, timerMs }: StoredWaiter): string {
  return JSON.stringify({
    requests: requests.map(({ ticket, semaphore, limits, sinceMs }) => [ticket, semaphore, limits, sinceMs]),
    timerMs,
  });
}

export function isWaiter(lane: string | undefined): lane is string {
  return lane?.startsWith('{') === true;
}

function decodeWaiter(lane: string): StoredWaiter {
  const { requests, timerMs } = JSON.parse(lane);
  const decode = ([ticket, semaphore, limits, sinceMs]: [string, string, Demand, number]): StoredRequest => ({
    ticket,
    semaphore,
    limits: limits.total ? { ...unbounded(limits), total: unbounded(limits.total) } : unbounded(limits),
    sinceMs,
  });
  return { requests: requests.map(decode), timerMs: timerMs ?? undefined };
}

/** JSON turns `Infinity` into null. A reviver would take a fifth of the time of a restart. */
function unbounded<Some extends Limits>(limits: Some): Some {
  return { ...limits, concurrencyMax: limits.concurrencyMax ?? Number.POSITIVE_INFINITY };
}

/** Returns a text that is equal for the actors that wait for the same semaphores on the same terms. */
export function termsOf(requests: readonly Pick<StoredRequest, 'semaphore' | 'limits'>[]): string {
  return JSON.stringify(requests.map(({ semaphore, limits }) => [semaphore, limits]));
}

/**
 * Finds the waiters of a shard's earlier runs. A deploy may have changed their limits, which only their code knows. So of
 * all waiters with the same terms, one is loaded, and the others only if its terms have changed.
 */
export class StoredWaiters {
  /** The actors to load, each with the name of its lane. */
  readonly toLoad: (readonly [ActorKey, string])[] = [];
  readonly #options: ProtocolOptions;
  /** By their terms, the waiters that depend on the load of another. */
  readonly #unchecked = new Map<string, ActorKey[]>();
  /** The waiters that stand for the others with their terms, and that have yet to be loaded. */
  readonly #samples = new Map<string, ActorKey>();
  #isResting = false;
  #from: DuePosition = { dueMs: 0 };

  constructor(options: ProtocolOptions) {
    this.#options = options;
  }

  /** A burst gives many waiters the same time, so their keys count too. */
  hasPassed(due: DuePosition): boolean {
    return encodeKey(dueKey(due)) <= encodeKey(dueKey(this.#from));
  }

  /** Continues the search, and returns whether it has ended. */
  scan(found: (key: ActorKey, waiter: StoredWaiter) => void): boolean {
    const { pace, reads, records, clock } = this.#options;
    for (const due of reads.scan(records.due(this.#from), 2 * pace(), () => clock.requestTurn())) {
      if (due === undefined) return false;
      if (due.dueMs > clock.timeMs()) break;
      this.#from = due;
      if (isWaiter(due.lane)) found(due.key, decodeWaiter(due.lane));
    }
    return true;
  }

  check(key: ActorKey, terms: string): void {
    if (this.#unchecked.get(terms)?.push(key)) return;
    this.#unchecked.set(terms, []);
    this.#samples.set(terms, key);
  }

  /** Adds the next samples to {@link toLoad}, unless it is too early. */
  beginChecks(): void {
    if (this.#isResting || this.#samples.size === 0) return;
    const { clock, nodes } = this.#options;
    let left = Math.ceil(CHECKS.count / nodes.length);
    for (const [terms, key] of this.#samples) {
      if (left-- === 0) break;
      this.#samples.delete(terms);
      this.toLoad.push([key, terms]);
    }
    this.#isResting = true;
    clock.after(CHECKS.perMs, () => {
      this.#isResting = false;
    });
  }

  /** Notes whether the code of a waiter still has its stored terms. Pass false if that is unknown. */
  noteChecked(terms: string, isSame: boolean): void {
    if (!isSame) for (const key of this.#unchecked.get(terms) ?? []) this.toLoad.push([key, terms]);
    if (isSame) this.#samples.delete(terms);
    this.#unchecked.delete(terms);
  }
}
