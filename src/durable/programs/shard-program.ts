import { extname } from 'node:path';
import type { Program, ProgramContext } from '../../../actors/core/program.ts';
import type { WorkerReference } from '../../../actors/core/worker.ts';
import type { ExecutorOptions, MachinesSource } from '../executor/worker.ts';
import { SHARD, SYSTEM } from '../messages/client-messages.ts';
import { actorSettings } from '../settings.ts';
import type { ShardBackend } from '../shard/backend.ts';
import type { ShardSettings } from '../shard/settings.ts';
import { type ShardHandle, type ShardInput, shardMachine } from '../shard/shard-machine.ts';

/** Returns a reference to the executor worker that runs the machines from `source`. */
export function executorOf(
  source: MachinesSource,
  settings: ShardSettings & Pick<ExecutorOptions, 'isDurable' | 'isShared' | 'timeMemory'>,
  config?: Uint8Array,
): WorkerReference {
  const module = new URL(`../executor/worker${extname(import.meta.url)}`, import.meta.url).href;
  const { isDurable, isShared, timeMemory, inspection, callerChannel, hungMs } = settings;
  const own = { source, config, isDurable, isShared, timeMemory, inspection, callerChannel };
  return { module, options: { ...actorSettings(settings), ...own } satisfies ExecutorOptions, hungMs };
}

/** Creates the program for a shard. The workers in `context` become its executors. */
export function shardProgram(
  context: ProgramContext,
  settings: ShardSettings,
  backend: ShardBackend,
): Program {
  const { timeMs, alarm, inject, workers, run = 0 } = context;
  const lacksServices =
    timeMs === undefined || alarm === undefined || inject === undefined || workers === undefined;
  if (lacksServices) throw new TypeError('the host is too old to run actors');
  const wake = () => inject(SHARD, { type: 'wake' });
  const handle: ShardHandle = {};
  const input: ShardInput = {
    options: { ...context, timeMs, alarm, workers, run, settings, backend, wake },
    handle,
  };
  return {
    roles: { [SHARD]: shardMachine },
    start: [{ role: SHARD, input }],
    everyone: SYSTEM,
    hosted: { charts: workers[0]!.charts, actors: () => handle.shard?.actors() ?? [] },
    backlog: () => handle.shard?.backlog ?? 0,
    stop: () => handle.shard?.stop(),
    drain: {
      graceMs: settings.closeGraceMs,
      quiesce(done) {
        handle.quiesced = done;
        wake();
      },
      begin(done, ready) {
        handle.closing = { done, ready };
        wake();
      },
    },
  };
}
