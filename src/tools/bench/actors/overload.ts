import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createActorSystem } from '../../../durable/create-actor-system.ts';
import type { BaseActorSystem } from '../../../durable/system/base-actor-system.ts';
import { repeat, type StartOperation } from '../closed-loop.ts';
import { rounded } from '../figures.ts';
import { measureLoad } from '../turns.ts';
import { mappedMegabytes } from './many-actors.ts';
import { BenchSchema } from './postgres/bench-schema.ts';
import { type ActorBenchOptions, LIMITS, SYSTEM_SETTINGS, type WorkloadMachines } from './runtime.ts';

const SYSTEMS = ['durable', 'replicated', 'postgres'] as const;
const WORKLOADS = ['ask-blocking', 'workflow'] as const;
const FACTOR = 10;
const PEAK = { inFlight: 256, partOfLoad: 1 / 6 };
const ACTORS = 1000;
const INTERVAL_MS = 10;
const MEMORY_INTERVAL_MS = 1000;
/** What a caller must expect of an overloaded system. */
const EXPECTED_CODES: readonly unknown[] = ['SYNOD_OVERLOADED', 'SYNOD_TIMEOUT'];

/** One workload on one system, to which calls with the default timeout arrive at ten times its peak rate. */
export interface OverloadRow {
  readonly protocol: 'actors';
  readonly operation: 'overload';
  readonly system: (typeof SYSTEMS)[number];
  readonly workload: (typeof WORKLOADS)[number];
  /** The rate in a closed loop. */
  readonly peakPerSecond: number;
  readonly offeredPerSecond: number;
  /** The calls that have succeeded during the load, and their rate divided by the peak. */
  readonly perSecond: number;
  readonly peakRatio: number;
  /** The most memory of the process, without mapped files. */
  readonly memoryMb: number;
  /** The number of lost leases, or of elections. */
  readonly losses: number;
  /** The time from the end of the load until a new call has succeeded. */
  readonly recoveryMs: number;
}

type Options = ActorBenchOptions & { readonly postgres?: string | undefined };
type Subject = Pick<OverloadRow, 'system' | 'workload'>;
type System = Pick<BaseActorSystem<WorkloadMachines, unknown>, 'start' | 'get'>;

/** Measures in an open loop, whose callers do not wait for each other. PostgreSQL is measured only if it has a URL. */
export async function* benchOverload(options: Options): AsyncGenerator<OverloadRow> {
  const systems = SYSTEMS.filter((system) => system !== 'postgres' || options.postgres !== undefined);
  const subjects = systems.flatMap((system) => WORKLOADS.map((workload) => ({ system, workload })));
  for (const [index, subject] of subjects.entries())
    yield await measureOn(subject, {
      ...options,
      progress: (what, part) =>
        options.progress(`${subject.workload}, ${subject.system}: ${what}`, (index + part) / subjects.length),
    });
}

async function measureOn(subject: Subject, options: Options): Promise<OverloadRow> {
  const { threads, postgres } = options;
  const dataDir = join(options.dataDir, `${subject.system}-${subject.workload}`);
  const settings = { ...SYSTEM_SETTINGS, threads, dataDir };
  options.progress('starting', 0);
  if (subject.system === 'durable') {
    await using system = await createActorSystem<WorkloadMachines>(settings);
    return await measure(subject, system, async () => 0, options);
  }
  if (subject.system === 'replicated') {
    const replicate = { protocol: 'raft', nodes: 3 } as const;
    await using system = await createActorSystem<WorkloadMachines>({ ...settings, replicate });
    const termOf = async (): Promise<number> => {
      const reports = await Promise.all(system.cluster.nodes.map((node) => system.cluster.report(node)));
      return Math.max(...reports.map((report) => report?.leader.term ?? 0));
    };
    return await measure(subject, system, termOf, options);
  }
  await using schema = new BenchSchema({ ...options, postgres: postgres! });
  let losses = 0;
  const system = await schema.create({
    onWarning(warning) {
      if ('code' in warning && warning.code === 'SYNOD_LEASE_LOST') losses += 1;
    },
  });
  return await measure(subject, system, async () => losses, options);
}

async function measure(
  subject: Subject,
  system: System,
  countLosses: () => Promise<number>,
  { seconds, signal, progress }: Options,
): Promise<OverloadRow> {
  const start = await operationOf(subject.workload, system);
  const closed = { start, inFlight: PEAK.inFlight, ms: PEAK.partOfLoad * seconds * 1000 };
  progress('measuring the peak', 0);
  await measureLoad(closed, signal);
  const peakPerSecond = (await measureLoad(closed, signal)).measurement.perSecond;
  const lossesBefore = await countLosses();
  let [offered, completed, memoryMb, memoryDueMs] = [0, 0, 0, 0];
  let failure: { readonly error: unknown } | undefined;
  const call = (): Promise<boolean> =>
    start(offered++).then(
      () => ++completed > 0,
      (error) => {
        if (!EXPECTED_CODES.includes(error?.code)) failure ??= { error };
        return false;
      },
    );
  const startMs = performance.now();
  for (let ms = 0; ms < seconds * 1000; ms = performance.now() - startMs) {
    progress('overloading', ms / (seconds * 1000));
    // A generator that has fallen behind does not catch up in one burst, because it would block the callers' thread.
    const untilMs = performance.now() + INTERVAL_MS;
    while (offered < (FACTOR * peakPerSecond * ms) / 1000 && performance.now() < untilMs) void call();
    if (ms >= memoryDueMs) {
      memoryMb = Math.max(memoryMb, process.memoryUsage.rss() / 1024 ** 2 - (mappedMegabytes() ?? 0));
      memoryDueMs += MEMORY_INTERVAL_MS;
    }
    await sleep(1, undefined, { signal });
  }
  const endMs = performance.now();
  const [offeredPerSecond, perSecond] = [offered, completed].map(
    (count) => (1000 * count) / (endMs - startMs),
  );
  while (failure === undefined && !(await call())) await sleep(INTERVAL_MS, undefined, { signal });
  if (failure !== undefined) throw failure.error;
  return {
    protocol: 'actors',
    operation: 'overload',
    ...subject,
    peakPerSecond: Math.round(peakPerSecond),
    offeredPerSecond: Math.round(offeredPerSecond!),
    perSecond: Math.round(perSecond!),
    peakRatio: rounded(perSecond! / peakPerSecond),
    memoryMb: Math.round(memoryMb),
    recoveryMs: Math.round(performance.now() - endMs),
    losses: (await countLosses()) - lossesBefore,
  };
}

async function operationOf(workload: Subject['workload'], system: System): Promise<StartOperation> {
  let next = 0;
  if (workload === 'workflow')
    return async (input) => (await system.start('workflow', { id: String(next++), input })).output();
  await repeat(ACTORS, PEAK.inFlight, (id) => system.start('blocker', { id: String(id), ...LIMITS }));
  return () => system.get('blocker', String(next++ % ACTORS)).ask({ type: 'increment' });
}
