import {
  abortSignal,
  checkOption,
  checkOptions,
  milliseconds,
  object,
  optionsOf,
  required,
  text,
  whole,
} from '../../../actors/support/options.ts';
import { versionOfPackage } from '../../support/version.ts';
import type { ExperimentRecord } from '../../traces/experiment-record.ts';
import { type RunOutcome, type SimulatedRun, TRACE_VERSION, type Trace } from '../../traces/trace.ts';
import { TraceFile } from '../../traces/trace-file.ts';
import { DRAWN_RULES, experiment, INSTRUMENTS, type RecordedExperiment } from './experiment.ts';
import { loadProtocol } from './load-protocol.ts';
import { failureOf } from './swarm/examine.ts';
import type { SimulatedProtocol } from './system.ts';
import { isMistake } from './user-protocol/mistakes.ts';
import type { Instrument } from './watch/instrumented-program.ts';

/** Options for {@link recordExperiment}. */
export interface RecordOptions extends Omit<SimulatedRun, 'world' | 'stormMs'> {
  /** How long faults are injected, in ms of virtual time. Defaults to 1,000. */
  readonly faultPhaseMs?: number;
  /**
   * Functions that modify the programs of the nodes. They are not stored in the trace, so pass them to
   * `replay` as well.
   */
  readonly instruments?: readonly Instrument[];
  /** The faults of an earlier experiment, to inject again. */
  readonly recorded?: RecordedExperiment;
  /** Aborts the experiment, which leaves the trace truncated. */
  readonly signal?: AbortSignal;
}

const RECORD_OPTIONS = required(
  optionsOf<RecordOptions>({
    ...DRAWN_RULES,
    protocol: required(text),
    seed: required(whole(Number.MIN_SAFE_INTEGER)),
    faultPhaseMs: milliseconds(0),
    instruments: INSTRUMENTS,
    recorded: object,
    signal: abortSignal,
  }),
);

/**
 * Runs an experiment and writes its trace to `file`. Returns the outcome, which is also stored in the trace.
 * A violation is returned, not thrown.
 *
 * @throws BadOptionError if an option is invalid.
 * @throws TraceFailedError if the file cannot be written.
 * @throws The abort reason of `signal`.
 * @example
 * ```ts
 * const outcome = await recordExperiment('run.jsonl', { protocol: 'raft', seed: 5 });
 * if (outcome.violated) console.error(outcome.message);
 * ```
 */
export async function recordExperiment(file: string, options: RecordOptions): Promise<RunOutcome> {
  checkOption(required(text), file, 'file');
  checkOptions(RECORD_OPTIONS, options);
  const run = storedRunOf(options);
  const protocol = await loadProtocol(run.protocol);
  using trace = new TraceFile(file, run);
  const outcome = await runTraced(protocol, options, (record) => trace.write(record));
  trace.close(outcome);
  return outcome;
}

/**
 * Runs an experiment and returns its trace without writing a file. `name` identifies the trace in messages.
 * @throws BadOptionError if an option is invalid.
 * @throws The abort reason of `signal`.
 */
export async function traceExperiment(name: string, options: RecordOptions): Promise<Trace> {
  checkOptions(RECORD_OPTIONS, options);
  const run = storedRunOf(options);
  const protocol = await loadProtocol(run.protocol);
  const records: ExperimentRecord[] = [];
  const outcome = await runTraced(protocol, options, (record) => void records.push(record));
  const header = { trace: 'synod', version: TRACE_VERSION, program: versionOfPackage() } as const;
  return { file: name, header: { ...header, run }, records, outcome };
}

/** Returns the options that the header of a trace stores, under their stored names. */
function storedRunOf(options: RecordOptions): SimulatedRun {
  const { instruments: _, recorded: __, signal: ___, faultPhaseMs, ...run } = options;
  return { world: 'simulated', ...run, ...(faultPhaseMs !== undefined && { stormMs: faultPhaseMs }) };
}

/**
 * Runs an experiment and passes each event to `onRecord`.
 * @throws The abort reason of `signal`.
 */
async function runTraced(
  protocol: SimulatedProtocol,
  { instruments = [], recorded, signal, ...run }: RecordOptions,
  onRecord: (record: ExperimentRecord) => void,
): Promise<RunOutcome> {
  const running = experiment({
    ...run,
    protocol,
    instruments,
    ...(recorded === undefined ? {} : { recorded }),
    trace: (record) => {
      signal?.throwIfAborted();
      onRecord(record);
    },
  });
  const outcome = await outcomeOf(running);
  signal?.throwIfAborted();
  return outcome;
}

export async function outcomeOf(running: Promise<unknown>): Promise<RunOutcome> {
  try {
    await running;
    return { violated: false };
  } catch (error) {
    if (isMistake(error)) throw error;
    const { invariant, message, occurredMs } = failureOf(error, []);
    return { violated: true, invariant, message, ...(occurredMs !== undefined && { occurredMs }) };
  }
}
