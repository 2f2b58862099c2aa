import type { Clock } from '../../../../actors/core/world.ts';
import { pause } from '../../../../actors/core/world.ts';
import type { StepContext } from '../../../../machines/actor-system/index.ts';
import type { Machine } from './scenarios.ts';

/** The message of every injected error. */
export const FAULT = 'an injected fault';

export const QUEUE = { concurrencyMax: 1, total: { concurrencyMax: 3 }, perProcess: { concurrencyMax: 2 } };

interface Permit {
  readonly key: number;
  readonly node: string;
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
  readonly states: Map<string, number>;
  /** While the queue is paused, how many of its jobs may still start. */
  startsLeft: number;
}

/** Records what the functions do, outside of the system, and checks it against the manual. */
export class Ledger {
  /** The ledger of the running scenario. The simulated nodes import the machines into this thread. */
  static current: Ledger;
  readonly clock: Clock;
  readonly violations = new Set<string>();
  readonly runs = new Map<string, { readonly machine: Machine; readonly call?: Call }>();
  readonly returnedRuns = new Set<string>();
  /** The runs that have made a call after a failure. */
  readonly reacted = new Set<string>();
  /** The nodes that are stalled or cut off. */
  readonly isolated = new Set<string>();
  /** The running jobs of the queue. */
  readonly permits = new Set<Permit>();
  /** Whether the nodes are threads. */
  isOneProcess = false;
  isBroken = true;
  /** Whether anything but an orderly move may have interrupted an attempt. */
  mayRepeat = false;
  facts: Facts = {
    keys: new Map(),
    returned: new Set(),
    settled: new Set(),
    cancelled: new Set(),
    abandoned: new Set(),
    states: new Map(),
    startsLeft: Number.POSITIVE_INFINITY,
  };
  /** Whether each call was first made after the acknowledgement of a cancellation. */
  readonly #isLate = new Map<string, boolean>();

  readonly #attempts = new Set<string>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  check(holds: boolean, promise: string, details: unknown): void {
    if (!holds) this.violations.add(`${promise}: ${details}`);
  }

  restore(facts: Facts): void {
    this.facts = structuredClone(facts);
    this.permits.clear();
    for (const name of this.#isLate.keys()) this.#isLate.set(name, false);
  }

  noteCall(call: Call): void {
    if (!this.#isLate.has(call.name)) this.#isLate.set(call.name, this.#isCancelled(call));
  }

  /** Notes that a message has arrived, or that a callee runs. */
  noteArrival(name: string): void {
    this.check(!this.#isLate.get(name), 'a cancelled run starts no call or message', name);
  }

  noteAttempt(call: Call, { idempotencyKey: key, attempt }: StepContext, node: string): void {
    if (this.isolated.has(node)) return;
    this.check(
      this.mayRepeat || !this.#attempts.has(`${key} ${attempt}`),
      'a move repeats no attempt',
      call.name,
    );
    this.#attempts.add(`${key} ${attempt}`);
    const [{ name }, { keys, settled }] = [call, this.facts];
    this.check(
      (keys.get(name) ?? key) === key,
      'a step has one key',
      `${name} has ${keys.get(name)} and ${key}`,
    );
    this.check(!settled.has(name), 'no result or handled failure is repeated', name);
    this.check(!this.#isCancelled(call), 'a cancelled run starts no step', name);
    keys.set(name, key);
  }

  /** Runs a job of the queue. */
  async holdPermit(permit: Permit, ms: number, signal: AbortSignal): Promise<void> {
    if (!this.isolated.has(permit.node)) {
      const all = [...this.permits.add(permit)];
      for (const [scope, { concurrencyMax }, { length }] of [
        ['key', QUEUE, all.filter(({ key }) => key === permit.key)],
        ['total', QUEUE.total, all],
        ['process', QUEUE.perProcess, all.filter(({ node }) => this.isOneProcess || node === permit.node)],
      ] as const)
        this.check(length <= concurrencyMax, 'a queue keeps its limits', scope);
      this.check(this.facts.startsLeft-- > 0, 'a paused queue grants no permit', permit.key);
    }
    signal.addEventListener('abort', () => this.permits.delete(permit));
    await pause(this.clock, ms);
    this.permits.delete(permit);
  }

  /** The code of a simulated node does not notice its own death. */
  noteLost(node: string): void {
    for (const permit of this.permits) if (permit.node === node) this.permits.delete(permit);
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
