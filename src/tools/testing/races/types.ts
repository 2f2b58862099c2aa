import type { SnapshotFrom } from 'xstate';
import type { MachineName, MachineOf } from '../../../actor-system/client/types.ts';
import type { TestSystemOptions } from '../types.ts';

/** The latest snapshot of every actor, by machine name and then by id. */
export type Snapshots<Module> = {
  readonly [Name in MachineName<Module>]: Readonly<Record<string, SnapshotFrom<MachineOf<Module, Name>>>>;
};

/** Options for `testRaces`. */
export interface RaceOptions<Module> extends Omit<TestSystemOptions<Module>, 'threads'> {
  /** How many times the test runs. Defaults to 200. */
  readonly runs?: number;
  /** The longest virtual time that a call, a message or a promise takes. Defaults to 1,000. */
  readonly delayMsMax?: number;
  /** The most crashes in one run. Defaults to 0. */
  readonly crashesMax?: number;
  /**
   * Called after every step of any actor. Fails the run if it throws or returns false.
   *
   * @example
   * invariant: ({ booking }) => Object.values(booking).filter((each) => each.matches('confirmed')).length <= 1
   */
  readonly invariant?: (snapshots: Snapshots<Module>) => unknown;
  /** Runs only this order. The message of a failure gives the value. */
  readonly replay?: string;
  /** Fails a run that takes longer than this in real time. Defaults to 10,000, and may be `Infinity`. */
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
  readonly guard?: string;
  /** The ids of the target states. */
  readonly to?: readonly string[];
}

/** The result of `testRaces`. */
export interface RaceTestResult {
  readonly runs: number;
  /** The number of distinct orders. Two runs have the same order if each actor got the same inputs in the same order, and so did the fakes. */
  readonly orders: number;
  readonly uncovered: readonly UncoveredTransition[];
}
