import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN, interruptible } from '../../support/exit-status.ts';
import { checkOutput } from '../../support/output-file.ts';
import { SIMULATED_PROTOCOL_NAMES } from '../../tools/built-in-protocols.ts';
import type { Strengths } from '../../tools/simulation/faults/index.ts';
import { type Explained, explain } from '../../tools/simulation/search/explain.ts';
import { guidedSwarm } from '../../tools/simulation/search/guided-swarm.ts';
import { readKeptRuns, writeKeptRuns } from '../../tools/simulation/search/kept-runs.ts';
import type { Failing } from '../../tools/simulation/search/shrink.ts';
import { replayCommandFor } from '../../tools/simulation/swarm/commands.ts';
import type { SwarmSettings } from '../../tools/simulation/swarm/swarm.ts';
import { TRACE_FILE } from '../../traces/trace-file.ts';
import { duration, integer, nodeCount } from '../option-values.ts';
import { counted } from '../output/explore-report.ts';
import { ProgressBar } from '../output/progress-bar.ts';
import { writeOut } from '../output/streams.ts';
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
      'Search simulated clusters for rare bugs with many short runs full of faults, and by varying the runs that reach new states. At the first violation, shrinks the run, prints it and exits with status 1.',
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
    .option('--runs <count>', 'stop after this many runs', integer('--runs', 1))
    .option('--seed <number>', 'random seed of the search', integer('--seed', 0), 1)
    .option('--keep <file>', 'corpus file: resume from its runs, and save the best runs to it on exit')
    .option('--faults <list>', 'inject only these faults, as for `synod simulate`', faultList)
    .option('--nodes <number>', 'number of nodes (default: chosen per run)', nodeCount('--nodes'))
    .option('--trace <file>', 'trace file for a violation, for `synod replay` (default: a temporary file)')
    .option('--json', 'print the result as one JSON line', false)
    .action(async (options: SearchArguments) => {
      setExitStatus(await interruptible((signal) => search(options, signal)));
    });
}

async function search(options: SearchArguments, signal: AbortSignal): Promise<number> {
  const { protocol, runs, seed, keep, faults, nodes, json } = options;
  if (options.trace !== undefined) checkOutput('--trace', options.trace, TRACE_FILE);
  const settings: SwarmSettings = {
    protocol,
    ...(faults === undefined ? {} : { faults }),
    ...(nodes === undefined ? {} : { nodes }),
  };
  const { name } = await protocolOf(protocol);
  const untilMs = options.until ?? (runs === undefined ? UNTIL_MS : undefined);
  const kept = keep === undefined ? [] : readKeptRuns(keep, name);
  using bar = new ProgressBar(`${name}: starting`);
  const startedMs = performance.now();
  let examined = 0;
  let failing: Failing | undefined;
  const notes = new Set<string>();
  const { corpus, untried } = await guidedSwarm({
    ...settings,
    seed,
    kept,
    ...(runs === undefined ? {} : { runsMax: runs }),
    ...(untilMs === undefined ? {} : { untilMs }),
    signal,
    onInterrupted: () => notes.add(INTERRUPTED),
    onExamined: ({ schedule, failure, notes: ofRun = [] }, { reached, size }) => {
      for (const note of ofRun) notes.add(note);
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
  const found = failing as Failing | undefined;
  if (keep !== undefined)
    writeKeptRuns(keep, name, [...corpus.best(KEPT_MAX), ...untried].slice(0, KEPT_MAX));
  // Other users can write to the temporary folder, so they must not be able to predict the name.
  const file = options.trace ?? join(tmpdir(), `synod-${name}-${randomUUID().slice(-12)}.jsonl`);
  if (found !== undefined) bar.describe(`${name}: found a violation; shrinking the run`);
  const explained = found && (await explain(found, { ...settings, file, signal }));
  bar[Symbol.dispose]();
  const seconds = (performance.now() - startedMs) / 1000;
  const tally = { protocol: name, runs: examined, states: corpus.reached, kept: corpus.size };
  const violation = explained && { ...explained, trace: file };
  const shown = found === undefined ? [...notes] : [];
  const report = {
    ...tally,
    seconds: Number(seconds.toFixed(1)),
    violation,
    ...(shown.length > 0 && { notes: shown }),
  };
  const lines = [
    ...(explained ? explanationOf(explained, replayCommandFor(protocol, file)) : []),
    lineOf(tally, seconds, found),
    ...shown.map((note) => `note: ${note}`),
  ];
  writeOut(`${json ? JSON.stringify(report) : lines.join('\n')}\n`);
  if (found !== undefined) return EXIT_FAILED;
  return examined === 0 ? EXIT_UNKNOWN : EXIT_OK;
}

function lineOf(
  {
    protocol,
    runs,
    states,
    kept,
  }: Record<'runs' | 'states' | 'kept', number> & { readonly protocol: string },
  seconds: number,
  found: Failing | undefined,
): string {
  const [runCount, reached] = [runs, states].map((number) => number.toLocaleString('en-US'));
  const end = found === undefined ? 'no violations' : 'stopped at a violation';
  return `${protocol}: ${runCount} runs reached ${reached} states, ${kept} runs kept; ${end}; ${seconds.toFixed(1)} s`;
}

function explanationOf(
  { message, injections, injectionsBefore, isAfterRestarts, lines }: Explained,
  replay: string,
): string[] {
  return [
    message.trimEnd(),
    ...(message.includes('\n') && lines.length > 0 ? ['last steps:'] : []),
    ...lines.map((line) => `  ${line}`),
    ...(isAfterRestarts
      ? ['the last crashes are not injected faults: every run ends by restarting all nodes']
      : []),
    `inspect: ${replay} --inspect`,
    `${injections} of ${injectionsBefore} injected faults are needed; reproduce: ${replay}`,
  ];
}
