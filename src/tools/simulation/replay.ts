import type { ActorSelection, ActorView } from '../../../actors/core/inspection/views.ts';
import { moduleExists, pathOf } from '../../../actors/support/module-files.ts';
import {
  abortSignal,
  checkOption,
  checkOptions,
  countMax,
  object,
  optionsOf,
  text,
} from '../../../actors/support/options.ts';
import { BadTraceError, NotReplayableError } from '../../traces/errors.ts';
import { type ExperimentRecord, recordedFaultsIn } from '../../traces/experiment-record.ts';
import { partsOf } from '../../traces/protocol-reference.ts';
import { TRACE } from '../../traces/read-trace.ts';
import { type RunOutcome, type SimulatedRun, TRACE_VERSION, type Trace } from '../../traces/trace.ts';
import { experiment, INSTRUMENTS, type RecordedExperiment } from './experiment.ts';
import { loadProtocol } from './load-protocol.ts';
import { outcomeOf } from './record.ts';
import type { System } from './system.ts';
import { unseededCallIn } from './user-protocol/unseeded.ts';
import type { Instrument } from './watch/instrumented-program.ts';

/** Options for {@link replay}. */
export interface ReplayOptions {
  /** Overrides the recorded protocol with a protocol name or the URL of a module. */
  readonly protocol?: string;
  /** The instruments that the run was recorded with. Traces do not contain them. */
  readonly instruments?: readonly Instrument[];
  /** The number of the last event to replay. */
  readonly until?: number;
  /** Selects the actors to include in the result and their level of detail. Defaults to all actors. */
  readonly selection?: ActorSelection;
  readonly signal?: AbortSignal;
}

const REPLAY_OPTIONS = optionsOf<ReplayOptions>({
  protocol: text,
  instruments: INSTRUMENTS,
  until: countMax(1),
  selection: object,
  signal: abortSignal,
});

/** The first event that differs from the recorded one. */
export interface Divergence {
  /** The 1-based number of the event, which is on line n + 1 of the trace. */
  readonly n: number;
  /** The recorded event, or undefined if the recorded run had already finished. */
  readonly recorded: ExperimentRecord | undefined;
  /** The replayed event, or undefined if the replay had already finished. */
  readonly now: ExperimentRecord | undefined;
}

/** The result of a replay. */
export type Replayed = {
  /** The number of events that matched the recording. */
  readonly events: number;
  /** The virtual time at which the replay stopped, in ms. */
  readonly endMs: number;
  /** The actors of each node when the replay stopped, by node name. */
  readonly actors: ReadonlyMap<string, readonly ActorView[]>;
  /** If the replay differs from the recording: a call of the protocol to `Math.random` or `Date`, and its location. */
  readonly unseeded?: string;
} & (
  | { readonly kind: 'same'; readonly outcome: RunOutcome }
  /** All events matched the recording, but the outcome did not. */
  | { readonly kind: 'differs'; readonly recorded: RunOutcome; readonly outcome: RunOutcome }
  | { readonly kind: 'departs'; readonly departure: Divergence }
  /** All events up to `until` matched the recording. */
  | { readonly kind: 'stopped' }
);

/** Thrown to stop an experiment early. */
class ReplayEnded extends Error {}

/**
 * Reruns a recorded experiment and compares each event with the trace. Faults are injected as recorded; all
 * other random choices are drawn from the seed. The replay stops at the first event that differs.
 *
 * @throws NotReplayableError if the trace was recorded on real threads.
 * @example
 * ```ts
 * const trace = readTrace('run.jsonl', readFileSync('run.jsonl', 'utf8'));
 * const result = await replay(trace);
 * if (result.kind === 'departs') console.log(`diverged at event ${result.departure.n}`);
 * ```
 */
export async function replay(trace: Trace, options: ReplayOptions = {}): Promise<Replayed> {
  checkOption(TRACE, trace, 'trace');
  checkOptions(REPLAY_OPTIONS, options);
  const replayed = await rerun(trace, options);
  if (replayed.kind === 'same' || replayed.kind === 'stopped') return replayed;
  const unseeded = await unseededCallIn(() => rerun(trace, options));
  return unseeded === undefined ? replayed : { ...replayed, unseeded };
}

/** Replays a trace once. @param onFinish Called with the world when the replay has stopped. */
export async function rerun(
  trace: Trace,
  options: ReplayOptions,
  onFinish?: (host: System['host']) => void,
): Promise<Replayed> {
  const { until = Number.POSITIVE_INFINITY, instruments = [], selection, signal } = options;
  const { run, recorded, records, workloads } = simulatedIn(trace);
  if (options.protocol === undefined) checkModuleOf(trace);
  const protocol = await loadProtocol(options.protocol ?? run.protocol);
  const added = protocol.workloads?.filter((name) => !workloads.includes(name)) ?? [];
  const settings = { ...Object.fromEntries(added.map((name) => [name, false])), ...run.settings };
  // Traces of earlier versions have different states and frames, so their faults are replayed but only the
  // outcome is compared.
  const isEarlierVersion = trace.header.version < TRACE_VERSION;
  let events = 0;
  let divergence: Divergence | undefined;
  let endMs = 0;
  let actors: ReadonlyMap<string, readonly ActorView[]> = new Map();
  const compare = (now: ExperimentRecord) => {
    signal?.throwIfAborted();
    if (divergence !== undefined) return;
    const expected = isEarlierVersion ? now : records[events];
    if (expected === undefined || JSON.stringify(expected) !== JSON.stringify(now)) {
      divergence = { n: events + 1, recorded: expected, now };
      throw new ReplayEnded('the replay diverged from the trace');
    }
    events += 1;
    if (events >= until) throw new ReplayEnded('the replay reached `until`');
  };
  const outcome = await outcomeOf(
    experiment({
      ...run,
      protocol,
      settings,
      instruments,
      recorded,
      trace: compare,
      onFinish: ({ host }: System) => {
        onFinish?.(host);
        endMs = host.clock.now();
        actors = new Map(host.nodes.map((node) => [node, host.actorsOf(node, selection)]));
      },
    }),
  );
  signal?.throwIfAborted();
  const seen = { events, endMs, actors };
  // The compiler does not see that the callback above assigns this variable.
  const found = divergence as Divergence | undefined;
  if (found !== undefined) return { ...seen, kind: 'departs', departure: found };
  if (events >= until) return { ...seen, kind: 'stopped' };
  const next = isEarlierVersion ? undefined : records[events];
  if (next !== undefined)
    return { ...seen, kind: 'departs', departure: { n: events + 1, recorded: next, now: undefined } };
  if (!isSame(outcome, trace.outcome)) return { ...seen, kind: 'differs', recorded: trace.outcome, outcome };
  return { ...seen, kind: 'same', outcome };
}

/** @throws BadTraceError if the trace names a module that no longer exists. */
export function checkModuleOf({ file, header: { run } }: Trace): void {
  for (const [part, module] of Object.entries(partsOf(run.protocol))) {
    const path = pathOf(module);
    if (path === undefined || moduleExists(path)) continue;
    throw new BadTraceError(
      file,
      1,
      `the ${part} was at ${path}, which does not exist. Name its module with --${part}`,
    );
  }
}

interface SimulatedTrace {
  readonly run: Omit<SimulatedRun, 'world' | 'stormMs'> & {
    readonly nodes: number;
    readonly faultPhaseMs?: number;
  };
  readonly recorded: RecordedExperiment;
  readonly records: readonly ExperimentRecord[];
  readonly workloads: readonly string[];
}

function simulatedIn({ file, header: { run }, records }: Trace): SimulatedTrace {
  if (run.world !== 'simulated') throw new NotReplayableError(file, run.world);
  const { world: _, stormMs: faultPhaseMs, ...drawn } = run;
  const [begin] = records;
  if (begin?.event !== 'begin')
    throw new BadTraceError(file, 2, 'the first record of an experiment must be a "begin" event');
  const { nodes, faults, worldSeed, workloads = [], short } = begin;
  const world = worldSeed === undefined ? {} : { worldSeed };
  return {
    run: { ...drawn, nodes, ...(faultPhaseMs !== undefined && { faultPhaseMs }) },
    recorded: { faults, storm: recordedFaultsIn(records), ...world, ...(short && { short }) },
    records,
    workloads,
  };
}

/**
 * Returns whether both runs passed or both violated the same invariant. An invariant's message may be
 * reworded between releases, so it is not compared. An unexpected error has only its message to identify it.
 */
function isSame(outcome: RunOutcome, recorded: RunOutcome): boolean {
  if (!outcome.violated || !recorded.violated) return outcome.violated === recorded.violated;
  if (outcome.invariant !== recorded.invariant) return false;
  // Later lines may contain a stack trace, which changes with the program.
  return (
    outcome.invariant !== 'error' || outcome.message.split('\n', 1)[0] === recorded.message.split('\n', 1)[0]
  );
}
