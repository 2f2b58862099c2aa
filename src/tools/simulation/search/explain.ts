import { readFileSync } from 'node:fs';
import { readTrace } from '../../../traces/read-trace.ts';
import { experiment } from '../experiment.ts';
import { loadProtocol } from '../load-protocol.ts';
import { recordExperiment } from '../record.ts';
import { type Failure, failureOf } from '../swarm/examine.ts';
import type { SwarmSettings } from '../swarm/swarm.ts';
import type { Instrument } from '../watch/instrumented-program.ts';
import { observe } from './contents.ts';
import type { Common, Schedule } from './schedule.ts';
import { type Failing, shrink } from './shrink.ts';
import { summarize } from './summary.ts';

export interface ExplainOptions extends SwarmSettings {
  /** The file to write the trace to, for use with `synod replay`. */
  readonly file: string;
  readonly instruments?: readonly Instrument[];
  /** Ends the minimization. The smallest run so far is still explained. */
  readonly signal?: AbortSignal;
}

/** A minimized failure. */
export interface Explained {
  readonly message: string;
  /** The number of fault injections after minimization. `injectionsBefore` is the original number. */
  readonly injections: number;
  readonly injectionsBefore: number;
  /** Whether the failure came only in the restarts that end every experiment, or after them. */
  readonly isAfterRestarts: boolean;
  /** The steps that led to the failure, with the contents of their messages and their changes to the contexts. */
  readonly lines: readonly string[];
}

/** The maximum number of runs for minimization, which take about 30 seconds. */
const RUNS_MAX = 150;

/**
 * Minimizes a failing run to the fault injections that the failure needs, and writes a trace of the minimized
 * run.
 */
export async function explain(failing: Failing, options: ExplainOptions): Promise<Explained> {
  const { file, signal, protocol: reference, ...settings } = options;
  const protocol = await loadProtocol(reference);
  const common = { ...settings, protocol };
  const examine = (schedule: Schedule) => run(common, schedule);
  const shortest = await shrink(failing, { examine, runsMax: RUNS_MAX, ...(signal && { signal }) });
  const { schedule } = shortest;
  const outcome = await recordExperiment(file, {
    ...settings,
    ...schedule,
    protocol: reference,
  });
  const { failure } = shortest;
  const all = readTrace(file, readFileSync(file, 'utf8')).records;
  // A wrong history is found at the end of the run, but nothing after the offending operations explains it.
  const records = all.filter(({ atMs }) => atMs <= (failure.occurredMs ?? atMs));
  return {
    message: outcome.violated ? outcome.message : failure.message,
    injections: schedule.recorded.storm.strikes.length,
    injectionsBefore: failing.schedule.recorded.storm.strikes.length,
    isAfterRestarts: records.some((record) => record.event === 'strike' && record.fault === 'restart'),
    lines: await summarize(records, {
      ...failure,
      types: protocol.steps,
      observe: (wanted) => observe({ ...common, ...schedule }, records, wanted),
    }),
  };
}

/** Runs a schedule without collecting its abstract states, which would take much of the time. */
async function run(
  common: Common,
  schedule: Schedule,
): Promise<{ failure: Failure | undefined; turns: number }> {
  let turns = 0;
  const onTurn = (): void => {
    turns += 1;
  };
  const failure = await experiment({ ...common, ...schedule, onTurn }).then(
    () => undefined,
    (error: unknown) => failureOf(error, []),
  );
  return { failure, turns };
}
