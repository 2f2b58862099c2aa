import type { Clock } from '../../../actors/core/world.ts';
import { TimeoutError } from '../../errors.ts';
import { type CallLimits, limitsOf } from '../client/call-limits.ts';
import type { WaitOptions } from '../client/types.ts';

type Call<Result> = (limits: CallLimits) => Promise<Result>;

/** Keeps a client's calls for each schedule in order. The wait for earlier calls counts against a call's timeout. */
export class OrderedCalls {
  readonly #clock: Clock;
  /** For each schedule, a promise that resolves when the next call may begin. */
  readonly #ends = new Map<string, Promise<unknown>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** For a call that submits all its operations together. */
  async afterEarlier<Result>(
    id: string,
    options: WaitOptions | undefined,
    call: Call<Result>,
  ): Promise<Result> {
    const limits = limitsOf(options);
    const earlier = this.#ends.get(id);
    if (earlier === undefined) return call(limits);
    const begun = this.#waitFor(earlier, id, limits).then((remaining) => ({ result: call(remaining) }));
    this.#holdUntil(id, begun);
    return (await begun).result;
  }

  /** For a call of several operations, between which no later call for the same schedule must come. */
  inOrder<Result>(id: string, options: WaitOptions | undefined, call: Call<Result>): Promise<Result> {
    const result = this.afterEarlier(id, options, call);
    this.#holdUntil(id, result);
    return result;
  }

  /** Makes later calls wait for a promise too. It may settle before an earlier one, because a call can give up. */
  #holdUntil(id: string, promise: Promise<unknown>): void {
    const ended: Promise<unknown> = Promise.allSettled([this.#ends.get(id), promise]).then(
      () => this.#ends.get(id) === ended && this.#ends.delete(id),
    );
    this.#ends.set(id, ended);
  }

  /** Resolves with the limits that remain. */
  #waitFor(earlier: Promise<unknown>, id: string, { timeoutMs, signal }: CallLimits): Promise<CallLimits> {
    signal?.throwIfAborted();
    const endMs = this.#clock.now() + timeoutMs;
    return new Promise((resolve, reject) => {
      const fail = (error: unknown): void => {
        stopWaiting();
        reject(error);
      };
      const abort = (): void => fail(signal!.reason);
      const expire = (): void => {
        const advice =
          'nothing was changed, because an earlier call for this schedule has not ended. Check `status()`';
        fail(new TimeoutError(`a call for the schedule '${id}'`, timeoutMs, advice));
      };
      const cancelTimer = Number.isFinite(timeoutMs) ? this.#clock.after(timeoutMs, expire) : undefined;
      const stopWaiting = (): void => {
        cancelTimer?.();
        signal?.removeEventListener('abort', abort);
      };
      signal?.addEventListener('abort', abort);
      void earlier.then(() => {
        stopWaiting();
        resolve({ timeoutMs: Math.max(0, Math.ceil(endMs - this.#clock.now())), signal });
      });
    });
  }
}
