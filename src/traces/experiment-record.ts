import type { At } from '../../actors/core/inspection/trace.ts';
import type { TraceRecord } from '../../actors/hosts/simulated/index.ts';
import type { Strengths } from './fault-names.ts';
import type { RaceStepEvent } from './race-step.ts';

/*
 * The events that an experiment adds to the trace of its world. They record which faults were injected and
 * when, so that a replay can repeat them even if a later version draws differently from the seed.
 */

/** The first event of an experiment, which records the choices drawn from the seed. */
export interface BeginEvent {
  readonly event: 'begin';
  readonly nodes: number;
  readonly faults: Strengths;
  /** The seed of the world, if it differs from the experiment's seed. */
  readonly worldSeed?: number;
  /** The protocol's optional workloads that the seed could select. A trace without this field is replayed without them. */
  readonly workloads?: readonly string[];
  readonly short?: ShortRun;
}

/** Describes a short run of a search, which ends without waiting for the system to recover. */
export interface ShortRun {
  /** The longest pause of a client between two operations. */
  readonly pauseMsMax: number;
  /** The virtual time at which the run ends. It is 0 while the rounds have yet to be drawn. */
  readonly endMs: number;
}

/**
 * Marks the start of a fault injection, which occurs `waitMs` and then `steps` events after the previous
 * injection.
 */
export interface InjectionEvent {
  readonly event: 'strike';
  /** The name of the fault or of an experiment step, or `nothing` if no enabled fault has any injections. */
  readonly fault: string;
  /** The index of this injection among those that the fault defines. */
  readonly kind: number;
  readonly waitMs: number;
  readonly steps: number;
  /** Set if the injection precedes the first turn of any node. */
  readonly isAtStart?: true;
}

/** Marks the end of a fault injection. */
export interface InjectedEvent {
  readonly event: 'struck';
  /** The random numbers that the injection drew. */
  readonly draws: readonly number[];
}

/** Marks the end of the fault phase. If `powerFails` is true, all nodes crash one last time. */
export interface CalmEvent {
  readonly event: 'calm';
  readonly powerFails: boolean;
}

export type FaultEvent = BeginEvent | InjectionEvent | InjectedEvent | CalmEvent;

/**
 * One event of an experiment. The same seed produces byte-identical records when they are serialized as JSON.
 */
export type ExperimentRecord = TraceRecord | At<FaultEvent> | At<RaceStepEvent>;

/** A fault injection and the random numbers that it drew. */
export interface RecordedInjection extends Omit<InjectionEvent, 'event'> {
  readonly draws: readonly number[];
}

/** All faults injected in an experiment. */
export interface RecordedFaults {
  readonly strikes: readonly RecordedInjection[];
  /** The end of the fault phase, or undefined if the experiment stopped earlier. */
  readonly calm: CalmEvent | undefined;
  /** The injections after the end of the fault phase. */
  readonly afterwards: readonly RecordedInjection[];
}

/** Extracts the injected faults from the events of an experiment. */
export function recordedFaultsIn(records: Iterable<ExperimentRecord | FaultEvent>): RecordedFaults {
  const injections: RecordedInjection[] = [];
  const afterwards: RecordedInjection[] = [];
  let calm: CalmEvent | undefined;
  let started: InjectionEvent | undefined;
  for (const record of records) {
    if (record.event === 'strike') started = record;
    else if (record.event === 'calm') calm = record;
    else if (record.event === 'struck' && started !== undefined) {
      const { fault, kind, waitMs, steps, isAtStart } = started;
      const injection = { fault, kind, waitMs, steps, ...(isAtStart && { isAtStart }), draws: record.draws };
      (calm === undefined ? injections : afterwards).push(injection);
      started = undefined;
    }
  }
  return { strikes: injections, calm, afterwards };
}
