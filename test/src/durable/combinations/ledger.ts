import type { Clock } from '../../../../actors/core/world.ts';
import type { StepContext } from '../../../../src/durable/logic/index.ts';
import { type Attempt, Attempts } from './attempts.ts';
import type { Machine } from './scenarios.ts';
import type { Situation, Tally } from './tally.ts';

/** The message of every injected error. */
export const FAULT = 'an injected fault';

/** A step is stored within this time after its code has started. */
const STORE_MS = 30;

export function queueOf(isTotalLower: boolean) {
  return {
    concurrencyMax: 1,
    total: { concurrencyMax: isTotalLower ? 2 : 3 },
    perProcess: { concurrencyMax: isTotalLower ? 3 : 2 },
  };
}

interface Permit {
  /** The name of the call. */
  readonly name: string;
  readonly key: number | 'inline';
  readonly node: string;
}

interface LedgerOptions {
  readonly clock: Clock;
  readonly tally: Tally;
  readonly queue: ReturnType<typeof queueOf>;
  /** Whether the nodes are threads. */
  readonly isOneProcess: boolean;
}

/** One call of a function. Its name is unique in the scenario, and is also the id of its callee. */
export interface Call {
  readonly run: string;
  readonly name: string;
  /** False for a cleanup, for a call that any release protects, and in a statechart that ignores cancellations. */
  readonly isCancellable: boolean;
}

/** What a restore takes back. */
export interface Facts {
  readonly keys: Map<string, string>;
  readonly returned: Set<string>;
  /** The steps whose result the function has received, and those whose fallback has started. */
  readonly settled: Set<string>;
  /** The runs whose cancellation was acknowledged. */
  readonly cancelled: Set<string>;
  /** The runs that have seen their cancellation, or were deleted before they returned. */
  readonly abandoned: Set<string>;
  /** The callees for whose failure a fallback has started. */
  readonly compensated: Set<string>;
  readonly states: Map<string, number>;
  /** While the queue is paused, how many of its jobs may still start. */
  startsLeft: number;
}

/** Records what the functions do, outside of the system, and checks it against the manual. */
export class Ledger {
  readonly twinEffects: { id: string; attempt: number; idempotencyKey: string }[] = [];
  /** The ledger of the running scenario. The simulated nodes import the machines into this thread. */
  static current: Ledger;
  readonly clock: Clock;
  readonly tally: Tally;
  readonly attempts = new Attempts();
  readonly violations = new Set<string>();
  readonly runs = new Map<string, { readonly machine: Machine; readonly call?: Call }>();
  readonly returnedRuns = new Set<string>();
  /** The runs that fail for a result that cannot be stored. A retry repeats their attempts with the same numbers. */
  readonly unstorableRuns = new Set<string>();
  /** The runs that have made a call after a failure. */
  readonly reacted = new Set<string>();
  /** The runs that the operator has tried to cancel or delete, and those that it has retried by their ids. */
  readonly disturbed = new Set<string>();
  readonly retried = new Set<string>();
  /** The runs that have continued without a result, after a skip or the deadline of a call. */
  readonly skipped = new Set<string>();
  /** The callees whose failure has reached a `catch` that a deploy has added. */
  readonly lateFallbacks = new Set<string>();
  /** The nodes that are stalled or cut off. */
  readonly isolated = new Set<string>();
  /** The running attempts that have a limit. */
  readonly permits = new Set<Permit>();
  /** The steps of the jobs in `job-machines.ts`, in the order of their first starts. */
  readonly jobSteps = new Set<string>();
  /** The jobs that have not started, and that the operator has paused, deleted or cancelled. */
  readonly haltedJobs = new Set<string>();
  /** Each start of the jobs in `bounded-machines.ts`. */
  readonly longStarts: { id: string; key: string; node: string; atMs: number }[] = [];
  /** Each start of the machine `loan`. */
  readonly loanStarts: { id: string; node: string }[] = [];
  /** Each start of the machine `occurrence`. */
  readonly occurrences: { id: string; key: string; input: number; startMs: number }[] = [];
  /** When each attempt of `throttled` first ran. */
  readonly throttledMs: number[] = [];
  isBroken = true;
  /** Whether the deployed queues have a mistake. */
  isMisdeclared = false;
  facts: Facts = {
    keys: new Map(),
    returned: new Set(),
    settled: new Set(),
    cancelled: new Set(),
    abandoned: new Set(),
    compensated: new Set(),
    states: new Map(),
    startsLeft: Number.POSITIVE_INFINITY,
  };
  /** Whether each call was first made after the acknowledgement of a cancellation. */
  readonly #isLate = new Map<string, boolean>();
  /** When each call was first made, and when a permit of each key was last returned. */
  readonly #calledMs = new Map<string, number>();
  readonly #freedMs = new Map<Permit['key'], number>();
  readonly #firstStarts = new Map<string, { readonly node: string; readonly atMs: number }>();
  /** The steps that a kill may have kept from being stored, until they run again. */
  readonly #unstored = new Set<string>();
  readonly #options: LedgerOptions;

  constructor(options: LedgerOptions) {
    this.clock = options.clock;
    this.tally = options.tally;
    this.#options = options;
  }

  check(holds: boolean, promise: string, details: unknown): void {
    if (!holds) this.violations.add(`${promise}: ${details}`);
  }

  restore(facts: Facts): void {
    this.facts = structuredClone(facts);
    this.permits.clear();
    this.attempts.hit(() => true);
    for (const name of this.#isLate.keys()) this.#isLate.set(name, false);
  }

  noteCall(call: Call): void {
    if (this.#isLate.has(call.name)) return;
    this.#isLate.set(call.name, this.#isCancelled(call));
    this.#calledMs.set(call.name, this.clock.now());
  }

  /** Returns a run, followed by its callers. */
  lineageOf(run: string): string[] {
    const caller = this.runs.get(run)?.call?.run;
    return caller === undefined ? [run] : [run, ...this.lineageOf(caller)];
  }

  /** Notes that a message has arrived, or that a callee runs. */
  noteArrival(name: string): void {
    this.check(!this.#isLate.get(name), 'a cancelled run starts no call or message', name);
  }

  /** Runs the code of an attempt. */
  async attempt(call: Call, context: StepContext, node: string, work: () => Promise<void>): Promise<void> {
    const isHit = this.isolated.has(node);
    const attempt: Attempt = { run: call.run, node, state: 'running', isHit };
    if (!isHit) this.#checkAttempt(call, context, attempt);
    // A result that cannot be stored also fails the callers. A retry repeats the attempts that their failure has aborted.
    context.signal.addEventListener('abort', () => {
      attempt.isHit ||= this.unstorableRuns.values().some((run) => this.lineageOf(run).includes(call.run));
    });
    try {
      await work();
    } finally {
      attempt.state = 'ended';
    }
  }

  #checkAttempt(call: Call, { idempotencyKey: key, attempt: number }: StepContext, attempt: Attempt): void {
    const earlier = this.attempts.begin(`${key} ${number}`, attempt);
    const mayRepeat = earlier?.isHit !== false || this.unstorableRuns.has(call.run);
    this.check(mayRepeat, 'only a fault repeats an attempt', call.name);
    this.tally.add(earlier === undefined ? 'an attempt' : 'a repetition after a fault');
    if (call.isCancellable && this.facts.compensated.has(call.run))
      this.check(this.retried.has(call.run), 'a callee does no work after its fallback', call.name);
    const [{ name }, { keys, settled }] = [call, this.facts];
    this.check(
      (keys.get(name) ?? key) === key,
      'a step has one key',
      `${name} has ${keys.get(name)} and ${key}`,
    );
    this.check(!settled.has(name), 'no result or handled failure is repeated', name);
    this.check(!this.#isCancelled(call), 'a cancelled run starts no step', name);
    if (!keys.has(name)) this.#firstStarts.set(name, { node: attempt.node, atMs: this.clock.now() });
    this.#unstored.delete(name);
    keys.set(name, key);
  }

  /** Runs an attempt that has a limit. */
  async holdPermit(permit: Permit, signal: AbortSignal, work: () => Promise<void>): Promise<void> {
    const release = (): void => {
      if (this.permits.delete(permit)) this.#freedMs.set(permit.key, this.clock.now());
    };
    if (!this.isolated.has(permit.node)) this.#checkPermit(permit);
    signal.addEventListener('abort', release);
    await work().finally(release);
  }

  #checkPermit(permit: Permit): void {
    const { queue, isOneProcess } = this.#options;
    const all = [...this.permits.add(permit)];
    const checkLimit = (
      limit: Situation,
      { length }: readonly Permit[],
      max: number,
      isReached = length === max,
    ): void => {
      this.check(length <= max, 'attempts keep their limits', limit);
      if (isReached) this.tally.add(limit);
    };
    // Any attempt fills a limit of 1, so only one that has waited for another counts.
    const hasWaited = this.#calledMs.get(permit.name)! < (this.#freedMs.get(permit.key) ?? 0);
    const peers = all.filter(({ key }) => key === permit.key);
    checkLimit(permit.key === 'inline' ? 'an inline limit' : 'the limit of a key', peers, 1, hasWaited);
    if (permit.key === 'inline') return;
    const queued = all.filter(({ key }) => key !== 'inline');
    checkLimit('the total limit', queued, queue.total.concurrencyMax);
    checkLimit(
      'the limit of a process',
      queued.filter(({ node }) => isOneProcess || node === permit.node),
      queue.perProcess.concurrencyMax,
    );
    this.check(this.facts.startsLeft-- > 0, 'a paused queue grants no permit', permit.key);
  }

  /** The code of a simulated node does not notice its own death. */
  noteLost(node: string): void {
    this.attempts.hit((attempt) => attempt.node === node && attempt.state !== 'stored');
    for (const permit of this.permits) if (permit.node === node) this.permits.delete(permit);
    for (const [name, start] of this.#firstStarts)
      if (start.node === node && this.clock.now() - start.atMs < STORE_MS) this.#unstored.add(name);
  }

  /** The manual promises no key to such a step if it runs again with other code. */
  noteNewCode(): void {
    for (const name of this.#unstored) this.facts.keys.delete(name);
  }

  noteOutcome(name: string, outcome: unknown): void {
    const { keys, returned } = this.facts;
    this.check(outcome !== 'notStarted' || !keys.has(name), 'a step that has run is not notStarted', name);
    this.check(outcome !== 'failed' || !returned.has(name), 'a step that has returned has not failed', name);
  }

  noteState(run: string, state: number): void {
    const { states } = this.facts;
    this.check(state >= (states.get(run) ?? 0), 'a state never goes back', `${run} has ${state}`);
    states.set(run, state);
  }

  #isCancelled({ run, isCancellable }: Call): boolean {
    return isCancellable && this.facts.cancelled.has(run);
  }
}
