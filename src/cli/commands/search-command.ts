import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN, interruptible } from '../../support/exit-status.ts';
import { checkOutput, isOfKind } from '../../support/output-file.ts';
import { SIMULATED_PROTOCOL_NAMES } from '../../tools/built-in-protocols.ts';
import type { Explored, ExploreProgress } from '../../tools/model-checker/explore.ts';
import { exploreOnThread } from '../../tools/model-checker/explore-on-thread.ts';
import { isBuiltIn } from '../../tools/model-checker/explore-protocol.ts';
import { LATE_NODES_MAX } from '../../tools/model-checker/world-events.ts';
import type { Strengths } from '../../tools/simulation/faults/index.ts';
import { guidedSwarm } from '../../tools/simulation/search/guided-swarm.ts';
import { readKeptRuns, writeKeptRuns } from '../../tools/simulation/search/kept-runs.ts';
import type { WholeSchedule } from '../../tools/simulation/search/schedule.ts';
import type { Failing } from '../../tools/simulation/search/shrink.ts';
import type { SwarmSettings } from '../../tools/simulation/swarm/swarm.ts';
import { UndecidedRuns } from '../../tools/simulation/swarm/undecided-runs.ts';
import { isVariant } from '../../tools/simulation/variant.ts';
import { referenceOf } from '../../traces/protocol-reference.ts';
import { TRACE_FILE } from '../../traces/trace-file.ts';
import { applicationOption, WORKLOAD_HELP } from '../application-option.ts';
import { duration, integer, nodeCount } from '../option-values.ts';
import { counted } from '../output/explore-report.ts';
import { ProgressBar } from '../output/progress-bar.ts';
import { writeOut } from '../output/streams.ts';
import { SAVED_RUN } from '../saved-run.ts';
import { linesOf, type Report, type Reported, reportSimulation, reportWalk } from '../search-report.ts';
import { faultList, protocolOf, protocolReference } from '../simulate-options.ts';

/** The maximum number of corpus runs that `--keep` saves. */
const KEPT_MAX = 300;
const UNTIL_MS = 60_000;
const INTERRUPTED =
  'the last run was interrupted, and has no verdict. If that happens with any --until, look for an endless loop';

interface SearchArguments {
  readonly protocol: string;
  readonly application?: string;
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
    .addOption(applicationOption(`${WORKLOAD_HELP}, and take no random walks`))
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
      setExitStatus(
        await interruptible((signal) => search({ ...options, protocol: referenceOf(options) }, signal)),
      );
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
  const loaded = await protocolOf(protocol);
  const { name } = loaded;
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
  const walking = takesWalks(options, loaded)
    ? walk(options, contextOf(stops.walks), stops.simulations)
    : undefined;
  let simulated: Simulated | undefined;
  try {
    simulated = await simulate(options, contextOf(stops.simulations), kept, walking);
  } finally {
    if (simulated === undefined || simulated.failing !== undefined) stops.walks.abort();
    await Promise.allSettled([walking]);
  }
  const explored = await (simulated.failing === undefined ? walking : walking?.catch(() => undefined));
  const refusal = explored?.undecided;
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

/** Walks are not counted in runs, choose their own faults, and need a protocol that the model checker knows. */
function takesWalks({ protocol, runs, faults, nodes }: SearchArguments, loaded: object): boolean {
  const variant = isVariant(loaded) ? loaded : undefined;
  const hasModel = isBuiltIn(protocol) || 'definition' in loaded || variant !== undefined;
  return (
    hasModel && runs === undefined && faults === undefined && (nodes ?? variant?.nodes ?? 0) <= LATE_NODES_MAX
  );
}

/** Takes the walks, and stops the simulations at a violation or an error. */
async function walk(
  { protocol, nodes, seed }: SearchArguments,
  { name, untilMs = UNTIL_MS, bar, signal }: Context,
  simulations: AbortController,
): Promise<Explored> {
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
    return explored;
  } catch (error) {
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
