import { Command, Option } from 'commander';
import { EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN, interruptible } from '../../support/exit-status.ts';
import { checkOutput } from '../../support/output-file.ts';
import { PROTOCOL_MODEL_NAMES } from '../../tools/built-in-protocols.ts';
import { DEFAULT_BOUNDS, type Explored, type WorldBounds } from '../../tools/model-checker/explore.ts';
import { exploreOnThread } from '../../tools/model-checker/explore-on-thread.ts';
import { loadSettings } from '../../tools/model-checker/explore-protocol.ts';
import { COUNTS } from '../../tools/model-checker/world-state.ts';
import { type InspectArguments, withInspect } from '../inspect-option.ts';
import { duration, integer } from '../option-values.ts';
import { showExplored, showProgress } from '../output/explore-report.ts';
import { ProgressBar } from '../output/progress-bar.ts';
import { writeError, writeOut } from '../output/streams.ts';
import { protocolAmong } from '../protocol-option.ts';
import {
  inspectSavedRun,
  readSavedRun,
  replaySavedRun,
  SAVED_RUN,
  type SavedRun,
  savedRunOf,
  writeSavedRun,
} from '../saved-run.ts';

const BOUND_MAX = 1000;

interface ExploreArguments extends InspectArguments, Partial<WorldBounds> {
  readonly protocol?: string;
  readonly surprises?: number;
  readonly anyOrder: boolean;
  readonly until: number;
  readonly after?: string;
  readonly save?: string;
  readonly replay?: string;
  readonly json: boolean;
}

/** `synod explore`: model-checks a small cluster within bounds. */
export function exploreCommand(setExitStatus: (status: number) => void): Command {
  const { nodes, operations, timers, crashes, cuts, batches, overlaps, retries } = DEFAULT_BOUNDS;
  const command = new Command('explore')
    .description(
      'Model-check a small cluster: visit every state that its nodes and clients can reach within the bounds. Exits with status 1 on a violation, and with 3 if it cannot complete the bounds that you set.',
    )
    .option(
      '--protocol <name>',
      `${PROTOCOL_MODEL_NAMES.join(', ')}, or a module that exports "protocol" (default: raft)`,
      (text: string) => protocolAmong(PROTOCOL_MODEL_NAMES, text),
    )
    .option(
      '--nodes <number>',
      `number of nodes, at most 5 (default: ${nodes}, or a module's smallest size)`,
      integer('--nodes', 1, 5),
    )
    .option(
      '--operations <number>',
      `number of client operations (default: ${operations}, or all of a module's)`,
      integer('--operations', 0, 6),
    )
    .option(
      '--timers <number>',
      `maximum number of times that the clock advances to fire a timer (default: ${timers})`,
      integer('--timers', 0, BOUND_MAX),
    )
    .option(
      '--crashes <number>',
      `maximum number of crashes, each followed by a restart (default: ${crashes})`,
      integer('--crashes', 0, BOUND_MAX),
    )
    .option(
      '--cuts <number>',
      `maximum number of times that a link drops one or all messages in flight (default: ${cuts})`,
      integer('--cuts', 0, BOUND_MAX),
    )
    .option(
      '--reorders <number>',
      'maximum number of messages and requests that arrive out of order or twice (default: 0, or 1 for a module)',
      integer('--reorders', 0, BOUND_MAX),
    )
    .option(
      '--batches <number>',
      `maximum number of messages and timers that share a turn with an earlier one (default: ${batches})`,
      integer('--batches', 0, BOUND_MAX),
    )
    .option(
      '--overlaps <number>',
      `maximum number of messages and timers that arrive during a flush (default: ${overlaps})`,
      integer('--overlaps', 0, BOUND_MAX),
    )
    .option(
      '--retries <number>',
      `maximum number of repeated requests, also after a lost response (default: ${retries})`,
      integer('--retries', 0, BOUND_MAX),
    )
    .option(
      '--surprises <number>',
      'maximum number of crashes, delayed links and delayed clients per run (default: increase from 0 until time runs out)',
      integer('--surprises', 0, BOUND_MAX),
    )
    .option(
      '--any-order',
      'explore all event orders without counting surprises; for very small bounds',
      false,
    )
    .addOption(
      new Option('--until <time>', 'time limit: 90s, 10m, 2h')
        .argParser(duration('--until'))
        .default(60_000, '1m'),
    )
    .option('--save <file>', 'write the events that led to a violation to this file')
    .option('--replay <file>', 'replay a file written by --save instead of exploring')
    .option('--after <file>', 'start from the final state of a file written by --save')
    .option('--json', 'print the result as one JSON line', false);
  return withInspect(command, 'open the run that led to a violation in the browser inspector').action(
    async (options: ExploreArguments) => {
      const { replay: file } = options;
      setExitStatus(await (file === undefined ? explore(options) : replay(file, options)));
    },
  );
}

async function explore(options: ExploreArguments): Promise<number> {
  const { nodes, operations, save } = options;
  if (save !== undefined) checkOutput('--save', save, SAVED_RUN);
  const world: SavedRun['settings'] =
    options.after === undefined
      ? { protocol: options.protocol ?? 'raft', nodes, operations }
      : settingsAfter(readSavedRun(options.after, options.protocol));
  // A handler for Ctrl-C could not run during an endless loop, so the user's code runs on this thread only without one.
  const { protocol } = await loadSettings(world);
  return interruptible((signal) =>
    search(typeof protocol === 'string' ? protocol : protocol.name, world, options, signal),
  );
}

async function search(
  protocol: string,
  world: SavedRun['settings'],
  options: ExploreArguments,
  signal: AbortSignal,
): Promise<number> {
  const { anyOrder, until, save, json } = options;
  const bounds = {
    ...Object.fromEntries(COUNTS.map((name) => [name, options[name]])),
    surprises: anyOrder ? undefined : (options.surprises ?? Number.POSITIVE_INFINITY),
    alternates: !anyOrder && [...COUNTS, 'surprises' as const].every((name) => options[name] === undefined),
  };
  const startMs = performance.now();
  let explored: Explored;
  {
    using bar = new ProgressBar(`${protocol}: starting`);
    explored = await exploreOnThread(
      { ...world, ...bounds },
      {
        untilMs: until,
        signal,
        onProgress: (seen) => bar.update((performance.now() - startMs) / until, showProgress(protocol, seen)),
      },
    );
  }
  const seconds = (performance.now() - startMs) / 1000;
  writeOut(`${showExplored(explored, { protocol, anyOrder, seconds }, json)}\n`);
  if (explored.found === undefined) return explored.undecided === undefined ? EXIT_OK : EXIT_UNKNOWN;
  const run = savedRunOf(world, explored);
  if (save !== undefined) writeSavedRun('--save', save, run);
  if (run.events.length === 0) return EXIT_FAILED;
  if (options.inspect) await inspectSavedRun(run, options, signal);
  else if (!json) writeError('synod: add --inspect to open this run in the inspector\n');
  return EXIT_FAILED;
}

async function replay(file: string, options: ExploreArguments): Promise<number> {
  const run = readSavedRun(file, options.protocol);
  const status = await replaySavedRun(run, options.json);
  return options.inspect
    ? interruptible((signal) => inspectSavedRun(run, options, signal).then(() => status))
    : status;
}

/** Returns settings that start the exploration at the final state of a saved run. */
function settingsAfter({ settings, events }: SavedRun): SavedRun['settings'] {
  return { ...settings, after: [...(settings.after ?? []), ...events] };
}
