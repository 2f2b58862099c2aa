import type { Chart } from '../../actors/core/inspection/chart.ts';
import type { JournalKind } from '../../actors/storage/memory.ts';
import type { ExperimentRecord } from './experiment-record.ts';
import type { Strengths } from './fault-names.ts';

/*
 * A trace file consists of a header line that describes the run, one line per event, and a final line with
 * the outcome.
 */

/**
 * The format version that this release writes. Raise it when the same seed gives other states or frames. A trace of a lower
 * version is replayed with its faults, but only its outcome is compared.
 */
export const TRACE_VERSION = 7;
/** The oldest format version that this release reads. */
export const TRACE_VERSION_MIN = 1;

/** Describes a simulated experiment, with everything needed to rerun it. */
export interface SimulatedRun {
  readonly world: 'simulated';
  /** The name of a protocol, or the URL of a module that exports it as `protocol`. `with` and the URL of an application may follow. */
  readonly protocol: string;
  readonly seed: number;
  /**
   * This field and the following ones are present only if they were specified instead of drawn from the seed.
   */
  readonly nodes?: number;
  readonly faults?: Strengths;
  /** The duration of the fault phase: the option `faultPhaseMs`. */
  readonly stormMs?: number;
  readonly settings?: Readonly<Record<string, unknown>>;
}

/** Describes a cluster that ran on real threads, which is not deterministic. */
export interface ThreadRun {
  readonly world: 'threads';
  readonly protocol: string;
  /** The initial nodes. */
  readonly nodes: readonly string[];
  readonly journal: JournalKind;
}

/** Describes a failed run of `testRaces`, which only its test can repeat. */
export interface RaceTestRun {
  readonly world: 'race';
  readonly protocol: 'testRaces';
  /** By machine name. */
  readonly charts: Readonly<Record<string, Chart>>;
}

/** The first line of a trace. */
export interface TraceHeader {
  readonly trace: 'synod';
  readonly version: number;
  /** The version of Synod that wrote the trace. */
  readonly program: string;
  readonly run: SimulatedRun | ThreadRun | RaceTestRun;
}

/** The outcome of a run. */
export type RunOutcome =
  | { readonly violated: false }
  /** `invariant` is the name of the violated invariant, or `error` if any other error was thrown. */
  | {
      readonly violated: true;
      readonly invariant: string;
      readonly message: string;
      /** The node of the violating step, if the model checker has found it. */
      readonly node?: string;
      /** The time of the violation, if the run has continued after it. */
      readonly occurredMs?: number;
    };

/**
 * An event in a trace file. A cluster on threads produces only a subset of the event types of an experiment.
 */
export type TraceFileRecord = ExperimentRecord;

/** A parsed trace file, as returned by `readTrace`. */
export interface Trace {
  /** The file name, used in messages. */
  readonly file: string;
  readonly header: TraceHeader;
  /** The events. Event n, counting from 1, is on line n + 1. */
  readonly records: readonly TraceFileRecord[];
  readonly outcome: RunOutcome;
}
