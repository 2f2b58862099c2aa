import { once } from 'node:events';
import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import type { JournalKind } from '../../../actors/storage/memory.ts';
import { isSynodError } from '../../../actors/support/errors.ts';
import type { FileUrl } from '../../../actors/support/module-files.ts';
import { isFileUrl, moduleUrlOf } from '../../../actors/support/module-files.ts';
import type { Application } from '../../../machines/replication/application/application.ts';
import { BUILT_IN_APPLICATIONS } from '../../applications/built-in.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { joinVariant, type MemberOptions, obstacleToMemory } from '../../cluster/join-cluster.ts';
import type { Members } from '../../cluster/network/network-options.ts';
import type { NodeGroupOptions } from '../../cluster/node-group.ts';
import { joinProgram } from '../../cluster/programs/join-program.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../cluster/protocols.ts';
import type { MemberPlace } from '../../cluster/start-member.ts';
import { COORDINATOR_KINDS, type CoordinatorKind } from '../../cluster/transactions/transaction-cluster.ts';
import { EXIT_FAILED, interruptible, UsageError } from '../../support/exit-status.ts';
import {
  CLUSTER_PROTOCOL_NAMES,
  type ClusterProtocolName,
  choiceOf,
} from '../../tools/built-in-protocols.ts';
import { loadUserApplications } from '../../tools/simulation/user-applications.ts';
import { loadDefinedProtocol, programOf } from '../../tools/simulation/user-protocol/load-protocol.ts';
import { resolveProtocol } from '../../tools/simulation/variant.ts';
import { withConfigFile } from '../config-file.ts';
import { journalOption } from '../input.ts';
import {
  memberList,
  type NetworkArguments,
  networkOptionsOf,
  withNetworkOptions,
} from '../network-arguments.ts';
import { type Log, messageWithCode, openLog } from '../output/service-log.ts';
import { protocolOption } from '../protocol-option.ts';

interface ServeArguments extends NetworkArguments {
  readonly node: number;
  readonly members: Members;
  readonly data?: string;
  readonly journal: JournalKind;
  readonly protocol: ClusterProtocolName | FileUrl;
  readonly coordinator?: CoordinatorKind;
  readonly join: boolean;
  readonly listen?: string;
  readonly listenMetrics?: string;
  readonly application?: string;
  readonly discardDeferredUntil?: Readonly<Record<string, number>>;
  readonly replayWithVersion?: Readonly<Record<string, string>>;
  readonly log: 'plain' | 'json';
}

/** How long a leader tries to transfer leadership before it shuts down. */
const HAND_OVER_MS = 2000;

/**
 * `synod serve`: runs one node of a multi-host cluster until the process receives a termination signal.
 */
export function serveCommand(setExitStatus: (status: number) => void): Command {
  const command = new Command('serve')
    .description('Run one node of a multi-host cluster until SIGTERM or Ctrl-C.')
    .requiredOption('--node <number>', 'id of this node', nodeNumber)
    .requiredOption('--members <list>', 'all nodes: 0=host0:7400,1=host1:7400,2=host2:7400', memberList)
    .option('--data <folder>', 'data folder of this node (required, except with --journal memory)')
    .addOption(journalOption())
    .addOption(protocolOption(CLUSTER_PROTOCOL_NAMES, 'protocol').default('raft'))
    .addOption(
      new Option('--coordinator <kind>', '2pc coordinator, as for `synod start`').choices(COORDINATOR_KINDS),
    )
    .option('--join', 'join a running cluster; then add the node with `add` in the shell (Raft only)', false)
    .option('--listen <address>', 'address to listen on (default: the address of this node in --members)')
    .option(
      '--listen-metrics <address>',
      'serve /health and /metrics (Prometheus) on host:port, or on a loopback port',
    )
    .option(
      '--application <module>',
      'module that exports the applications to replicate (default: key-value store, chat room and chat service)',
    )
    .option(
      '--discard-deferred-until <positions>',
      'discard the operations that release 0.4.0 has rejected, up to a log position, such as kv=120',
      positionList,
    )
    .option(
      '--replay-with-version <versions>',
      'let a new version apply the unsaved operations of an older one, which may change their results, such as account=2',
      versionList,
    )
    .addOption(new Option('--log <form>', 'log format').choices(['plain', 'json']).default('plain'));
  withConfigFile(withNetworkOptions(command), ['data', 'tls', 'natsCredentials', 'application']);
  return command.action(async (options: ServeArguments) => {
    if (options.data === undefined && options.journal !== 'memory')
      command.error("error: required option '--data <folder>' not specified");
    setExitStatus(await interruptible((signal) => serve(options, signal)));
  });
}

async function serve(given: ServeArguments, signal: AbortSignal): Promise<number> {
  const { protocol, variant } = await resolveProtocol(given.protocol);
  const options = { ...given, protocol, variant };
  const { node, members, data, listen, listenMetrics } = options;
  if (isFileUrl(options.protocol)) checkModuleOptions(options);
  if (
    options.discardDeferredUntil !== undefined &&
    !PROTOCOL_NAMES.includes(options.protocol as ProtocolName)
  )
    throw new UsageError('--discard-deferred-until requires --protocol raft or paxos');
  if (options.replayWithVersion !== undefined && !PROTOCOL_NAMES.includes(options.protocol as ProtocolName))
    throw new UsageError('--replay-with-version requires --protocol raft or paxos');
  const obstacle = options.journal === 'memory' ? obstacleToMemory({ ...options, dataDir: data }) : undefined;
  if (obstacle !== undefined) throw new UsageError(`--journal memory ${obstacle}`);
  const log = openLog(options.log, process.stdout);
  log(
    'info',
    `node ${node} is starting ${options.nats === undefined ? `at ${members[node]}` : 'over NATS'}; data in ${data === undefined ? 'memory' : resolve(data)}`,
  );
  if (variant !== undefined)
    log('warn', `this node runs a variant of ${protocol}, so Synod guarantees nothing about its data`);
  const changes = new EventTarget();
  signal.addEventListener('abort', () => changes.dispatchEvent(new Event('change')), { once: true });
  const nodeOptions = {
    ...networkOptionsOf(options),
    node,
    members,
    ...(listen !== undefined && { listen }),
    ...(listenMetrics !== undefined && { listenMetrics }),
    signal,
    onNodeEnded: (other: number, error: Error | undefined) => {
      log('warn', error === undefined ? `node ${other} has stopped` : messageWithCode(error));
      if (other === node) changes.dispatchEvent(new Event('change'));
    },
    onNodeRestarted: (other: number) => log('info', `node ${other} is running again`),
    onWarning: (warning: Error) => log('warn', messageWithCode(warning)),
  };
  const applications = await applicationsOf(options);
  await using member = await join(options, nodeOptions, applications, log);
  log('info', `the cluster id is ${member.id}`);
  log('info', 'joined');
  while (!signal.aborted && member.finalErrorOf(node) === undefined) await once(changes, 'change');
  // Exit with a failure, so that a service manager does not consider the process healthy after its node has
  // failed.
  if (!signal.aborted) return EXIT_FAILED;
  // A node that runs actors hands over as it closes, after it has stored the results of their promises.
  const hasActors = applications.some(({ program }) => program !== undefined);
  if (member instanceof Cluster && !hasActors) await handOver(member, node, log);
  log('info', 'stopping');
  return 0;
}

function checkModuleOptions({ join, application, coordinator }: ServeArguments): void {
  if (join)
    throw new UsageError(
      '--join cannot be used with a protocol from a module, because its members are fixed. Start all nodes with the same --members',
    );
  if (application !== undefined) throw new UsageError('--application requires --protocol raft or paxos');
  if (coordinator !== undefined) throw new UsageError('--coordinator requires --protocol 2pc');
}

async function joinModule(
  url: string,
  options: MemberOptions & NodeGroupOptions,
  log: Log,
): Promise<AnyCluster> {
  const { definition } = await loadDefinedProtocol(url);
  const { name, assumes } = definition;
  if (assumes?.timelyMessages)
    log('warn', `${name} assumes timelyMessages, which a real network does not guarantee`);
  if (assumes?.downMax !== undefined || assumes?.reliable !== undefined)
    log('warn', `${name} assumes that some nodes stay up, which real hosts do not guarantee`);
  if (assumes?.crashStop === undefined) return joinProgram({ ...programOf(definition), ...options });
  log(
    'warn',
    `${name} assumes crashStop: this process exits if its node fails, and must not be started again`,
  );
  return joinProgram({ ...programOf(definition), ...options, restartsMax: 0 });
}

function join(
  { variant, ...options }: ServeArguments & { readonly variant: string | undefined },
  place: MemberPlace & NodeGroupOptions,
  application: readonly Application[],
  log: Log,
): Promise<AnyCluster> {
  const { protocol, coordinator, data, join: joins, discardDeferredUntil, replayWithVersion } = options;
  const joinCluster = (joining: Parameters<typeof joinVariant>[0]) => joinVariant(joining, variant);
  const replicated = {
    joins,
    application,
    ...((discardDeferredUntil ?? replayWithVersion) && {
      settings: { discardDeferredUntil, replayWithVersion },
    }),
  };
  if (data === undefined)
    return joinCluster({
      protocol: protocol as ProtocolName,
      ...place,
      journal: 'memory',
      ...replicated,
    });
  const nodeOptions = { ...place, dataDir: resolve(data) };
  if (isFileUrl(protocol)) return joinModule(protocol, nodeOptions, log);
  const choice = choiceOf(protocol, coordinator);
  switch (choice.protocol) {
    case '2pc':
      return joinCluster({ ...choice, ...nodeOptions });
    case 'eventual':
      return joinCluster({ ...choice, ...nodeOptions });
    default:
      return joinCluster({ ...choice, ...nodeOptions, ...replicated });
  }
}

/**
 * Transfers leadership before shutdown, so that the other nodes do not have to detect the loss of their
 * leader.
 */
async function handOver(member: Cluster, node: number, log: Log): Promise<void> {
  if (member.protocol !== 'raft' || member.nodes.length === 1 || !member.hasQuorum()) return;
  if ((await member.status()).leader !== node) return;
  try {
    await member.transferLeadership(undefined, { timeoutMs: HAND_OVER_MS });
    log('info', `node ${(await member.status()).leader} is now the leader`);
  } catch (error) {
    log('warn', isSynodError(error) ? error.message : String(error));
  }
}

async function applicationsOf({ application: path }: ServeArguments): Promise<readonly Application[]> {
  if (path === undefined) return BUILT_IN_APPLICATIONS;
  return (await loadUserApplications(moduleUrlOf(path))).applications;
}

function positionList(text: string): Record<string, number> {
  const positions = text.split(',').map((part) => {
    const [, application, position] = /^([^=]+)=([1-9]\d{0,14})$/.exec(part.trim()) ?? [];
    if (application === undefined)
      throw new UsageError(
        `--discard-deferred-until must be a list such as kv=120,chatroom=120, not "${text}"`,
      );
    return [application, Number(position)];
  });
  return Object.fromEntries(positions);
}

function versionList(text: string): Record<string, string> {
  const versions = text.split(',').map((part) => {
    const [, application, version] = /^([^=]+)=(.+)$/.exec(part.trim()) ?? [];
    if (application === undefined)
      throw new UsageError(`--replay-with-version must be a list such as account=2,stock=7, not "${text}"`);
    return [application, version];
  });
  return Object.fromEntries(versions);
}

export function nodeNumber(text: string): number {
  if (/^\d{1,9}$/.test(text.trim())) return Number(text);
  throw new UsageError(`--node must be a non-negative integer, not "${text}"`);
}
