import { join } from 'node:path';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import type { Hosting } from '../../cluster/create-on-hosts.ts';
import type { ProtocolName } from '../../cluster/protocols.ts';
import type { CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { FAILOVER_IN_FLIGHT } from './failover.ts';
import { median, rounded } from './figures.ts';
import {
  type MeasuredSystem,
  openReplicatedLog,
  openTransactions,
  type SystemPlan,
} from './measured-system.ts';
import { RATED_OPERATIONS, type RatedOperation } from './operations/operations.ts';
import { FILL_IN_FLIGHT, fill, prepareTrials } from './operations/prepare-trials.ts';
import { openEtcd } from './peers/etcd.ts';
import { type Contestant, measureRates, type RateRow, warmUp } from './rates.ts';
import type { TurnOptions } from './turns.ts';
import { defaultKeyCount, makeWorkload, type Workload } from './workload.ts';

/**
 * The available measurements: operation throughput, failover time after the leader is killed, and restart
 * time of the cluster.
 */
export const BENCH_OPERATIONS = [...RATED_OPERATIONS, 'failover', 'restart'] as const;
export type BenchOperation = (typeof BENCH_OPERATIONS)[number];

/** A protocol that {@link bench} can measure. */
export type BenchProtocol = ProtocolName | '2pc';

/** Other systems that can be measured alongside Synod. */
export const BENCH_PEERS = ['etcd'] as const;
export type BenchPeer = (typeof BENCH_PEERS)[number];

/** The options of {@link bench}. */
export interface BenchOptions
  extends TurnOptions,
    Pick<Hosting, 'hosts' | 'variant'>,
    Pick<SystemPlan, 'user'> {
  readonly protocol: BenchProtocol;
  /** The coordinator of `2pc`; node 0 by default. */
  readonly coordinator?: CoordinatorKind;
  readonly nodes: number;
  /** Receives remarks on what was measured. */
  readonly note?: (line: string) => void;
  /** A system to compare with. It gets the same number of nodes, and the rounds alternate. */
  readonly peer?: BenchPeer;
  readonly operations: readonly BenchOperation[];
  readonly inFlight: readonly number[];
  /** Each operation that has a value is measured with each of these sizes. */
  readonly valueBytes: readonly number[];
  /** The number of distinct keys for each value size. By default, large values have fewer. */
  readonly keys?: number | undefined;
  /** Whether the journals are on disk or in memory. */
  readonly journal: JournalKind;
  /** An existing empty folder on the disk to measure, for the nodes' data. Unused with `memory` journals, and on a testbed. */
  readonly dataDir: string;
}

/** The time from killing the leader to the next commit, over all rounds. */
export interface FailoverRow {
  readonly protocol: BenchProtocol;
  readonly operation: 'failover';
  readonly valueBytes: number;
  readonly inFlight: number;
  readonly medianMs: number;
  readonly worstMs: number;
}

/** The time from reopening a closed cluster to its first completed read, over all rounds. */
export interface RestartRow {
  readonly protocol: BenchProtocol;
  readonly operation: 'restart';
  readonly valueBytes: number;
  readonly keys: number;
  readonly medianMs: number;
  readonly worstMs: number;
}

export type BenchRow = RateRow | FailoverRow | RestartRow;

/**
 * Starts and measures a cluster, and the peer system if there is one. Yields each row as soon as it is ready.
 * The rates come first, by the number of operations in flight. Failovers and restarts follow.
 */
export async function* bench(options: BenchOptions): AsyncGenerator<BenchRow> {
  const { operations, inFlight, valueBytes, keys, progress, signal } = options;
  const rated = operations.filter(isRated);
  const levels = rated.length > 0 ? inFlight : [];
  const workloadsOf = (operation: BenchOperation): Workload[] =>
    operations.includes(operation)
      ? valueBytes.map((bytes) => makeWorkload(keys ?? defaultKeyCount(bytes), bytes))
      : [];
  const failovers = workloadsOf('failover');
  const restarts = workloadsOf('restart');
  const parts = levels.length + failovers.length + restarts.length;
  let finished = 0;
  const report = (activity: string, part: number) => {
    signal.throwIfAborted();
    progress(activity, (finished + part) / parts);
  };
  report('starting', 0);
  if (parts > restarts.length) {
    await using system = await openSystem(planOf(options), options.protocol);
    for await (const rows of rateRows(system, rated, { ...options, progress: report })) {
      yield* rows;
      finished++;
    }
    for (const workload of failovers) {
      yield await failoverRow(system, workload, options, report);
      finished++;
    }
  }
  for (const workload of restarts) {
    yield await restartRow(options, workload, report);
    finished++;
  }
}

type ReportProgress = TurnOptions['progress'];

function isRated(operation: BenchOperation): operation is RatedOperation {
  return RATED_OPERATIONS.some((rated) => rated === operation);
}

/** Yields the rows of each number of operations in flight. Their rounds alternate, so their rates are comparable. */
async function* rateRows(
  system: MeasuredSystem,
  operations: readonly RatedOperation[],
  options: BenchOptions,
): AsyncGenerator<RateRow[]> {
  if (operations.length === 0) return;
  const { protocol, coordinator, peer, inFlight, progress } = options;
  await using other = peer === undefined ? undefined : await openEtcd(options);
  const own = { name: { protocol, ...(coordinator === undefined ? {} : { coordinator }) }, system };
  const contestants: Contestant[] = [
    own,
    ...(other === undefined ? [] : [{ name: { protocol: 'etcd' }, system: other }]),
  ];
  const trials = await prepareTrials(contestants, { ...options, operations }, (activity) =>
    progress(activity, 0),
  );
  await warmUp(trials, { ...options, inFlight: Math.max(...inFlight) });
  for (const level of inFlight) yield await measureRates(trials, { ...options, inFlight: level });
  for (const line of system.calls?.notes ?? []) options.note?.(line);
}

function planOf(options: BenchOptions) {
  const inFlightMax = Math.max(FILL_IN_FLIGHT, ...options.inFlight) * 2;
  return { ...options, inFlightMax, dataDir: join(options.dataDir, options.protocol) };
}

function openSystem(plan: SystemPlan, protocol: BenchProtocol): Promise<MeasuredSystem> {
  return protocol === '2pc' ? openTransactions(plan) : openReplicatedLog({ ...plan, protocol });
}

async function failoverRow(
  { measureFailover }: MeasuredSystem,
  workload: Workload,
  { protocol, rounds }: BenchOptions,
  report: ReportProgress,
): Promise<FailoverRow> {
  const tookMs: number[] = [];
  for (let round = 1; round <= rounds; round++) {
    report(`failover: round ${round} of ${rounds}`, (round - 1) / rounds);
    if (measureFailover === undefined) throw new Error(`${protocol} has no other leader to fail over to`);
    tookMs.push(await measureFailover(workload));
  }
  return {
    protocol,
    operation: 'failover',
    valueBytes: workload.valueBytes,
    inFlight: FAILOVER_IN_FLIGHT,
    medianMs: rounded(median(tookMs)),
    worstMs: rounded(Math.max(...tookMs)),
  };
}

/** Fills a cluster with all keys, then measures how long it takes to reopen in each round. */
async function restartRow(
  options: BenchOptions,
  workload: Workload,
  report: ReportProgress,
): Promise<RestartRow> {
  const { protocol, rounds } = options;
  const { keyCount: keys, valueBytes } = workload;
  const dataDir = join(options.dataDir, `restart-${valueBytes}`);
  const open = () => openSystem({ ...planOf(options), operations: [], dataDir }, protocol);
  {
    await using system = await open();
    await fill(system.store, workload, (key) => report(`restart: writing key ${key}`, 0));
    await system.settled();
  }
  const tookMs: number[] = [];
  for (let round = 1; round <= rounds; round++) {
    report(`restart: round ${round} of ${rounds}`, 0);
    const startedMs = performance.now();
    await using system = await open();
    await system.store.get(workload.key(0));
    tookMs.push(performance.now() - startedMs);
  }
  const [medianMs, worstMs] = [median(tookMs), Math.max(...tookMs)].map(rounded);
  return { protocol, operation: 'restart', valueBytes, keys, medianMs: medianMs!, worstMs: worstMs! };
}
