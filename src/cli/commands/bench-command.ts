import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Command, Option } from 'commander';
import { makeFolder } from '../../../actors/storage/folder/files.ts';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import { looksLikePath, pathOf } from '../../../actors/support/module-files.ts';
import { PROTOCOLS } from '../../cluster/protocols.ts';
import type { Testbed, TestbedOptions } from '../../cluster/testbed/testbed.ts';
import { COORDINATOR_KINDS, type CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { TRANSACTION_NODES_MIN } from '../../cluster/transactions/transaction-options.ts';
import { EXIT_OK, EXIT_UNKNOWN, interruptible, UsageError } from '../../support/exit-status.ts';
import { checkOutput } from '../../support/output-file.ts';
import { BACKLOG_OPERATIONS, benchBacklogs } from '../../tools/bench/actors/backlog.ts';
import {
  COMPARED_WORKLOADS,
  type ComparisonOptions,
  compareActors,
} from '../../tools/bench/actors/comparison.ts';
import { benchGrowth, GROWTH_OPERATIONS } from '../../tools/bench/actors/growth.ts';
import { benchManyActors } from '../../tools/bench/actors/many-actors.ts';
import { benchOverload } from '../../tools/bench/actors/overload.ts';
import { benchPartitions } from '../../tools/bench/actors/partitions.ts';
import {
  benchChurn,
  benchPostgres,
  benchTakeover,
  POSTGRES_OPERATIONS,
} from '../../tools/bench/actors/postgres/postgres-bench.ts';
import { benchSends, RATED_ACTORS } from '../../tools/bench/actors/sends.ts';
import { BENCH_OPERATIONS, BENCH_PEERS, type BenchPeer, bench } from '../../tools/bench/bench.ts';
import { benchEventual, EVENTUAL_OPERATIONS } from '../../tools/bench/eventual-bench.ts';
import {
  APPLICATION_OPERATIONS,
  COORDINATION_OPERATIONS,
  RATED_OPERATIONS,
  STORE_OPERATIONS,
} from '../../tools/bench/operations/operations.ts';
import { hasEtcd } from '../../tools/bench/peers/etcd.ts';
import { drawPlot, PLOT_FILE } from '../../tools/bench/plot.ts';
import type { RateRow } from '../../tools/bench/rates.ts';
import { benchSimulation } from '../../tools/bench/simulation-bench.ts';
import { KEY_COUNT, VALUE_BYTES } from '../../tools/bench/workload.ts';
import {
  choiceOf,
  nameOfChoice,
  SIMULATED_PROTOCOL_NAMES,
  type SimulatedProtocolName,
} from '../../tools/built-in-protocols.ts';
import {
  WORKLOAD_DEFAULTS,
  WORKLOAD_TOPOLOGIES,
  type WorkloadTopology,
} from '../../tools/scenario/eventual/store-workload.ts';
import { NoApplicationsError } from '../../tools/simulation/load-protocol.ts';
import { loadWorkloads, type UserApplications } from '../../tools/simulation/user-applications.ts';
import { resolveProtocol } from '../../tools/simulation/variant.ts';
import { applicationOption } from '../application-option.ts';
import type { ModuleBenchArguments } from '../bench-module.ts';
import { benchFolderOf, benchModule, checkBenchFlags } from '../bench-module.ts';
import { journalOption } from '../input.ts';
import { addressList, withNetworkOptions } from '../network-arguments.ts';
import { duration, integer, nodeCount } from '../option-values.ts';
import { type AnyRow, drawRows, unmeasuredIn } from '../output/bench-tables.ts';
import { ProgressBar } from '../output/progress-bar.ts';
import { writeError, writeOut } from '../output/streams.ts';
import { protocolAmong } from '../protocol-option.ts';
import { nodesOn, testbedIn, withTestbedOptions } from '../testbed-arguments.ts';

const IN_FLIGHT_MAX = 65_536;
const SECONDS_MAX = 3600;
const ROUNDS_MAX = 1000;
const COMMANDS_MAX = 1_000_000;
const ACTORS_MAX = 100_000_000;
const KEYS_MAX = 100_000_000;
const IN_FLIGHT = [1, 16, 64, 256, 1024];
const WORKLOADS_IN_FLIGHT = [1, 256];
const PARTITIONS_IN_FLIGHT = [256];
const SENDS_IN_FLIGHT = [1, 1024];
const CHURN_IN_FLIGHT = [16];
/** The interval at which autovacuum visits a database by default. */
const CHURN_SECONDS = 60;
/** Three times the default timeout of a call. */
const OVERLOAD_SECONDS = 30;
const SECONDS = 5;
/** With this duration, the compared workloads of actors take about a minute. */
const WORKLOAD_SECONDS = 1;
const VALUE_BYTES_MAX = 256 * 1024;

/** Paxos Commit is measured as `2pc` with a replicated coordinator. */
type BenchProtocol = Exclude<SimulatedProtocolName, 'paxos-commit'>;
const LOG_OPERATIONS = [...BENCH_OPERATIONS.filter((name) => name !== 'transaction'), 'simulation'] as const;
const ON_ANY_STORAGE = ['overload', ...BACKLOG_OPERATIONS] as const;
const ACTOR_OPERATIONS = [
  ...COMPARED_WORKLOADS,
  ...GROWTH_OPERATIONS,
  'partitions',
  ...RATED_ACTORS,
  'many',
  ...ON_ANY_STORAGE,
  ...POSTGRES_OPERATIONS,
] as const;
const ALL_OPERATIONS = [...LOG_OPERATIONS, 'transaction', 'workload', ...ACTOR_OPERATIONS] as const;
type AnyOperation = (typeof ALL_OPERATIONS)[number];

interface BenchArguments {
  readonly protocol: readonly SimulatedProtocolName[];
  /** The URL of a variant of the only protocol. */
  readonly variant?: string | undefined;
  readonly user?: UserApplications | undefined;
  readonly coordinator?: readonly CoordinatorKind[];
  readonly nodes?: number;
  readonly hosts?: number;
  readonly testbed?: Testbed | undefined;
  readonly peer?: BenchPeer;
  readonly journal: JournalKind;
  readonly operations?: readonly AnyOperation[];
  readonly topologies: readonly WorkloadTopology[];
  readonly commands: readonly number[];
  readonly valueBytes?: readonly number[];
  readonly inFlight?: readonly number[];
  readonly keys?: number;
  readonly actors: number;
  readonly seconds?: number;
  readonly rounds: number;
  readonly data?: string;
  readonly postgres?: string;
  readonly plot?: string;
  readonly json: boolean;
}

type CommandArguments = Omit<BenchArguments, 'protocol'> &
  TestbedOptions &
  Omit<ModuleBenchArguments, 'seconds'> & {
    readonly protocol: ReturnType<typeof protocolsOrModule>;
    readonly application?: string;
  };

/** These operations are measured only if `--operations` names them. */
const OPTIONAL_OPERATIONS: readonly AnyOperation[] = [
  'ycsb-a',
  'ycsb-b',
  ...COORDINATION_OPERATIONS,
  ...APPLICATION_OPERATIONS,
  'transaction',
  'failover',
  'restart',
  'simulation',
  ...GROWTH_OPERATIONS,
  'partitions',
  'many',
  ...ON_ANY_STORAGE,
  ...POSTGRES_OPERATIONS,
];
const OPERATIONS: Readonly<Record<BenchProtocol, readonly AnyOperation[]>> = {
  paxos: LOG_OPERATIONS,
  raft: LOG_OPERATIONS,
  // No failover, because only node 0 can be the leader.
  '2pc': [...STORE_OPERATIONS, 'transaction', 'restart'],
  eventual: EVENTUAL_OPERATIONS,
  actors: ACTOR_OPERATIONS,
};

/** `synod bench`: measures the performance of a cluster, on this machine or on a testbed. */
export function benchCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('bench')
    .description(
      'Measure durable writes and reads in a closed loop, and their cost in messages and journal flushes. --operations adds ' +
        'compare-and-set, scans, locks, watches, transactions and the calls of an application, in alternating rounds. ' +
        'Also measures `synod generate` workloads for the eventual store, and durable and replicated actors beside XState + SQLite. ' +
        'For your own protocol, measures its workload and checks the recorded history.',
    )
    .option(
      '--protocol <list>',
      `protocols to measure: ${SIMULATED_PROTOCOL_NAMES.join(', ')}; or one module that exports a \`protocol\``,
      protocolsOrModule,
      ['paxos'] as const,
    )
    .addOption(
      applicationOption(
        `measure ${APPLICATION_OPERATIONS.join(' and ')} with the samples of this module, which exports a result of defineWorkload (default: a built-in sample application)`,
      ),
    )
    .option(
      '--coordinator <list>',
      `2pc coordinators to measure: ${COORDINATOR_KINDS.join(', ')} (default: single)`,
      listOf('--coordinator', COORDINATOR_KINDS),
    )
    .option(
      '--nodes <number>',
      'number of nodes, or of threads for actors (default: 3; 2pc and paxos-commit: 4; eventual: 5; actors: 1)',
      nodeCount('--nodes'),
    )
    .option('--hosts <number>', 'like --nodes, but run each node in its own process', nodeCount('--hosts'))
    .addOption(
      new Option(
        '--peer <system>',
        'also measure this system, in alternating rounds; must be on the PATH',
      ).choices(BENCH_PEERS),
    )
    .addOption(journalOption())
    .option(
      '--operations <list>',
      `operations to measure: ${ALL_OPERATIONS.join(', ')} (default: all except ${OPTIONAL_OPERATIONS.join(', ')}; --on adds failover)`,
      listOf('--operations', ALL_OPERATIONS),
    )
    .option(
      '--in-flight <list>',
      `numbers of concurrent operations, or of competitors for the lock (default: ${IN_FLIGHT.join(',')}; actors: ${WORKLOADS_IN_FLIGHT.join(',')}; a module: its clients)`,
      numberList('--in-flight', IN_FLIGHT_MAX),
    )
    .option(
      '--keys <number>',
      `number of 16-byte keys for each value size (default: ${KEY_COUNT}, or fewer if their values would exceed 100 MB)`,
      integer('--keys', 1, KEYS_MAX),
    )
    .option(
      '--actors <number>',
      'number of actors for the "many" and "takeover" operations, and at most for "backlog" and "recovery"',
      integer('--actors', 1, ACTORS_MAX),
      1_000_000,
    )
    .option(
      '--seconds <number>',
      `duration of each round (default: ${SECONDS}; actor workloads: ${WORKLOAD_SECONDS})`,
      integer('--seconds', 1, SECONDS_MAX),
    )
    .option(
      '--rounds <number>',
      'number of rounds; the median is reported',
      integer('--rounds', 1, ROUNDS_MAX),
      3,
    )
    .option(
      '--topologies <list>',
      `workload topologies: ${WORKLOAD_TOPOLOGIES.join(', ')}`,
      listOf('--topologies', WORKLOAD_TOPOLOGIES),
      WORKLOAD_TOPOLOGIES,
    )
    .option('--commands <list>', 'numbers of commands per workload', numberList('--commands', COMMANDS_MAX), [
      WORKLOAD_DEFAULTS.commands,
    ])
    .option(
      '--value-bytes <list>',
      `value sizes; each operation that has a value is measured with each size (default: ${VALUE_BYTES})`,
      (text) => [...new Set(numberList('--value-bytes', VALUE_BYTES_MAX)(text))],
    )
    .option('--data <folder>', 'measure on the disk that holds this folder (default: the temporary folder)')
    .option(
      '--postgres <url>',
      `the database for ${POSTGRES_OPERATIONS.join(', ')}, and optionally ${ON_ANY_STORAGE.join(', ')}; they create and drop schemas`,
    )
    .option('--plot <file>', 'plot throughput and latency to this SVG file')
    .option('--json', 'print one JSON line per result row', false)
    .option(
      '--connect <addresses>',
      'with a module: measure running nodes, and change their data',
      addressList,
    )
    .option(
      '--faults <file>',
      'with a module: run this script of sleep, crash, restart, fail, disconnect and connect during the load',
    )
    .addOption(
      new Option(
        '--time-limit <time>',
        'with a module: report unknown if the check of the history takes longer',
      )
        .argParser(duration('--time-limit'))
        .default(60_000, '1m'),
    );
  return withNetworkOptions(withTestbedOptions(command)).action(
    async ({ protocol: reference, application, ...options }: CommandArguments) => {
      const named = typeof reference === 'string' ? await resolveProtocol(reference) : undefined;
      const protocol = named?.variant === undefined ? reference : [named.protocol as SimulatedProtocolName];
      const given = command.options.filter(
        (option) => command.getOptionValueSource(option.attributeName()) === 'cli',
      );
      checkBenchFlags(
        given.map((option) => `--${option.name()}`),
        typeof protocol === 'string',
      );
      checkPlacement(options);
      if (options.plot !== undefined) checkPlot(options.plot);
      const hosts = options.on === undefined ? undefined : testbedIn(options);
      const testbed = hosts && { ...hosts, disk: options.data && resolve(options.data) };
      if (typeof protocol === 'string')
        setExitStatus(await benchModule(protocol, { seconds: SECONDS, ...options, testbed }));
      else {
        const isSized = named?.nodes === undefined || (options.nodes ?? options.hosts) !== undefined;
        const plan = {
          ...options,
          ...(!isSized && { nodes: named.nodes }),
          protocol,
          variant: named?.variant,
          testbed,
        };
        const complete = await withApplication(plan, application);
        setExitStatus(await interruptible((signal) => runBench(complete, signal)));
      }
    },
  );
}

/** Loads the module of `--application`, whose calls are then the default operations. */
async function withApplication(options: BenchArguments, module: string | undefined): Promise<BenchArguments> {
  if ((options.variant ?? module) !== undefined && options.operations?.includes('simulation'))
    throw new UsageError(
      '--operations simulation measures only the built-in protocols. `synod simulate` prints the rate of others',
    );
  if (module === undefined) return options;
  const requested = among(options.operations ?? APPLICATION_OPERATIONS, APPLICATION_OPERATIONS);
  if (options.valueBytes !== undefined && requested.length > 0)
    throw new UsageError(
      '--value-bytes does not apply to --application, whose samples contain their own values',
    );
  const other = options.protocol.find((name) => !Object.hasOwn(PROTOCOLS, name));
  if (other !== undefined) throw new NoApplicationsError(other);
  if (options.peer !== undefined)
    throw new UsageError('--peer cannot be combined with --application, which only Synod runs');
  const user = await loadWorkloads(module);
  const hasQueries = user.workloads.some(({ queries }) => queries.length > 0);
  if (!hasQueries && options.operations?.includes('query'))
    throw new UsageError('--operations query requires a workload with `queries`');
  return { operations: hasQueries ? APPLICATION_OPERATIONS : ['execute'], ...options, user };
}

/** Returns built-in names, or the URL of a module. */
function protocolsOrModule(text: string): readonly SimulatedProtocolName[] | string {
  return looksLikePath(text)
    ? protocolAmong(SIMULATED_PROTOCOL_NAMES, text)
    : listOf('--protocol', SIMULATED_PROTOCOL_NAMES)(text);
}

function checkPlot(path: string): void {
  if (!existsSync(dirname(path)))
    throw new UsageError(
      `--plot: the folder ${dirname(path)} does not exist. Create it, or choose another path`,
    );
  checkOutput('--plot', path, PLOT_FILE);
}

const HOSTS_USAGE =
  '--hosts requires --journal lmdb, and cannot be combined with --nodes or --protocol actors';

function checkPlacement({ journal, data, nodes, hosts }: Omit<BenchArguments, 'protocol'>): void {
  if (journal === 'memory' && data !== undefined)
    throw new UsageError('--data requires --journal lmdb. In-memory journals use no disk');
  if (hosts !== undefined && (nodes !== undefined || journal === 'memory')) throw new UsageError(HOSTS_USAGE);
}

async function runBench(options: BenchArguments, signal: AbortSignal): Promise<number> {
  const { journal } = options;
  const transactional = options.protocol.find((name) => name === '2pc' || name === 'paxos-commit');
  if (transactional !== undefined && (options.nodes ?? TRANSACTION_NODES_MIN) < TRANSACTION_NODES_MIN)
    throw new UsageError(
      `--protocol ${transactional} requires --nodes 2 or more: a leader and its followers`,
    );
  if (!options.protocol.includes('2pc') && options.coordinator !== undefined)
    throw new UsageError('--coordinator requires --protocol 2pc');
  const needsDatabase = POSTGRES_OPERATIONS.some((name) => options.operations?.includes(name));
  if (
    options.postgres === undefined
      ? needsDatabase
      : !needsDatabase && !ON_ANY_STORAGE.some((name) => options.operations?.includes(name))
  )
    throw new UsageError(`--postgres and --operations ${POSTGRES_OPERATIONS.join(', ')} require each other`);
  checkPeer(options);
  checkTestbed(options);
  checkValueBytes(options);
  const systems = options.protocol.flatMap((name): MeasuredKind[] => {
    if (name === 'actors') return [{ protocol: name }];
    const coordinators = name === '2pc' ? options.coordinator : undefined;
    return coordinators?.map((coordinator) => choiceOf(name, coordinator)) ?? [choiceOf(name)];
  });
  for (const { protocol } of systems) operationsOf(protocol, options.operations);
  if (journal === 'memory' && options.operations?.includes('restart') === true)
    throw new UsageError(
      '--operations restart requires --journal lmdb. In-memory journals do not survive a restart',
    );
  await using folder = await benchFolderOf(options);
  using bar = new ProgressBar();
  const rows: AnyRow[] = [];
  const notes =
    options.variant === undefined ? [] : [`the nodes have followed the rules of ${pathOf(options.variant)}`];
  const note = (line: string) => void notes.push(line);
  for (const [index, system] of systems.entries()) {
    const progress = (what: string, done: number) =>
      bar.update((index + done) / systems.length, `${nameOfChoice(system)}: ${what}`);
    const dataDir = join(folder?.path ?? '', String(index));
    if (folder !== undefined) makeFolder(dataDir);
    for await (const row of rowsOf(system, options, { dataDir, signal, progress, note })) {
      if (options.json) writeOut(`${JSON.stringify(row)}\n`);
      rows.push(row);
    }
  }
  bar[Symbol.dispose]();
  if (!options.json) writeOut(drawRows(rows));
  for (const line of notes) writeError(`${line}\n`);
  if (options.plot !== undefined) writeFileSync(options.plot, drawPlot(rows.filter(isRate)));
  return statusOf(rows);
}

function statusOf(rows: readonly AnyRow[]): number {
  const unmeasured = rows.length === 0 ? ['nothing was measured. Lower --in-flight'] : unmeasuredIn(rows);
  for (const line of unmeasured) writeError(`synod: undecided: ${line}\n`);
  return unmeasured.length === 0 ? EXIT_OK : EXIT_UNKNOWN;
}

/**
 * @throws UsageError if `--hosts` or `--peer` conflicts with the other options, or if etcd is not installed.
 */
function checkPeer({ protocol, hosts, peer, journal, operations }: BenchArguments): void {
  const isLog = protocol.every((name) => name !== 'eventual' && name !== 'actors');
  if (hosts !== undefined && protocol.includes('actors')) throw new UsageError(HOSTS_USAGE);
  if (peer === undefined) return;
  if (!isLog) throw new UsageError('--peer requires --protocol paxos, raft, 2pc or paxos-commit');
  if (journal === 'memory')
    throw new UsageError('--peer requires --journal lmdb, because etcd always flushes to disk');
  const compared = [...STORE_OPERATIONS, ...COORDINATION_OPERATIONS];
  if (operations !== undefined && among(operations, compared).length === 0)
    throw new UsageError(`--peer requires one of the --operations ${compared.join(', ')}`);
  if (!hasEtcd())
    throw new UsageError('--peer etcd: `etcd` was not found on the PATH. On Debian, install etcd-server');
}

/** @throws UsageError if `--on` is combined with a measurement that needs this machine. */
function checkTestbed({ testbed, protocol, peer, operations = [] }: BenchArguments): void {
  if (testbed === undefined) return;
  if (protocol.includes('actors')) throw new UsageError('--on cannot be combined with --protocol actors');
  if (peer !== undefined)
    throw new UsageError(
      '--peer cannot be combined with --on, because the peer would run on this machine. Use --hosts',
    );
  const local = operations.find((name) => name === 'restart' || name === 'simulation');
  if (local !== undefined)
    throw new UsageError(`--operations ${local} is measured only on this machine. Omit it, or omit --on`);
}

/** @throws UsageError if `--value-bytes` is combined with a measurement that would ignore it. */
function checkValueBytes({ valueBytes, protocol, operations }: BenchArguments): void {
  if (valueBytes === undefined) return;
  if (protocol.includes('actors'))
    throw new UsageError(
      '--value-bytes does not apply to --protocol actors, whose workloads have fixed sizes',
    );
  if (operations?.includes('simulation'))
    throw new UsageError('--value-bytes does not apply to --operations simulation. Measure that separately');
  if (operations?.every((name) => name === 'lock'))
    throw new UsageError('--value-bytes does not apply to --operations lock, which has no value');
}

function isRate(row: AnyRow): row is RateRow {
  return RATED_OPERATIONS.some((operation) => operation === row.operation) && row.protocol !== 'eventual';
}

/** A system to measure. */
interface MeasuredKind {
  readonly protocol: BenchProtocol;
  /** Set only for 2pc. */
  readonly coordinator?: CoordinatorKind;
}

type Dependencies = Pick<ComparisonOptions, 'dataDir' | 'signal' | 'progress' | 'note'>;

/** The arguments and dependencies that the benchmarks of every protocol share. */
type SharedOptions = Omit<BenchArguments, 'hosts' | 'nodes' | 'coordinator'> &
  Dependencies & { readonly hosts: Testbed | boolean };

async function* rowsOf(
  { protocol, ...kind }: MeasuredKind,
  { hosts, nodes = hosts, coordinator: _, ...options }: BenchArguments,
  dependencies: Dependencies,
): AsyncGenerator<AnyRow> {
  const requested = operationsOf(protocol, options.operations);
  const { testbed } = options;
  const shared = { ...options, ...dependencies, hosts: testbed ?? hosts !== undefined };
  if (protocol === 'actors') {
    yield* actorRows(requested, shared, nodes ?? 1);
  } else if (protocol === 'eventual') {
    yield* eventualRows(requested, shared, nodes ?? nodesOn(testbed, WORKLOAD_DEFAULTS.servers));
  } else {
    const plan = {
      ...planOf(shared, IN_FLIGHT),
      ...kind,
      valueBytes: options.valueBytes ?? [VALUE_BYTES],
      nodes: nodes ?? nodesOn(testbed, protocol === '2pc' ? 4 : 3),
    };
    const operations = among(requested, BENCH_OPERATIONS);
    const canFailOver = protocol !== '2pc' && plan.nodes >= 3;
    if (testbed !== undefined && options.operations === undefined && canFailOver) operations.push('failover');
    if (operations.length > 0) yield* bench({ ...plan, protocol, operations });
    if (protocol !== '2pc' && requested.includes('simulation')) yield* benchSimulation(protocol, plan);
  }
}

async function* actorRows(
  requested: readonly AnyOperation[],
  options: SharedOptions,
  threads: number,
): AsyncGenerator<AnyRow> {
  const plan = (inFlight: readonly number[], seconds?: number) => ({
    ...planOf(options, inFlight, seconds),
    threads,
  });
  const compared = among(requested, COMPARED_WORKLOADS);
  const rated = among(requested, RATED_ACTORS);
  // This comes first, because memory that an earlier benchmark has freed would hide that of `footprint`.
  yield* benchGrowth(among(requested, GROWTH_OPERATIONS), plan([]));
  if (compared.length > 0)
    yield* compareActors({ ...plan(WORKLOADS_IN_FLIGHT, WORKLOAD_SECONDS), operations: compared });
  if (requested.includes('partitions')) yield* benchPartitions(plan(PARTITIONS_IN_FLIGHT));
  if (rated.length > 0) yield* benchSends(rated, plan(SENDS_IN_FLIGHT));
  if (requested.includes('many')) yield* benchManyActors({ ...options, threads });
  if (requested.includes('overload')) yield* benchOverload(plan([], OVERLOAD_SECONDS));
  for (const operation of among(requested, BACKLOG_OPERATIONS)) yield* benchBacklogs(operation, plan([]));
  const postgres = options.postgres!;
  if (requested.includes('postgres')) yield* benchPostgres({ ...plan(WORKLOADS_IN_FLIGHT), postgres });
  if (requested.includes('takeover')) yield* benchTakeover({ ...plan([]), postgres });
  if (requested.includes('churn')) yield* benchChurn({ ...plan(CHURN_IN_FLIGHT, CHURN_SECONDS), postgres });
}

function eventualRows(
  requested: readonly AnyOperation[],
  options: SharedOptions,
  nodes: number,
): AsyncIterable<AnyRow> {
  const workloads = options.topologies.flatMap((topology) =>
    options.commands.flatMap((commands) =>
      (options.valueBytes ?? [WORKLOAD_DEFAULTS.valueBytes]).map((valueBytes) => ({
        topology,
        commands,
        valueBytes,
      })),
    ),
  );
  const operations = among(requested, EVENTUAL_OPERATIONS);
  const { valueBytes = [VALUE_BYTES] } = options;
  return benchEventual({ ...planOf(options, IN_FLIGHT), nodes, valueBytes, operations, workloads });
}

/** Adds the defaults of a benchmark to the arguments, which take precedence. */
function planOf(options: SharedOptions, inFlight: readonly number[], seconds = SECONDS) {
  return { inFlight, seconds, ...options };
}

/** Returns the requested operations that are among `names`, in the requested order. */
function among<Name extends AnyOperation>(
  requested: readonly AnyOperation[],
  names: readonly Name[],
): Name[] {
  return requested.filter((operation): operation is Name => names.some((name) => name === operation));
}

/**
 * Returns the operations to measure for a protocol.
 * @throws UsageError if the protocol does not support a requested operation.
 */
function operationsOf(
  protocol: BenchProtocol,
  requested: BenchArguments['operations'],
): readonly AnyOperation[] {
  const known = OPERATIONS[protocol];
  const unknown = requested?.find((operation) => !known.includes(operation));
  if (unknown !== undefined)
    throw new UsageError(
      `--operations: ${protocol} does not support ${unknown}. Use one of ${known.join(', ')}`,
    );
  // A repeated operation would use the same keys twice.
  if (requested !== undefined) return [...new Set(requested)];
  return known.filter((operation) => !OPTIONAL_OPERATIONS.includes(operation));
}

function listOf<Name extends string>(
  option: string,
  names: readonly Name[],
): (text: string) => readonly Name[] {
  return (text) =>
    text.split(',').map((given) => {
      const name = names.find((known) => known === given.trim());
      if (name === undefined) throw new UsageError(`${option}: "${given}" is not one of ${names.join(', ')}`);
      return name;
    });
}

function numberList(option: string, max: number): (text: string) => readonly number[] {
  return (text) => text.split(',').map(integer(option, 1, max));
}
