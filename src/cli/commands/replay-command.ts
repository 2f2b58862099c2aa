import { createInterface } from 'node:readline';
import { Command } from 'commander';
import { EXIT_FAILED, EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import { isOfKind } from '../../support/output-file.ts';
import { shortened } from '../../support/text.ts';
import { RecordedSession } from '../../tools/inspector/sessions/recorded-session.ts';
import type { Strengths } from '../../tools/simulation/faults/index.ts';
import { traceExperiment } from '../../tools/simulation/record.ts';
import { checkModuleOf, type Divergence, type Replayed, replay } from '../../tools/simulation/replay.ts';
import { overridden, referenceOf } from '../../traces/protocol-reference.ts';
import { readTrace } from '../../traces/read-trace.ts';
import { showRecord, showValue } from '../../traces/show-record.ts';
import { type RunOutcome, TRACE_VERSION, type Trace, type TraceFileRecord } from '../../traces/trace.ts';
import { applicationOption } from '../application-option.ts';
import { nameOfInput, readInput } from '../input.ts';
import { type InspectArguments, showPage, withInspect } from '../inspect-option.ts';
import { eventNumber, integer, nodeCount } from '../option-values.ts';
import { writeOut } from '../output/streams.ts';
import { inspectSavedRun, readSavedRun, replaySavedRun, SAVED_RUN } from '../saved-run.ts';
import { faultList, protocolReference, settingList } from '../simulate-options.ts';

/** Values in an actor's context are truncated to this length, except with `--verbose`. */
const VALUE_CHARACTERS_MAX = 40;
/** Input fields that are omitted from the output because they only describe the cluster. */
const COMMON_INPUTS: readonly string[] = ['node', 'nodes', 'settings'];

interface ReplayArguments extends InspectArguments {
  readonly seed?: number;
  readonly faults?: Strengths;
  readonly nodes?: number;
  readonly settings?: Readonly<Record<string, unknown>>;
  readonly protocol?: string;
  readonly application?: string;
  readonly step: boolean;
  readonly until?: number;
  readonly verbose: boolean;
}

/** `synod replay`: reruns a recorded simulation. */
export function replayCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('replay')
    .description(
      'Rerun a recorded simulation with the same faults and compare it event by event. Exits with status 1 if the run ' +
        'diverges or the violation recurs.',
    )
    .argument('[file]', 'file written by `synod simulate --trace FILE` or `synod search`')
    .option('--protocol <name>', 'run this protocol instead of the recorded one', protocolReference)
    .addOption(applicationOption('run the application of this module instead of the recorded one'))
    .option(
      '--seed <number>',
      'replay the `synod simulate` run with this seed instead of a file',
      integer('--seed', 0),
    )
    .option('--faults <list>', 'with --seed: same as for `synod simulate`', faultList)
    .option('--nodes <number>', 'with --seed: same as for `synod simulate`', nodeCount('--nodes'))
    .option('--settings <list>', 'with --seed: same as for `synod simulate`', settingList)
    .option('--step', 'show one event at a time: Enter continues, q quits', false)
    .option('--until <n>', 'stop after event n and show the actors of every node', eventNumber('--until'))
    .option('--verbose', 'print every event', false);
  return withInspect(
    command,
    'open the trace in the browser inspector, at the violation if there is one; also accepts traces of real runs',
  ).action(async (path: string | undefined, options: ReplayArguments) => {
    setExitStatus(await interruptible((signal) => replayRun(path, options, signal)));
  });
}

async function replayRun(
  path: string | undefined,
  options: ReplayArguments,
  signal: AbortSignal,
): Promise<number> {
  if (path !== undefined && isOfKind(path, SAVED_RUN)) return replayWalk(path, options, signal);
  const trace = await traceOf(path, options, signal);
  const { header } = trace;
  const protocol = overridden(header.run.protocol, options);
  if (!options.inspect)
    return replayTrace(
      trace,
      { ...options, ...((options.protocol ?? options.application) && { protocol }) },
      signal,
    );
  const run = header.run.world === 'simulated' ? { ...header.run, protocol } : header.run;
  const shown = { ...trace, header: { ...header, run } };
  checkModuleOf(shown);
  await showPage(new RecordedSession(shown), options, signal);
  return EXIT_OK;
}

async function replayWalk(path: string, options: ReplayArguments, signal: AbortSignal): Promise<number> {
  if (options.step || options.until !== undefined || options.seed !== undefined)
    throw new UsageError(
      `${path} has a run of the model checker, for which --step, --until and --seed are not available. Use --inspect to go through its steps`,
    );
  const run = readSavedRun(path, options.protocol);
  if (!options.inspect) return replaySavedRun(run, false);
  await inspectSavedRun(run, options, signal);
  return EXIT_OK;
}

async function traceOf(
  path: string | undefined,
  { protocol = 'paxos', application, seed, faults, nodes, settings }: ReplayArguments,
  signal: AbortSignal,
): Promise<Trace> {
  if (path !== undefined && seed === undefined) return readTrace(nameOfInput(path), await readInput(path));
  if (path !== undefined || seed === undefined) throw new UsageError('specify either a trace file or --seed');
  const overrides = { ...(faults !== undefined && { faults }), ...(nodes !== undefined && { nodes }) };
  return traceExperiment(`seed ${seed}`, {
    protocol: referenceOf({ protocol, application }),
    seed,
    ...overrides,
    ...(settings && { settings }),
    signal,
  });
}

async function replayTrace(trace: Trace, options: ReplayArguments, signal: AbortSignal): Promise<number> {
  const { protocol, step, until, verbose } = options;
  const replayed = await replay(trace, {
    ...(protocol === undefined ? {} : { protocol }),
    ...(until === undefined ? {} : { until }),
    signal,
  });
  const events = trace.records.slice(0, replayed.events);
  if (step && !(await stepThrough(events))) return EXIT_OK;
  if (verbose && !step) for (const [index, record] of events.entries()) print(lineOf(index + 1, record));
  printResult(trace, replayed, verbose);
  if (replayed.unseeded !== undefined) print(replayed.unseeded);
  return isAsRecorded(replayed) ? EXIT_OK : EXIT_FAILED;
}

function isAsRecorded(replayed: Replayed): boolean {
  return replayed.kind === 'stopped' || (replayed.kind === 'same' && !replayed.outcome.violated);
}

/** Prints one event per line of input. Returns false if the user quits or the input ends first. */
async function stepThrough(events: readonly TraceFileRecord[]): Promise<boolean> {
  const lines = createInterface({ input: process.stdin });
  const answers = lines[Symbol.asyncIterator]();
  try {
    for (const [index, record] of events.entries()) {
      print(lineOf(index + 1, record));
      const { done, value } = await answers.next();
      if (done === true || value.trim() === 'q') return false;
    }
    return true;
  } finally {
    lines.close();
  }
}

function printResult({ file, header, records }: Trace, replayed: Replayed, verbose: boolean): void {
  const { protocol } = header.run;
  const count = replayed.events.toLocaleString('en-US');
  const compared =
    header.version < TRACE_VERSION
      ? `${count} events; the trace has an older format, so only the outcome is compared`
      : `${count} events match`;
  const summary = `${protocol}: ${compared}, ${replayed.endMs.toFixed(3)} ms of virtual time`;
  switch (replayed.kind) {
    case 'same':
      print(summary);
      if (replayed.outcome.violated) print(`the violation recurred:\n${showOutcome(replayed.outcome)}`);
      return;
    case 'differs':
      print(summary);
      print(`${file}:${records.length + 2}: the outcome differs`);
      print(
        `  recorded: ${showOutcome(replayed.recorded).trim()}\n  now:      ${showOutcome(replayed.outcome).trim()}`,
      );
      return;
    case 'departs':
      print(summary);
      print(showDivergence(file, replayed.departure));
      return;
    case 'stopped':
      print(summary);
      showActors(replayed, verbose);
  }
}

function showDivergence(file: string, { n, recorded, now }: Divergence): string {
  const [one, other] = [recorded, now].map((record) =>
    record === undefined ? 'end of run' : showRecord(record).trim(),
  );
  const isVisiblyDifferent = one !== other;
  const [before, after] = isVisiblyDifferent
    ? [one, other]
    : [recorded, now].map((record) => JSON.stringify(record));
  return `${file}:${n + 1}: diverges at event ${n}\n  recorded: ${before}\n  now:      ${after}`;
}

function showOutcome(outcome: RunOutcome): string {
  if (!outcome.violated) return '  no violations';
  return outcome.message.replace(/^/gm, '  ');
}

function showActors({ actors }: Replayed, verbose: boolean): void {
  for (const [node, views] of actors) {
    print(views.length === 0 ? `node ${node} is not running` : `node ${node}`);
    for (const { address, value, context } of views)
      print(`  ${address.slice(node.length + 1)}: ${showValue(value)}  ${showContext(context, verbose)}`);
  }
}

function showContext(context: unknown, verbose: boolean): string {
  if (verbose || typeof context !== 'object' || context === null) return JSON.stringify(context);
  const entries = Object.entries(context).filter(
    ([name, value]) => value !== undefined && !COMMON_INPUTS.includes(name),
  );
  return entries
    .map(([name, value]) => `${name}=${shortened(JSON.stringify(value), VALUE_CHARACTERS_MAX)}`)
    .join(' ');
}

function lineOf(n: number, record: TraceFileRecord): string {
  return `${String(n).padStart(7)}  ${showRecord(record)}`;
}

function print(text: string): void {
  writeOut(`${text}\n`);
}
