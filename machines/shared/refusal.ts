import { CopyTooLargeError, estimateBytes, plainCopy } from '../../actors/encoding/plain-data.ts';
import { SynodError } from '../../actors/support/errors.ts';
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

/** The approximate maximum size of a rejection's data, which every replica stores with the session. */
const DATA_BYTES_MAX = 64 * 1024;

/** Maximum length of the stack frames of one failure. */
const FRAMES_LENGTH_MAX = 4000;

/** Matches the frame that has called the application. The frames from there on say nothing about the application. */
const CALLER_FRAME = /^\s+at (OperationState\.run|Applications\.query|answerTo) /;

/**
 * The limits on results cannot count stack frames, because those differ between nodes. To save memory, failures with
 * equal frames share one string from this cache.
 */
const sharedFrames = new Map<string, string>();
const SHARED_FRAMES_MAX = 256;

/**
 * The error with which an application has deliberately rejected an operation or a query. An error counts as a bug instead if
 * its `data` is not plain data of up to about 64 KiB, or if it comes from Node.js. Synod recognizes those errors by an
 * `errno`, or by a code that starts with `ERR_`, so do not use that prefix.
 *
 * After a rejection or a bug, the `code` of the `RefusedError` is `SYNOD_OPERATION_FAILED` or `SYNOD_QUERY_FAILED`, unless
 * the thrown code starts with `SYNOD_`. A response that is repeated after a restart, or for an idempotency key, lacks the
 * stack of a bug.
 */
export interface Rejection {
  /** The `code` of the error that the application threw, such as `OUT_OF_STOCK`. */
  readonly code: string;
  /** The error's message, cut off after 1,000 characters. */
  readonly message: string;
  /** A copy of the error's `data`, if it has any. */
  readonly data?: unknown;
}

/** What the caller learns about a failure besides its code and message. */
export interface FailureDetails {
  readonly rejection?: Rejection;
  /** The stack frames of an error that is not a rejection. They contain paths, so they are sent but never stored. */
  readonly frames?: string;
}

/** The result of an operation that failed. */
export class FailedOperation {
  readonly code: string;
  readonly message: string;
  declare readonly rejection?: Rejection;
  /** Private, so that `estimateBytes` returns the same size on every node. */
  readonly #frames: string | undefined;

  constructor(code: string, message: string, { rejection, frames }: FailureDetails = {}) {
    this.code = code;
    this.message = message;
    if (rejection !== undefined) this.rejection = rejection;
    this.#frames = frames;
  }

  /** Returns the message, followed by the details if there are any for this destination. */
  explain(destination: Destination): Explanation {
    const { message, rejection } = this;
    if (rejection !== undefined) return [message, { rejection }];
    if (destination === 'disk' || this.#frames === undefined) return [message];
    return [message, { frames: this.#frames }];
  }
}

type Destination = 'disk' | 'caller';

export type Explanation = readonly [message: string, details?: FailureDetails];

/**
 * The wire and disk form of results. A failed operation has a {@link Refusal} as its result,
 * and its message and details are kept in a separate array.
 */
export interface ListedResults {
  readonly results: readonly unknown[];
  readonly messages?: readonly (readonly [place: number, ...Explanation])[];
}

export function listResults(results: readonly unknown[], destination: Destination = 'disk'): ListedResults {
  const messages: [place: number, ...Explanation][] = [];
  results.forEach((result, index) => {
    if (result !== true && result instanceof FailedOperation)
      messages.push([index, ...result.explain(destination)]);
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
  for (const [index, message, details] of messages) {
    const result = unlisted[index];
    if (isRefusal(result)) unlisted[index] = new FailedOperation(result.refused, message, details);
  }
  return unlisted;
}

/** Splits results into parts that each fit in a message. */
export function splitResults({ results, messages }: ListedResults): (Part<unknown> & {
  readonly listed: ListedResults;
})[] {
  if (messages === undefined)
    return partsBySize(results, estimateBytes).map(({ from, items, bytes }) => ({
      from,
      items,
      bytes,
      listed: { results: items },
    }));
  const sizes = results.map(estimateBytes);
  for (const [index, ...explanation] of messages) sizes[index]! += estimateBytes(explanation);
  return partsBySize(sizes, (size) => size).map(({ from, items: { length }, bytes }) => {
    const items = results.slice(from, from + length);
    const own = messages.filter(([index]) => index >= from && index < from + length);
    const moved = own.map(([index, ...explanation]) => [index - from, ...explanation] as const);
    return { from, items, bytes, listed: { results: items, messages: moved } };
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
 * `SYNOD_`, and otherwise uses `code`.
 *
 * The failure's code enters the replica's digest, so the choice of it must never change: a node that replays an
 * operation would then differ from a node that applied it with an earlier release.
 */
export function failureOf(application: string, thrown: unknown, code: string): FailedOperation {
  const ownCode = stringProperty(thrown, 'code');
  const ownMessage = truncate(stringProperty(thrown, 'message') ?? textOf(thrown));
  const { details, problem = '' } = detailsOf(thrown, ownCode, ownMessage);
  if (ownCode !== undefined && CODE.test(ownCode))
    return new FailedOperation(ownCode, truncate(problem + ownMessage), details);
  const name = stringProperty(thrown, 'name');
  const what = name === undefined ? ownMessage : `${truncate(name)}: ${ownMessage}`;
  return new FailedOperation(
    code,
    truncate(`application "${application}" failed: ${problem}${what}`),
    details,
  );
}

/** Tells a deliberate rejection from a bug. `problem` explains why a rejection counts as a bug. */
function detailsOf(
  thrown: unknown,
  code: string | undefined,
  message: string,
): { readonly details: FailureDetails; readonly problem?: string } {
  if (!code || isNodeError(thrown, code)) return { details: framesOf(thrown) };
  try {
    const data = plainCopy((thrown as { readonly data?: unknown }).data, DATA_BYTES_MAX);
    const rejection = { code: truncate(code), message };
    if (data !== undefined) return { details: { rejection: { ...rejection, data } } };
    // Synod's own errors, such as the one for an unknown operation, are not decisions of the application.
    return { details: isInstanceOf(thrown, SynodError) ? {} : { rejection } };
  } catch (error) {
    const why = isInstanceOf(error, CopyTooLargeError)
      ? `exceeds ${DATA_BYTES_MAX / 1024} KiB`
      : `is not plain data (${textOf(error)})`;
    return { details: framesOf(thrown), problem: `the \`data\` of its error ${code} ${why}: ` };
  }
}

/** Returns whether an error has its code from Node.js, such as `ERR_INVALID_ARG_TYPE` or `Z_DATA_ERROR`. */
function isNodeError(thrown: unknown, code: string): boolean {
  return code.startsWith('ERR_') || typeof propertyOf(thrown, 'errno') === 'number';
}

function framesOf(thrown: unknown): FailureDetails {
  const lines = stringProperty(thrown, 'stack')?.match(/^ +at .*/gm) ?? [];
  const end = lines.findIndex((line) => CALLER_FRAME.test(line));
  const frames = truncate(lines.slice(0, end < 0 ? undefined : end).join('\n'), FRAMES_LENGTH_MAX);
  if (frames === '') return {};
  if (sharedFrames.size >= SHARED_FRAMES_MAX) sharedFrames.clear();
  return { frames: sharedFrames.getOrInsert(frames, frames) };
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

function stringProperty(thrown: unknown, name: 'code' | 'message' | 'name' | 'stack'): string | undefined {
  const value = propertyOf(thrown, name);
  return typeof value === 'string' ? value : undefined;
}

/** Reads a property of a thrown value, guarding against getters that throw. */
function propertyOf(thrown: unknown, name: string): unknown {
  if (typeof thrown !== 'object' || thrown === null) return undefined;
  try {
    return (thrown as Record<string, unknown>)[name];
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
function truncate(message: string, lengthMax = MESSAGE_LENGTH_MAX): string {
  return Buffer.from(message.slice(0, lengthMax)).toString();
}
