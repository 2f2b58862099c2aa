import { join } from 'node:path';
import { createActorSystem } from '../../../durable/create-actor-system.ts';
import { rounded } from '../figures.ts';
import { type MeasuredSystem, openReplicatedLog } from '../measured-system.ts';
import { makeWorkload } from '../workload.ts';
import {
  type ActorBenchOptions,
  type Runtime,
  runtimeOf,
  SYSTEM_SETTINGS,
  type WorkloadMachines,
} from './runtime.ts';
import { openSqliteBaseline } from './sqlite-baseline.ts';
import { type Figures, measureWorkloads, type WorkloadSubject } from './workload-subjects.ts';
import { WORKLOADS } from './workloads.ts';

export const COMPARED_WORKLOADS = ['ask', 'workflow', 'ask-100kb', 'request-100kb'] as const;
export type ComparedWorkload = (typeof COMPARED_WORKLOADS)[number];

const CLUSTER = { protocol: 'raft', nodes: 3 } as const;
/** As many keys as there are counters. */
const KEYS = 1000;
const WRITES_IN_FLIGHT_MAX = 1024;

/** `key-value` is a write to the key-value store, on the same kind of cluster as `replicated`. */
type SystemName = 'sqlite' | 'durable' | 'replicated' | 'key-value';

/** One workload on one system. */
export interface ComparisonRow extends Figures {
  readonly protocol: 'actors';
  readonly operation: ComparedWorkload;
  readonly system: SystemName;
  readonly inFlight: number;
  /** The rate divided by that of `sqlite`. */
  readonly baselineRatio?: number;
  /** The rate of `replicated` divided by that of `durable`. */
  readonly durableRatio?: number;
  /** The median latency of a replicated `ask` divided by that of `key-value`, at 1 in flight. */
  readonly writeLatencyRatio?: number;
}

export interface ComparisonOptions extends ActorBenchOptions {
  readonly operations: readonly ComparedWorkload[];
  /** Receives a line for the user if the baseline is not available. */
  note(line: string): void;
}

type NamedSubject = WorkloadSubject & { readonly system: SystemName };

/** Measures each workload on durable actors, on replicated actors, and on the baseline if it is installed. */
export async function* compareActors(options: ComparisonOptions): AsyncGenerator<ComparisonRow> {
  const { operations, threads, dataDir, signal, progress } = options;
  progress('starting', 0);
  const baseline = openSqliteBaseline(join(dataDir, 'baseline.sqlite'), process.cwd());
  if (typeof baseline === 'string') options.note(baseline);
  await using sqlite = typeof baseline === 'string' ? undefined : baseline;
  const settings = (folder: string) => ({ ...SYSTEM_SETTINGS, threads, dataDir: join(dataDir, folder) });
  const local = await createActorSystem<WorkloadMachines>(settings('durable'));
  await using durable = runtimeOf(local, local);
  signal.throwIfAborted();
  const system = await createActorSystem<WorkloadMachines>({ ...settings('replicated'), replicate: CLUSTER });
  await using replicated = runtimeOf(system, system.cluster);
  const runtimes = new Map<SystemName, Runtime>(sqlite === undefined ? [] : [['sqlite', sqlite]]);
  runtimes.set('durable', durable).set('replicated', replicated);
  // A workload starts its counters from 0, so it can run only once.
  const distinct = [...new Set(operations)];
  for (const [index, operation] of distinct.entries())
    yield* await compareOn(operation, runtimes, {
      ...options,
      progress: (what, done) => progress(what, (index + done) / distinct.length),
    });
}

async function compareOn(
  operation: ComparedWorkload,
  runtimes: ReadonlyMap<SystemName, Runtime>,
  options: ComparisonOptions,
): Promise<ComparisonRow[]> {
  const levels = operation.endsWith('-100kb') ? [Math.max(...options.inFlight)] : options.inFlight;
  const subjects: NamedSubject[] = [];
  for (const [system, runtime] of runtimes) {
    options.signal.throwIfAborted();
    const label = `${operation}, ${system}`;
    options.progress(`${label}: starting`, 0);
    const start = await WORKLOADS[operation](runtime);
    subjects.push(
      ...levels.map((inFlight) => ({ system, label, inFlight, start, flushes: runtime.flushes })),
    );
  }
  await using log = operation === 'ask' && levels.includes(1) ? await openLog(options.dataDir) : undefined;
  if (log !== undefined) subjects.push(writesTo(log));
  subjects.sort((a, b) => a.inFlight - b.inFlight);
  const figures = await measureWorkloads(subjects, options);
  return withRatios(
    subjects.map(({ system, inFlight }, index) => ({
      protocol: 'actors',
      operation,
      system,
      inFlight,
      ...figures[index]!,
    })),
  );
}

function openLog(dataDir: string): Promise<MeasuredSystem> {
  const plan = {
    journal: 'lmdb',
    dataDir: join(dataDir, 'key-value'),
    inFlightMax: WRITES_IN_FLIGHT_MAX,
  } as const;
  return openReplicatedLog({ ...CLUSTER, ...plan });
}

function writesTo({ store, tally }: MeasuredSystem): NamedSubject {
  const { key, value } = makeWorkload(KEYS);
  return {
    system: 'key-value',
    label: 'key-value write',
    inFlight: 1,
    start: (number) => store.put(key(number % KEYS), value(number)),
    flushes: async () => (await tally()).flushes,
  };
}

/** Adds the ratios to the rows of one workload. */
export function withRatios(rows: readonly ComparisonRow[]): ComparisonRow[] {
  return rows.map((row) => {
    if (row.system === 'sqlite' || row.system === 'key-value') return row;
    const rowOf = (name: SystemName) =>
      rows.find(({ system, inFlight }) => system === name && inFlight === row.inFlight);
    const baseline = rowOf('sqlite');
    const [durable, write] = row.system === 'replicated' ? [rowOf('durable'), rowOf('key-value')] : [];
    return {
      ...row,
      ...(baseline && { baselineRatio: rounded(row.perSecond / baseline.perSecond) }),
      ...(durable && { durableRatio: rounded(row.perSecond / durable.perSecond) }),
      ...(write && { writeLatencyRatio: rounded(row.p50Ms / write.p50Ms) }),
    };
  });
}
