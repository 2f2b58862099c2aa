import { readFileSync, writeFileSync } from 'node:fs';
import { Command, Option } from 'commander';
import { moduleExists, pathOf } from '../../../actors/support/module-files.ts';
import { isError } from '../../../actors/support/realms.ts';
import { EXIT_FAILED, EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import { versionOfPackage } from '../../support/version.ts';
import { RecordedSession } from '../../tools/inspector/recorded-session.ts';
import { loadDefinedProtocol } from '../../tools/simulation/explore-protocol.ts';
import {
  DEFAULT_BOUNDS,
  type Explored,
  exploreSmallWorld,
  replaySmallWorld,
  type SmallWorldSettings,
  traceSmallWorld,
  type WorldBounds,
} from '../../tools/simulation/small-worlds/explore.ts';
import {
  SMALL_PROTOCOL_NAMES,
  type SmallProtocolName,
} from '../../tools/simulation/small-worlds/protocols/index.ts';
import type { WorldEvent } from '../../tools/simulation/small-worlds/world-events.ts';
import { movedModule, relativeModule } from '../../traces/relative-module.ts';
import { TRACE_VERSION } from '../../traces/trace.ts';
import { type InspectArguments, showPage, withInspect } from '../inspect-option.ts';
import { duration, integer } from '../option-values.ts';
import { showExplanation, showExplored, showProgress } from '../output/explore-report.ts';
import { ProgressBar } from '../output/progress-bar.ts';
import { protocolAmong } from '../simulate-options.ts';

const BOUND_MAX = 1000;

interface ExploreArguments extends InspectArguments, Partial<WorldBounds> {
  readonly protocol?: string;
  readonly surprises: number;
  readonly anyOrder: boolean;
  readonly until: number;
  readonly after?: string;
  readonly save?: string;
  readonly replay?: string;
  readonly json: boolean;
}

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
  const { nodes, operations, timers, crashes, cuts } = DEFAULT_BOUNDS;
  const command = new Command('explore')
    .description(
      'Model-check a small cluster: visit every state that its nodes and clients can reach within the bounds. Exits with status 1 on a violation.',
    )
    .option(
      '--protocol <name>',
      `${SMALL_PROTOCOL_NAMES.join(', ')}, or a module that exports "protocol" (default: raft)`,
      (text: string) => protocolAmong(SMALL_PROTOCOL_NAMES, text),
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
      'maximum number of times that the clock advances to fire a timer',
      integer('--timers', 0, BOUND_MAX),
      timers,
    )
    .option(
      '--crashes <number>',
      `maximum number of crashes, each followed by a restart (default: ${crashes})`,
      integer('--crashes', 0, BOUND_MAX),
    )
    .option(
      '--cuts <number>',
      `maximum number of times that a link drops all messages in flight (default: ${cuts})`,
      integer('--cuts', 0, BOUND_MAX),
    )
    .option(
      '--reorders <number>',
      'maximum number of messages that arrive out of order or twice (default: 0, or 1 for a module)',
      integer('--reorders', 0, BOUND_MAX),
    )
    .addOption(
      new Option(
        '--surprises <number>',
        'maximum number of crashes, delayed links and delayed clients per run',
      )
        .argParser(integer('--surprises', 0, BOUND_MAX))
        .default(Number.POSITIVE_INFINITY, 'increase from 0 until time runs out'),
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
      setExitStatus(
        await interruptible((signal) =>
          file === undefined ? explore(options, signal) : replay(file, options, signal),
        ),
      );
    },
  );
}

async function explore(options: ExploreArguments, signal: AbortSignal): Promise<number> {
  const { nodes, operations, timers, crashes, cuts, reorders, anyOrder, until, save, json } = options;
  const world: SavedRun['settings'] =
    options.after === undefined
      ? { protocol: options.protocol ?? 'raft', nodes, operations }
      : settingsAfter(savedRun(options.after, options));
  const bounds = { timers, crashes, cuts, reorders, surprises: anyOrder ? undefined : options.surprises };
  const loaded = await settingsOf(world);
  const protocol = typeof loaded.protocol === 'string' ? loaded.protocol : loaded.protocol.name;
  const startMs = performance.now();
  let explored: Explored;
  {
    using bar = new ProgressBar(`${protocol}: starting`);
    explored = await exploreSmallWorld({
      ...loaded,
      ...(bounds as Partial<SmallWorldSettings>),
      isOver: (seen) => {
        const elapsedMs = performance.now() - startMs;
        bar.update(elapsedMs / until, showProgress(protocol, seen));
        return signal.aborted || elapsedMs > until;
      },
    });
  }
  const seconds = (performance.now() - startMs) / 1000;
  process.stdout.write(`${showExplored(explored, { protocol, anyOrder, seconds }, json)}\n`);
  if (explored.found === undefined) return EXIT_OK;
  const settings = { ...world, nodes: explored.bounds.nodes, operations: explored.bounds.operations };
  const run: SavedRun = { smallWorld: 1, settings, events: explored.found.events };
  if (save !== undefined) saveRun(save, run);
  if (options.inspect) await inspect(run, options, signal);
  else if (!json) process.stderr.write('synod: add --inspect to open this run in the inspector\n');
  return EXIT_FAILED;
}

async function replay(file: string, options: ExploreArguments, signal: AbortSignal): Promise<number> {
  const run = savedRun(file, options);
  const story = await replaySmallWorld(await settingsOf(run.settings), run.events);
  process.stdout.write(`${options.json ? JSON.stringify(story) : showExplanation(story)}\n`);
  if (options.inspect) await inspect(run, options, signal);
  return story.violation === undefined ? EXIT_OK : EXIT_FAILED;
}

async function inspect(
  { settings, events }: SavedRun,
  options: InspectArguments,
  signal: AbortSignal,
): Promise<void> {
  if (events.length === 0) throw new UsageError('the run has no events to inspect');
  const { actorsAfter, ...traced } = await traceSmallWorld(await settingsOf(settings), events);
  const protocol = settings.protocol === 'raft-members' ? 'raft' : settings.protocol;
  const run = { world: 'simulated', protocol, seed: 0 } as const;
  const header = { trace: 'synod', version: TRACE_VERSION, program: versionOfPackage(), run } as const;
  await showPage(
    new RecordedSession({ file: 'synod explore', header, ...traced }, actorsAfter),
    options,
    signal,
  );
}

function isBuiltIn(protocol: unknown): protocol is SmallProtocolName {
  return SMALL_PROTOCOL_NAMES.some((name) => name === protocol);
}

/** Loads the protocol, if it is a module. */
async function settingsOf({ protocol, ...world }: SavedRun['settings']): Promise<SmallWorldSettings> {
  return {
    ...(world as Partial<SmallWorldSettings>),
    protocol: isBuiltIn(protocol) ? protocol : await loadDefinedProtocol(protocol),
  };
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
