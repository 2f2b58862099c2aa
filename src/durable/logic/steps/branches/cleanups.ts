import type { Call } from '../call.ts';
import { isWait } from '../definition.ts';
import type { Request } from '../requests.ts';
import type { Result } from '../step-log.ts';

/**
 * Finds the calls that may clean up after a failure, which a cancellation must not abort.
 *
 * A function receives one result at a time, so the last result is the cause of each call. A cleanup begins with a failure, and
 * passes from each of its calls to those that the result causes. It ends with a wait, and with a call that repeats the name of
 * the failed one, as in a loop over items. All of this follows from the log, so every execution finds the same calls.
 */
export class Cleanups {
  /** The name of the failed call whose cleanup the last result continues. */
  #current: string | undefined;
  #lastFailure: { readonly name: string; readonly turn: number } | undefined;

  /** Notes the result with which a turn begins. */
  notePassed(call: Call, status: Result['status'], turn: number): void {
    if (status === 'error') {
      this.#current = call.cleansUpAfter ?? call.step.name;
      this.#lastFailure = { name: this.#current, turn };
    } else if (status === 'cancelled' || onlyWaits(call.request)) {
      this.#current = undefined;
    } else {
      // After `Promise.allSettled`, the cleanup follows the last result, which need not be the failure.
      const failure = this.#lastFailure;
      const hasOutlastedFailure = failure !== undefined && call.turn < failure.turn;
      this.#current = call.cleansUpAfter ?? (hasOutlastedFailure ? failure.name : undefined);
    }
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
