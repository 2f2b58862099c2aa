import type { DuePosition } from '../../data/actor-record.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { Demand } from '../../messages/quota-messages.ts';
import type { PermitRequest, ProtocolOptions } from './protocol.ts';

/** Bounds the work of one turn. */
const PER_TURN_MAX = 1000;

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
  const { requests, timerMs } = JSON.parse(lane, (_, value) => value ?? Number.POSITIVE_INFINITY);
  const decode = ([ticket, semaphore, limits, sinceMs]: [string, string, Demand, number]): StoredRequest => ({
    ticket,
    semaphore,
    limits,
    sinceMs,
  });
  return { requests: requests.map(decode), timerMs };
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
  #from: DuePosition = { dueMs: 0 };

  constructor(options: ProtocolOptions) {
    this.#options = options;
  }

  hasPassed(dueMs: number): boolean {
    return dueMs <= this.#from.dueMs;
  }

  /** Continues the search, and returns whether it has ended. */
  scan(found: (key: ActorKey, waiter: StoredWaiter) => void): boolean {
    const { reads, records, clock } = this.#options;
    let count = 0;
    for (const due of reads.scan(records.due(this.#from))) {
      if (due === undefined) return false;
      if (due.dueMs > clock.timeMs()) break;
      this.#from = due;
      if (isWaiter(due.lane)) found(due.key, decodeWaiter(due.lane));
      if (++count < PER_TURN_MAX) continue;
      clock.requestTurn();
      return false;
    }
    return true;
  }

  check(key: ActorKey, terms: string): void {
    if (this.#unchecked.get(terms)?.push(key)) return;
    this.#unchecked.set(terms, []);
    this.toLoad.push([key, terms]);
  }

  /** Notes whether the code of a waiter still has its stored terms. Pass false if that is unknown. */
  noteChecked(terms: string, isSame: boolean): void {
    if (!isSame) for (const key of this.#unchecked.get(terms) ?? []) this.toLoad.push([key, terms]);
    this.#unchecked.delete(terms);
  }
}
