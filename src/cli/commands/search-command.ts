import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { SynodError } from '../../../actors/support/errors.ts';
import { EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN, interruptible } from '../../support/exit-status.ts';
import { checkOutput, isOfKind } from '../../support/output-file.ts';
import { SIMULATED_PROTOCOL_NAMES } from '../../tools/built-in-protocols.ts';
import type { Explored, ExploreProgress } from '../../tools/model-checker/explore.ts';
import { exploreOnThread } from '../../tools/model-checker/explore-on-thread.ts';
import { LATE_NODES_MAX } from '../../tools/model-checker/world-events.ts';
import type { Strengths } from '../../tools/simulation/faults/index.ts';
import { type Explained, type ExplainOptions, explain } from '../../tools/simulation/search/explain.ts';
import { guidedSwarm } from '../../tools/simulation/search/guided-swarm.ts';
import { readKeptRuns, writeKeptRuns } from '../../tools/simulation/search/kept-runs.ts';
import type { WholeSchedule } from '../../tools/simulation/search/schedule.ts';
import type { Failing } from '../../tools/simulation/search/shrink.ts';
import { replayCommandFor } from '../../tools/simulation/swarm/commands.ts';
import type { SwarmSettings } from '../../tools/simulation/swarm/swarm.ts';
import { UndecidedRuns } from '../../tools/simulation/swarm/undecided-runs.ts';
import { TRACE_FILE } from '../../traces/trace-file.ts';
import { duration, integer, nodeCount } from '../option-values.ts';
import { counted } from '../output/explore-report.ts';
import { ProgressBar } from '../output/progress-bar.ts';
import { writeOut } from '../output/streams.ts';
import { SAVED_RUN, savedRunOf, writeSavedRun } from '../saved-run.ts';
import { faultList, protocolOf, protocolReference } from '../simulate-options.ts';

/** The maximum number of corpus runs that `--keep` saves. */
const KEPT_MAX = 300;
const UNTIL_MS = 60_000;
const INTERRUPTED =
  'the last run was interrupted, and has no verdict. If that happens with any --until, look for an endless loop';

interface SearchArguments {
  readonly protocol: string;
  readonly runs?: number;
  readonly until?: number;
  readonly seed: number;
  readonly keep?: string;
  readonly faults?: Strengths;
  readonly nodes?: number;
  readonly trace?: string;
  readonly json: boolean;
}

/** `synod search`: coverage-guided search that mutates simulation runs to reach new states. */
export function searchCommand(setExitStatus: (status: number) => void): Command {
  return new Command('search')
    .description(
      'Search for rare bugs with many short simulations full of faults, by varying those that reach new states, and with random walks of the model checker. At the first violation, shrinks the run, prints it and exits with status 1.',
    )
    .option(
      '--protocol <name>',
      `${SIMULATED_PROTOCOL_NAMES.join(', ')}, or a module that exports "protocol"`,
      protocolReference,
      'raft',
    )
    .option(
      '--until <time>',
      'stop after this time: 90s, 10m, 2h (default: 1m, unless --runs is set)',
      duration('--until'),
    )
    .option('--runs <count>', 'stop after this many runs, and take no random walks', integer('--runs', 1))
    .option('--seed <number>', 'random seed of the search', integer('--seed', 0), 1)
    .option('--keep <file>', 'corpus file: resume from its runs, and save the best runs to it on exit')
    .option(
      '--faults <list>',
      'inject only these faults, as for `synod simulate`, and take no random walks',
      faultList,
    )
    .option('--nodes <number>', 'number of nodes (default: chosen per run)', nodeCount('--nodes'))
    .option('--trace <file>', 'trace file for a violation, for `synod replay` (default: a temporary file)')
    .option('--json', 'print the result as one JSON line', false)
    .action(async (options: SearchArguments) => {
      setExitStatus(await interruptible((signal) => search(options, signal)));
    });
}

/** What the simulations of a search have done. */
interface Simulated {
  readonly tally: Record<'runs' | 'states' | 'kept', number>;
  readonly failing: Failing | undefined;
  readonly notes: readonly string[];
  /** What is missing for a verdict. */
  readonly undecided: string | undefined;
}

/** A violation as the command reports it. */
interface Reported {
  readonly violation: Pick<Explained, 'message' | 'lines'>;
  readonly text: readonly string[];
}

/** What the parts of a search share. */
interface Context {
  readonly name: string;
  readonly settings: SwarmSettings;
  readonly untilMs: number | undefined;
  readonly bar: ProgressBar;
  readonly signal: AbortSignal;
}

async function search(options: SearchArguments, signal: AbortSignal): Promise<number> {
  const { protocol, runs, keep, faults, nodes, trace, json } = options;
  if (trace !== undefined && !isOfKind(trace, SAVED_RUN)) checkOutput('--trace', trace, TRACE_FILE);
  const settings: SwarmSettings = {
    protocol,
    ...(faults === undefined ? {} : { faults }),
    ...(nodes === undefined ? {} : { nodes }),
  };
  const { name } = await protocolOf(protocol);
  const kept = keep === undefined ? [] : readKeptRuns(keep, name);
  const untilMs = options.until ?? (runs === undefined ? UNTIL_MS : undefined);
  using bar = new ProgressBar(`${name}: starting`);
  const startedMs = performance.now();
  // The first violation ends the other part of the search.
  const stops = { simulations: new AbortController(), walks: new AbortController() };
  const contextOf = (stop: AbortController): Context => ({
    name,
    settings,
    untilMs,
    bar,
    signal: AbortSignal.any([signal, stop.signal]),
  });
  const walking = takesWalks(options) ? walk(options, contextOf(stops.walks), stops.simulations) : undefined;
  const [simulated, walked] = await Promise.all([
    simulate(options, contextOf(stops.simulations), kept, walking).finally(() => {
      // A walk that has found a violation is still being shortened.
      if (!stops.simulations.signal.aborted) stops.walks.abort();
    }),
    walking,
  ]);
  const { explored, refusal } = walked ?? {};
  // Other users can write to the temporary folder, so they must not be able to predict the name.
  const file = trace ?? join(tmpdir(), `synod-${name}-${randomUUID().slice(-12)}.jsonl`);
  let reported: Reported | undefined;
  if (simulated.failing !== undefined) {
    bar.describe(`${name}: found a violation; shrinking the run`);
    reported = await reportSimulation(simulated.failing, { ...settings, file, signal });
  } else if (explored?.found !== undefined) reported = reportWalk(protocol, explored, file);
  bar[Symbol.dispose]();

  const notes = [
    ...simulated.notes,
    ...(refusal === undefined ? [] : [`no random walks were taken: ${refusal}`]),
  ];
  const report: Report = {
    protocol: name,
    ...simulated.tally,
    walks: explored?.walks?.count,
    seconds: Number(((performance.now() - startedMs) / 1000).toFixed(1)),
    ...(reported
      ? { violation: { ...reported.violation, trace: file } }
      : { undecided: simulated.undecided, ...(notes.length > 0 && { notes }) }),
  };
  writeOut(`${json ? JSON.stringify(report) : [...(reported?.text ?? []), ...linesOf(report)].join('\n')}\n`);
  if (reported !== undefined) return EXIT_FAILED;
  return simulated.undecided === undefined ? EXIT_OK : EXIT_UNKNOWN;
}

/** Walks are not counted in runs, choose their own faults, and need a model of a small cluster. */
function takesWalks({ protocol, runs, faults, nodes = 0 }: SearchArguments): boolean {
  return runs === undefined && faults === undefined && nodes <= LATE_NODES_MAX && protocol !== 'actors';
}

/** Returns the result of the walks, or the reason why the model checker cannot run the protocol. */
async function walk(
  { protocol, nodes, seed }: SearchArguments,
  { name, untilMs = UNTIL_MS, bar, signal }: Context,
  simulations: AbortController,
): Promise<{ readonly explored?: Explored; readonly refusal?: string }> {
  const onProgress = ({ walks }: ExploreProgress): void => {
    if (!walks?.hasFound) return;
    simulations.abort();
    bar.describe(`${name}: found a violation; shrinking the run`);
  };
  try {
    const explored = await exploreOnThread(
      { protocol, nodes, seed, onlyWalks: true },
      { untilMs, signal, onProgress },
    );
    if (explored.found !== undefined) simulations.abort();
    return { explored };
  } catch (error) {
    // The simulator accepts protocols that the model checker cannot run, and reports their mistakes itself.
    if (error instanceof SynodError && !simulations.signal.aborted) return { refusal: error.message };
    simulations.abort();
    throw error;
  }
}

async function simulate(
  { runs, seed, keep }: SearchArguments,
  { name, settings, untilMs, bar, signal }: Context,
  kept: readonly WholeSchedule[],
  reservation: Promise<unknown> | undefined,
): Promise<Simulated> {
  const startedMs = performance.now();
  const undecided = new UndecidedRuns();
  const notes = new Set<string>();
  let examined = 0;
  let failing: Failing | undefined;
  const { corpus, untried } = await guidedSwarm({
    ...settings,
    seed,
    kept,
    ...(runs === undefined ? {} : { runsMax: runs }),
    ...(untilMs === undefined ? {} : { untilMs }),
    signal,
    reservation,
    onInterrupted: () => notes.add(INTERRUPTED),
    onExamined: (run, { reached, size }) => {
      const { schedule, failure } = run;
      for (const note of run.notes ?? []) notes.add(note);
      undecided.add({ ...run, seed: schedule.seed });
      examined += 1;
      const elapsedMs = performance.now() - startedMs;
      bar.update(
        Math.max(runs === undefined ? 0 : examined / runs, untilMs === undefined ? 0 : elapsedMs / untilMs),
        `${name}: ${counted(examined, 'run')}, ${counted(reached, 'state')}, ${size} kept, no violations`,
      );
      if (failure !== undefined) failing = { schedule, failure };
      return failure === undefined;
    },
  });
  if (keep !== undefined)
    writeKeptRuns(keep, name, [...corpus.best(KEPT_MAX), ...untried].slice(0, KEPT_MAX));
  return {
    tally: { runs: examined, states: corpus.reached, kept: corpus.size },
    failing,
    notes: [...notes],
    undecided: examined === 0 ? 'no run has finished. Allow more time' : undecided.missing,
  };
}

async function reportSimulation(failing: Failing, options: ExplainOptions): Promise<Reported> {
  const { protocol, file } = options;
  if (isOfKind(file, SAVED_RUN)) rmSync(file);
  const explained = await explain(failing, options);
  const { injections, injectionsBefore, isAfterRestarts } = explained;
  const replay = replayCommandFor(protocol, file);
  const text = [
    ...stepsOf(explained),
    ...(isAfterRestarts
      ? ['the last crashes are not injected faults: every run ends by restarting all nodes']
      : []),
    `inspect: ${replay} --inspect`,
    `${injections} of ${injectionsBefore} injected faults are needed; reproduce: ${replay}`,
  ];
  return { violation: explained, text };
}

function reportWalk(protocol: string, explored: Explored, file: string): Reported {
  const { story, events } = explored.found!;
  writeSavedRun('--trace', file, savedRunOf({ protocol }, explored));
  const violation = { message: story.violation!.message, lines: story.lines };
  const replay = replayCommandFor(protocol, file);
  const text = [
    ...stepsOf(violation),
    ...explored.caveats.map((note) => `note: ${note}`),
    `inspect: ${replay} --inspect`,
    `found by a random walk, shortened to ${counted(events.length, 'event')}; reproduce: ${replay}`,
  ];
  return { violation, text };
}

function stepsOf({ message, lines }: Reported['violation']): string[] {
  return [
    message.trimEnd(),
    ...(message.includes('\n') && lines.length > 0 ? ['last steps:'] : []),
    ...lines.map((line) => `  ${line}`),
  ];
}

/** The result, as `--json` prints it. */
interface Report extends Record<'runs' | 'states' | 'kept' | 'seconds', number> {
  readonly protocol: string;
  readonly walks: number | undefined;
  readonly violation?: Reported['violation'] & { readonly trace: string };
  readonly undecided?: string | undefined;
  readonly notes?: readonly string[];
}

function linesOf({
  protocol,
  runs,
  states,
  kept,
  walks,
  seconds,
  violation,
  undecided,
  notes = [],
}: Report): string[] {
  const [runCount, reached] = [runs, states].map((number) => number.toLocaleString('en-US'));
  const walked = walks === undefined ? '' : `, ${counted(walks, 'random walk')}`;
  let end = violation === undefined ? 'no violations' : 'stopped at a violation';
  if (undecided !== undefined) end = 'undecided';
  return [
    `${protocol}: ${runCount} runs reached ${reached} states, ${kept} runs kept${walked}; ${end}; ${seconds.toFixed(1)} s`,
    ...(undecided === undefined ? [] : [`undecided: ${undecided}`]),
    ...notes.map((note) => `note: ${note}`),
  ];
}
