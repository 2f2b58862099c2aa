import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { realClock } from '../../actors/platform/real-time.ts';
import { makeFolder } from '../../actors/storage/folder/files.ts';
import type { JournalKind } from '../../actors/storage/memory.ts';
import { startProgramOn } from '../cluster/create-on-hosts.ts';
import type { Members } from '../cluster/network/network-options.ts';
import { connectProgram } from '../cluster/programs/connect-program.ts';
import type { ProgramCluster } from '../cluster/programs/program-cluster.ts';
import type { Testbed } from '../cluster/testbed/testbed.ts';
import { EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN, interruptible, UsageError } from '../support/exit-status.ts';
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.ts';
import { drawPlot } from '../tools/bench/plot.ts';
import { FaultScript } from '../tools/bench/programs/fault-script.ts';
import type { ProgramResults } from '../tools/bench/programs/program-bench.ts';
import { ProgramBench } from '../tools/bench/programs/program-bench.ts';
import type { History } from '../tools/checks/history.ts';
import { type ConsistencyModel, checkerOf, nameOfModel } from '../tools/checks/models.ts';
import { clusterOptionsIn } from '../tools/scenario/open-cluster.ts';
import { rejectOnAbort } from '../tools/scenario/run-script.ts';
import { CLIENTS_DEFAULT } from '../tools/simulation/experiment-defaults.ts';
import type { ProtocolDefinition } from '../tools/simulation/user-protocol/definition.ts';
import {
  defaultSizeOf,
  loadDefinedProtocol,
  programOf,
} from '../tools/simulation/user-protocol/load-protocol.ts';
import { BadProtocolError, blamingWorkload } from '../tools/simulation/user-protocol/mistakes.ts';
import { nameOfInput, readInput } from './input.ts';
import type { NetworkArguments } from './network-arguments.ts';
import { networkOptionsOf } from './network-arguments.ts';
import { drawFaults, drawRates } from './output/bench-tables.ts';
import { drawFindings, findingsReport, STATUS_BY_VERDICT } from './output/findings-report.ts';
import { ProgressBar } from './output/progress-bar.ts';
import { messageWithCode } from './output/service-log.ts';
import { writeError, writeOut } from './output/streams.ts';
import { nodesOn } from './testbed-arguments.ts';

export interface ModuleBenchArguments extends NetworkArguments {
  readonly connect?: Members | readonly string[];
  readonly nodes?: number;
  readonly hosts?: number;
  readonly testbed?: Testbed | undefined;
  readonly faults?: string;
  readonly journal: JournalKind;
  readonly data?: string;
  readonly inFlight?: readonly number[];
  readonly seconds: number;
  readonly rounds: number;
  readonly timeLimit: number;
  readonly plot?: string;
  readonly json: boolean;
}

const TLS_FLAGS = ['--tls', '--insecure'];
const NETWORK_FLAGS = ['--cluster', '--nats', '--nats-credentials'];
const PLACEMENT_FLAGS = ['--nodes', '--hosts', '--on', '--via', '--journal', '--data'];
const MODULE_FLAGS = ['--connect', '--faults', '--time-limit', ...NETWORK_FLAGS];
const COMMON_FLAGS = [
  '--protocol',
  '--in-flight',
  '--seconds',
  '--rounds',
  '--plot',
  '--json',
  ...PLACEMENT_FLAGS,
  ...TLS_FLAGS,
];

/** @throws UsageError if one of the given flags would have no effect. */
export function checkBenchFlags(given: readonly string[], isModule: boolean): void {
  const reject = (flags: readonly string[], reason: string): void => {
    const flag = given.find((name) => flags.includes(name));
    if (flag !== undefined) throw new UsageError(`${flag} ${reason}`);
  };
  if (!given.includes('--on')) {
    reject(['--via'], 'requires --on, which lists the hosts');
    if (!given.includes('--connect')) reject(TLS_FLAGS, 'requires --connect or --on');
  }
  if (!isModule) {
    reject(MODULE_FLAGS, 'requires a module as --protocol');
    return;
  }
  const others = given.filter((flag) => !COMMON_FLAGS.includes(flag) && !MODULE_FLAGS.includes(flag));
  reject(others, 'applies only to the built-in protocols. A module has its own workload');
  if (given.includes('--connect'))
    reject([...PLACEMENT_FLAGS, '--faults'], 'cannot be combined with --connect, which uses running nodes');
  else reject(NETWORK_FLAGS, 'requires --connect');
}

/** Creates a temporary folder on the disk to measure. On a testbed, each watchdog does that instead. */
export async function benchFolderOf({
  data,
  testbed,
}: Pick<ModuleBenchArguments, 'data' | 'testbed'>): Promise<TemporaryFolder | undefined> {
  if (testbed !== undefined) return undefined;
  const disk = resolve(data ?? tmpdir());
  makeFolder(disk);
  return temporaryFolder(disk);
}

/** `synod bench` for a user's protocol: measures its workload, and then checks the history. Returns the exit status. */
export async function benchModule(url: string, options: ModuleBenchArguments): Promise<number> {
  const { definition } = await loadDefinedProtocol(url);
  let results: ProgramResults | undefined;
  const status = await interruptible(async (signal) => {
    results = await measure(definition, options, signal);
    return EXIT_OK;
  });
  if (status !== EXIT_OK || results === undefined) return status;
  const { completed, rows, faultRows, notes, history } = results;
  writeOut(
    options.json
      ? [...rows, ...faultRows].map((row) => `${JSON.stringify(row)}\n`).join('')
      : drawRates(rows) + drawFaults(faultRows),
  );
  for (const line of notes) note(line);
  const { model } = definition;
  const isUnused = completed === 0 && history.operations.length === 0;
  // The check blocks the thread, so Ctrl-C stops it only while no handler is installed.
  const verdictStatus = model === undefined || isUnused ? EXIT_OK : check(history, model, options);
  if (options.plot !== undefined) writeFileSync(options.plot, drawPlot(rows));
  if (completed > 0 || verdictStatus === EXIT_FAILED) return verdictStatus;
  note(
    'undecided: no operation has completed, so the run shows nothing about the protocol. Check it with `synod simulate`, or increase --seconds',
  );
  return EXIT_UNKNOWN;
}

async function measure(
  definition: ProtocolDefinition,
  options: ModuleBenchArguments,
  signal: AbortSignal,
): Promise<ProgramResults> {
  const { clients = CLIENTS_DEFAULT } = definition;
  const { inFlight = [clients], seconds, rounds } = options;
  const nodes = options.nodes ?? options.hosts ?? nodesOn(options.testbed, defaultSizeOf(definition));
  const faults =
    options.faults === undefined
      ? undefined
      : new FaultScript(nameOfInput(options.faults), await readInput(options.faults), nodes);
  await using folder = await benchFolderOf(options);
  await using cluster = await openCluster(definition, { ...options, nodes }, folder?.path, signal);
  note(`measuring ${definition.name} on ${cluster.nodes.length} nodes`);
  using bar = new ProgressBar();
  const progress = (activity: string, done: number): void => bar.update(done, activity);
  return await new ProgramBench(definition, cluster, {
    inFlight,
    seconds,
    rounds,
    faults,
    signal,
    progress,
  }).run();
}

async function openCluster(
  definition: ProtocolDefinition,
  options: ModuleBenchArguments & { readonly nodes: number },
  dataDir: string | undefined,
  signal: AbortSignal,
): Promise<ProgramCluster> {
  const { connect: members, hosts, testbed, nodes, journal } = options;
  const warn = (error: Error): void => note(messageWithCode(error));
  if (members === undefined) {
    const placement = clusterOptionsIn({ dataDir, journal, warn });
    return startProgramOn(
      { hosts: testbed ?? hosts !== undefined, signal },
      { ...programOf(definition), nodes, ...placement },
    );
  }
  using aborted = rejectOnAbort(signal);
  const connecting = connectProgram({
    ...networkOptionsOf(options),
    name: definition.name,
    members,
    onNodeEnded: (_node, error) => error && warn(error),
    onWarning: warn,
  });
  return await Promise.race([connecting, aborted.promise]);
}

function check(
  history: History,
  model: ConsistencyModel,
  { connect, timeLimit, json }: ModuleBenchArguments,
): number {
  const { length } = history.operations;
  if (length === 0)
    throw new BadProtocolError(
      'the protocol has a model, but its workload has recorded no call. Use `invoke`',
    );
  const checker = checkerOf(model);
  note(`checking ${length} operations for ${checker.property}`);
  const limits = { clock: realClock, timeLimitMs: timeLimit };
  const findings = blamingWorkload(() =>
    connect === undefined ? checker.check(history, limits) : checker.checkContinued(history, limits),
  );
  const name = nameOfModel(model);
  writeOut(json ? `${JSON.stringify(findingsReport(history, name, findings))}\n` : drawFindings(findings));
  if (findings.verdict === 'violated' && connect !== undefined)
    note(
      'this assumes that no other client was writing, and that no unfinished write of an earlier run took effect during this one',
    );
  return STATUS_BY_VERDICT[findings.verdict];
}

function note(line: string): void {
  writeError(`synod: ${line}\n`);
}
