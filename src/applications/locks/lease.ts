import { addAbortListener } from 'node:events';
import type { Cancel, Clock } from '../../../actors/core/world.ts';
import { isSynodError, SynodError } from '../../../actors/support/errors.ts';
import { abortError, PERSISTENT } from '../../client/call-group.ts';
import { Client } from '../../client/client.ts';
import { ClosedError } from '../../errors.ts';
import { type LockRequest, lockService } from './application.ts';
import { checkOnRead } from './checked-signals.ts';
import { Grants } from './grants.ts';
import { startLeaseClock } from './lease-clock.ts';

/** A release must reach the cluster even after its timeout, and a busy client must not reject a renewal. */
const persistentLocks: typeof lockService = Object.assign({ [PERSISTENT]: true }, lockService);

/** The holder gives up after this part of its lease. The rest allows for clocks that run at different rates, and for late timers. */
const SAFE_PART = 0.9;
const RENEWALS_PER_LEASE = 4;
const RETRY_MS = 100;
/** A closing client waits this long for a task, and as long for a release. */
const CLOSE_MS = 1000;
/** After these errors, the same operation may succeed. */
const TRANSIENT = ['SYNOD_OVERLOADED', 'SYNOD_SESSION_EXPIRED', 'SYNOD_RESULT_FORGOTTEN'];
const NO_TIMEOUT = Number.POSITIVE_INFINITY;

/** The reason of a lock's signal, once the lock is released or its lease has run out. */
export class LockLostError extends SynodError {
  constructor(name: string, why: 'released' | 'expired') {
    super(
      'SYNOD_LOCK_LOST',
      why === 'released'
        ? `the lock "${name}" was released. Acquire it again to continue`
        : `the lock "${name}" was lost, because its lease was not renewed in time. Stop its work, and acquire it again. ` +
            'If the cluster was available, this computer was suspended, or this process or its network was too slow: raise leaseMs',
    );
  }
}

/** The moment before an operation was sent, from which the holder counts the lease that the operation renews. */
interface Sent {
  readonly ms: number;
  /** Also counts the time for which the computer has been suspended since then. */
  readonly clock: Clock;
}

/** One request for a lock, from its first operation to its release. */
export class Lease {
  /** The work that a closing client waits for before it releases the lock. */
  task: Promise<unknown> | undefined;
  /** Whether the client has begun to close. */
  isClosing = false;
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #request: Pick<LockRequest, 'name' | 'value' | 'leaseMs'> & { readonly id: string };
  /** Signals the owner to stop. */
  readonly #stopped = new AbortController();
  /** Ends the renewals, which continue while a task is stopping. */
  readonly #ended = new AbortController();
  readonly #cancelClosing: Cancel;
  /** When the last operation that has renewed the lease was sent. Undefined until the lock is held. */
  #renewed: Sent | undefined;
  #cancelDeadline: Cancel | undefined;
  #released: Promise<void> | undefined;

  constructor(client: Client, request: Pick<LockRequest, 'name' | 'value' | 'leaseMs'>) {
    const { clock, beforeClose } = Client.servicesOf(client);
    this.#client = client;
    this.#clock = clock;
    this.#request = { ...request, id: Grants.of(client).newId() };
    this.#cancelClosing = beforeClose(() => this.#close());
    checkOnRead(this.signal, () => {
      if (!this.#ended.signal.aborted && this.#isOverdue) this.#expire();
    });
  }

  get signal(): AbortSignal {
    return this.#stopped.signal;
  }

  stop(reason: unknown): void {
    this.#stopped.abort(reason);
  }

  /** Resolves with the token, or with undefined if the lock is held and `waits` is false. Otherwise withdraws the request. */
  async acquire(waits: boolean, signal: AbortSignal | undefined): Promise<number | undefined> {
    const what = `acquiring the lock "${this.#request.name}"`;
    const giveUp = (): void => this.stop(abortError(what, signal!, false));
    using _ = signal && addAbortListener(signal, giveUp);
    if (signal?.aborted) giveUp();
    try {
      const token = await this.#acquire(waits);
      if (token === undefined) this.#end();
      return token;
    } catch (error) {
      const reason = this.#stopped.signal.aborted ? this.#stopped.signal.reason : error;
      // The session orders it after an operation that has timed out.
      void this.release();
      throw reason;
    }
  }

  /** Never rejects, because a request that is not released expires. */
  release(): Promise<void> {
    const { id, name } = this.#request;
    this.#released ??= this.#client
      .execute(persistentLocks, { type: 'release', id })
      .catch(() => {})
      .finally(this.#cancelClosing);
    this.#stopRenewing(new LockLostError(name, 'released'));
    return this.#released;
  }

  async #acquire(waits: boolean): Promise<number | undefined> {
    const { signal } = this.#stopped;
    const operation = { type: 'acquire', ...this.#request, waits } as const;
    const options = waits ? { signal, timeoutMs: NO_TIMEOUT } : { signal };
    using grant = Grants.of(this.#client).expect(operation.id);
    for (let attempt = 1, lateGrants = 0; ; attempt++) {
      const sent = this.#beforeSending();
      const result = await this.#client
        .execute(persistentLocks, { ...operation, attempt }, options)
        .catch(ignoreTransient(waits));
      signal.throwIfAborted();
      if (result?.token === undefined) {
        // One operation removes a limited number of expired requests.
        if (result?.nextExpiryInMs === 0) continue;
        if (!waits) return undefined;
        const granted = grant.signalFor(attempt);
        const waitMs = result === undefined ? RETRY_MS : (result.nextExpiryInMs ?? 0) + 1;
        await sleep(this.#clock, Math.min(waitMs, this.#renewalMs), AbortSignal.any([signal, granted]));
        signal.throwIfAborted();
        // A grant keeps the lease that this operation has renewed, so the holder needs no operation until a renewal is due.
        const isRecent = sent.clock.now() < sent.ms + this.#renewalMs;
        if (granted.aborted && isRecent && this.#hold(sent)) return granted.reason;
      } else if (this.#hold(sent)) {
        return result.token;
      } else if (++lateGrants % 2 === 0) {
        // The round trip is too long for this lease. Further renewals would only block the others.
        if (!waits) throw new LockLostError(operation.name, 'expired');
        await this.#client
          .execute(persistentLocks, { type: 'release', id: operation.id }, options)
          .catch(ignoreTransient(waits));
      }
    }
  }

  /** Begins to hold the lock under the lease of an operation. Returns false if that lease is over already. */
  #hold(sent: Sent): boolean {
    if (!this.#extend(sent)) return false;
    void this.#keepRenewing(sent);
    return true;
  }

  async #keepRenewing(acquired: Sent): Promise<void> {
    const { signal } = this.#ended;
    const operation = { type: 'renew', id: this.#request.id } as const;
    let sent = acquired;
    for (let dueMs = sent.ms + this.#renewalMs; ;) {
      await sleep(sent.clock, dueMs - sent.clock.now(), signal);
      if (signal.aborted) return;
      sent = this.#beforeSending();
      const isHeld = await this.#client
        .execute(persistentLocks, operation, { timeoutMs: NO_TIMEOUT })
        .catch(() => undefined);
      if (signal.aborted) return;
      // The owner may have seen the old deadline pass.
      if (isHeld === false || this.#isOverdue) return this.#expire();
      if (isHeld) this.#extend(sent);
      dueMs = isHeld ? sent.ms + this.#renewalMs : sent.clock.now() + RETRY_MS;
    }
  }

  #beforeSending(): Sent {
    return { ms: this.#clock.now(), clock: startLeaseClock(this.#clock) };
  }

  /**
   * Notes that an operation has renewed the lease. The cluster counts from its arrival, and the holder from before it was sent.
   * Returns false if that time is up already.
   */
  #extend(sent: Sent): boolean {
    const remainingMs = this.#remainingMs(sent);
    if (remainingMs <= 0) return false;
    this.#renewed = sent;
    this.#cancelDeadline?.();
    this.#cancelDeadline = sent.clock.after(remainingMs, () => this.#expire());
    return true;
  }

  #remainingMs(sent: Sent): number {
    return sent.ms + SAFE_PART * this.#request.leaseMs - sent.clock.now();
  }

  get #isOverdue(): boolean {
    return this.#renewed !== undefined && this.#remainingMs(this.#renewed) <= 0;
  }

  get #renewalMs(): number {
    return this.#request.leaseMs / RENEWALS_PER_LEASE;
  }

  #expire(): void {
    this.#end(new LockLostError(this.#request.name, 'expired'));
  }

  #end(reason?: Error): void {
    this.#stopRenewing(reason);
    if (this.task === undefined) this.#cancelClosing();
  }

  #stopRenewing(reason: Error | undefined): void {
    this.#cancelDeadline?.();
    this.#ended.abort();
    this.stop(reason);
  }

  /** A task that does not stop keeps its lock until the lease runs out. */
  async #close(): Promise<void> {
    this.isClosing = true;
    this.stop(new ClosedError(`the use of the lock "${this.#request.name}"`));
    if (this.task === undefined || (await this.#settlesSoon(this.task)))
      await this.#settlesSoon(this.release());
    else this.#stopRenewing(undefined);
  }

  async #settlesSoon(work: Promise<unknown>): Promise<boolean> {
    const settled = new AbortController();
    void Promise.allSettled([work]).then(() => settled.abort());
    await sleep(this.#clock, CLOSE_MS, settled.signal);
    return settled.signal.aborted;
  }
}

function ignoreTransient(isRetried: boolean): (error: unknown) => undefined {
  return (error) => {
    if (isRetried && isSynodError(error) && TRANSIENT.includes(error.code)) return undefined;
    throw error;
  };
}

/** Resolves after `ms`, or as soon as the signal is aborted. */
export async function sleep(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const cancel = clock.after(Math.max(0, ms), resolve);
  using _ = addAbortListener(signal, () => resolve());
  await promise;
  cancel();
}
