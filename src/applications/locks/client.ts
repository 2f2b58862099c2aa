import { addAbortListener } from 'node:events';
import {
  abortSignal,
  callback,
  checkOption,
  checkOptions,
  optionsOf,
  required,
} from '../../../actors/support/options.ts';
import { Client } from '../../client/client.ts';
import { CLIENT, WATCH_OPTIONS } from '../../client/client-options.ts';
import { endable, type Watch, type WatchOptions } from '../../client/watches/watch-events.ts';
import { HOLDERS, LEASE_MS, LOCK_NAME, LOCK_VALUE, type LockHolder, lockService } from './application.ts';
import { Lease, sleep } from './lease.ts';

/** Options for acquiring a lock. */
export interface LockOptions<Value = unknown> {
  /** Plain data of up to 16 KiB that others see while you hold the lock, such as your address. */
  readonly value?: Value;
  /**
   * How long the lock outlasts a holder that has died or is cut off. Defaults to 10,000 ms. It can be from 500 ms to 24
   * hours. If the leader has died too, the lock passes on after this time plus an election.
   *
   * The client renews the lease four times in each `leaseMs`, so the lock normally survives an outage of up to 65% of it. A
   * waiter that is cut off for longer than `leaseMs` goes to the end of the queue.
   */
  readonly leaseMs?: number;
  /**
   * Aborting it ends the wait for the lock. With `whileHolding`, it also stops the task. The task keeps the lock until it
   * has ended. The signal has no effect on a lock that `acquire` has returned.
   */
  readonly signal?: AbortSignal | undefined;
}

/** What the task of `whileHolding` knows about its lock. */
export interface HeldLock {
  readonly name: string;
  /** Is higher than the token of every earlier holder. Send it with your writes, and let their receiver reject lower ones. */
  readonly token: number;
  /**
   * Is aborted before the cluster grants the lock to another holder. The reason has the code `SYNOD_LOCK_LOST`, or
   * `SYNOD_CLOSED` if the client or its cluster is closing.
   */
  readonly signal: AbortSignal;
}

/** A lock that you hold. Its lease is renewed until you release it. */
export interface Lock extends HeldLock, AsyncDisposable {
  /** Aborts the signal, and passes the lock on. Never rejects: without a majority, it resolves after the client's `timeoutMs`. */
  release(): Promise<void>;
  /** The same as {@link release}. */
  close(): Promise<void>;
}

/**
 * The locks of a cluster. Create them with {@link openLocks}. A name has 1 to 512 bytes.
 *
 * A closing client waits up to 1 s for the task of `whileHolding`, and as long for a release. If either takes longer, the
 * lock passes on when its lease expires.
 */
export interface Locks<Value = unknown> {
  /**
   * Waits for a lock, without a timeout. Waiters get it in the order of their requests. A lock is not reentrant.
   *
   * @throws GivenUpError if `options.signal` is aborted.
   * @throws ClosedError if the client closes.
   */
  acquire(name: string, options?: LockOptions<Value>): Promise<Lock>;
  /**
   * Acquires a lock if it is free, and resolves with undefined otherwise.
   *
   * @throws TimeoutError or NoQuorumError if the cluster does not respond in time. You then do not hold the lock.
   */
  tryAcquire(name: string, options?: LockOptions<Value>): Promise<Lock | undefined>;
  /**
   * Runs a task while it holds a lock, and settles like the task. If the lock is lost, aborts the task's signal, ignores the
   * task's outcome, and then waits for the lock again. Resolves with undefined once `options.signal` or a closing client has
   * stopped the task, unless the task throws an error of its own.
   */
  whileHolding<Result>(
    name: string,
    task: (lock: HeldLock) => Result | Promise<Result>,
    options?: LockOptions<Value>,
  ): Promise<Result | undefined>;
  /** Resolves with the holder of a lock, or with undefined if the lock is free. */
  holder(name: string): Promise<LockHolder<Value> | undefined>;
  /** Resolves with the holders of the locks whose names start with `prefix`, by name. */
  holders(prefix?: string): Promise<Map<string, LockHolder<Value>>>;
  /** Yields the holders of the locks whose names start with `prefix`, and then each change. The keys are the names. */
  watch(prefix?: string, options?: WatchOptions): Watch<LockHolder<Value>>;
}

const DEFAULT_LEASE_MS = 10_000;
/** A watch lets the cluster check for expired leases at least this often. */
const EXPIRY_POLL_MS = 2500;

const OPTIONS = optionsOf<LockOptions>({ value: LOCK_VALUE, leaseMs: LEASE_MS, signal: abortSignal });

/**
 * Opens the locks of a cluster that runs the {@link lockService} application.
 *
 * @example
 * ```ts
 * const locks = openLocks(await cluster.client());
 * await using lock = await locks.acquire('import');
 * await fetch(`https://files.example/import?fence=${lock.token}`, { signal: lock.signal });
 * ```
 */
export function openLocks<Value = unknown>(client: Client): Locks<Value> {
  checkOption(CLIENT, client, 'client');
  return {
    acquire: async (name, options) => (await acquire(newLease(client, name, options), name, true, options))!,
    tryAcquire: async (name, options) => acquire(newLease(client, name, options), name, false, options),
    whileHolding: (name, task, options) => whileHolding(client, name, task, options),
    async holder(name) {
      checkOption(LOCK_NAME, name, 'name');
      await removeExpired(client);
      return (await client.query(lockService, { type: 'holder', name })) as LockHolder<Value> | undefined;
    },
    async holders(prefix = '') {
      if (prefix !== '') checkOption(LOCK_NAME, prefix, 'prefix');
      await removeExpired(client);
      return withNames(await client.query(lockService, { type: 'holders', prefix })) as Map<
        string,
        LockHolder<Value>
      >;
    },
    watch(prefix = '', options = {}) {
      if (prefix !== '') checkOption(LOCK_NAME, prefix, 'prefix');
      checkOptions(WATCH_OPTIONS, options);
      return endable((signal) => watchHolders(client, prefix, { ...options, signal }), options.signal);
    },
  };
}

function newLease(client: Client, name: string, options: LockOptions | undefined): Lease {
  checkOption(LOCK_NAME, name, 'name');
  checkOptions(OPTIONS, options);
  return new Lease(client, { name, value: options?.value, leaseMs: options?.leaseMs ?? DEFAULT_LEASE_MS });
}

async function acquire(
  lease: Lease,
  name: string,
  waits: boolean,
  options?: LockOptions,
): Promise<Lock | undefined> {
  const token = await lease.acquire(waits, options?.signal);
  if (token === undefined) return undefined;
  const release = (): Promise<void> => lease.release();
  return {
    name,
    token,
    signal: lease.signal,
    release,
    close: release,
    [Symbol.asyncDispose]: release,
  };
}

async function whileHolding<Result>(
  client: Client,
  name: string,
  task: (lock: Lock) => Result | Promise<Result>,
  options: LockOptions | undefined,
): Promise<Result | undefined> {
  checkOption(required(callback), task, 'task');
  for (;;) {
    const lease = newLease(client, name, options);
    const signal = options?.signal;
    const isOver = (): boolean => lease.isClosing || client.isClosed || signal?.aborted === true;
    const lock = await acquire(lease, name, true, options).catch((error: unknown) => {
      if (!isOver()) throw error;
    });
    if (!lock) return undefined;
    await using _ = lock;
    using _listener = signal && addAbortListener(signal, () => lease.stop(signal.reason));
    const running = Promise.try(() => (lock.signal.aborted ? undefined : task(lock)));
    lease.task = running;
    const [outcome] = await Promise.allSettled([running]);
    if (!lock.signal.aborted) return await running;
    if (!isOver()) continue;
    if (outcome.status === 'rejected' && !isDueToAbort(outcome.reason, lock.signal)) throw outcome.reason;
    return undefined;
  }
}

function isDueToAbort(error: unknown, { reason }: AbortSignal): boolean {
  const { cause, name, code } = Object(error);
  return error === reason || cause === reason || name === 'AbortError' || code === 'SYNOD_CLOSED';
}

async function* watchHolders<Value>(
  client: Client,
  prefix: string,
  options: WatchOptions & { readonly signal: AbortSignal },
): Watch<LockHolder<Value>> {
  const { signal } = options;
  const { clock } = Client.servicesOf(client);
  const expire = () => removeExpired(client, { signal, timeoutMs: Number.POSITIVE_INFINITY });
  // Without operations, the lease of a dead holder would not expire.
  const keepExpiring = async (first: number | undefined): Promise<void> => {
    for (
      let nextMs = first;
      !signal.aborted && !client.isClosed;
      nextMs = await expire().catch(() => undefined)
    )
      await sleep(clock, Math.min((nextMs ?? EXPIRY_POLL_MS) + 1, EXPIRY_POLL_MS), signal);
  };
  void keepExpiring(await expire());
  for await (const event of client.watch<LockHolder<Value>>(lockService, HOLDERS + prefix, options))
    yield event.type === 'snapshot'
      ? { ...event, entries: withNames(event.entries) }
      : { ...event, key: event.key.slice(HOLDERS.length) };
}

/** Resolves with the time until the next request expires, if there is one. */
async function removeExpired(
  client: Client,
  options?: { signal: AbortSignal; timeoutMs: number },
): Promise<number | undefined> {
  for (;;) {
    const nextMs = await client.execute(lockService, { type: 'expire' }, options);
    if (nextMs !== 0) return nextMs;
  }
}

function withNames<Holder>(entries: Iterable<readonly [key: string, holder: Holder]>): Map<string, Holder> {
  return new Map(Array.from(entries, ([key, holder]) => [key.slice(HOLDERS.length), holder]));
}
