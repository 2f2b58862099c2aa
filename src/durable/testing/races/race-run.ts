import { types } from 'node:util';
import type { Cancel } from '../../../../actors/core/world.ts';
import { realClock } from '../../../../actors/platform/real-time.ts';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { TimeoutError } from '../../../errors.ts';
import { describeThrown } from '../../logic/thrown.ts';
import type { QueueOperations } from '../../queues/queue-reference.ts';
import { DeadlockError, RunStuckError } from '../errors.ts';
import { runIn } from '../machine-scope.ts';
import { type AnyTest, RUN_MS_MAX, within } from '../repeated-test.ts';
import { TestWorld } from '../test-world.ts';
import { assertionIn } from './assertions.ts';
import type { Coverage } from './coverage.ts';
import type { HeldCalls } from './held-calls.ts';
import { HeldPromises } from './held-promises.ts';
import { Interceptor } from './interceptor.ts';
import { type Change, ObservedActors } from './observed-actors.ts';
import { type HeldInput, Scheduler, type Step, type Strategy } from './scheduler.ts';
import type { RaceOptions } from './types.ts';
import { pausedQueuesOf } from './waits.ts';

export type AnyRaceOptions = RaceOptions<unknown>;

export const DELAY_MS_MAX = 1000;
/** After the test, inputs are delivered for at most this many delays, because the actors may never rest. */
const FINAL_DELAYS_MAX = 10;
/** How long a run must rest in real time to count as stuck, once an earlier run has been stuck. */
const REST_MS = 100;
const TOO_BUSY = 'its actors are still busy. Make the test smaller, or increase runMsMax';
const NO_CALL = 'the test waits for something other than a call. If it is just slow, increase runMsMax';

export interface Failure {
  readonly kind: 'test' | 'invariant' | 'assertion' | 'actor' | 'deadlock' | 'stuck';
  /** Completes the sentence "in run 3, …". */
  readonly problem: string;
  readonly cause: unknown;
}

/** What happened in one run of a test. */
export interface RaceRecord {
  readonly steps: readonly Step[];
  /** The inputs that were still on their way at the end. */
  readonly held: readonly HeldInput[];
  readonly failure: Failure | undefined;
}

/** Runs a test on a new system, in the order that a strategy chooses. */
export class RaceRun {
  readonly #options: AnyRaceOptions;
  readonly #scheduler: Scheduler;
  readonly #actors: ObservedActors;
  readonly #calls: HeldCalls;
  readonly #world: TestWorld;
  #record: RaceRecord | undefined;
  #misuse: Error | undefined;
  #onEnd = (): void => {};
  #checkTime = (): unknown => undefined;
  /** Called with true when the system has become idle, and with false when an input is in flight. */
  #onRest = (_isAtRest: boolean): void => {};

  constructor(options: AnyRaceOptions, strategy: Strategy, coverage: Coverage) {
    const { delayMsMax = DELAY_MS_MAX, onActorFailed } = options;
    const scheduler = new Scheduler({
      strategy,
      delayMsMax,
      world: () => this.#world,
      onInput: () => {
        this.#checkTime();
        this.#onRest(false);
      },
      onRest: () => {
        this.#checkDeadlock();
        this.#onRest(true);
      },
    });
    const onThrown = (place: string, error: unknown): void => this.#checkAssertion(place, error);
    const actors = new ObservedActors({
      coverage,
      onChange: (change) => this.#noteChange(change),
      onThrown,
      onFailure: (actor, cause) => {
        if (this.#record === undefined) Object.assign(scheduler.steps.at(-1) ?? {}, { hasFailed: true });
        if (onActorFailed !== undefined) onThrown(actor, cause);
        else this.#end({ kind: 'actor', problem: `${actor} fails: ${describeThrown(cause)}`, cause });
      },
    });
    const interceptor = new Interceptor(scheduler, actors, new HeldPromises(scheduler, onThrown));
    this.#options = options;
    this.#scheduler = scheduler;
    this.#actors = actors;
    this.#calls = interceptor.calls;
    // Without a callback, the failure would also be a warning in each run.
    const quiet = { ...options, onActorFailed: onActorFailed ?? (() => {}) };
    this.#world = new TestWorld(quiet, interceptor);
  }

  /**
   * Rejects only if the system cannot be started, or an option is invalid. A failure of the test is part of the record.
   * @param mayBeStuck Whether an earlier run was stuck. This one then need not wait for `runMsMax` to show the same.
   */
  async run(test: AnyTest, mayBeStuck = false): Promise<RaceRecord> {
    const { delayMsMax = DELAY_MS_MAX, runMsMax = RUN_MS_MAX } = this.#options;
    const world = this.#world;
    const system = await world.open();
    world.onDeed = (deed) => {
      if (deed.kind !== 'action') return;
      deed.onRejected = (error) => this.#noteUnhandled(`${deed.name} of ${deed.actor}`, error);
      this.#scheduler.noteAction(deed.name!);
    };
    const stopListening = world.onUnhandled((error) => this.#noteUnhandled("a machine's code", error));
    const deadlineMs = realClock.now() + runMsMax;
    const ended = new Promise<void>((resolve, reject) => {
      this.#onEnd = resolve;
      // A busy run gives real timers no turn.
      this.#checkTime = () =>
        realClock.now() > deadlineMs && reject(new TimeoutError('the run', runMsMax, TOO_BUSY));
      if (mayBeStuck) this.#rejectAtRest(runMsMax, reject);
    });
    const finish = async (): Promise<void> => {
      await test(system as never);
      if (world.isClosed) return;
      await world.advance(0);
      for (let left = FINAL_DELAYS_MAX; left > 0 && this.#scheduler.isHolding; left--)
        await world.advance(delayMsMax);
    };
    let failure: Failure | undefined;
    try {
      await within(runMsMax, 'never comes in this order', () => Promise.race([finish(), ended]));
    } catch (cause) {
      failure = { kind: 'test', problem: `the test fails: ${describeThrown(cause)}`, cause };
    }
    // Node.js reports unhandled rejections only between the phases of its event loop.
    if (this.#record === undefined && failure === undefined && !this.#scheduler.isHolding)
      await new Promise<void>((resolve) => realClock.soon(resolve));
    // A deadlock explains more than the timeout or the assertion that it causes.
    this.#checkDeadlock();
    const waits = this.#record === undefined ? this.#waitsBehind(failure?.cause) : undefined;
    this.#end(failure);
    let record = this.#record!;
    if (waits !== undefined && (await this.#staysAtRest())) {
      const cause = new RunStuckError([...(await pausedQueuesOf(system as QueueOperations)), ...waits]);
      const steps = record.steps.filter(({ input }) => input.data !== failure?.cause);
      record = { ...record, steps, failure: { kind: 'stuck', problem: cause.message, cause } };
    }
    // A fake that is still running would otherwise change the state of the next run.
    await world.close(true).finally(stopListening);
    if (this.#misuse !== undefined) throw this.#misuse;
    return record;
  }

  #end(failure: Failure | undefined): void {
    if (this.#record !== undefined) return;
    const { steps, held } = this.#scheduler;
    this.#record = { steps, held: [...held].filter(({ isSilent }) => !isSilent), failure };
    this.#world.onDeed = undefined;
    this.#scheduler.stop();
    this.#onEnd();
  }

  #noteChange(change: Change): void {
    if (this.#record !== undefined) return;
    const { invariant } = this.#options;
    this.#scheduler.steps.at(-1)?.changes.push(change);
    if (invariant === undefined) return;
    try {
      const result = runIn(undefined, () => invariant(this.#actors.snapshots));
      if (result === false) throw new Error('it returned false');
      if (!types.isPromise(result)) return;
      result.catch(() => {});
      this.#misuse = new BadOptionError('invariant', invariant, 'a function that is not async');
      this.#end(undefined);
    } catch (cause) {
      this.#end({ kind: 'invariant', problem: `the invariant fails: ${describeThrown(cause)}`, cause });
    }
  }

  /** The actor may retry or handle the error, and the test would then never learn of it. */
  #checkAssertion(place: string, error: unknown): void {
    const cause = this.#options.ignoreAssertions ? undefined : assertionIn(error);
    if (cause === undefined) return;
    this.#end({
      kind: 'assertion',
      problem: `an assertion fails in ${place}: ${describeThrown(cause)}`,
      cause,
    });
  }

  /** In production, such an error fails the actor. */
  #noteUnhandled(place: string, cause: unknown): void {
    this.#checkAssertion(place, cause);
    this.#end({
      kind: 'actor',
      problem: `a rejection is unhandled in ${place}: ${describeThrown(cause)}`,
      cause,
    });
  }

  #checkDeadlock(): void {
    const pending = [...this.#scheduler.held].filter(({ kind }) => kind !== 'return');
    const busy = new Set(pending.flatMap(({ actor, from }) => [actor, from]));
    const cycle = this.#actors.findCycle(busy);
    if (cycle === undefined) return;
    const cause = new DeadlockError(cycle);
    this.#end({ kind: 'deadlock', problem: `there is a ${cause.message}`, cause });
  }

  #rejectAtRest(runMsMax: number, reject: (error: Error) => void): void {
    const check = (): unknown =>
      this.#world.isQuiet(runMsMax) && reject(new TimeoutError('the run', REST_MS));
    let cancel: Cancel | undefined;
    this.#onRest = (isAtRest) => {
      cancel?.();
      cancel = isAtRest ? realClock.after(REST_MS, check, false) : undefined;
    };
  }

  /** Returns what the test and the actors wait for, if the test has timed out although nothing is on its way. */
  #waitsBehind(error: unknown): string[] | undefined {
    if (!(error instanceof TimeoutError) || this.#world.isClosed) return undefined;
    const { held, lastInputMs } = this.#scheduler;
    const calls = [...this.#calls.unanswered].filter(
      ({ timeout }) => timeout === undefined || timeout.error === error,
    );
    const { waits } = this.#actors;
    // The call may have timed out just before its result.
    const isLate = calls.some(({ timeout }) => timeout !== undefined && timeout.atMs <= lastInputMs);
    const isBusy =
      [...held].some(({ kind }) => kind !== 'return') || !this.#world.isQuiet(Number.POSITIVE_INFINITY);
    if (isLate || isBusy || waits.length === 0) return undefined;
    return [...(calls.length === 0 ? [NO_CALL] : new Set(calls.map(({ text }) => text))), ...waits];
  }

  /** Moves time until it is clear whether a delay, a restart or a rate limit would have ended a wait. */
  #staysAtRest(): Promise<boolean> {
    const outcome = new Promise<boolean>((resolve) => {
      this.#onRest = resolve;
      this.#world.onDeed = () => resolve(false);
    });
    return this.#world.runUntil(outcome).catch(() => false);
  }
}
