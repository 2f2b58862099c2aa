import { addAbortListener } from 'node:events';
import { GivenUpError } from '../errors.ts';

/** Converts an operation result or query response into the value that the caller receives. */
export type Convert = (output: never) => unknown;

/**
 * The key under which a copy of an application can supply a {@link Convert}. This saves a second promise per
 * call.
 */
export const CONVERT = Symbol('convert');

/** The key with which a copy of an application sets {@link CallKind.isPersistent} for its operations. */
export const PERSISTENT = Symbol('persistent');

/** The settings shared by all calls in a group. */
export interface CallKind {
  readonly application: string;
  readonly timeoutMs: number;
  readonly convert: Convert | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Whether the operations are sent until they are applied, even if the caller has stopped waiting. */
  readonly isPersistent?: boolean;
}

/** The approximate input size limit of a group, small enough for one request and one response. */
const BYTES_MAX = 128 * 1024;

const PENDING = Symbol('pending');

class Failure {
  readonly error: Error;

  constructor(error: Error) {
    this.error = error;
  }
}

/**
 * Calls of one kind that are sent together. Each call has its own outcome, and only its first outcome counts.
 * Once every call has an outcome, the promises settle in call order.
 *
 * The calls share a deadline, and their promises derive from a single promise. Creating resolver functions
 * and reading the clock for each call would double the client's cost per call.
 */
export class CallGroup {
  readonly kind: CallKind;
  /** Describes each call in error messages, for example `a query to kv`. */
  readonly what: string;
  /** The input of each call. */
  readonly inputs: unknown[] = [];
  /** The estimated total size of the inputs. */
  bytes = 0;
  /** Set by the sender once the calls can take effect, which is never the case for queries. */
  mayTakeEffect = false;
  /** Whether the signal was aborted before the calls could take effect. They must then never do so. */
  isWithdrawn = false;
  readonly #settled: Promise<void>;
  #resolveSettled!: () => void;
  #outcomes: unknown[] = [];
  #pending = 0;
  #delivered = 0;
  /** Undefined until the group is sealed. */
  #deadlineMs: number | undefined;

  constructor(kind: CallKind, what: string) {
    this.kind = kind;
    this.what = what;
    this.#settled = new Promise((resolve) => {
      this.#resolveSettled = resolve;
    });
    if (kind.signal !== undefined) this.#listenTo(kind.signal);
  }

  /** Whether every call has a result or an error. */
  get isSettled(): boolean {
    return this.#pending === 0;
  }

  get hasOutcomes(): boolean {
    return this.#pending < this.inputs.length;
  }

  accepts(kind: CallKind, bytes: number): boolean {
    return kind === this.kind && this.#deadlineMs === undefined && this.bytes + bytes <= BYTES_MAX;
  }

  add(input: unknown, bytes: number): Promise<unknown> {
    this.inputs.push(input);
    this.bytes += bytes;
    this.#pending += 1;
    return this.#settled.then(this.#nextOutcome);
  }

  /** Closes the group to new calls and starts its timeout. Must precede any outcome. */
  seal(nowMs: number): void {
    if (this.#deadlineMs !== undefined) return;
    this.#deadlineMs = nowMs + this.kind.timeoutMs;
    this.#outcomes = new Array(this.#pending).fill(PENDING);
  }

  isPending(index: number): boolean {
    return this.#outcomes[index] === PENDING;
  }

  resolve(index: number, output: unknown): void {
    if (!this.isPending(index)) return;
    this.#outcomes[index] = output;
    this.#pending -= 1;
    if (this.#pending === 0) this.#resolveSettled();
  }

  reject(index: number, error: Error): void {
    this.resolve(index, new Failure(error));
  }

  /** Rejects every call that is still pending. */
  rejectRest(errorOf: (what: string, timeoutMs: number) => Error): void {
    this.seal(0);
    for (let index = 0; this.#pending > 0; index++)
      if (this.isPending(index)) this.reject(index, errorOf(this.what, this.kind.timeoutMs));
  }

  /** Rejects the pending calls if the deadline has passed. */
  expire(nowMs: number, errorOf: (what: string, timeoutMs: number) => Error): void {
    if (this.#deadlineMs !== undefined && this.#deadlineMs <= nowMs) this.rejectRest(errorOf);
  }

  #listenTo(signal: AbortSignal): void {
    const listener = addAbortListener(signal, () => {
      this.isWithdrawn = !this.mayTakeEffect;
      this.rejectRest((what) => abortError(what, signal, this.mayTakeEffect));
    });
    void this.#settled.then(() => listener[Symbol.dispose]());
  }

  /** Returns or throws the next call's outcome. Relies on `then` callbacks running in registration order. */
  readonly #nextOutcome = (): unknown => {
    const outcome = this.#outcomes[this.#delivered];
    // Drop the reference: a group promoted to the old generation would retain the outcome for a long time.
    this.#outcomes[this.#delivered++] = undefined;
    if (outcome instanceof Failure) throw outcome.error;
    const { convert } = this.kind;
    return convert === undefined ? outcome : convert(outcome as never);
  };
}

/** Returns the kind of a call, reusing `last` if it matches. */
export function kindOf(
  {
    name,
    [CONVERT]: convert,
    [PERSISTENT]: isPersistent = false,
  }: { readonly name: string; readonly [CONVERT]?: Convert; readonly [PERSISTENT]?: boolean },
  timeoutMs: number,
  last: CallKind | undefined,
  signal?: AbortSignal,
): CallKind {
  const isSame = last?.application === name && last.timeoutMs === timeoutMs && last.convert === convert;
  if (isSame && last.signal === signal && last.isPersistent === isPersistent) return last;
  return { application: name, timeoutMs, convert, signal, isPersistent };
}

/** Returns the error for a call whose signal was aborted. */
export function abortError(what: string, signal: AbortSignal, mayTakeEffect: boolean): GivenUpError {
  const outcome = mayTakeEffect
    ? 'It was already sent, so it may have taken effect, or may still take effect. Repeat it only with the same idempotency key'
    : 'It has no effect';
  return new GivenUpError(what, 'its signal was aborted', outcome, { cause: signal.reason });
}
