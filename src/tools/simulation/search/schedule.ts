import { type DrawnExperiment, type ExperimentOptions, experiment } from '../experiment.ts';
import { type Failure, failureOf } from '../swarm/examine.ts';
import { Coverage, type Visit } from './coverage.ts';

/**
 * Plain data that fully determines an experiment: its seed, and any faults to use instead of those drawn from
 * the seed.
 */
export interface Schedule extends Partial<DrawnExperiment> {
  readonly seed: number;
  /** See `ExperimentOptions.rounds`. */
  readonly rounds?: number;
}

/** The schedule of a finished run, including everything drawn from its seeds. */
export interface WholeSchedule extends DrawnExperiment {
  readonly seed: number;
}

export function isShort({ rounds, recorded }: Schedule): boolean {
  return rounds !== undefined || recorded?.short !== undefined;
}

/** The result of running a schedule. */
export interface Examined {
  /** The schedule, including everything drawn from the seed. */
  readonly schedule: WholeSchedule;
  /** The hashes of the abstract states that the run reached. */
  readonly reached: readonly number[];
  /** When the run first reached each of those states. */
  readonly visits?: readonly Visit[];
  /** The number of turns, which measures the cost of the run on any machine. */
  readonly turns?: number;
  /** What the checks could not see. */
  readonly notes?: readonly string[];
  /** Why the history has no verdict, if it has none. */
  readonly undecided?: string;
  readonly failure: Failure | undefined;
}

/**
 * Completes a schedule that a failure cut short, so that the system is healed after the last fault injection.
 */
export function completed(schedule: WholeSchedule): WholeSchedule {
  const { storm } = schedule.recorded;
  const calm = storm.calm ?? { event: 'calm', powerFails: false };
  return { ...schedule, recorded: { ...schedule.recorded, storm: { ...storm, calm } } };
}

/** The options shared by all runs of a search. */
export type Common = Omit<
  ExperimentOptions,
  'seed' | 'recorded' | 'rounds' | 'onFinish' | 'onTurn' | 'trace'
>;

/** Runs a schedule, and collects the abstract states that it reaches. */
export async function examineSchedule(common: Common, schedule: Schedule): Promise<Examined> {
  let coverage: Coverage | undefined;
  let complete: WholeSchedule | undefined;
  let failure: Examined['failure'];
  let notes: readonly string[] = [];
  let undecided: string | undefined;
  const { seed, nodes, recorded, rounds } = schedule;
  try {
    const result = await experiment({
      ...common,
      seed,
      ...(nodes === undefined ? {} : { nodes }),
      ...(recorded === undefined ? {} : { recorded }),
      ...(rounds === undefined ? {} : { rounds }),
      onTurn: (node, { host }) => {
        coverage ??= new Coverage(host, common.protocol.abstraction);
        coverage.noteTurn(node);
      },
      onFinish: (_system, drawn) => {
        complete = { seed, ...drawn };
      },
    });
    notes = result.notes ?? [];
    undecided = result.undecided;
  } catch (error) {
    if (complete === undefined) throw error;
    failure = failureOf(error, []);
  }
  const { reached = new Map<number, Visit>(), turns = 0 } = coverage ?? {};
  return {
    schedule: complete!,
    reached: [...reached.keys()],
    visits: [...reached.values()],
    turns,
    notes,
    ...(undecided !== undefined && { undecided }),
    failure,
  };
}
