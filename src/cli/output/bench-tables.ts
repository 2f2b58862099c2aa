import Table from 'cli-table3';
import type { ComparisonRow } from '../../tools/bench/actors/comparison.ts';
import type { ManyActorsRow } from '../../tools/bench/actors/many-actors.ts';
import type { PartitionsRow } from '../../tools/bench/actors/partitions.ts';
import type { ActorRow } from '../../tools/bench/actors/sends.ts';
import type { BenchRow } from '../../tools/bench/bench.ts';
import type { EventualBenchRow, WorkloadRow } from '../../tools/bench/eventual-bench.ts';
import type { SimulationRow } from '../../tools/bench/simulation-bench.ts';

export type AnyRow =
  | BenchRow
  | EventualBenchRow
  | SimulationRow
  | ComparisonRow
  | PartitionsRow
  | ActorRow
  | ManyActorsRow;

/** Returns the display name of a measured system. */
export function nameOf({
  protocol,
  coordinator,
}: {
  readonly protocol: string;
  readonly coordinator?: string;
}): string {
  return coordinator === 'replicated' ? `${protocol}, replicated` : protocol;
}

/** Formats the rows as human-readable tables, one per kind of row. */
export function drawRows(rows: readonly AnyRow[]): string {
  const style = { head: [], border: [] };
  const rates = new Table({
    head: [
      'protocol',
      'operation',
      'in flight',
      'per second',
      'p50 ms',
      'p99 ms',
      'messages',
      'flushes',
      'MB',
    ],
    colAligns: ['left', 'left', 'right', 'right', 'right', 'right', 'right', 'right', 'right'],
    style,
  });
  const failovers = new Table({
    head: ['protocol', 'failover, in flight', 'median ms', 'worst ms'],
    colAligns: ['left', 'right', 'right', 'right'],
    style,
  });
  const restarts = new Table({
    head: ['protocol', 'restart, keys', 'median ms', 'worst ms'],
    colAligns: ['left', 'right', 'right', 'right'],
    style,
  });
  const workloads = new Table({
    head: [
      'protocol',
      'workload',
      'commands',
      'value bytes',
      'in flight',
      'puts per second',
      's',
      'stabilize ms',
    ],
    colAligns: ['left', 'left', 'right', 'right', 'right', 'right', 'right', 'right'],
    style,
  });
  const simulations = new Table({
    head: ['protocol', 'virtual minute, nodes', 'median ms', 'best ms', 'CPU ms'],
    colAligns: ['left', 'right', 'right', 'right', 'right'],
    style,
  });
  const actors = new Table({
    head: [
      'actors',
      'in flight',
      'events per second',
      'p50 ms',
      'p99 ms',
      'CPU µs per event',
      'history on / off',
    ],
    colAligns: ['left', 'right', 'right', 'right', 'right', 'right', 'right'],
    style,
  });
  const manyActors = new Table({
    head: ['durable actors', 'started per second', 'MB', 'reopen s', '1% active: per second', 'MB', 'mapped'],
    colAligns: ['right', 'right', 'right', 'right', 'right', 'right', 'right'],
    style,
  });
  const queries = new Table({
    head: ['first page, ms', 'matches', 'status', 'enteredBefore', 'idPrefix', 'count, ms'],
    colAligns: ['right', 'right', 'right', 'right', 'right', 'right'],
    style,
  });
  const partitions = new Table({
    head: ['workload', 'hosts', 'in flight', 'per second', 'p50 ms', 'p99 ms', 'rate / 1 host'],
    colAligns: ['left', 'right', 'right', 'right', 'right', 'right', 'right'],
    style: { ...style, compact: true },
  });
  const compared: ComparisonRow[] = [];
  for (const row of rows) {
    if ('system' in row) {
      compared.push(row);
    } else if (row.operation === 'partitions') {
      const figures = [row.p50Ms, row.p99Ms, row.oneHostRatio].map((figure) => figure?.toFixed(2));
      partitions.push([
        row.workload,
        row.hosts,
        row.inFlight,
        row.perSecond.toLocaleString('en-US'),
        ...figures,
      ]);
    } else if (row.operation === 'many') {
      const { actors: count, startedPerSecond, startingMb, openedS, perSecond, activeMb } = row;
      const [all, started, sent] = [count, startedPerSecond, perSecond].map((n) => n.toLocaleString('en-US'));
      manyActors.push([all, started, startingMb, openedS.toFixed(1), sent, activeMb, row.mappedMb]);
      const { list, matches, status, enteredBefore, idPrefix, count: counting } = row.queryMs;
      queries.push([list, matches, status, enteredBefore, idPrefix, counting].map((ms) => ms.toFixed(1)));
    } else if ('cpuUs' in row) {
      const { operation, inFlight, perSecond, p50Ms, p99Ms, cpuUs, historyRatio } = row;
      const latencies = [p50Ms, p99Ms].map((ms) => ms?.toFixed(2));
      actors.push([
        operation,
        inFlight,
        perSecond.toLocaleString('en-US'),
        ...latencies,
        cpuUs.toFixed(1),
        historyRatio?.toFixed(2),
      ]);
    } else if (row.operation === 'simulation') {
      const figures = [row.medianMs, row.bestMs, row.cpuMs].map((ms) => ms.toFixed(0));
      simulations.push([row.protocol, row.nodes, ...figures]);
    } else if (row.operation === 'workload') {
      workloads.push(cellsOf(row));
    } else if (row.operation === 'restart') {
      const figures = [row.keys, row.medianMs, row.worstMs].map((n) => Math.round(n).toLocaleString('en-US'));
      restarts.push([row.protocol, ...figures]);
    } else if (row.operation === 'failover') {
      failovers.push([row.protocol, row.inFlight, row.medianMs.toFixed(0), row.worstMs.toFixed(0)]);
    } else {
      const { operation, inFlight, perSecond, p50Ms, p99Ms, messages, flushes } = row;
      rates.push([
        nameOf(row),
        operation,
        inFlight,
        perSecond.toLocaleString('en-US'),
        p50Ms.toFixed(2),
        p99Ms.toFixed(2),
        messages?.toFixed(2) ?? '',
        flushes?.toFixed(2) ?? '',
        'memoryMb' in row ? row.memoryMb : '',
      ]);
    }
  }
  return [
    comparisonTable(compared),
    partitions,
    rates,
    failovers,
    restarts,
    workloads,
    simulations,
    actors,
    manyActors,
    queries,
  ]
    .filter((table) => table.length > 0)
    .map((table) => `${table.toString()}\n`)
    .join('');
}

const SYSTEM_NAMES: Readonly<Record<ComparisonRow['system'], string>> = {
  sqlite: 'XState + SQLite',
  durable: 'durable',
  replicated: 'replicated',
  'key-value': 'key-value write',
};

/** Returns the table of the actor workloads, without the columns that no row fills. */
function comparisonTable(rows: readonly ComparisonRow[]): Table.Table {
  const startsGroup = (row: ComparisonRow, index: number) =>
    row.operation !== rows[index - 1]?.operation || row.inFlight !== rows[index - 1]?.inFlight;
  const cells: Record<string, (row: ComparisonRow, index: number) => string | undefined> = {
    workload: (row, index) => (startsGroup(row, index) ? row.operation : undefined),
    'in\nflight': (row, index) => (startsGroup(row, index) ? String(row.inFlight) : undefined),
    system: (row) => SYSTEM_NAMES[row.system],
    'per\nsecond': (row) => row.perSecond.toLocaleString('en-US'),
    'p50\nms': (row) => row.p50Ms.toFixed(2),
    'p99\nms': (row) => row.p99Ms.toFixed(2),
    flushes: (row) => (row.inFlight === 1 ? row.flushes.toFixed(2) : undefined),
    'rate /\nSQLite': (row) => row.baselineRatio?.toFixed(2),
    'rate /\ndurable': (row) => row.durableRatio?.toFixed(2),
    'p50 /\nwrite': (row) => row.writeLatencyRatio?.toFixed(2),
  };
  const columns = Object.entries(cells).filter(([, cell]) => rows.some(cell));
  const table = new Table({
    head: columns.map(([head]) => head),
    colAligns: columns.map(([head]) => (head === 'workload' || head === 'system' ? 'left' : 'right')),
    style: { head: [], border: [], compact: true },
  });
  table.push(...rows.map((row, index) => columns.map(([, cell]) => cell(row, index) ?? '')));
  return table;
}

function cellsOf(row: WorkloadRow): (string | number)[] {
  const { protocol, topology, commands, valueBytes, inFlight, perSecond, seconds, stabilizeMs } = row;
  const [count, bytes, concurrency, rate] = [commands, valueBytes, inFlight, perSecond].map((n) =>
    n.toLocaleString('en-US'),
  );
  return [protocol, topology, count!, bytes!, concurrency!, rate!, seconds.toFixed(1), stabilizeMs];
}
