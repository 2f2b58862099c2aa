import { Command } from 'commander';
import { checkOption } from '../../../actors/support/options.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN, interruptible, UsageError } from '../../support/exit-status.ts';
import { checkOutput } from '../../support/output-file.ts';
import { CLUSTER_PROTOCOL_NAMES, SIMULATED_PROTOCOL_NAMES } from '../../tools/built-in-protocols.ts';
import type { Session } from '../../tools/inspector/sessions/session.ts';
import { simulatedClusterSession } from '../../tools/inspector/sessions/simulated-cluster-session.ts';
import { simulatedProgramSession } from '../../tools/inspector/sessions/simulated-program-session.ts';
import { pagePrompt } from '../../tools/shell/page-prompt.ts';
import { faultThatExcludes } from '../../tools/simulation/draw.ts';
import { FAULT_NAMES, type FaultName, type Strengths } from '../../tools/simulation/faults/index.ts';
import { NoApplicationsError } from '../../tools/simulation/load-protocol.ts';
import { type RecordOptions, recordExperiment } from '../../tools/simulation/record.ts';
import { inspectCommandFor, simulateCommandFor } from '../../tools/simulation/swarm/commands.ts';
import type { Verdict } from '../../tools/simulation/swarm/examine.ts';
import { type SwarmSettings, swarm } from '../../tools/simulation/swarm/swarm.ts';
import { loadUserApplications } from '../../tools/simulation/user-applications.ts';
import { isDefinedProtocol } from '../../tools/simulation/user-protocol/define-protocol.ts';
import { isVariant } from '../../tools/simulation/variant.ts';
import { referenceOf } from '../../traces/protocol-reference.ts';
import { TRACE_FILE } from '../../traces/trace-file.ts';
import { applicationOption, WORKLOAD_HELP } from '../application-option.ts';
import { type InspectArguments, showPage, withInspect } from '../inspect-option.ts';
import { duration, integer, nodeCount } from '../option-values.ts';
import { ProgressBar } from '../output/progress-bar.ts';
import {
  showFailure,
  showProgress,
  showRemarks,
  showResult,
  showTally,
  Tally,
} from '../output/simulate-report.ts';
import { writeError, writeOut } from '../output/streams.ts';
import { faultList, protocolOf, protocolReference, settingList } from '../simulate-options.ts';

interface SimulateArguments extends InspectArguments {
  readonly protocol: string;
  readonly application?: string;
  readonly seeds?: number;
  readonly seedFrom: number;
  readonly seed?: number;
  readonly until?: number;
  readonly faults?: Strengths;
  readonly nodes?: number;
  readonly settings?: Readonly<Record<string, unknown>>;
  readonly trace?: string;
  readonly json: boolean;
}

/** `synod simulate`: runs deterministic simulations, one per seed. */
export function simulateCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('simulate')
    .description(
      'Run simulated clusters with injected faults. Each run is determined by its seed. Exits with status 1 on a violation, and 3 if the result is undecided.',
    )
    .option(
      '--protocol <name>',
      `${SIMULATED_PROTOCOL_NAMES.join(', ')}, or a module that exports "protocol"`,
      protocolReference,
      'paxos',
    )
    .addOption(applicationOption(WORKLOAD_HELP))
    .option(
      '--seeds <count>',
      'number of seeds (default: 1000, or unlimited with --until)',
      integer('--seeds', 1),
    )
    .option('--seed-from <number>', 'first seed', integer('--seed-from', 0), 1)
    .option('--seed <number>', 'run only this seed and print a summary of the run', integer('--seed', 0))
    .option('--until <time>', 'stop after this time: 90s, 10m, 2h', duration('--until'))
    .option(
      '--faults <list>',
      `inject only these faults, each with an optional maximum strength (loss=0.5): ${FAULT_NAMES.join(', ')}`,
      faultList,
    )
    .option('--nodes <number>', 'number of nodes (default: chosen by the seed)', nodeCount('--nodes'))
    .option(
      '--settings <list>',
      'protocol settings to use instead of those chosen by the seed, such as partitioned=true',
      settingList,
    )
    .option('--trace <file>', 'write the trace of --seed, or of the first failing seed, to this file')
    .option('--json', 'print one JSON line per failing seed, and one with the totals', false);
  return withInspect(
    command,
    'open a paused cluster with this protocol and --seed in the browser inspector, where you inject faults by hand',
  ).action(async (options: SimulateArguments) => {
    setExitStatus(
      await interruptible((signal) =>
        options.inspect
          ? inspect(options, signal)
          : simulate({ ...options, protocol: referenceOf(options) }, signal),
      ),
    );
  });
}

async function inspect(options: SimulateArguments, signal: AbortSignal): Promise<number> {
  await showPage(await sessionOf(options), options, signal);
  return EXIT_OK;
}

async function sessionOf({ protocol, application, seed = 1, nodes }: SimulateArguments): Promise<Session> {
  const loaded = await protocolOf(protocol);
  if (application !== undefined && loaded.withApplications === undefined)
    throw new NoApplicationsError(loaded.name);
  const { applications } = await loadUserApplications(application);
  const common = { seed, applications, prompt: (cluster: AnyCluster) => pagePrompt(cluster, applications) };
  const known = CLUSTER_PROTOCOL_NAMES.find((name) => name === protocol);
  if (known !== undefined) return simulatedClusterSession({ ...common, protocol: known, nodes: nodes ?? 3 });
  if (isVariant(loaded))
    return simulatedClusterSession({
      ...common,
      protocol: loaded.of,
      variant: protocol,
      nodes: nodes ?? loaded.nodes ?? 3,
    });
  if (isDefinedProtocol(loaded)) return simulatedProgramSession(loaded, seed, nodes);
  throw new UsageError(
    `--inspect supports ${CLUSTER_PROTOCOL_NAMES.join(', ')}, and modules with defineProtocol or defineVariant. For other protocols, inspect a trace with synod replay`,
  );
}

async function simulate(options: SimulateArguments, signal: AbortSignal): Promise<number> {
  const { protocol, seed, seedFrom, until, faults, nodes, trace, json } = options;
  if (trace !== undefined) checkOutput('--trace', trace, TRACE_FILE);
  if (seed !== undefined && options.seeds !== undefined)
    throw new UsageError('--seed runs a single seed and cannot be combined with --seeds');
  const settings: SwarmSettings = {
    protocol,
    ...(faults === undefined ? {} : { faults }),
    ...(nodes === undefined ? {} : { nodes }),
    ...(options.settings && { settings: options.settings }),
  };
  const { name, settings: rule, faults: tolerated } = await protocolOf(protocol);
  if (faults !== undefined) reportIgnored(faults, name, tolerated);
  if (rule !== undefined) checkOption(rule, options.settings, '--settings');
  const commandsFor = (failed: number) =>
    [simulateCommandFor(options, failed), inspectCommandFor(options, failed)] as const;
  const print = (text: string) => writeOut(`${text}\n`);
  const seeds = seed === undefined ? (options.seeds ?? (until === undefined ? 1000 : undefined)) : 1;
  const tally = new Tally(name, options.seeds);
  using bar = new ProgressBar(`${name}: starting`);
  let recorded = seed;
  const onVerdict = (verdict: Verdict) => {
    tally.add(verdict);
    if (verdict.failure !== undefined) recorded ??= verdict.seed;
    if (verdict.failure !== undefined) bar.whileHidden(() => print(showFailure(verdict, commandsFor, json)));
    else if (seed !== undefined && verdict.result !== undefined)
      bar.whileHidden(() => print(showResult(name, verdict.result!, json)));
    const leftSeconds = tally.secondsLeft(seeds, until);
    bar.update(tally.seconds / (tally.seconds + leftSeconds), showProgress(tally, leftSeconds));
  };
  await swarm({
    ...settings,
    from: seed ?? seedFrom,
    ...(seeds === undefined ? {} : { count: seeds }),
    ...(until === undefined ? {} : { untilMs: until }),
    signal,
    onVerdict,
    onInterrupted: (interrupted) =>
      tally.notes.add(
        `seed ${interrupted} was interrupted, and has no verdict. To run it alone: ${simulateCommandFor(options, interrupted)}`,
      ),
  });
  bar[Symbol.dispose]();
  if (seed === undefined || tally.seeds === 0) print(showTally(tally, json));
  if (!json) for (const line of showRemarks(tally)) print(line);
  if (tally.seeds === 0) return EXIT_UNKNOWN;
  if (trace !== undefined) await record(trace, { ...settings, seed: recorded, signal });
  if (tally.violated > 0) return EXIT_FAILED;
  return tally.undecided === undefined ? EXIT_OK : EXIT_UNKNOWN;
}

/** Names the requested faults that no run will inject. */
function reportIgnored(faults: Strengths, protocol: string, tolerated: readonly FaultName[]): void {
  const report = (what: string): void => writeError(`synod: --faults: ignoring ${what}\n`);
  const requested = FAULT_NAMES.filter((fault) => faults[fault]);
  const ignored = requested.filter((fault) => !tolerated.includes(fault));
  if (ignored.length > 0) report(`${ignored.join(', ')}, which ${protocol} does not claim to tolerate`);
  const possible = requested.filter((fault) => tolerated.includes(fault));
  for (const fault of possible) {
    const other = faultThatExcludes(fault, possible);
    if (other !== undefined) report(`${fault}, which cannot be combined with ${other}`);
  }
}

async function record(
  file: string,
  { seed, ...options }: Omit<RecordOptions, 'seed'> & { readonly seed: number | undefined },
): Promise<void> {
  if (seed === undefined) writeError(`synod: no seed failed, so ${file} was not written\n`);
  else await recordExperiment(file, { ...options, seed });
}
