import { readFileSync, writeFileSync } from 'node:fs';
import { Command, Option } from 'commander';
import { isError } from '../../../actors/support/realms.ts';
import { EXIT_FAILED, EXIT_OK, interruptible, UsageError } from '../../support/exit-status.ts';
import {
  DEFAULT_BOUNDS,
  type Explored,
  exploreSmallWorld,
  replaySmallWorld,
  type SmallWorldSettings,
} from '../../tools/simulation/small-worlds/explore.ts';
import {
  SMALL_PROTOCOL_NAMES,
  type SmallProtocolName,
} from '../../tools/simulation/small-worlds/protocols/index.ts';
import type { WorldEvent } from '../../tools/simulation/small-worlds/world-events.ts';
import { duration, integer } from '../option-values.ts';
import { showExplanation, showExplored, showProgress } from '../output/explore-report.ts';
import { ProgressBar } from '../output/progress-bar.ts';

const BOUND_MAX = 1000;

interface ExploreArguments {
  readonly protocol: SmallProtocolName;
  readonly nodes: number;
  readonly operations: number;
  readonly timers: number;
  readonly crashes: number;
  readonly cuts: number;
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
  readonly settings: Pick<ExploreArguments, 'protocol' | 'nodes' | 'operations'> &
    Pick<SmallWorldSettings, 'after'>;
  readonly events: readonly WorldEvent[];
}

/** `synod explore`: model-checks a small cluster within bounds. */
export function exploreCommand(setExitStatus: (status: number) => void): Command {
  const { nodes, operations, timers, crashes, cuts } = DEFAULT_BOUNDS;
  return new Command('explore')
    .description(
      'Model-check a small cluster: visit every state that its nodes and clients can reach within the bounds. Exits with status 1 on a violation.',
    )
    .addOption(
      new Option('--protocol <name>', 'protocol to check').choices(SMALL_PROTOCOL_NAMES).default('raft'),
    )
    .option('--nodes <number>', 'number of nodes, at most 5', integer('--nodes', 1, 5), nodes)
    .option('--operations <number>', 'number of client operations', integer('--operations', 0, 6), operations)
    .option(
      '--timers <number>',
      'maximum number of times that the clock advances to fire a timer',
      integer('--timers', 0, BOUND_MAX),
      timers,
    )
    .option(
      '--crashes <number>',
      'maximum number of crashes, each followed by a restart',
      integer('--crashes', 0, BOUND_MAX),
      crashes,
    )
    .option(
      '--cuts <number>',
      'maximum number of times that a link drops all messages in flight',
      integer('--cuts', 0, BOUND_MAX),
      cuts,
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
    .option('--json', 'print the result as one JSON line', false)
    .action(async (options: ExploreArguments) => {
      setExitStatus(
        options.replay === undefined
          ? await interruptible((signal) => explore(options, signal))
          : await replay(options.replay, options.json),
      );
    });
}

async function explore(options: ExploreArguments, signal: AbortSignal): Promise<number> {
  const { protocol, nodes, operations, timers, crashes, cuts, anyOrder, until, save, json } = options;
  const world =
    options.after === undefined ? { protocol, nodes, operations } : settingsAfter(savedRun(options.after));
  const startMs = performance.now();
  let explored: Explored;
  {
    using bar = new ProgressBar(`${protocol}: starting`);
    explored = await exploreSmallWorld({
      ...world,
      timers,
      crashes,
      cuts,
      surprises: anyOrder ? undefined : options.surprises,
      isOver: (seen) => {
        const elapsedMs = performance.now() - startMs;
        bar.update(elapsedMs / until, showProgress(protocol, seen));
        return signal.aborted || elapsedMs > until;
      },
    });
  }
  const seconds = (performance.now() - startMs) / 1000;
  process.stdout.write(`${showExplored(explored, { ...options, ...world, seconds }, json)}\n`);
  const { found } = explored;
  if (found === undefined) return EXIT_OK;
  if (save !== undefined) {
    const run: SavedRun = { smallWorld: 1, settings: world, events: found.events };
    writeFileSync(save, `${JSON.stringify(run)}\n`);
  }
  return EXIT_FAILED;
}

async function replay(file: string, json: boolean): Promise<number> {
  const { settings, events } = savedRun(file);
  const story = await replaySmallWorld(settings, events);
  process.stdout.write(`${json ? JSON.stringify(story) : showExplanation(story)}\n`);
  return story.violation === undefined ? EXIT_OK : EXIT_FAILED;
}

/** Returns settings that start the exploration at the final state of a saved run. */
function settingsAfter({ settings, events }: SavedRun): SavedRun['settings'] {
  return { ...settings, after: [...(settings.after ?? []), ...events] };
}

function savedRun(file: string): SavedRun {
  let run: Partial<SavedRun>;
  try {
    run = JSON.parse(readFileSync(file, 'utf8'));
  } catch (error) {
    throw new UsageError(`${file}: ${isError(error) ? error.message : String(error)}`);
  }
  if (run.smallWorld === 1 && SMALL_PROTOCOL_NAMES.some((name) => name === run.settings?.protocol))
    return run as SavedRun;
  throw new UsageError(`${file} was not written by synod explore --save`);
}
