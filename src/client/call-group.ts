/** Makes of a result, or an answer, what the caller gets. */
export type Convert = (output: never) => unknown;

/** Under this key a copy of an application may give a client a {@link Convert}, which saves each call a second promise. */
export const CONVERT = Symbol('convert');

/** What the calls of a group have in common. */
export interface CallKind {
  readonly application: string;
  readonly timeoutMs: number;
  readonly convert: Convert | undefined;
}

/** About the most bytes of input in a group: so little travels in one message, and is answered at once. */
const BYTES_MAX = 128 * 1024;

const PENDING = Symbol('pending');

class Failure {
  readonly error: Error;

  constructor(error: Error) {
    this.error = error;
  }
}

/**
 * Calls of one kind that are sent together. Each has its own outcome, of which the first counts; all callers are told, in the
 * order of their calls, when the last has one. Their promises derive from a single one, and they share a deadline: a promise
 * with functions to settle it, and a look at the clock, were half of what a call costs a client.
 */
export class CallGroup {
  readonly kind: CallKind;
  /** How errors name each: `a query to kv`. */
  readonly what: string;
  /** What each caller has handed in. */
  readonly inputs: unknown[] = [];
  /** A rough size of them. */
  bytes = 0;
  readonly #settled: Promise<void>;
  #tell!: () => void;
  #outcomes: unknown[] = [];
  #pending = 0;
  #told = 0;
  /** Undefined while more calls may join. */
  #deadlineMs: number | undefined;

  constructor(kind: CallKind, what: string) {
    this.kind = kind;
    this.what = what;
    this.#settled = new Promise((resolve) => {
      this.#tell = resolve;
    });
  }

  /** Whether all callers have an answer, or an error in its place. */
  get isSettled(): boolean {
    return this.#pending === 0;
  }

  get hasOutcomes(): boolean {
    return this.#pending < this.inputs.length;
  }

  takes(kind: CallKind, bytes: number): boolean {
    return kind === this.kind && this.#deadlineMs === undefined && this.bytes + bytes <= BYTES_MAX;
  }

  add(input: unknown, bytes: number): Promise<unknown> {
    this.inputs.push(input);
    this.bytes += bytes;
    this.#pending += 1;
    return this.#settled.then(this.#nextOutcome);
  }

  /** No more calls join, and their time runs. Outcomes come after this. */
  seal(nowMs: number): void {
    if (this.#deadlineMs !== undefined) return;
    this.#deadlineMs = nowMs + this.kind.timeoutMs;
    this.#outcomes = new Array(this.#pending).fill(PENDING);
  }

  isPending(place: number): boolean {
    return this.#outcomes[place] === PENDING;
  }

  resolve(place: number, output: unknown): void {
    if (!this.isPending(place)) return;
    this.#outcomes[place] = output;
    this.#pending -= 1;
    if (this.#pending === 0) this.#tell();
  }

  reject(place: number, error: Error): void {
    this.resolve(place, new Failure(error));
  }

  /** Fails those that have no outcome. */
  rejectRest(errorOf: (what: string, timeoutMs: number) => Error): void {
    this.seal(0);
    for (let place = 0; this.#pending > 0; place++)
      if (this.isPending(place)) this.reject(place, errorOf(this.what, this.kind.timeoutMs));
  }

  /** Does so once the deadline has passed. */
  expire(nowMs: number, errorOf: (what: string, timeoutMs: number) => Error): void {
    if (this.#deadlineMs !== undefined && this.#deadlineMs <= nowMs) this.rejectRest(errorOf);
  }

  /** A promise calls those that derive from it in the order in which they were made. */
  readonly #nextOutcome = (): unknown => {
    const outcome = this.#outcomes[this.#told];
    // A group that the collector has moved to old memory would keep it for long.
    this.#outcomes[this.#told++] = undefined;
    if (outcome instanceof Failure) throw outcome.error;
    const { convert } = this.kind;
    return convert === undefined ? outcome : convert(outcome as never);
  };
}

/** The kind of a call; `last` itself if that is the same. */
export function kindOf(
  { name, [CONVERT]: convert }: { readonly name: string; readonly [CONVERT]?: Convert },
  timeoutMs: number,
  last: CallKind | undefined,
): CallKind {
  const isSame = last?.application === name && last.timeoutMs === timeoutMs && last.convert === convert;
  return isSame ? last : { application: name, timeoutMs, convert };
}
