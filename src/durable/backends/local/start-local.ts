import { timeMs } from '../../../../actors/platform/real-time.ts';
import { readClusterFile } from '../../../../actors/storage/folder/cluster-file.ts';
import { Arrivals, arrivalMemory } from '../../../../machines/shared/arrivals.ts';
import { defaultThreadCount, startOnThreads } from '../../../cluster/start-on-threads.ts';
import { actorSystemProgram } from '../../programs/local.ts';
import { executorOf } from '../../programs/shard-program.ts';
import { actorSettings } from '../../settings.ts';
import { trialMemory } from '../../shard/probation/trial-locks.ts';
import { ActorSystem } from '../../system/actor-system.ts';
import type { BackendOptions } from '../backend-options.ts';
import { LocalBackend } from './local-backend.ts';

/** Starts a system whose shards run on threads of this process, in memory or on a data folder. */
export async function startLocal<Module>({
  shards,
  host,
  system,
}: BackendOptions): Promise<ActorSystem<Module>> {
  const { threads = defaultThreads(host.dataDir), ...given } = shards;
  const settings = { ...given, ...actorSettings(given), isDurable: host.dataDir !== undefined };
  const memory = arrivalMemory();
  let opened: ActorSystem<Module> | undefined;
  await startOnThreads(
    {
      protocol: 'actors',
      nodes: Array.from({ length: threads }, (_, number) => String(number)),
      program: actorSystemProgram({
        ...settings,
        arrivalMemory: memory,
        ...(settings.isDurable && { trialMemory: trialMemory(threads) }),
      }),
      preloadedWorker: executorOf(settings.machines, settings).module,
      usesStore: false,
      // Each actor is stored by only one thread, so there is no replica from which to recover lost data.
      damaged: 'refuse',
      events: host,
      threads: host,
    },
    (...args) => new LocalBackend(...args),
    async (backend) => {
      opened = await ActorSystem.open(backend, { ...system, arrivals: new Arrivals(timeMs, memory) });
    },
  );
  return opened!;
}

function defaultThreads(dataDir: string | undefined): number {
  const stored = dataDir === undefined ? undefined : readClusterFile(dataDir);
  return stored?.nodes.length ?? defaultThreadCount();
}
