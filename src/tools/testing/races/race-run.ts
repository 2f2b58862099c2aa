import { types } from 'node:util';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import { describeThrown } from '../../../../machines/actor-system/api/thrown.ts';
import { DeadlockError } from '../errors.ts';
import { runIn } from '../machine-scope.ts';
import { type AnyTest, RUN_MS_MAX, within } from '../repeated-test.ts';
import { TestWorld } from '../test-world.ts';
import type { Coverage } from './coverage.ts';
import { Interceptor } from './interceptor.ts';
import { type Change, ObservedActors } from './observed-actors.ts';
import { type HeldInput, Scheduler, type Step, type Strategy } from './scheduler.ts';
import type { RaceOptions } from './types.ts';

export type AnyRaceOptions = RaceOptions<unknown>;

export const DELAY_MS_MAX = 1000;
/** After the test, inputs are delivered for at most this many delays, because the actors may never rest. */
const FINAL_DELAYS_MAX = 10;

export interface Failure {
  readonly kind: 'test' | 'invariant' | 'actor' | 'deadlock';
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
  readonly #world: TestWorld;
  #record: RaceRecord | undefined;
  #misuse: Error | undefined;
  #onEnd = (): void => {};

  constructor(options: AnyRaceOptions, strategy: Strategy, coverage: Coverage) {
    const { delayMsMax = DELAY_MS_MAX, onActorFailed } = options;
    const world = (): TestWorld => this.#world;
    const scheduler = new Scheduler({ strategy, delayMsMax, world, onRest: () => this.#checkDeadlock() });
    const actors = new ObservedActors({
      coverage,
      onChange: (change) => this.#noteChange(change),
      onFailure: (actor, cause) => {
        if (this.#record === undefined) Object.assign(scheduler.steps.at(-1) ?? {}, { hasFailed: true });
        if (onActorFailed === undefined)
          this.#end({ kind: 'actor', problem: `${actor} fails: ${describeThrown(cause)}`, cause });
      },
    });
    this.#options = options;
    this.#scheduler = scheduler;
    this.#actors = actors;
    // Without a callback, the failure would also be a warning in each run.
    const quiet = { ...options, onActorFailed: onActorFailed ?? (() => {}) };
    this.#world = new TestWorld(quiet, new Interceptor(scheduler, actors));
  }

  /** Rejects only if the system cannot be started, or an option is invalid. A failure of the test is part of the record. */
  async run(test: AnyTest): Promise<RaceRecord> {
    const { delayMsMax = DELAY_MS_MAX, runMsMax = RUN_MS_MAX } = this.#options;
    const world = this.#world;
    const system = await world.open();
    world.onDeed = ({ kind, name }) => kind === 'action' && this.#scheduler.noteAction(name!);
    const ended = new Promise<void>((resolve) => {
      this.#onEnd = resolve;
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
    // A deadlock explains more than the timeout or the assertion that it causes.
    this.#checkDeadlock();
    this.#end(failure);
    // A fake that is still running would otherwise change the state of the next run.
    await world.close(true);
    if (this.#misuse !== undefined) throw this.#misuse;
    return this.#record!;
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

  #checkDeadlock(): void {
    const pending = [...this.#scheduler.held].filter(({ kind }) => kind !== 'return');
    const busy = new Set(pending.flatMap(({ actor, from }) => [actor, from]));
    const cycle = this.#actors.findCycle(busy);
    if (cycle === undefined) return;
    const cause = new DeadlockError(cycle);
    this.#end({ kind: 'deadlock', problem: `there is a ${cause.message}`, cause });
  }
}
