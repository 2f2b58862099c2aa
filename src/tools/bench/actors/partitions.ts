import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../cluster/cluster.ts';
import { createProcessHost } from '../../../cluster/create-on-hosts.ts';
import { settingsBetweenHosts } from '../../../cluster/network/multi-host-settings.ts';
import { PROTOCOLS } from '../../../cluster/protocols.ts';
import type { ReplicatedActorSystem } from '../../../durable/backends/replicated/replicated-backend.ts';
import { openReplicated } from '../../../durable/backends/replicated/replicated-backend.ts';
import { loadMachines } from '../../../durable/client/machines-module.ts';
import { replicatedSystem } from '../../../durable/programs/replicated.ts';
import { rounded } from '../figures.ts';
import {
  type ActorBenchOptions,
  type Runtime,
  runtimeOf,
  SYSTEM_SETTINGS,
  type WorkloadMachines,
} from './runtime.ts';
import { type Figures, measureWorkloads, type WorkloadSubject } from './workload-subjects.ts';
import { WORKLOADS } from './workloads.ts';

const PROTOCOL = 'raft';
const PARTITIONS = 48;
const HOSTS = 3;
const BALANCE_POLL_MS = 50;
const BALANCE_MS_MAX = 60_000;

/** One workload on a replicated system whose actors are spread over its hosts. */
export interface PartitionsRow extends Figures {
  readonly protocol: 'actors';
  readonly operation: 'partitions';
  /** The executors limit `ask-blocking`, and the log limits `ask`. */
  readonly workload: 'ask-blocking' | 'ask';
  readonly hosts: number;
  readonly partitions: number;
  readonly inFlight: number;
  /** The rate divided by that of one host. */
  readonly oneHostRatio?: number;
}

/** Measures the capacity that more hosts add, and the ceiling of their log. Each host is a process. */
export async function* benchPartitions(options: ActorBenchOptions): AsyncGenerator<PartitionsRow> {
  options.progress('starting the hosts', 0);
  await using one = await openHosts(1, options);
  await using several = await openHosts(HOSTS, options);
  const subjects: (WorkloadSubject & Pick<PartitionsRow, 'workload' | 'hosts'>)[] = [];
  for (const [workload, hosts, runtime] of [
    ['ask-blocking', 1, one],
    ['ask-blocking', HOSTS, several],
    ['ask', HOSTS, several],
  ] as const) {
    options.signal.throwIfAborted();
    const label = `${workload}, ${hosts === 1 ? '1 host' : `${hosts} hosts`}`;
    const subject = {
      workload,
      hosts,
      label,
      start: await WORKLOADS[workload](runtime),
      flushes: runtime.flushes,
    };
    subjects.push(...options.inFlight.map((inFlight) => ({ ...subject, inFlight })));
  }
  const figures = await measureWorkloads(subjects, options);
  const rows = subjects.map(({ workload, hosts, inFlight }, index) => ({
    workload,
    hosts,
    partitions: PARTITIONS,
    inFlight,
    ...figures[index]!,
  }));
  for (const row of rows) {
    const single = rows.find(
      ({ workload, hosts, inFlight }) =>
        hosts === 1 && workload === row.workload && inFlight === row.inFlight,
    );
    const ratio = single !== undefined &&
      single !== row && { oneHostRatio: rounded(row.perSecond / single.perSecond) };
    yield { protocol: 'actors', operation: 'partitions', ...row, ...ratio };
  }
}

/** Resolves when every executor has its share of the partitions. */
async function openHosts(hosts: number, { threads, dataDir, signal }: ActorBenchOptions): Promise<Runtime> {
  const { machines } = await loadMachines(SYSTEM_SETTINGS.machines);
  const nodes = Array.from({ length: hosts }, (_, node) => String(node));
  const program = PROTOCOLS[PROTOCOL].program({
    nodes,
    applications: [replicatedSystem({ ...SYSTEM_SETTINGS, threads, partitions: PARTITIONS })],
    settings: settingsBetweenHosts(PROTOCOL, undefined),
  });
  const host = createProcessHost(
    { nodes, program, protocol: PROTOCOL },
    { dataDir: join(dataDir, `hosts-${hosts}`) },
  );
  const cluster = new Cluster(PROTOCOL, host, {}, async () => {});
  try {
    await cluster.start();
    const system = await openReplicated<WorkloadMachines>(cluster, { machines, clientId: 'bench' });
    await untilBalanced(system, hosts * threads, signal);
    return runtimeOf(system, cluster);
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}

async function untilBalanced(
  system: ReplicatedActorSystem<WorkloadMachines>,
  executorCount: number,
  signal: AbortSignal,
): Promise<void> {
  const deadlineMs = performance.now() + BALANCE_MS_MAX;
  for (;;) {
    const { executors = [] } = await system.status();
    const counts = executors.map(({ partitions }) => partitions);
    const isAssigned = counts.reduce((sum, count) => sum + count, 0) === PARTITIONS;
    if (counts.length === executorCount && isAssigned && Math.max(...counts) - Math.min(...counts) <= 1)
      return;
    if (performance.now() > deadlineMs)
      throw new Error(
        `the partitions were not spread over ${executorCount} executors: ${JSON.stringify(executors)}`,
      );
    await sleep(BALANCE_POLL_MS, undefined, { signal });
  }
}
