import type { SnapshotFrom } from 'xstate';
import type { MachineName, MachineOf } from '../../client/types.ts';
import type { TestSystemOptions } from '../types.ts';

/** The latest snapshot of every actor, by machine name and then by id. */
export type Snapshots<Module> = {
  readonly [Name in MachineName<Module>]: Readonly<Record<string, SnapshotFrom<MachineOf<Module, Name>>>>;
};

/** Options for `testRaces`. */
export interface RaceOptions<Module> extends Omit<TestSystemOptions<Module>, 'threads'> {
  /**
   * How many times the test runs. Defaults to 200. The last of several runs has the order of `createTestSystem`.
   *
   * The first and the last run delay nothing. If only the last run fails, its report lists no inputs, and the error has no
   * `traceFile`. Call `interleave()` wherever your fakes wait, so that an earlier run finds the order.
   */
  readonly runs?: number;
  /**
   * The longest virtual time that a call, a message or a promise takes, at most one day. Defaults to 1,000 ms. With 0, only
   * the order varies. Callbacks, observables, subscriptions and queries such as `list` are not delayed, but `getSnapshot`
   * is. The delays can exceed a `timeoutMs` that you set, but never the default timeout, which `testRaces` extends.
   *
   * Each attempt is delayed separately, so attempts can reach a fake closer together than their rate allows, or after they
   * have timed out. A delayed fake gets its `input` as it was at the invocation, but sees the current value of any other
   * variable.
   */
  readonly delayMsMax?: number;
  /**
   * The most crashes in one run. Defaults to 0.
   *
   * A crash can come between two macrosteps, or after an action has run and before its macrostep is stored.
   */
  readonly crashesMax?: number;
  /**
   * Called after every transition of any actor. Fails the run if it throws or returns false.
   *
   * @example
   * const options: RaceOptions<typeof machines> = {
   *   machines,
   *   invariant: ({ account }) => Object.values(account).every(({ context }) => context.balance >= 0),
   * };
   */
  readonly invariant?: (snapshots: Snapshots<Module>) => unknown;
  /** Treats a failed assertion in the code of an actor or a fake like any other error, which the actor may handle. */
  readonly ignoreAssertions?: boolean;
  /** Runs only this order, unless it no longer fits the code. The message of a failure gives the value. */
  readonly replay?: string;
  /** Fails a run that takes longer than this in real time. Defaults to 10,000 ms, and may be `Infinity`. */
  readonly runMsMax?: number;
}

/** A transition that no run took. */
export interface UncoveredTransition {
  /** The name of the machine. For a child machine that is not exported, also its id or `src`, as in `order/payment`. */
  readonly machine: string;
  /** The id of the source state. */
  readonly from: string;
  /** The event type, or a description such as `after 500 ms`, `error charge` or `always`. */
  readonly on: string;
  /** The name of the guard, or the source of a short inline guard. */
  readonly guard?: string;
  /** The ids of the target states. */
  readonly to?: readonly string[];
}

/** The result of `testRaces`. */
export interface RaceTestResult {
  readonly runs: number;
  /** The number of distinct orders. Two runs have the same order if each actor got the same inputs in the same order, and so did the fakes. */
  readonly orders: number;
  /** The transitions that no run took. The test says nothing about races that involve them. */
  readonly uncovered: readonly UncoveredTransition[];
}
