import { join } from 'node:path';
import type { EventualClient } from '../../client/eventual/eventual-client.ts';
import { creatorOn } from '../../cluster/create-on-hosts.ts';
import type { EventualCluster } from '../../cluster/eventual/eventual-cluster.ts';
import { EventualRun, openStore } from '../scenario/eventual/eventual-run.ts';
import {
  type StoreCommand,
  type StoreWorkloadOptions,
  storeWorkload,
  WORKLOAD_DEFAULTS,
} from '../scenario/eventual/store-workload.ts';
import type { BenchOptions } from './bench.ts';
import type { Measurement, StartOperation } from './closed-loop.ts';
import { repeat } from './closed-loop.ts';
import { mediansOf, rounded } from './figures.ts';
import { warmUpMs } from './rates.ts';
import { type Ratios, ratiosOf } from './ratios.ts';
import { measureInTurns, measureLoad, type ReportPart, type TurnOptions } from './turns.ts';
import { defaultKeyCount, makeWorkload, uniform, type Workload } from './workload.ts';

/** The available measurements for the eventually consistent store. */
export const EVENTUAL_OPERATIONS = ['write', 'read', 'workload'] as const;
export type EventualOperation = (typeof EVENTUAL_OPERATIONS)[number];

/** The limits on in-flight puts for each workload: one at a time, and the limit that `synod run` uses. */
const WORKLOAD_IN_FLIGHT = [1, 4096];
/**
 * The JIT warm-up before a workload. It keeps `inFlight` puts in flight for `ms`, or until it has done
 * `times` as many puts as the workload.
 */
const WORKLOAD_WARM_UP = { ms: 20_000, times: 10, inFlight: 5 };
const FILL_IN_FLIGHT = 4096;

/** The options of {@link benchEventual}. */
export interface EventualBenchOptions
  extends TurnOptions,
    Pick<BenchOptions, 'inFlight' | 'valueBytes' | 'keys' | 'journal' | 'dataDir' | 'hosts'> {
  /** The number of servers, and also of clients. */
  readonly nodes: number;
  readonly operations: readonly EventualOperation[];
  readonly workloads: readonly Pick<StoreWorkloadOptions, 'topology' | 'commands' | 'valueBytes'>[];
}

/**
 * The median results over all rounds. Write throughput includes replication to all servers. Reads go to the
 * client's own server.
 */
export interface EventualRateRow extends Measurement, Ratios {
  readonly protocol: 'eventual';
  readonly operation: 'write' | 'read';
  readonly valueBytes: number;
  readonly inFlight: number;
  /** Messages between nodes and journal flushes per operation, summed over all nodes. */
  readonly messages: number;
  readonly flushes: number;
}

/**
 * The result of a generated workload on warmed-up servers. Throughput is measured from the first put until
 * the servers have stabilized.
 */
export interface WorkloadRow {
  readonly protocol: 'eventual';
  readonly operation: 'workload';
  readonly topology: StoreWorkloadOptions['topology'];
  readonly commands: number;
  readonly valueBytes: number;
  readonly inFlight: number;
  readonly perSecond: number;
  readonly seconds: number;
  /** The time to stabilize after the last put became durable. */
  readonly stabilizeMs: number;
}

export type EventualBenchRow = EventualRateRow | WorkloadRow;

/** Starts and measures eventually consistent stores. Yields each row as soon as it is ready. */
export async function* benchEventual(options: EventualBenchOptions): AsyncGenerator<EventualBenchRow> {
  const { operations, inFlight, workloads, progress, signal } = options;
  // Validate the workloads before starting any server.
  if (operations.includes('workload')) for (const workload of workloads) commandsOf(workload, options);
  const rates = operations.filter((operation) => operation !== 'workload');
  const runs = operations.includes('workload') ? workloads.length * WORKLOAD_IN_FLIGHT.length : 0;
  const levels = rates.length > 0 ? inFlight.length : 0;
  let finished = 0;
  const report = (what: string, part: number) => {
    signal.throwIfAborted();
    progress(what, (finished + part) / (levels + runs));
  };
  for await (const rows of rateRows(rates, options, report)) {
    finished++;
    yield* rows;
  }
  if (runs === 0) return;
  for await (const row of workloadRows(options, report)) {
    finished++;
    yield row;
  }
}

type ReportProgress = TurnOptions['progress'];

/** One operation with one value size. */
interface EventualTrial extends Pick<EventualRateRow, 'protocol' | 'operation' | 'valueBytes'> {
  readonly start: StartOperation;
}

/** Yields the rows of each number of operations in flight. Their rounds alternate, so their rates are comparable. */
async function* rateRows(
  operations: readonly ('write' | 'read')[],
  options: EventualBenchOptions,
  report: ReportProgress,
): AsyncGenerator<EventualRateRow[]> {
  if (operations.length === 0) return;
  const { nodes, inFlight, keys, journal, dataDir } = options;
  report('starting', 0);
  await using cluster = await creatorOn(options)({
    protocol: 'eventual',
    nodes,
    ...(journal === 'memory' ? { journal } : { dataDir: join(dataDir, 'rates') }),
  });
  const clients = await Promise.all(cluster.nodes.map((node) => cluster.client({ node })));
  const workloads = options.valueBytes.map((bytes, area) =>
    makeWorkload(keys ?? defaultKeyCount(bytes), bytes, area),
  );
  // Every read must find a value.
  for (const workload of operations.includes('read') ? workloads : []) {
    const put = operationOf('write', clients, workload);
    await repeat(workload.keyCount, FILL_IN_FLIGHT, (index) => {
      if (index % FILL_IN_FLIGHT === 0) report('filling the store for reads', 0);
      return put(index);
    });
    await cluster.stabilize();
  }
  const trials = operations.flatMap((operation) =>
    workloads.map(
      (workload): EventualTrial => ({
        protocol: 'eventual',
        operation,
        valueBytes: workload.valueBytes,
        start: operationOf(operation, clients, workload),
      }),
    ),
  );
  for (const level of inFlight)
    yield await measureLevel(cluster, trials, level, { ...options, progress: report });
}

async function measureLevel(
  cluster: Pick<EventualCluster, 'stabilize' | 'tally'>,
  trials: readonly EventualTrial[],
  inFlight: number,
  options: TurnOptions,
): Promise<EventualRateRow[]> {
  const { seconds, signal } = options;
  const subjects = trials.map(({ operation, valueBytes, start }) => {
    // A round lasts until every server has every write.
    const load = { start, inFlight, settle: () => cluster.stabilize() };
    return {
      label: `${operation}, ${valueBytes} bytes, ${inFlight} in flight`,
      warmUp: (report: ReportPart) => measureLoad({ ...load, ms: warmUpMs(seconds) }, signal, report),
      async measure(report: ReportPart) {
        const before = await cluster.tally();
        const round = await measureLoad({ ...load, ms: seconds * 1000 }, signal, report);
        const after = await cluster.tally();
        return {
          ...round,
          messages: after.messages - before.messages,
          flushes: after.flushes - before.flushes,
        };
      },
    };
  });
  const measured = await measureInTurns(subjects, options);
  const series = trials.map((trial, index) => ({
    ...trial,
    rates: measured[index]!.map(({ measurement }) => measurement.perSecond),
  }));
  return trials.map(({ protocol, operation, valueBytes }, index) => {
    const rounds = measured[index]!;
    const totalOf = (what: 'completed' | 'messages' | 'flushes'): number =>
      rounds.reduce((sum, round) => sum + round[what], 0);
    return {
      protocol,
      operation,
      valueBytes,
      inFlight,
      ...mediansOf(rounds.map(({ measurement }) => measurement)),
      messages: rounded(totalOf('messages') / totalOf('completed')),
      flushes: rounded(totalOf('flushes') / totalOf('completed')),
      ...ratiosOf(series[index]!, series),
    };
  });
}

function operationOf(
  operation: 'write' | 'read',
  clients: readonly EventualClient[],
  { keyCount, key, value }: Workload,
): StartOperation {
  const choice = uniform(keyCount);
  const clientOf = (number: number) => clients[number % clients.length]!;
  if (operation === 'read') return (number) => clientOf(number).get(key(choice(number)));
  return (number) => clientOf(number).put(key(choice(number)), value(number));
}

async function* workloadRows(
  options: EventualBenchOptions,
  report: ReportProgress,
): AsyncGenerator<WorkloadRow> {
  for (const [index, workload] of options.workloads.entries()) {
    const commands = [...commandsOf(workload, options)];
    for (const inFlight of WORKLOAD_IN_FLIGHT) {
      const dataDir = join(options.dataDir, `workload-${index}-${inFlight}`);
      const figures = await measureWorkload(commands, inFlight, { ...options, dataDir }, (part) =>
        report(`${workload.topology}, ${workload.commands} commands, ${inFlight} in flight`, part),
      );
      yield { protocol: 'eventual', operation: 'workload', ...workload, inFlight, ...figures };
    }
  }
}

function commandsOf(
  workload: EventualBenchOptions['workloads'][number],
  { nodes }: EventualBenchOptions,
): Iterable<StoreCommand> {
  return storeWorkload({ ...WORKLOAD_DEFAULTS, ...workload, servers: nodes, clients: nodes });
}

async function measureWorkload(
  commands: readonly StoreCommand[],
  inFlightMax: number,
  { dataDir, journal, hosts, signal }: EventualBenchOptions,
  report: (part: number) => void,
): Promise<Pick<WorkloadRow, 'perSecond' | 'seconds' | 'stabilizeMs'>> {
  const fail = (what: string): never => {
    throw new Error(`unexpected output during the workload: ${what}`);
  };
  const environment = {
    dataDir,
    journal,
    hosts,
    signal,
    print: fail,
    warn: (error: Error) => fail(error.message),
  };
  await using run = new EventualRun(environment, { open: openStore, inFlightMax });
  const puts = commands.filter(({ command }) => command === 'put').length;
  let startedMs: number | undefined;
  let durableMs = 0;
  for (const [number, command] of commands.entries()) {
    if (number % 256 === 0) report(number / commands.length);
    if (command.command === 'put' && startedMs === undefined) {
      report(0);
      await warmUp(run, commands, puts * WORKLOAD_WARM_UP.times);
      startedMs = performance.now();
    }
    if (command.command === 'stabilize') {
      await run.writesDone();
      durableMs = performance.now();
    }
    await execute(run, command);
  }
  const endedMs = performance.now();
  const seconds = (endedMs - (startedMs ?? endedMs)) / 1000;
  return {
    perSecond: Math.round(puts / seconds),
    seconds: rounded(seconds),
    stabilizeMs: Math.round(endedMs - durableMs),
  };
}

/**
 * Warms up the servers with round-robin puts to separate keys, then waits until the servers have stabilized.
 */
async function warmUp(run: EventualRun, commands: readonly StoreCommand[], putsMax: number): Promise<void> {
  const clients = commands.flatMap((command) => (command.command === 'joinClient' ? [command.client] : []));
  const endMs = performance.now() + WORKLOAD_WARM_UP.ms;
  for (let put = 0; put < putsMax && performance.now() < endMs;) {
    for (let started = 0; started < WORKLOAD_WARM_UP.inFlight; started++, put++)
      void run.put(clients[put % clients.length]!, `warm-up-${put % 1000}`, 'warm');
    await run.writesDone();
  }
  await run.stabilize();
}

function execute(run: EventualRun, command: StoreCommand): void | Promise<void> {
  switch (command.command) {
    case 'put':
      return run.put(command.client, command.key, command.value);
    case 'joinServer':
      return run.joinServer(command.server);
    case 'killServer':
      return run.faults.crash(command.server);
    case 'joinClient':
      return run.connectClient(command.client, command.server);
    case 'breakConnection':
      return run.breakConnection({ between: 'servers', ...command });
    case 'createConnection':
      return run.createConnection({ between: 'servers', ...command });
    case 'stabilize':
      return run.stabilize();
  }
}
