import { SynodError } from '../../support/errors.ts';

/** The remedy for the damaged files of a node whose policy accepts lost data. */
export const RESTORE_OR_EMPTY =
  'Restore the whole data folder from a copy, or empty it to get all data that the other servers have';

/** The list of members that a node was started with contradicts the members of its cluster. Nothing was changed. */
export class MembersDifferError extends SynodError {
  constructor(problem: string, remedy: string) {
    super('SYNOD_MEMBERS_DIFFER', `${problem}. The list of members only supplies addresses. ${remedy}`);
  }
}

/** The node was removed from its cluster. */
export class NodeRemovedError extends SynodError {
  constructor(node: string) {
    super(
      'SYNOD_NODE_REMOVED',
      `node ${node} was removed from the cluster. Stop it permanently. To reuse its host, start a node with an unused number, ` +
        'an empty data folder and --join',
    );
  }
}

/** The node's data is older than the state that its peers remember. */
export class OutdatedNodeError extends SynodError {
  constructor(problem: string, remedy: string) {
    super('SYNOD_OLD_COPY', `${problem}. ${remedy}`);
  }
}

/**
 * Instructs the host to set the node's files aside and restart the node. This error never reaches the
 * application.
 */
export class RejoinRequest extends SynodError {
  static readonly CODE = 'SYNOD_REJOINING';

  constructor(problem: string) {
    super(RejoinRequest.CODE, problem);
  }
}

/** A warning: the node starts without its data, and the other nodes repair it. */
export class RejoiningError extends SynodError {
  constructor(node: string) {
    super(
      RejoinRequest.CODE,
      `node ${node} has lost its journal. It rejoins the cluster, and votes again when the other nodes have repaired it`,
    );
  }
}

/** A warning: the node cannot serve until other nodes are available. */
export class WaitingError extends SynodError {
  constructor(node: string, reason: string) {
    super('SYNOD_WAITING', `node ${node} is waiting: ${reason}`);
  }
}

/** Another cluster now runs at the addresses that a client is connected to. */
export class ClusterChangedError extends SynodError {
  constructor(address: string, difference: string) {
    super(
      'SYNOD_CLUSTER_CHANGED',
      `another cluster runs at ${address} now: ${difference}. It may lack acknowledged writes, so this connection does not use ` +
        'it. If the change is intended, close the connection and connect again',
    );
  }
}

/** A warning: the cluster was restored from a backup, and the client continues with the restored one. */
export class ClusterRestoredError extends SynodError {
  constructor(address: string, cluster: string) {
    super(
      'SYNOD_CLUSTER_RESTORED',
      `the cluster at ${address} was restored from a backup and now has the id ${cluster}. Writes made after the backup are lost; ` +
        'clients continue with new sessions',
    );
  }
}

/** A warning: the node keeps its journal in memory. */
export class NotPersistentError extends SynodError {
  constructor(node: string) {
    super(
      'SYNOD_NOT_PERSISTENT',
      `node ${node} keeps its journal in memory, so stopping a majority of the nodes can lose all data. ` +
        'Restart one node at a time, and wait until it votes again',
    );
  }
}
