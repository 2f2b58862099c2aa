import { readFileSync } from 'node:fs';
import { readTrace } from '../../../traces/read-trace.ts';
import { loadProtocol } from '../load-protocol.ts';
import { recordExperiment } from '../record.ts';
import type { SwarmSettings } from '../swarm/swarm.ts';
import type { Instrument } from '../watch/instrumented-program.ts';
import { examineSchedule } from './schedule.ts';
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
  /** A summary of the events that led to the failure. */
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
  const examine = (schedule: Parameters<typeof examineSchedule>[1]) => examineSchedule(common, schedule);
  const shortest = await shrink(failing, { examine, runsMax: RUNS_MAX, ...(signal && { signal }) });
  const { schedule } = shortest;
  const outcome = await recordExperiment(file, {
    ...settings,
    ...schedule,
    protocol: reference,
  });
  const { records } = readTrace(file, readFileSync(file, 'utf8'));
  return {
    message: outcome.violated ? outcome.message : shortest.failure.message,
    injections: schedule.recorded.storm.strikes.length,
    injectionsBefore: failing.schedule.recorded.storm.strikes.length,
    isAfterRestarts: records.some((record) => record.event === 'strike' && record.fault === 'restart'),
    lines: summarize(records, protocol.steps, shortest.failure),
  };
}
