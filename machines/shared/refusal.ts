import { estimateBytes } from '../../actors/encoding/plain-data.ts';
import { excessOf, type Part, partsBySize, RESULT_BYTES_MAX } from './limits.ts';

/** An error code that an application returns instead of a result or query answer. */
export interface Refusal {
  readonly refused: string;
}

/**
 * Maximum length of an error message in UTF-16 code units. Every replica stores the message with the session.
 */
const MESSAGE_LENGTH_MAX = 1000;

const CODE = /^SYNOD_[A-Z0-9_]{1,64}$/;

/** The result of an operation that failed. */
export class FailedOperation {
  readonly code: string;
  readonly message: string;

  constructor(code: string, message: string) {
    this.code = code;
    this.message = message;
  }
}

/**
 * The wire and disk form of results. A failed operation has a {@link Refusal} as its result,
 * and its message is kept in a separate array.
 */
export interface ListedResults {
  readonly results: readonly unknown[];
  readonly messages?: readonly (readonly [place: number, message: string])[];
}

export function listResults(results: readonly unknown[]): ListedResults {
  const messages: [place: number, message: string][] = [];
  results.forEach((result, index) => {
    if (result !== true && result instanceof FailedOperation) messages.push([index, result.message]);
  });
  if (messages.length === 0) return { results };
  return {
    results: results.map((result) => (result instanceof FailedOperation ? { refused: result.code } : result)),
    messages,
  };
}

/** Reverses {@link listResults}. */
export function unlistResults(
  results: ListedResults['results'],
  messages: ListedResults['messages'] | undefined = [],
): unknown[] {
  const unlisted = [...results];
  for (const [index, message] of messages) {
    const result = unlisted[index];
    if (isRefusal(result)) unlisted[index] = new FailedOperation(result.refused, message);
  }
  return unlisted;
}

/** Splits results into parts that each fit in a message. */
export function splitResults({ results, messages }: ListedResults): (Part<unknown> & {
  readonly listed: ListedResults;
})[] {
  return partsBySize(results, estimateBytes).map((part) => {
    const { from, items, bytes } = part;
    if (messages === undefined) return { from, items, bytes, listed: { results: items } };
    const own = messages.filter(([index]) => index >= from && index < from + items.length);
    const listed = { results: items, messages: own.map(([index, text]) => [index - from, text] as const) };
    return { ...part, listed };
  });
}

/** Returns whether a result or query answer is a {@link Refusal}. */
export function isRefusal(value: unknown): value is Refusal {
  return (
    typeof value === 'object' &&
    value !== null &&
    'refused' in value &&
    typeof value.refused === 'string' &&
    value.refused.startsWith('SYNOD_') &&
    Object.keys(value).length === 1
  );
}

/**
 * Converts an application's error to a failure for the caller. Keeps the error's own code if that starts with
 * `SYNOD_`, and otherwise uses `code`. All replicas store the failure, so it must not include anything that
 * differs between them, such as a stack trace.
 */
export function failureOf(application: string, thrown: unknown, code: string): FailedOperation {
  const ownCode = stringProperty(thrown, 'code');
  const message = truncate(stringProperty(thrown, 'message') ?? textOf(thrown));
  if (ownCode !== undefined && CODE.test(ownCode)) return new FailedOperation(ownCode, message);
  const name = stringProperty(thrown, 'name');
  const what = name === undefined ? message : `${truncate(name)}: ${message}`;
  return new FailedOperation(code, truncate(`application "${application}" failed: ${what}`));
}

/**
 * Returns the failure that replaces a result too large to send or copy. `bytes` is undefined if the copy
 * failed. The operation remains applied.
 */
export function tooLargeResult(bytes?: number): FailedOperation {
  return new FailedOperation(
    'SYNOD_RESULT_TOO_LARGE',
    `the operation was applied, but its result ${excessOf(RESULT_BYTES_MAX, bytes)} and cannot be sent. ` +
      'Let the application answer with less',
  );
}

/**
 * A safe `instanceof` for values thrown by user code. Unlike the operator, it never throws, even for a proxy.
 */
export function isInstanceOf(thrown: unknown, type: abstract new (...args: never) => Error): boolean {
  try {
    return thrown instanceof type;
  } catch {
    return false;
  }
}

/**
 * Returns its argument unless it is a promise.
 * @throws TypeError for a promise, because replicas would resume at different times.
 */
export function notAsync(returned: unknown): unknown {
  if (!isPromise(returned)) return returned;
  // An unhandled rejection would terminate the process.
  returned.then(undefined, () => {});
  throw new TypeError('`apply` and `query` must not be async: return the result itself, not a promise');
}

function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}

/** Reads a string property of a thrown value, guarding against getters that throw. */
function stringProperty(thrown: unknown, name: 'code' | 'message' | 'name'): string | undefined {
  if (typeof thrown !== 'object' || thrown === null) return undefined;
  try {
    const value: unknown = (thrown as Record<string, unknown>)[name];
    return typeof value === 'string' ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a short description of any value thrown by user code. Never throws. */
export function textOf(thrown: unknown): string {
  try {
    return truncate(String(thrown));
  } catch {
    return 'it threw something that has no text';
  }
}

/**
 * Truncates a message and replaces lone surrogates, which would otherwise change when read back from disk.
 */
function truncate(message: string): string {
  return Buffer.from(message.slice(0, MESSAGE_LENGTH_MAX)).toString();
}
