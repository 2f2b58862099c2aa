/* Helpers for tests that expect an error. */
import { inspect } from 'node:util';

export type CodedError = Error & { readonly code?: string };

/** Resolves with the error that a promise rejects with. Rejects if the promise resolves. */
export function rejectionOf<Reason = CodedError>(promise: PromiseLike<unknown>): Promise<Reason> {
  return Promise.resolve(
    promise.then(
      (value) => Promise.reject(new Error(`expected a rejection, but got ${inspect(value, { depth: 1 })}`)),
      (error: Reason) => error,
    ),
  );
}

/** Resolves with the code of the error that a promise rejects with. Rejects if the promise resolves. */
export async function codeOf(promise: PromiseLike<unknown>): Promise<string | undefined> {
  return (await rejectionOf(promise)).code;
}

/** Resolves with the error that a promise rejects with, or with undefined if the promise resolves. */
export function rejectionIfAny(promise: Promise<unknown>): Promise<CodedError | undefined> {
  return promise.then(
    () => undefined,
    (error: CodedError) => error,
  );
}

/** Returns the error that a function throws. Throws if the function returns. */
export function thrownBy<Reason = CodedError>(run: () => unknown): Reason {
  try {
    run();
  } catch (error) {
    return error as Reason;
  }
  throw new Error(`expected an error from ${run}`);
}

/** Returns the code of an error or a warning. */
export function errorCode(error: unknown): string | undefined {
  return (error as CodedError | undefined)?.code;
}

/** Resolves with the result of a write, or with `'aborted'` if the write rejects because its transaction was aborted. */
export function orAborted<Result>(write: Promise<Result>): Promise<Result | 'aborted'> {
  return write.catch((error: CodedError) =>
    error.code === 'SYNOD_ABORTED' ? 'aborted' : Promise.reject(error),
  );
}
