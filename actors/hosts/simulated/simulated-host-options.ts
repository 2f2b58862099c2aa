import type { Envelope } from '../../core/address.ts';
import { HOST_RULES, type HostOptions } from '../../core/host.ts';
import type { IncarnationEvent, TraceRecord } from '../../core/inspection/trace.ts';
import type { WorkerContext, WorkerProgram, WorkerReference } from '../../core/worker.ts';
import type { KeepsDone } from '../../core/world.ts';
import { JOURNAL_KINDS, type JournalKind } from '../../storage/memory.ts';
import {
  callback,
  flag,
  object,
  oneOf,
  optionsOf,
  type Rule,
  type Rules,
  required,
  whole,
} from '../../support/options.ts';
import { DISK_RULE, type DiskSettings, NETWORK_RULE, type NetworkSettings } from './settings.ts';
import type { Traffic } from './traffic.ts';

/** Options of a `SimulatedHost`: the nodes to run and the faults to simulate. */
export interface SimulatedHostOptions extends HostOptions {
  /** An integer that determines all random choices. The same seed reproduces the same run. */
  readonly seed: number;
  /** The behaviour of the network. Defaults to `CALM_NETWORK`. */
  readonly network?: Partial<NetworkSettings>;
  /**
   * Where journals and stores are kept: on a simulated disk (the default), or in memory that is lost when the
   * node stops.
   */
  readonly journal?: JournalKind;
  /** The behaviour of the disks. Defaults to `CALM_DISK`. */
  readonly disk?: Partial<DiskSettings>;
  /**
   * The clock speed of each node relative to virtual time, by node name. The default is 1; at 1.01 a clock
   * gains 10 ms per second. A node's timers follow its clock.
   */
  readonly clockRates?: Readonly<Record<string, number>>;
  /**
   * Whether virtual time jumps to the next timer while the nodes only exchange heartbeats. Defaults to true.
   */
  readonly skipIdle?: boolean;
  /** Called synchronously with every trace record. */
  readonly trace?: (record: TraceRecord) => void;
  /**
   * Called when a node starts, crashes, or is added or removed, with the error that it threw, if any. Unlike
   * `trace`, this has no overhead.
   */
  readonly onIncarnation?: (event: IncarnationEvent, error?: unknown) => void;
  /** Whether a duplicate never arrives before its original, so that it overtakes no earlier frame. Defaults to false. */
  readonly ordersDuplicates?: boolean;
  /** Whether the network keeps the last frames, so that `repeatFrame` can send them again. Defaults to false. */
  readonly keepsFrames?: boolean;
  /** Counts the messages that are sent to nodes, by type. */
  readonly traffic?: Traffic;
  /** Selects the actors that `stateOf` still lists after they have reached a final state. Defaults to none. */
  readonly keepsDone?: KeepsDone;
  /** Called before each delivery within a node, with the turn's messages so far. If it throws, the node fails. */
  readonly checkLocal?: (messages: readonly Envelope[]) => void;
  /** Called after every turn. */
  readonly onTurn?: (node: string) => void;
  /** Called whenever an event is scheduled, so that a caller can run the host on demand. */
  readonly onSchedule?: () => void;
  /** More options for the program, which are not cloned. A test passes its own objects this way. */
  readonly sharedOptions?: object;
  /** Creates the program of a node's worker, instead of importing the worker's module. */
  readonly loadWorker?: (
    reference: WorkerReference,
    context: WorkerContext,
    node: string,
  ) => Promise<WorkerProgram>;
}

const CLOCK_RATES: Rule = {
  expected: 'an object that maps node names to positive numbers',
  accepts: (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.values(value).every((rate) => Number.isFinite(rate) && rate > 0),
};

/** Validation rules for the options that only a simulation has. */
export const WORLD_RULES: Rules<
  Pick<SimulatedHostOptions, 'seed' | 'network' | 'journal' | 'disk' | 'clockRates' | 'skipIdle' | 'trace'>
> = {
  seed: required(whole(Number.MIN_SAFE_INTEGER)),
  network: NETWORK_RULE,
  journal: oneOf(JOURNAL_KINDS),
  disk: DISK_RULE,
  clockRates: CLOCK_RATES,
  skipIdle: flag,
  trace: callback,
};

/** Validates all options of a simulated host. */
export const SIMULATED_HOST_RULES = required(
  optionsOf<SimulatedHostOptions>({
    ...HOST_RULES,
    ...WORLD_RULES,
    onIncarnation: callback,
    ordersDuplicates: flag,
    keepsFrames: flag,
    traffic: object,
    keepsDone: callback,
    checkLocal: callback,
    onTurn: callback,
    onSchedule: callback,
    sharedOptions: object,
    loadWorker: callback,
  }),
);
