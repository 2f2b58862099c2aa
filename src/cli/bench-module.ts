import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { realClock } from '../../actors/platform/real-time.ts';
import { makeFolder } from '../../actors/storage/folder/files.ts';
import type { JournalKind } from '../../actors/storage/memory.ts';
import { startProgramLocally } from '../cluster/create-on-hosts.ts';
import type { Members } from '../cluster/network/network-options.ts';
import { connectProgram } from '../cluster/programs/connect-program.ts';
import type { ProgramCluster } from '../cluster/programs/program-cluster.ts';
import { EXIT_OK, interruptible, UsageError } from '../support/exit-status.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { drawPlot } from '../tools/bench/plot.ts';
import type { ProgramResults } from '../tools/bench/programs/program-bench.ts';
import { ProgramBench } from '../tools/bench/programs/program-bench.ts';
import type { History } from '../tools/checks/history.ts';
import {
  checkContinuedHistory,
  checkLinearizability,
} from '../tools/checks/linearizability/linearizability.ts';
import type { SequentialModel } from '../tools/checks/linearizability/sequential-models.ts';
import { clusterOptionsIn } from '../tools/scenario/open-cluster.ts';
import { rejectOnAbort } from '../tools/scenario/run-script.ts';
import type { ProtocolDefinition } from '../tools/simulation/own-protocol/definition.ts';
import {
  defaultSizeOf,
  loadDefinedProtocol,
  programOf,
} from '../tools/simulation/own-protocol/load-protocol.ts';
import { BadProtocolError } from '../tools/simulation/own-protocol/mistakes.ts';
import { CLIENTS_DEFAULT } from '../tools/simulation/protocols/experiment-defaults.ts';
import type { NetworkArguments } from './network-arguments.ts';
import { networkOptionsOf } from './network-arguments.ts';
import { drawRates } from './output/bench-tables.ts';
import { drawFindings, findingsReport, STATUS_BY_VERDICT } from './output/findings-report.ts';
import { ProgressBar } from './output/progress-bar.ts';
import { messageWithCode } from './output/service-log.ts';
import { writeError, writeOut } from './output/streams.ts';

export interface ModuleBenchArguments extends NetworkArguments {
  readonly connect?: Members | readonly string[];
  readonly nodes?: number;
  readonly hosts?: number;
  readonly journal: JournalKind;
  readonly data?: string;
  readonly inFlight?: readonly number[];
  readonly seconds: number;
  readonly rounds: number;
  readonly timeLimit: number;
  readonly plot?: string;
  readonly json: boolean;
}

const NETWORK_FLAGS = ['--cluster', '--tls', '--insecure', '--nats', '--nats-credentials'];
const LOCAL_FLAGS = ['--nodes', '--hosts', '--journal', '--data'];
const MODULE_FLAGS = ['--connect', '--time-limit', ...NETWORK_FLAGS];
const COMMON_FLAGS = [
  '--protocol',
  '--in-flight',
  '--seconds',
  '--rounds',
  '--plot',
  '--json',
  ...LOCAL_FLAGS,
];

/** @throws UsageError if one of the given flags would have no effect. */
export function checkBenchFlags(given: readonly string[], isModule: boolean): void {
  const reject = (flags: readonly string[], reason: string): void => {
    const flag = given.find((name) => flags.includes(name));
    if (flag !== undefined) throw new UsageError(`${flag} ${reason}`);
  };
  if (!isModule) {
    reject(MODULE_FLAGS, 'requires a module as --protocol');
    return;
  }
  const others = given.filter((flag) => !COMMON_FLAGS.includes(flag) && !MODULE_FLAGS.includes(flag));
  reject(others, 'applies only to the built-in protocols. A module has its own workload');
  if (given.includes('--connect'))
    reject(LOCAL_FLAGS, 'cannot be combined with --connect, which uses running nodes');
  else reject(NETWORK_FLAGS, 'requires --connect');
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
  const { rows, notes, history } = results;
  writeOut(options.json ? rows.map((row) => `${JSON.stringify(row)}\n`).join('') : drawRates(rows));
  for (const line of notes) note(line);
  // The check blocks the thread, so Ctrl-C stops it only while no handler is installed.
  const verdictStatus = definition.model === undefined ? EXIT_OK : check(history, definition.model, options);
  if (options.plot !== undefined) writeFileSync(options.plot, drawPlot(rows));
  return verdictStatus;
}

async function measure(
  definition: ProtocolDefinition,
  options: ModuleBenchArguments,
  signal: AbortSignal,
): Promise<ProgramResults> {
  const { clients = CLIENTS_DEFAULT } = definition;
  const { inFlight = [clients], seconds, rounds } = options;
  const disk = resolve(options.data ?? tmpdir());
  makeFolder(disk);
  await using folder = await temporaryFolder(disk);
  await using cluster = await openCluster(definition, options, folder.path, signal);
  note(`measuring ${definition.name} on ${cluster.nodes.length} nodes`);
  using bar = new ProgressBar();
  const progress = (activity: string, done: number): void => bar.update(done, activity);
  return await new ProgramBench(definition, cluster, { inFlight, seconds, rounds, signal, progress }).run();
}

async function openCluster(
  definition: ProtocolDefinition,
  options: ModuleBenchArguments,
  dataDir: string,
  signal: AbortSignal,
): Promise<ProgramCluster> {
  const { connect: members, hosts, nodes = hosts ?? defaultSizeOf(definition), journal } = options;
  const warn = (error: Error): void => note(messageWithCode(error));
  if (members === undefined) {
    const placement = clusterOptionsIn({ dataDir, journal, warn });
    return startProgramLocally({ ...programOf(definition), nodes, ...placement }, hosts !== undefined);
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
  model: SequentialModel,
  { connect, timeLimit, json }: ModuleBenchArguments,
): number {
  const { length } = history.operations;
  if (length === 0)
    throw new BadProtocolError(
      'the protocol has a model, but its workload has recorded no call. Use `invoke`',
    );
  note(`checking that ${length} operations are linearizable`);
  const checkHistory = connect === undefined ? checkLinearizability : checkContinuedHistory;
  const findings = checkHistory(history, model, { clock: realClock, timeLimitMs: timeLimit });
  writeOut(json ? `${JSON.stringify(findingsReport(history, model, findings))}\n` : drawFindings(findings));
  if (findings.verdict === 'violated' && connect !== undefined)
    note(
      'this assumes that no other client was writing, and that no unfinished write of an earlier run took effect during this one',
    );
  return STATUS_BY_VERDICT[findings.verdict];
}

function note(line: string): void {
  writeError(`synod: ${line}\n`);
}
