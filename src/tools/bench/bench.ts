import { join } from 'node:path';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import type { Hosting } from '../../cluster/create-on-hosts.ts';
import type { ProtocolName } from '../../cluster/protocols.ts';
import type { CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { repeat } from './closed-loop.ts';
import { FAILOVER_IN_FLIGHT } from './failover.ts';
import { median, rounded } from './figures.ts';
import {
  type MeasuredSystem,
  openReplicatedLog,
  openTransactions,
  type SystemPlan,
} from './measured-system.ts';
import { openEtcd } from './peers/etcd.ts';
import {
  type Contestant,
  measureRates,
  RATED_OPERATIONS,
  type RatedOperation,
  type RateRow,
  warmUp,
} from './rates.ts';
import type { TurnOptions } from './turns.ts';
import { KEY_COUNT, makeWorkload, type Workload } from './workload.ts';

const LOAD_IN_FLIGHT = 1024;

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
  /** The number of distinct keys. */
  readonly keys: number;
  /** Whether the journals are on disk or in memory. */
  readonly journal: JournalKind;
  /** An existing empty folder on the disk to measure, for the nodes' data. Unused with `memory` journals, and on a testbed. */
  readonly dataDir: string;
}

/** The time from killing the leader to the next commit, over all rounds. */
export interface FailoverRow {
  readonly protocol: BenchProtocol;
  readonly operation: 'failover';
  readonly inFlight: number;
  readonly medianMs: number;
  readonly worstMs: number;
}

/** The time from reopening a closed cluster to its first completed read, over all rounds. */
export interface RestartRow {
  readonly protocol: BenchProtocol;
  readonly operation: 'restart';
  readonly keys: number;
  readonly medianMs: number;
  readonly worstMs: number;
}

export type BenchRow = RateRow | FailoverRow | RestartRow;

/**
 * Starts and measures a cluster, and the peer system if there is one. Yields each row as soon as it is ready.
 * Restarts are measured last.
 */
export async function* bench(options: BenchOptions): AsyncGenerator<BenchRow> {
  const { operations, inFlight, progress, signal } = options;
  const running = operations.filter((operation) => operation !== 'restart');
  const parts = operations.reduce((sum, operation) => sum + (isRated(operation) ? inFlight.length : 1), 0);
  const workload = makeWorkload(options.keys);
  let finished = 0;
  const report = (activity: string, part: number) => {
    signal.throwIfAborted();
    progress(activity, (finished + part) / parts);
  };
  report('starting', 0);
  if (running.length > 0) {
    for await (const row of rowsOfRunning(running, options, workload, report)) {
      yield row;
      // A peer's row belongs to the same step, so it does not count towards progress.
      if (row.protocol === options.protocol) finished++;
    }
  }
  if (running.length < operations.length) yield await restartRow(options, workload, report);
}

type ReportProgress = TurnOptions['progress'];

function isRated(operation: BenchOperation): operation is RatedOperation {
  return RATED_OPERATIONS.some((rated) => rated === operation);
}

async function* rowsOfRunning(
  operations: readonly (RatedOperation | 'failover')[],
  options: BenchOptions,
  workload: Workload,
  report: ReportProgress,
): AsyncGenerator<RateRow | FailoverRow> {
  const { protocol, coordinator, peer, inFlight } = options;
  const plan = planOf(options);
  await using system = await openSystem(plan, protocol);
  await using other = peer === undefined ? undefined : await openEtcd({ ...plan, dataDir: options.dataDir });
  const own = { name: { protocol, ...(coordinator === undefined ? {} : { coordinator }) }, system };
  const contestants: Contestant[] = [
    own,
    ...(other === undefined ? [] : [{ name: { protocol: 'etcd' }, system: other }]),
  ];
  let isFilled = false;
  for (const operation of operations) {
    if (operation === 'failover') {
      yield await failoverRow(system, workload, options, report);
      continue;
    }
    // With the default key count, the warm-up of a write benchmark already fills the store.
    const usesStore = operation !== 'execute' && operation !== 'query';
    if (usesStore && (operation !== 'write' || workload.keyCount > KEY_COUNT) && !isFilled) {
      for (const { name, system } of contestants)
        await fill(system, workload, (key) => report(`filling the store of ${name.protocol}: key ${key}`, 0));
      isFilled = true;
    }
    const load = { ...options, operation, workload, progress: report };
    for (const contestant of contestants)
      await warmUp(contestant, { ...load, inFlight: Math.max(...inFlight) });
    for (const level of inFlight) yield* await measureRates(contestants, { ...load, inFlight: level });
  }
  for (const line of system.calls?.notes ?? []) options.note?.(line);
}

function planOf(options: BenchOptions) {
  const inFlightMax = Math.max(LOAD_IN_FLIGHT, ...options.inFlight) * 2;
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
  const { protocol, rounds, keys } = options;
  const open = () => openSystem({ ...planOf(options), dataDir: join(options.dataDir, 'restart') }, protocol);
  {
    await using system = await open();
    await fill(system, workload, (key) => report(`restart: writing key ${key}`, 0));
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
  return { protocol, operation: 'restart', keys, medianMs: medianMs!, worstMs: worstMs! };
}

/** Writes every key once. */
async function fill(
  { store, settled }: Pick<MeasuredSystem, 'store' | 'settled'>,
  { keyCount, key, value }: Workload,
  report: (key: number) => void,
): Promise<void> {
  await repeat(keyCount, LOAD_IN_FLIGHT, (index) => {
    if (index % LOAD_IN_FLIGHT === 0) report(index);
    return store.put(key(index), value(index));
  });
  await settled();
}
