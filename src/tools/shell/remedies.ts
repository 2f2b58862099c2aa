/* Errors advise programs, as to raise `timeoutMs`. At a prompt, their remedy must be something that can be typed. */
import { SynodError } from '../../../actors/support/errors.ts';
import type { AnyCluster } from '../../cluster/any-cluster.ts';
import { NodeGroup } from '../../cluster/node-group.ts';

const REPAIRS_MAX = 4;
const IN_DOUBT = 'The command may still take effect';

/** The errors that a fault of a node or a link causes, each with what the prompt says before the repairs. */
const FAULTS: Readonly<Record<string, string | undefined>> = {
  SYNOD_ABORTED: undefined,
  SYNOD_DEPENDENCY: 'Use allClear to wait for them, or move back',
  SYNOD_NODE_DOWN: undefined,
  SYNOD_NO_FOLLOWER: undefined,
  SYNOD_NO_LEADER: undefined,
  SYNOD_NO_QUORUM: undefined,
  SYNOD_TIMEOUT: IN_DOUBT,
  SYNOD_UNKNOWN_OUTCOME: IN_DOUBT,
  SYNOD_UNREACHABLE: 'Use move to choose another server',
};

/** Returns whether an error is the response of a cluster to a fault, and no mistake in the command. */
export function isCausedByFault(error: unknown): error is SynodError {
  return error instanceof SynodError && Object.hasOwn(FAULTS, error.code);
}

/** Returns an error whose remedy can be followed at the prompt. A pipe keeps the usual message, unless that cannot help. */
export function withRemedy(error: SynodError, cluster: AnyCluster, isInteractive: boolean): SynodError {
  const { code, message } = error;
  const loss = code === 'SYNOD_NO_QUORUM' ? describeLoss(cluster) : undefined;
  if (loss !== undefined) return reworded(error, loss);
  if (!isInteractive) return error;
  if (code === 'SYNOD_TRANSACTION_OPEN')
    return reworded(error, 'a transaction is already open. End it with commit or abort');
  if (!Object.hasOwn(FAULTS, code)) return error;
  const [cause] = message.split(/[.;] /, 1);
  return reworded(error, [cause, FAULTS[code], describeRepairs(cluster)].filter(Boolean).join('. '));
}

export function reworded(error: SynodError, message: string): SynodError {
  return new SynodError(error.code as `SYNOD_${string}`, message, { cause: error });
}

/** Returns undefined unless so many nodes have lost their journals that no repair can restore a majority. */
function describeLoss(cluster: AnyCluster): string | undefined {
  const { nonVoting } = NodeGroup.faultsOf(cluster);
  if (nonVoting.length < cluster.nodes.length / 2) return undefined;
  const remedy = isLocal(cluster)
    ? 'Exit, and start a new cluster. With --journal memory, every crash loses a journal'
    : 'Stop all nodes, and restore a backup';
  return `the cluster can never commit again, because too many nodes have lost their journals: ${nonVoting.join(', ')}. ${remedy}`;
}

function describeRepairs(cluster: AnyCluster): string | undefined {
  const down = cluster.nodes.filter((node) => !cluster.isUp(node));
  if (!isLocal(cluster))
    return down.length === 0 ? undefined : `Run \`synod serve\` on the host of node ${down.join(', node ')}`;
  const { cut } = NodeGroup.faultsOf(cluster);
  const repairs = [...down.map((node) => `restart ${node}`), ...cut.map(([a, b]) => `connect ${a} ${b}`)];
  if (repairs.length === 0) return undefined;
  const listed = repairs.slice(0, REPAIRS_MAX).map((repair) => `\`${repair}\``);
  return `To repair the cluster: ${listed.join(', ')}${repairs.length > REPAIRS_MAX ? ', and see status' : ''}`;
}

export function isLocal(cluster: AnyCluster): boolean {
  return cluster.nodes.every((node) => NodeGroup.runsHere(cluster, node));
}
