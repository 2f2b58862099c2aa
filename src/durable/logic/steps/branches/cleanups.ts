import { types } from 'node:util';
import { observe } from '../../call-promise.ts';
import type { Call } from '../call.ts';
import { isWait } from '../definition.ts';
import type { Request } from '../requests.ts';
import type { Result } from '../step-log.ts';

/**
 * Finds the calls that may clean up after a failure, which a cancellation must not abort.
 *
 * A function receives one result at a time, so the last result is the cause of each call. A cleanup begins with a failure, and
 * passes from each of its calls to those that the result causes. It ends with a wait, and with a call that repeats the name of
 * the failed one, as in a loop over items. It reaches another branch only if that awaits the failed call or joins its branch.
 * All of this follows from the log, so every execution finds the same calls.
 */
export class Cleanups {
  /** The name of the failed call whose cleanup the last result continues. */
  #current: string | undefined;

  /** Notes the result with which a turn begins. */
  notePassed(call: Call, status: Result['status']): void {
    if (status !== 'error') {
      this.#current = status === 'cancelled' || onlyWaits(call.request) ? undefined : call.cleansUpAfter;
      return;
    }
    const failure = call.cleansUpAfter ?? call.step.name;
    this.#current = failure;
    if (call.promise.isAwaited) return;
    call.promise.onNextUse(() => {
      this.#current = failure;
    });
  }

  /** Passes a cleanup from a member of `Promise.all` or `Promise.allSettled` to the code that follows the last member. */
  noteJoin(members: readonly unknown[], endsWithRejection: boolean): void {
    const promises = members.filter(types.isPromise);
    let pending = promises.length;
    let failure: string | undefined;
    for (const promise of promises)
      observe(promise, (isFulfilled) => {
        if (!isFulfilled && endsWithRejection) return;
        failure ??= this.#current;
        pending -= 1;
        if (pending === 0) this.#current ??= failure;
      });
  }

  /** Returns `Call.cleansUpAfter` for a new call. */
  failureBefore(name: string, request: Request): string | undefined {
    if (name === this.#current || onlyWaits(request)) return undefined;
    return request.options?.cancellable === true ? undefined : this.#current;
  }
}

function onlyWaits({ kind }: Request): boolean {
  return isWait(kind) || kind === 'output';
}
