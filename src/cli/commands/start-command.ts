import { join, resolve } from 'node:path';
import { Command, Option } from 'commander';
import { makeFolder } from '../../../actors/storage/folder/files.ts';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import { FilesMissingError, SetAsideError } from '../../../actors/support/errors.ts';
import { inertLines } from '../../../actors/support/inert.ts';
import type { FileUrl } from '../../../actors/support/module-files.ts';
import { isFileUrl, pathOf } from '../../../actors/support/module-files.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { creatorOn, type Hosting, startProgramOn } from '../../cluster/create-on-hosts.ts';
import type { ClusterEvents } from '../../cluster/node-group.ts';
import { programWarningEmitter } from '../../cluster/node-warnings.ts';
import { PROTOCOLS } from '../../cluster/protocols.ts';
import type { ThreadOptions } from '../../cluster/start-on-threads.ts';
import type { Testbed, TestbedOptions } from '../../cluster/testbed/testbed.ts';
import { COORDINATOR_KINDS, type CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { TRANSACTION_NODES_MIN } from '../../cluster/transactions/transaction-options.ts';
import { interruptible, UsageError } from '../../support/exit-status.ts';
import {
  CLUSTER_PROTOCOL_NAMES,
  type ClusterProtocolName,
  choiceOf,
  nameOfChoice,
} from '../../tools/built-in-protocols.ts';
import { isTerminal } from '../../tools/shell/shell.ts';
import { colorsFor } from '../../tools/shell/terminal.ts';
import { NoApplicationsError } from '../../tools/simulation/load-protocol.ts';
import {
  loadUserApplications,
  type UserApplications,
  withBuiltIns,
} from '../../tools/simulation/user-applications.ts';
import {
  defaultSizeOf,
  loadDefinedProtocol,
  programOf,
} from '../../tools/simulation/user-protocol/load-protocol.ts';
import { resolveProtocol } from '../../tools/simulation/variant.ts';
import { applicationOption, CALLS_HELP } from '../application-option.ts';
import { journalOption } from '../input.ts';
import { type InspectArguments, withInspect } from '../inspect-option.ts';
import { runInspectedShell } from '../inspected-shell.ts';
import { withTlsOptions } from '../network-arguments.ts';
import { nodeCount } from '../option-values.ts';
import { protocolOption } from '../protocol-option.ts';
import { nodesOn, testbedIn, withTestbedOptions } from '../testbed-arguments.ts';

const NODES = 3;
const HISTORY_FILE = 'shell-history';

interface StartArguments extends InspectArguments, TestbedOptions {
  readonly protocol: ClusterProtocolName | FileUrl;
  readonly application?: string;
  readonly nodes?: number;
  readonly coordinator?: CoordinatorKind;
  readonly journal: JournalKind;
  readonly data?: string;
  readonly trace?: string;
}

/** `synod start`: runs a cluster with an interactive shell. */
export function startCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('start')
    .description(
      'Start a cluster in this process or on hosts, with an interactive shell to use it, inject faults and watch it.',
    )
    .addOption(protocolOption(CLUSTER_PROTOCOL_NAMES, 'protocol').default('paxos'))
    .addOption(applicationOption(CALLS_HELP))
    .option(
      '--nodes <number>',
      'number of nodes; with paxos and raft, 2f + 1 nodes tolerate f failures; with 2pc and paxos-commit, includes the leader (default: 3, or the first of the sizes of a module; with --on, at least one for each host)',
      nodeCount('--nodes'),
    )
    .addOption(
      new Option(
        '--coordinator <kind>',
        '2pc coordinator: single (node 0, the default) or replicated (the current leader, using Paxos Commit)',
      ).choices(COORDINATOR_KINDS),
    )
    .addOption(journalOption())
    .option('--data <folder>', 'keep the data in this folder (default: discard it on exit)')
    .option('--trace <file>', 'write a trace of node events and messages to this file')
    .addHelpText('after', '\nYou can also pipe commands to stdin, one per line. Results go to stdout.');
  withTlsOptions(withTestbedOptions(command));
  return withInspect(command, 'also show the cluster in the browser inspector').action(
    async (options: StartArguments) => {
      setExitStatus(await interruptible((signal) => start(options, signal)));
    },
  );
}

async function start(given: StartArguments, signal: AbortSignal): Promise<number> {
  const { variant, ...named } = await resolveProtocol(given.protocol);
  const options: StartArguments = {
    ...(named.nodes !== undefined && { nodes: named.nodes }),
    ...given,
    protocol: named.protocol,
  };
  if (options.application !== undefined && !Object.hasOwn(PROTOCOLS, options.protocol))
    throw new NoApplicationsError(options.protocol);
  const user = await loadUserApplications(options.application);
  const { protocol, nodes = NODES, coordinator, journal, data, trace } = options;
  if (journal === 'memory' && data !== undefined)
    throw new UsageError('--data requires --journal lmdb. In-memory journals are not persisted');
  if (!isFileUrl(protocol) && choiceOf(protocol).protocol === '2pc' && nodes < TRANSACTION_NODES_MIN)
    throw new UsageError(`--protocol ${protocol} requires --nodes 2 or more: a leader and its followers`);
  if (given.protocol !== '2pc' && coordinator !== undefined)
    throw new UsageError('--coordinator requires --protocol 2pc');
  if (options.on !== undefined && data !== undefined)
    throw new UsageError(
      '--data cannot be combined with --on, which leaves nothing on the hosts. To keep data there, run `synod serve` on each',
    );
  const testbed = testbedIn(options);
  const folder = data === undefined ? undefined : resolve(data);
  if (folder !== undefined) makeFolder(folder);
  const clusterOptions = {
    journal,
    ...(folder === undefined ? {} : { dataDir: folder }),
    ...(trace === undefined ? {} : { trace }),
    ...events(),
  };
  await using cluster = await clusterOf(options, clusterOptions, { hosts: testbed, variant, signal }, user);
  // A terminal has this among its suggestions.
  const hint = isTerminal(process.stdin, process.stdout)
    ? ''
    : '\ntype `inspect` to watch the statecharts in a browser';
  const changes = variant === undefined ? '' : `\nthe nodes follow the rules of ${pathOf(variant)}`;
  const shell = {
    module: isFileUrl(given.protocol) ? given.protocol : undefined,
    user,
    input: process.stdin,
    output: process.stdout,
    errors: process.stderr,
    greeting: `${greetingOf(options, cluster)}${changes}\n${describeStorage(journal, folder, testbed)}${hint}`,
    historyFile: data === undefined ? undefined : join(resolve(data), HISTORY_FILE),
    signal,
  };
  // The `await` is needed because the cluster is closed when this function returns.
  return await runInspectedShell(cluster, shell, options);
}

async function clusterOf(
  options: StartArguments,
  clusterOptions: ThreadOptions & ClusterEvents,
  hosting: Hosting & { readonly hosts: Testbed | undefined },
  { applications }: UserApplications,
): Promise<AnyCluster> {
  const { protocol, nodes = nodesOn(hosting.hosts, NODES), coordinator } = options;
  const create = creatorOn(hosting);
  if (isFileUrl(protocol)) {
    const { definition } = await loadDefinedProtocol(protocol);
    return startProgramOn(hosting, {
      ...programOf(definition),
      nodes: options.nodes ?? nodesOn(hosting.hosts, defaultSizeOf(definition)),
      ...clusterOptions,
      onWarning: programWarningEmitter(),
    });
  }
  const choice = choiceOf(protocol, coordinator);
  switch (choice.protocol) {
    case '2pc':
      return create({ ...choice, nodes, ...clusterOptions });
    case 'eventual':
      return create({ ...choice, nodes, ...clusterOptions });
    default:
      return create({ ...choice, nodes, application: withBuiltIns(applications), ...clusterOptions });
  }
}

function events(): ClusterEvents {
  const colors = colorsFor(process.stderr);
  const warn = (text: string) => void process.stderr.write(`${colors.yellow(inertLines(text))}\n`);
  return {
    onNodeEnded: (_node, error) => {
      if (error !== undefined) warn(error.message);
    },
    onWarning: (error) => {
      if (error instanceof SetAsideError || error instanceof FilesMissingError) warn(error.message);
    },
  };
}

function greetingOf({ protocol, coordinator }: StartArguments, cluster: AnyCluster): string {
  const nodes = cluster.nodes.length;
  switch (nameOfChoice({ protocol, coordinator })) {
    case 'paxos-commit':
      return `${nodes} nodes running Paxos Commit; any node can lead the other ${nodes - 1}`;
    case '2pc':
      return `node 0 leads ${nodes - 1} followers using two-phase commit`;
    case 'eventual':
      return `${nodes} servers accept writes independently; you are connected to server 0`;
    default:
      return `${nodes} nodes running ${cluster.protocol}`;
  }
}

function describeStorage(
  journal: JournalKind,
  folder: string | undefined,
  testbed: Testbed | undefined,
): string {
  if (testbed !== undefined) return 'data in a temporary folder on each host, which is removed on exit';
  if (journal === 'memory') return 'data in memory, lost when the nodes stop';
  return folder === undefined
    ? 'data in a temporary folder that is removed on exit\n`npx synod start --data FOLDER` keeps it'
    : `data in ${folder}`;
}
