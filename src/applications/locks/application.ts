import { estimateBytes, isWellFormedString } from '../../../actors/encoding/plain-data.ts';
import { checkOption, type Rule, required, whole } from '../../../actors/support/options.ts';
import { declareBuiltIn } from '../../../machines/replication/application/built-in.ts';
import { KEY_BYTES_MAX } from '../../client/limits.ts';
import { defineApplication } from '../define-application.ts';
import type { TypedState } from '../typed-state.ts';

/*
 * Each request for a lock has a lease, whether it holds the lock or waits. Leases expire by `state.elapsedMs`, which the leader
 * measures. `apply` runs only for an operation, so every operation first removes the requests that have expired, and notifies its
 * client when the next one will.
 */

/** The holder of a lock. */
export interface LockHolder<Value = unknown> {
  /** The fencing token of the holder. */
  readonly token: number;
  /** The value with which the holder has acquired the lock. */
  readonly value: Value | undefined;
}

export interface LockRequest {
  readonly name: string;
  readonly value: unknown;
  readonly leaseMs: number;
  readonly expiryMs: number;
  /** The position of the operation that has queued the request. */
  readonly ticket: number;
  /** The client's number for the last `acquire`, which has renewed the lease. */
  readonly attempt: number;
  /** Set once the request holds the lock. */
  readonly token?: number;
}

export interface Values {
  lastToken: number;
  [key: `holder/${string}`]: LockHolder;
  [key: `request/${string}`]: LockRequest;
  /** The ids of a lock's waiting requests, by ticket. */
  [key: `queue/${string}`]: string;
  /** The ids of all requests, by expiry. */
  [key: `expiry/${string}`]: string;
}

type State = TypedState<Values>;

export interface Acquire extends Pick<LockRequest, 'name' | 'value' | 'leaseMs' | 'attempt'> {
  readonly id: string;
  readonly waits: boolean;
}

export const HOLDERS = 'holder/';
export const REQUESTS = 'request/';

const VALUE_BYTES_MAX = 16 * 1024;
/** Limits the work of one operation. */
const EXPIRED_MAX = 256;

export const LOCK_NAME: Rule = required({
  expected: `a string of 1 to ${KEY_BYTES_MAX} bytes in UTF-8`,
  accepts: (name) => isWellFormedString(name) && name !== '' && Buffer.byteLength(name) <= KEY_BYTES_MAX,
});
export const LOCK_VALUE: Rule = {
  expected: `plain data of up to ${VALUE_BYTES_MAX / 1024} KiB`,
  accepts: (value) => estimateBytes(value) <= VALUE_BYTES_MAX,
};
export const LEASE_MS: Rule = whole(500, 24 * 3_600_000);

const definition = defineApplication<Values>()({
  name: 'locks',
  module: import.meta.url,
  version: '1',
  usesTime: true,
  operations: {
    /** Adds a request, or renews it. Returns its token if it holds the lock. */
    acquire({ id, name, value, leaseMs, attempt, waits }: Acquire, state) {
      checkOption(LOCK_NAME, name, 'name');
      checkOption(required(LEASE_MS), leaseMs, 'leaseMs');
      removeExpired(state);
      const known = state.get(`request/${id}`);
      if (known !== undefined) {
        renew(state, id, { ...known, attempt });
      } else if (waits || state.get(`holder/${name}`) === undefined) {
        const request = { name, value, leaseMs, attempt, expiryMs: 0, ticket: state.position };
        renew(state, id, request);
        state.put(queueKey(request), id);
        grantIfFree(state, name);
      }
      return { token: state.get(`request/${id}`)?.token, nextExpiryInMs: nextExpiryInMs(state) };
    },

    /** Returns false if the request does not hold its lock. */
    renew({ id }: { id: string }, state) {
      removeExpired(state);
      const request = state.get(`request/${id}`);
      if (request?.token === undefined) return false;
      renew(state, id, request);
      return true;
    },

    release({ id }: { id: string }, state) {
      removeExpired(state);
      const name = remove(state, id);
      if (name !== undefined) grantIfFree(state, name);
    },

    /** Returns the time until the next request expires, if there is a request. */
    expire(_: object, state) {
      removeExpired(state);
      return nextExpiryInMs(state);
    },
  },
  queries: {
    holder: ({ name }: { name: string }, state) => state.get(`holder/${name}`),
    holders: ({ prefix }: { prefix: string }, state) => Array.from(state.scan(`holder/${prefix}`)),
  },
});

/** The application behind `openLocks`. Pass it to the cluster. Like Synod's other applications, it has no version to deploy. */
export const lockService = { ...definition, version: undefined };
declareBuiltIn(lockService);

function renew(state: State, id: string, request: LockRequest): void {
  const expiryMs = state.elapsedMs + request.leaseMs;
  state.delete(expiryKey(request.expiryMs, id));
  state.put(expiryKey(expiryMs, id), id);
  state.put(`request/${id}`, { ...request, expiryMs });
}

/** Returns the name of the request's lock, or undefined if there is no such request. */
function remove(state: State, id: string): string | undefined {
  const request = state.get(`request/${id}`);
  if (request === undefined) return undefined;
  state.delete(`request/${id}`);
  state.delete(expiryKey(request.expiryMs, id));
  state.delete(request.token === undefined ? queueKey(request) : `holder/${request.name}`);
  return request.name;
}

function removeExpired(state: State): void {
  const expired: string[] = [];
  for (const [key, id] of state.scan('expiry/')) {
    if (expiryIn(key) > state.elapsedMs || expired.length === EXPIRED_MAX) break;
    expired.push(id);
  }
  // No lock goes to a waiter that expires in the same operation.
  const names = expired.map((id) => remove(state, id)!);
  for (const name of names) grantIfFree(state, name);
}

function grantIfFree(state: State, name: string): void {
  if (state.get(`holder/${name}`) !== undefined) return;
  const [first] = state.scan(queuePrefix(name));
  if (first === undefined) return;
  const [key, id] = first;
  const request = state.get(`request/${id}`)!;
  const token = Math.max(state.get('lastToken') ?? 0, state.restoreFloor) + 1;
  state.delete(key);
  state.put('lastToken', token);
  state.put(`request/${id}`, { ...request, token });
  state.put(`holder/${name}`, { token, value: request.value });
}

function nextExpiryInMs(state: State): number | undefined {
  const [first] = state.scan('expiry/');
  return first && Math.max(0, expiryIn(first[0]) - state.elapsedMs);
}

/** The length keeps the prefix of one name from matching a longer name. */
function queuePrefix(name: string): `queue/${string}` {
  return `queue/${name.length}/${name}/`;
}

function queueKey({ name, ticket }: LockRequest): `queue/${string}` {
  return `${queuePrefix(name)}${sortable(ticket)}`;
}

function expiryKey(expiryMs: number, id: string): `expiry/${string}` {
  return `expiry/${sortable(expiryMs)}/${id}`;
}

function expiryIn(key: string): number {
  return Number(key.split('/')[1]);
}

function sortable(number: number): string {
  return String(number).padStart(16, '0');
}
