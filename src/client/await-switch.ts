import type { Clock } from '../../actors/core/world.ts';
import { isSynodError } from '../../actors/support/errors.ts';

const RETRY_MS_MIN = 25;
const RETRY_MS_MAX = 500;

/**
 * Returns whether a call may succeed once the cluster switches from an older version to the caller's. That excludes a name
 * that the caller's own `defineApplication` lacks.
 */
export function mayAwaitSwitch(application: object, kind: 'operations' | 'queries', call: unknown): boolean {
  if (!('previous' in application) || application.previous === undefined) return false;
  const handlers: unknown = Reflect.get(application, kind);
  return handlers === undefined || Object.hasOwn(Object(handlers), Object(call).type);
}

interface Limits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Makes the call with the time that remains, and rejects if the signal is aborted. */
type Attempt<Result> = (timeoutMs: number) => Promise<Result>;

interface WaitingCall<Result> {
  readonly application: string;
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
  readonly attempt: Attempt<Result>;
}

/**
 * Repeats calls that the version in force does not know, because a rolling deploy may still switch to a version that does. A
 * rejected attempt has no effect. The client waits, rather than the leader, because a held operation would also hold all later
 * operations of its session. The waiting calls of an application take turns, and so keep their order. After the switch, a
 * turn ends as soon as its call is sent, because one round trip for each call could outlast the timeouts of a long queue.
 */
export class SwitchWaits {
  readonly #clock: Clock;
  readonly #hasRoom: () => boolean;
  readonly #calls = new Set<Promise<unknown>>();
  /** For each application, resolves once the turns of all its waiting calls have ended. */
  readonly #turns = new Map<string, Promise<unknown>>();
  /** The applications that have accepted a waiting call, and have not rejected a call as unknown since. */
  readonly #switched = new Set<string>();

  /** @param hasRoom Returns whether the client can have another call in flight. */
  constructor(clock: Clock, hasRoom = (): boolean => true) {
    this.#clock = clock;
    this.#hasRoom = hasRoom;
  }

  /** Resolves once the calls so far have ended. Undefined if there are none. */
  get ended(): Promise<unknown> | undefined {
    return this.#calls.size === 0 ? undefined : Promise.allSettled(this.#calls);
  }

  /** @throws the last rejection, if too little time remains for another attempt. */
  call<Result>(
    application: string,
    { timeoutMs, signal }: Limits,
    attempt: Attempt<Result>,
  ): Promise<Result> {
    const waiting = { application, deadlineMs: this.#clock.now() + timeoutMs, signal, attempt };
    const call = attempt(timeoutMs)
      .catch((error: unknown) => this.#enqueue(waiting, error))
      .finally(() => this.#calls.delete(call));
    this.#calls.add(call);
    return call;
  }

  #enqueue<Result>(call: WaitingCall<Result>, error: unknown): Promise<Result> {
    if (!isUnknown(error)) throw error;
    const { application } = call;
    this.#switched.delete(application);
    const turn = this.#turns.get(application);
    const { promise: ownTurn, resolve: endTurn } = Promise.withResolvers<void>();
    const ended = Promise.all([turn, ownTurn]).then(() => {
      if (this.#turns.get(application) === ended) this.#turns.delete(application);
    });
    this.#turns.set(application, ended);
    return this.#repeat(call, error, turn, endTurn).finally(endTurn);
  }

  async #repeat<Result>(
    call: WaitingCall<Result>,
    firstError: unknown,
    turn: Promise<unknown> | undefined,
    endTurn: () => void,
  ): Promise<Result> {
    const { application, deadlineMs, signal, attempt } = call;
    const remainingMs = (): number => Math.max(0, deadlineMs - this.#clock.now());
    let error = firstError;
    if (turn !== undefined) await this.#wait(remainingMs(), signal, turn);
    for (let retryMs = RETRY_MS_MIN; ; retryMs = Math.min(2 * retryMs, RETRY_MS_MAX)) {
      // An attempt that timed out would leave the caller in doubt about its outcome.
      if (remainingMs() < 2 * retryMs) throw error;
      const hasJustWaited = turn !== undefined && error === firstError;
      if (!hasJustWaited) await this.#wait(retryMs, signal);
      const response = attempt(remainingMs());
      if (this.#switched.has(application) && this.#hasRoom()) {
        endTurn();
        return response.catch((next: unknown) => this.#enqueue(call, next));
      }
      try {
        const result = await response;
        this.#switched.add(application);
        return result;
      } catch (next) {
        if (isThrownByApplication(next)) this.#switched.add(application);
        if (!isUnknown(next)) throw next;
        this.#switched.delete(application);
        error = next;
      }
    }
  }

  /** Waits for `ms`, unless the signal is aborted or the turn comes first. */
  #wait(ms: number, signal: AbortSignal | undefined, turn?: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        cancel?.();
        signal?.removeEventListener('abort', end);
        resolve();
      };
      const delayMs = signal?.aborted ? 0 : ms;
      const cancel = Number.isFinite(delayMs) ? this.#clock.after(delayMs, end) : undefined;
      signal?.addEventListener('abort', end);
      void turn?.then(end);
    });
  }
}

function isUnknown(error: unknown): boolean {
  return isSynodError(error) && error.code === 'SYNOD_UNKNOWN_OPERATION';
}

function isThrownByApplication(error: unknown): boolean {
  return isSynodError(error) && ['SYNOD_OPERATION_FAILED', 'SYNOD_QUERY_FAILED'].includes(error.code);
}
