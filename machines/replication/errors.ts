import { SynodError } from '../../actors/support/errors.ts';

/** The bytes of a chunk are invalid. */
export class BadChunkError extends SynodError {
  constructor(what: string, options?: ErrorOptions) {
    super(
      'SYNOD_BAD_CHUNK',
      `${what}; none of it was applied. Encode chunks with encodeChunk from this version of synod`,
      options,
    );
  }
}

/** An operation or a query names an application that the cluster does not have. */
export class UnknownApplicationError extends SynodError {
  constructor(application: string, known: readonly string[]) {
    super(
      'SYNOD_UNKNOWN_APPLICATION',
      `unknown application "${application}"; the node that responded has ${known.join(', ') || 'none'}. ` +
        'Pass it to every node of the cluster, or use one of these',
    );
  }
}

/** A running node has received operations of an application that it was started without. */
export class AbsentApplicationError extends SynodError {
  constructor(node: string, application: string) {
    super(
      'SYNOD_UNKNOWN_APPLICATION',
      `node ${node} does not have the application "${application}", so it stores that application's operations ` +
        'without applying them. Nothing is lost. If the cluster still uses the application, restart the node with it ' +
        '(docs/protocols/applications.md#deferred-operations). ' +
        'If the cluster never had it, see docs/upgrading.md#operations-that-040-has-rejected',
    );
  }
}

/** A warning: the cluster has written more during a snapshot transfer than it keeps for the receiver. */
export class CannotCatchUpError extends SynodError {
  constructor(node: string, bytesMax: number, setting: string) {
    super(
      'SYNOD_CANNOT_CATCH_UP',
      `node ${node} cannot catch up, because it has fallen more than ${Math.round(bytesMax)} bytes of log behind after a ` +
        'snapshot. It needs another one. If this warning repeats, give the node a faster link or disk, ' +
        `reduce the writes until it has caught up, or raise the setting ${setting}`,
    );
  }
}

export const REPLICAS_DIFFER = 'SYNOD_REPLICAS_DIFFER';
const HOW_TO_REBUILD = '(docs/protocols/applications.md#replicas-that-differ)';

export type DifferingNode = readonly [node: string, version: string | undefined];

/** Two replicas applied the same operations but ended up with different data. */
export class ReplicasDifferError extends SynodError {
  /** @param outvoted The node that differs from the majority, or undefined if no majority agrees. */
  constructor(
    application: string,
    [node, version]: DifferingNode,
    [other, otherVersion]: DifferingNode,
    index: number,
    outvoted: string | undefined,
  ) {
    const why =
      version === otherVersion
        ? `Its \`apply\`${version === undefined ? '' : ` (version ${version})`} uses a clock, random numbers or other outside ` +
          'state, or the nodes have loaded different versions of it'
        : `The nodes run versions ${version ?? 'none'} and ${otherVersion ?? 'none'} of it`;
    const consequence =
      outvoted === undefined
        ? "No majority agrees, so the application's calls are rejected. Fix the cause, start the nodes that are down, or else choose the data to keep"
        : `Node ${outvoted} differs from the majority, so it does not serve. Fix the cause, then rebuild it from the other nodes`;
    super(
      REPLICAS_DIFFER,
      `application "${application}" has different data on node ${node} and node ${other} at log position ${index}. ` +
        `${why}. ${consequence} ${HOW_TO_REBUILD}`,
    );
  }
}

/** A warning: a lagging node can get neither the log nor a snapshot. */
export class NoSnapshotSourceError extends SynodError {
  constructor(node: string) {
    super(
      'SYNOD_WAITING',
      `node ${node} is waiting: it needs a snapshot, but no majority agrees with the data of the reachable nodes that are ahead of it, ` +
        `so they supply none. Start the nodes that are down, and delete no node's data yet ${HOW_TO_REBUILD}`,
    );
  }
}

/** The leader has rejected an operation, because no majority backs the leader's data. */
export class DisputedOperationError extends SynodError {
  constructor(application: string) {
    super(
      REPLICAS_DIFFER,
      `the operation had no effect, because the replicas of application "${application}" differ, and no majority agrees ` +
        `with the leader. Fix the cause, then rebuild the nodes that differ ${HOW_TO_REBUILD}`,
    );
  }
}

/** A snapshot piece is corrupt or out of order, and was discarded. */
export class CorruptSnapshotError extends SynodError {
  constructor(what: string, options?: ErrorOptions) {
    super(
      'SYNOD_CORRUPT_SNAPSHOT',
      `${what}; the piece was discarded. Request it again, or request another snapshot`,
      options,
    );
  }
}
