import { readFileSync, writeFileSync } from 'node:fs';
import { Command, Option } from 'commander';
import { moduleExists, pathOf } from '../../../actors/support/module-files.ts';
import { isError } from '../../../actors/support/realms.ts';
import { EXIT_FAILED, EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import { checkOutput, type OutputKind } from '../../support/output-file.ts';
import { versionOfPackage } from '../../support/version.ts';
import { PROTOCOL_MODEL_NAMES } from '../../tools/built-in-protocols.ts';
import { RecordedSession } from '../../tools/inspector/sessions/recorded-session.ts';
import {
  DEFAULT_BOUNDS,
  type Explored,
  replayModel,
  traceModel,
  type WorldBounds,
} from '../../tools/model-checker/explore.ts';
import { exploreOnThread } from '../../tools/model-checker/explore-on-thread.ts';
import { isBuiltIn, loadSettings } from '../../tools/model-checker/explore-protocol.ts';
import type { WorldEvent } from '../../tools/model-checker/world-events.ts';
import { COUNTS } from '../../tools/model-checker/world-state.ts';
import { movedModule, relativeModule } from '../../traces/relative-module.ts';
import { TRACE_VERSION } from '../../traces/trace.ts';
import { type InspectArguments, showPage, withInspect } from '../inspect-option.ts';
import { duration, integer } from '../option-values.ts';
import { showExplanation, showExplored, showProgress } from '../output/explore-report.ts';
import { ProgressBar } from '../output/progress-bar.ts';
import { writeError, writeOut } from '../output/streams.ts';
import { protocolAmong } from '../protocol-option.ts';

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

const SAVED_RUN: OutputKind = { name: 'a saved run', signature: '{"smallWorld":' };

/** The file format that `--save` writes and `--replay` reads. */
interface SavedRun {
  readonly smallWorld: 1;
  readonly settings: {
    /** The name of a built-in protocol, or the URL of a module. */
    readonly protocol: string;
    readonly nodes: number | undefined;
    readonly operations: number | undefined;
    readonly after?: readonly WorldEvent[];
  };
  readonly events: readonly WorldEvent[];
}

/** `synod explore`: model-checks a small cluster within bounds. */
export function exploreCommand(setExitStatus: (status: number) => void): Command {
  const { nodes, operations, timers, crashes, cuts, batches, overlaps, retries } = DEFAULT_BOUNDS;
  const command = new Command('explore')
    .description(
      'Model-check a small cluster: visit every state that its nodes and clients can reach within the bounds. Exits with status 1 on a violation.',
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
      : settingsAfter(savedRun(options.after, options));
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
  if (explored.found === undefined) return EXIT_OK;
  const settings = { ...world, nodes: explored.bounds.nodes, operations: explored.bounds.operations };
  const run: SavedRun = { smallWorld: 1, settings, events: explored.found.events };
  if (save !== undefined) saveRun(save, run);
  if (run.events.length === 0) return EXIT_FAILED;
  if (options.inspect) await inspect(run, options, signal);
  else if (!json) writeError('synod: add --inspect to open this run in the inspector\n');
  return EXIT_FAILED;
}

async function replay(file: string, options: ExploreArguments): Promise<number> {
  const run = savedRun(file, options);
  const story = await replayModel(await loadSettings(run.settings), run.events);
  writeOut(`${options.json ? JSON.stringify(story) : showExplanation(story)}\n`);
  const status = story.violation === undefined ? EXIT_OK : EXIT_FAILED;
  return options.inspect
    ? interruptible((signal) => inspect(run, options, signal).then(() => status))
    : status;
}

async function inspect(
  { settings, events }: SavedRun,
  options: InspectArguments,
  signal: AbortSignal,
): Promise<void> {
  if (events.length === 0) throw new UsageError('the run has no events to inspect');
  const traced = await traceModel(await loadSettings(settings), events);
  const run = { world: 'simulated', protocol: settings.protocol, seed: 0 } as const;
  const header = { trace: 'synod', version: TRACE_VERSION, program: versionOfPackage(), run } as const;
  await showPage(new RecordedSession({ file: 'synod explore', header, ...traced }, traced), options, signal);
}

/** Returns settings that start the exploration at the final state of a saved run. */
function settingsAfter({ settings, events }: SavedRun): SavedRun['settings'] {
  return { ...settings, after: [...(settings.after ?? []), ...events] };
}

function saveRun(file: string, run: SavedRun): void {
  try {
    writeFileSync(
      file,
      `${JSON.stringify({ ...run, module: relativeModule(file, run.settings.protocol) })}\n`,
    );
  } catch (error) {
    throw new UsageError(`--save: ${isError(error) ? error.message : String(error)}`);
  }
}

function savedRun(file: string, options: ExploreArguments): SavedRun {
  let run: (SavedRun & { readonly module?: string }) | null;
  try {
    run = JSON.parse(readFileSync(file, 'utf8'));
  } catch (error) {
    throw new UsageError(`${file}: ${isError(error) ? error.message : String(error)}`);
  }
  const recorded = run?.settings?.protocol;
  if (run?.smallWorld !== 1 || !Array.isArray(run.events) || !(isBuiltIn(recorded) || pathOf(recorded!)))
    throw new UsageError(`${file} was not written by synod explore --save`);
  if (isBuiltIn(recorded)) return run;
  const protocol = options.protocol ?? movedModule(file, recorded!, run.module);
  if (!isBuiltIn(protocol) && !moduleExists(protocol))
    throw new UsageError(
      `${file}: the protocol was at ${pathOf(protocol)}, which does not exist. Name its module with --protocol`,
    );
  return { ...run, settings: { ...run.settings, protocol } };
}
