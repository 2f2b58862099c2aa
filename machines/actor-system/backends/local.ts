import { extname } from 'node:path';
import type { LoadProgram, Program, ProgramContext, ProgramReference } from '../../../actors/core/program.ts';
import type { WorkerReference } from '../../../actors/core/worker.ts';
import type { ExecutorOptions, MachinesSource } from '../executor/worker.ts';
import { SHARD, SYSTEM } from '../messages/client-messages.ts';
import { type ActorSettings, actorSettings, type ShardSettings } from '../shard/settings.ts';
import { type ShardHandle, type ShardInput, shardMachine } from '../shard/shard-machine.ts';

/** Options for the program that runs on each thread of an actor system. They must be plain data. */
export interface ActorSystemProgramOptions
  extends ActorSettings,
    Pick<ShardSettings, 'resultsWaitMs' | 'inspection'> {
  /** The URL of the module that exports the machines. */
  readonly machines: string;
  /** The argument for the module's `provide` function, from `packConfig`. */
  readonly config?: Uint8Array | undefined;
  readonly isDurable: boolean;
}

export function actorSystemProgram(options: ActorSystemProgramOptions): ProgramReference {
  return { module: import.meta.url, options };
}

export const program: LoadProgram = async (context, options) => {
  const { machines, config, isDurable, resultsWaitMs, inspection, ...overrides } =
    options as ActorSystemProgramOptions;
  const settings = { ...actorSettings(overrides), isDurable, resultsWaitMs, inspection };
  if (context.startWorker === undefined) throw new TypeError('the host cannot start workers');
  const workers = [await context.startWorker(executorOf(machines, settings, config))];
  return shardProgram({ ...context, workers }, settings);
};

/** Returns a reference to the executor worker that runs the machines from `source`. */
export function executorOf(
  source: MachinesSource,
  { isDurable, strictData, hungMs, inspection }: ShardSettings,
  config?: Uint8Array,
): WorkerReference {
  const module = new URL(`../executor/worker${extname(import.meta.url)}`, import.meta.url).href;
  return {
    module,
    options: { source, config, isDurable, strictData, inspection } satisfies ExecutorOptions,
    hungMs,
  };
}

/** Creates the program for a shard. The workers in `context` become its executors. */
export function shardProgram(context: ProgramContext, settings: ShardSettings): Program {
  const { timeMs, alarm, inject, workers, run = 0 } = context;
  if (timeMs === undefined || alarm === undefined || inject === undefined || workers === undefined)
    throw new TypeError('the host is too old to run actors');
  const wake = () => inject(SHARD, { type: 'wake' });
  const handle: ShardHandle = {};
  const input: ShardInput = { options: { ...context, timeMs, alarm, workers, run, settings, wake }, handle };
  return {
    roles: { [SHARD]: shardMachine },
    start: [{ role: SHARD, input }],
    everyone: SYSTEM,
    hosted: { charts: workers[0]!.charts, actors: () => handle.shard?.actors() ?? [] },
    stop: () => handle.shard?.stop(),
    drain: {
      graceMs: settings.closeGraceMs,
      begin(done, ready) {
        handle.closing = { done, ready };
        wake();
      },
    },
  };
}
