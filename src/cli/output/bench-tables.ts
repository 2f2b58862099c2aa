import Table from 'cli-table3';
import { BACKLOG_OPERATIONS, type BacklogRow } from '../../tools/bench/actors/backlog.ts';
import { COMPARED_WORKLOADS, type ComparisonRow } from '../../tools/bench/actors/comparison.ts';
import type { GrowthRow } from '../../tools/bench/actors/growth.ts';
import type { ManyActorsRow } from '../../tools/bench/actors/many-actors.ts';
import type { OverloadRow } from '../../tools/bench/actors/overload.ts';
import type { PartitionsRow } from '../../tools/bench/actors/partitions.ts';
import type { PostgresRow } from '../../tools/bench/actors/postgres/postgres-bench.ts';
import { type ActorRow, RATED_ACTORS } from '../../tools/bench/actors/sends.ts';
import type { BenchRow } from '../../tools/bench/bench.ts';
import type { Measurement } from '../../tools/bench/closed-loop.ts';
import type { EventualBenchRow } from '../../tools/bench/eventual-bench.ts';
import { RATED_OPERATIONS } from '../../tools/bench/operations/operations.ts';
import type { FaultRow, ProgramRow } from '../../tools/bench/programs/program-bench.ts';
import type { RateRow } from '../../tools/bench/rates.ts';
import type { SimulationRow } from '../../tools/bench/simulation-bench.ts';
import { nameOfChoice } from '../../tools/built-in-protocols.ts';

export type AnyRow =
  | BenchRow
  | EventualBenchRow
  | SimulationRow
  | ComparisonRow
  | GrowthRow
  | OverloadRow
  | BacklogRow
  | PartitionsRow
  | PostgresRow
  | ActorRow
  | ManyActorsRow;

/** Describes each measurement whose rate is zero. Its latencies and costs mean nothing. */
export function unmeasuredIn(rows: readonly AnyRow[]): string[] {
  const lines = rows
    .filter((row) => 'perSecond' in row && row.perSecond === 0)
    .map(
      ({ protocol, operation }) =>
        `${protocol} ${operation} has completed too few operations to measure. Increase --seconds, or lower --in-flight`,
    );
  return [...new Set(lines)];
}

/** A heading, and a function that returns the cell of a row, or undefined to leave it empty. */
type Column<Row> = readonly [
  heading: string,
  cellOf: (row: Row, index: number) => string | number | undefined,
];

/** The headings of the columns that contain names. All others contain numbers. */
const LEFT_ALIGNED: readonly string[] = ['protocol', 'operation', 'workload', 'system', 'actors', 'command'];

/** Formats the rows as human-readable tables, one per kind of row. */
export function drawRows(rows: readonly AnyRow[]): string {
  const rowsOf = <Operation extends AnyRow['operation']>(...operations: readonly Operation[]) =>
    rows.filter((row): row is Extract<AnyRow, { readonly operation: Operation }> =>
      operations.some((operation) => operation === row.operation),
    );
  return [
    drawComparison(rowsOf(...COMPARED_WORKLOADS)),
    drawTable(rowsOf('footprint'), [
      ['kB per actor in memory, small context', (row) => row.smallKb.toFixed(1)],
      ['100 kB context', (row) => grouped(row.largeKb)],
    ]),
    drawTable(rowsOf('append-5mb'), [
      ['append-5mb, events', (row) => grouped(row.events)],
      ['bytes per event', (row) => grouped(row.bytesPerEvent)],
    ]),
    drawTable(rowsOf('fan-in'), [
      ['fan-in, plain XState ms', (row) => grouped(row.plainMs)],
      ['durable ms', (row) => grouped(row.durableMs)],
      ['durable / plain', (row) => row.plainRatio.toFixed(2)],
    ]),
    drawTable(rowsOf('long-function'), [
      ['long-function, 10th step ms', (row) => row.earlyMs.toFixed(2)],
      ['1,000th step ms', (row) => row.lateMs.toFixed(2)],
      ['bytes per step of 100', (row) => grouped(row.shortBytes)],
      ['of 1,000', (row) => grouped(row.longBytes)],
    ]),
    drawTable(rowsOf('services'), [
      ['services, step ms', (row) => row.stepMs.toFixed(2)],
      ['call ms', (row) => row.callMs.toFixed(2)],
      ['call / step', (row) => row.stepRatio.toFixed(2)],
    ]),
    drawTable(rowsOf('partitions'), PARTITIONS, { compact: true }),
    drawTable(rowsOf('postgres'), [
      ['workload', (row) => row.workload],
      ['processes', (row) => row.processes],
      ['in flight', (row) => row.inFlight],
      ['per second', (row) => grouped(row.perSecond)],
      ...LATENCIES,
      ['rate / 1 process', (row) => row.oneProcessRatio?.toFixed(2)],
    ]),
    drawTable(rowsOf('takeover'), [
      ['idle actors', (row) => grouped(row.actors)],
      ['after close ms', (row) => grouped(row.closedMs)],
      ['after kill ms', (row) => grouped(row.killedMs)],
      ['MB', (row) => row.memoryMb],
    ]),
    drawTable(rowsOf('overload'), [
      ['system', (row) => row.system],
      ['workload', (row) => row.workload],
      ['peak per second', (row) => grouped(row.peakPerSecond)],
      ['offered', (row) => grouped(row.offeredPerSecond)],
      ['completed', (row) => grouped(row.perSecond)],
      ['/ peak', (row) => row.peakRatio],
      ['MB', (row) => grouped(row.memoryMb)],
      ['leases lost', (row) => row.losses],
      ['next call ms', (row) => grouped(row.recoveryMs)],
    ]),
    drawTable(rowsOf(...BACKLOG_OPERATIONS), [
      ['system', (row) => row.system],
      ['backlog', (row) => `${grouped(row.actors)} ${row.work}`],
      ['kills', (row) => row.kills],
      ['seconds', (row) => row.seconds],
      ['call p50 ms', (row) => grouped(row.p50Ms)],
      ['p99 ms', (row) => grouped(row.p99Ms)],
      ['MB', (row) => grouped(row.memoryMb)],
    ]),
    drawTable(rowsOf('churn'), [
      ['until s', (row) => row.untilS],
      ['transaction', (row) => (row.hasOpenTransaction ? 'open' : undefined)],
      ['per second', (row) => grouped(row.perSecond)],
      ...LATENCIES,
      ['tables MB', (row) => row.tablesMb],
    ]),
    drawRates(rowsOf(...RATED_OPERATIONS)),
    drawTable(rowsOf('failover'), [
      ['protocol', (row) => row.protocol],
      ['failover, in flight', (row) => row.inFlight],
      ['value bytes', (row) => grouped(row.valueBytes)],
      ['median ms', (row) => row.medianMs.toFixed(0)],
      ['worst ms', (row) => row.worstMs.toFixed(0)],
    ]),
    drawTable(rowsOf('restart'), [
      ['protocol', (row) => row.protocol],
      ['restart, keys', (row) => grouped(row.keys)],
      ['value bytes', (row) => grouped(row.valueBytes)],
      ['median ms', (row) => grouped(row.medianMs)],
      ['worst ms', (row) => grouped(row.worstMs)],
    ]),
    drawTable(rowsOf('workload'), [
      ['protocol', (row) => row.protocol],
      ['workload', (row) => row.topology],
      ['commands', (row) => grouped(row.commands)],
      ['value bytes', (row) => grouped(row.valueBytes)],
      ['in flight', (row) => grouped(row.inFlight)],
      ['puts per second', (row) => grouped(row.perSecond)],
      ['s', (row) => row.seconds.toFixed(1)],
      ['stabilize ms', (row) => row.stabilizeMs],
    ]),
    drawTable(rowsOf('simulation'), [
      ['protocol', (row) => row.protocol],
      ['virtual minute, nodes', (row) => row.nodes],
      ['median ms', (row) => row.medianMs.toFixed(0)],
      ['best ms', (row) => row.bestMs.toFixed(0)],
      ['CPU ms', (row) => row.cpuMs.toFixed(0)],
    ]),
    drawTable(rowsOf(...RATED_ACTORS), [
      ['actors', (row) => row.operation],
      ['in flight', (row) => row.inFlight],
      ['events per second', (row) => grouped(row.perSecond)],
      ...LATENCIES,
      ['CPU µs per event', (row) => row.cpuUs.toFixed(1)],
      ['history on / off', (row) => row.historyRatio?.toFixed(2)],
    ]),
    drawTable(rowsOf('many'), [
      ['durable actors', (row) => grouped(row.actors)],
      ['started per second', (row) => grouped(row.startedPerSecond)],
      ['MB', (row) => row.startingMb],
      ['reopen s', (row) => row.openedS.toFixed(1)],
      ['1% active: per second', (row) => grouped(row.perSecond)],
      ['MB', (row) => row.activeMb],
      ['mapped', (row) => row.mappedMb],
    ]),
    drawTable(rowsOf('many'), [
      ['first page, ms', ({ queryMs }) => queryMs.list.toFixed(1)],
      ['matches', ({ queryMs }) => queryMs.matches.toFixed(1)],
      ['status', ({ queryMs }) => queryMs.status.toFixed(1)],
      ['enteredBefore', ({ queryMs }) => queryMs.enteredBefore.toFixed(1)],
      ['idPrefix', ({ queryMs }) => queryMs.idPrefix.toFixed(1)],
      ['attributes', ({ queryMs }) => queryMs.attributes.toFixed(1)],
      ['count, ms', ({ queryMs }) => queryMs.count.toFixed(1)],
    ]),
  ].join('');
}

const LATENCIES: readonly Column<Partial<Measurement>>[] = [
  ['p50 ms', (row) => latency(row.p50Ms)],
  ['p99 ms', (row) => latency(row.p99Ms)],
];

function latency(ms = Number.NaN): string | undefined {
  return Number.isNaN(ms) ? undefined : ms.toFixed(2);
}

const PARTITIONS: readonly Column<PartitionsRow>[] = [
  ['workload', (row) => row.workload],
  ['hosts', (row) => row.hosts],
  ['in flight', (row) => row.inFlight],
  ['per second', (row) => grouped(row.perSecond)],
  ...LATENCIES,
  ['rate / 1 host', (row) => row.oneHostRatio?.toFixed(2)],
];

const SYSTEM_NAMES: Readonly<Record<ComparisonRow['system'], string>> = {
  sqlite: 'XState + SQLite',
  durable: 'durable',
  replicated: 'replicated',
  'key-value': 'key-value write',
};

/** Returns the table of the actor workloads, without the columns that no row fills. */
function drawComparison(rows: readonly ComparisonRow[]): string {
  const startsGroup = (row: ComparisonRow, index: number) =>
    row.operation !== rows[index - 1]?.operation || row.inFlight !== rows[index - 1]?.inFlight;
  const columns: readonly Column<ComparisonRow>[] = [
    ['workload', (row, index) => (startsGroup(row, index) ? row.operation : undefined)],
    ['in\nflight', (row, index) => (startsGroup(row, index) ? row.inFlight : undefined)],
    ['system', (row) => SYSTEM_NAMES[row.system]],
    ['per\nsecond', (row) => grouped(row.perSecond)],
    ['p50\nms', (row) => row.p50Ms.toFixed(2)],
    ['p99\nms', (row) => row.p99Ms.toFixed(2)],
    ['flushes', (row) => (row.inFlight === 1 ? row.flushes.toFixed(2) : undefined)],
    ['rate /\nSQLite', (row) => row.baselineRatio?.toFixed(2)],
    ['rate /\ndurable', (row) => row.durableRatio?.toFixed(2)],
    ['p50 /\nwrite', (row) => row.writeLatencyRatio?.toFixed(2)],
  ];
  const filled = columns.filter(([, cellOf]) => rows.some(cellOf));
  return drawTable(rows, filled, { compact: true });
}

/** Returns an empty string if there are no rows. */
function drawTable<Row>(
  rows: readonly Row[],
  columns: readonly Column<NoInfer<Row>>[],
  { compact = false } = {},
): string {
  if (rows.length === 0) return '';
  const table = new Table({
    head: columns.map(([heading]) => heading),
    colAligns: columns.map(([heading]) => (LEFT_ALIGNED.includes(heading) ? 'left' : 'right')),
    style: { head: [], border: [], compact },
  });
  table.push(...rows.map((row, index) => columns.map(([, cellOf]) => cellOf(row, index) ?? '')));
  return `${table.toString()}\n`;
}

/** Formats a number as an integer with thousands separators. */
function grouped(number: number): string {
  return Math.round(number).toLocaleString('en-US');
}

export function drawRates(rows: readonly (RateRow | ProgramRow)[]): string {
  type RateColumn = Column<RateRow | ProgramRow>;
  const ifFilled = (...columns: readonly RateColumn[]): RateColumn[] =>
    columns.filter(([, cellOf]) => rows.some(cellOf));
  return drawTable(rows, [
    ['protocol', nameOfChoice],
    ['operation', (row) => row.operation],
    ...ifFilled(['value\nbytes', (row) => row.valueBytes && grouped(row.valueBytes)]),
    ['in flight', (row) => row.inFlight],
    ['per second', (row) => grouped(row.perSecond)],
    ...LATENCIES,
    ['messages', (row) => row.messages?.toFixed(2)],
    ['flushes', (row) => row.flushes?.toFixed(2)],
    ['MB', (row) => ('memoryMb' in row ? row.memoryMb : undefined)],
    ...ifFilled(
      ['rate /\nwrite', (row) => ratio(row.writeRatio)],
      ['rate /\nread', (row) => ratio(row.readRatio)],
      ['rate /\npeer', (row) => ratio(row.peerRatio)],
    ),
  ]);
}

/** Formats a ratio with two decimals, or with two significant digits if it is small. */
function ratio(value: number | undefined): string | undefined {
  if (value === undefined) return undefined;
  return value < 0.1 ? value.toPrecision(2) : value.toFixed(2);
}

/** Returns the table of a script of faults, which shows how the load has fared during each command. */
export function drawFaults(rows: readonly FaultRow[]): string {
  const columns: readonly Column<FaultRow>[] = [
    ['in flight', (row) => row.inFlight],
    ['at s', (row) => (row.atMs / 1000).toFixed(1)],
    ['command', (row) => row.command],
    ['took ms', (row) => grouped(row.tookMs)],
    ['completed', (row) => grouped(row.completed)],
  ];
  return drawTable(rows, columns, { compact: true });
}
