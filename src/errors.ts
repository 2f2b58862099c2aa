import { SynodError } from '../actors/support/errors.ts';
import type { Rejection } from '../machines/shared/refusal.ts';

export { BadOptionError, ClosedError } from '../actors/support/errors.ts';

/**
 * No response arrived in time. The operation may have taken effect, or may still take effect.
 *
 * If Synod knows why, `cause` is the error that explains it. A node that has recovered by then is not named as the
 * cause, unless it has restarted after a storage error during the call.
 *
 * If a call of a cluster's client needs a node in its own process, and a storage error keeps stopping that node, the
 * error has that code instead: `SYNOD_DISK_FULL`, `SYNOD_DISK_FAILED`, `SYNOD_PROCESS_LIMIT` or `SYNOD_STORAGE_FAILED`.
 */
export class TimeoutError extends SynodError {
  constructor(
    what: string,
    timeoutMs: number,
    advice = 'it may have taken effect, or may still take effect. Check the current state before retrying, or increase timeoutMs',
  ) {
    super('SYNOD_TIMEOUT', `${what} timed out after ${timeoutMs} ms; ${advice}`);
  }
}

/** The `cause` of a timeout: the call needs a node that was stopped, or that has not started yet. */
export class NodeDownError extends SynodError {
  constructor(node: string) {
    super('SYNOD_NODE_DOWN', `node ${node} is down. Restart it, or wait until it has started`);
  }
}

/**
 * A call timed out because no majority of the nodes was up and connected. The operation may have taken
 * effect, or may still take effect once a majority is back.
 */
export class NoQuorumError extends SynodError {
  /**
   * `nonVoting` lists the nodes that are up but do not count towards a majority because they have lost their
   * journals. `what` is undefined if this is the `cause` of another error.
   */
  constructor(what: string | undefined, timeoutMs: number, nonVoting: readonly string[] = []) {
    const call = what === undefined ? '' : `${what} timed out after ${timeoutMs} ms: `;
    super('SYNOD_NO_QUORUM', `${call}no majority of the nodes ${missingMajority(nonVoting)}`);
  }
}

/** Creates the error for a request that timed out: a {@link TimeoutError} or a {@link NoQuorumError}. */
export type Unanswered = (what: string, timeoutMs: number) => SynodError;

/** The client has too many operations in flight. The operation was not sent, so it is safe to retry. */
export class OverloadedError extends SynodError {
  /** @param limit The number of operations in flight, or a description of another limit. */
  constructor(
    what: string,
    limit: number | string,
    remedy = 'Wait for some to complete, or raise inFlightMax',
  ) {
    const cause = typeof limit === 'string' ? limit : `this client already has ${limit} operations in flight`;
    super('SYNOD_OVERLOADED', `${what} was rejected: ${cause}. ${remedy}`);
  }
}

/**
 * The cluster has dropped the client's session. The outcome of the operations in flight is unknown. The next operation
 * opens a new session.
 *
 * A session expires if more than 65,536 other clients were active since its last call, or if the data is restored from a
 * backup or a copy. It also expires if an in-memory actor system loses its thread, or if PostgreSQL goes back in time.
 */
export class SessionExpiredError extends SynodError {
  constructor(what: string) {
    super(
      'SYNOD_SESSION_EXPIRED',
      `${what} has an unknown outcome: this client's session has expired. Check the current state before retrying`,
    );
  }
}

/**
 * The operation was applied exactly once, but its result was lost in transit and is no longer cached. Do not
 * retry it.
 */
export class ResultForgottenError extends SynodError {
  constructor(what: string) {
    super(
      'SYNOD_RESULT_FORGOTTEN',
      `${what} was applied, but its result was lost in transit and is no longer cached: results in flight exceeded ` +
        '4 MiB for this client or 32 MiB for all clients, a new leader lacked the application, or its ' +
        'replicas turned out to differ. Read the current state, and keep fewer results in flight',
    );
  }
}

/** The client has no server, or its server is down. The call had no effect, so it is safe to retry. */
export class UnreachableError extends SynodError {
  constructor(what: string, server: string | undefined) {
    super(
      'SYNOD_UNREACHABLE',
      server === undefined
        ? `${what} failed: the client has no server. Move the client to a server that is up`
        : `${what} failed: server ${server} is down. Restart it, or move the client to another server`,
    );
  }
}

/**
 * The node stopped, or dropped the session, before it responded. The operation may or may not have taken
 * effect, but it will not take effect later. Check the current state before retrying.
 */
export class UnknownOutcomeError extends SynodError {
  constructor(what: string, reason: string) {
    super(
      'SYNOD_UNKNOWN_OUTCOME',
      `${what} has an unknown outcome: ${reason}. Check the current state before retrying`,
    );
  }
}

/**
 * The transaction was not sent because the leader is down. It will never take effect, so it is safe to retry.
 */
export class NoLeaderError extends SynodError {
  /** `leader` is the node that is down. It is undefined if any node can be the leader but too few are up. */
  constructor(what: string, leader: string | undefined) {
    super(
      'SYNOD_NO_LEADER',
      leader === undefined
        ? `${what} was not started and has no effect: no majority of the nodes is up to elect a leader. ` +
            'Restart some nodes and try again'
        : `${what} was not started and has no effect: the leader, node ${leader}, is down. ` +
            'Restart it and try again',
    );
  }
}

/** A node crashed or failed to start too many times in a row, and is no longer restarted automatically. */
export class StaysDownError extends SynodError {
  constructor(node: string, failures: number, cause: Error | undefined) {
    super(
      'SYNOD_STAYS_DOWN',
      `node ${node} stays down: it crashed or failed to start ${failures} times in a row. Last failure: ` +
        `${cause?.message ?? 'it was asked to stop'}. Fix the cause, then restart the node`,
      { cause },
    );
  }
}

/** A read failed because no follower is up. It is safe to retry. */
export class NoFollowerError extends SynodError {
  constructor(what: string) {
    super('SYNOD_NO_FOLLOWER', `${what} failed: no follower is up. Restart a follower and try again`);
  }
}

/** `begin` was called while the client already has an open transaction. That transaction is unaffected. */
export class TransactionOpenError extends SynodError {
  constructor() {
    super(
      'SYNOD_TRANSACTION_OPEN',
      'this client already has an open transaction. Commit or abort it first, or use another client',
    );
  }
}

/** The transaction has already been committed or aborted. The call had no effect. */
export class UnknownTransactionError extends SynodError {
  constructor(what: string) {
    super(
      'SYNOD_UNKNOWN_TRANSACTION',
      `${what} failed: the transaction is not open; it was committed, aborted or never begun. Begin a new one`,
    );
  }
}

/**
 * The server has not yet received writes that the client's session has read or made elsewhere, and will not
 * return older values. Retry later, or move back to the previous server.
 */
export class DependencyError extends SynodError {
  constructor(what: string, server: string) {
    super(
      'SYNOD_DEPENDENCY',
      `${what} failed: server ${server} has not yet received all writes that this session has read or made. ` +
        'Try again later, or move back to the previous server',
    );
  }
}

/**
 * A leadership transfer failed. The current leader remains, and operations were delayed only briefly, if at
 * all.
 */
export class TransferFailedError extends SynodError {
  /** `to` is the intended leader, or undefined if any other node would do. */
  constructor(to: string | undefined, reason: string) {
    const node = to === undefined ? 'another node' : `node ${to}`;
    super('SYNOD_TRANSFER_FAILED', `leadership was not transferred to ${node}: ${reason}`);
  }
}

/** Every node that responds has data that differs from the majority's. */
export class NoBackupSourceError extends SynodError {
  constructor(reason: string) {
    super(
      'SYNOD_REPLICAS_DIFFER',
      `no backup was written, because no majority agrees with the data of any node that responds. Start the other nodes, or choose a node with \`node\` or --node. The cause: ${reason}`,
    );
  }
}

/**
 * An operation, such as a membership change or a leadership transfer, was abandoned before it completed. It
 * may still take effect.
 */
export class GivenUpError extends SynodError {
  constructor(
    what: string,
    reason: string,
    remedy = 'Call `status()` to see the current members and leader',
    options?: ErrorOptions,
  ) {
    super('SYNOD_GIVEN_UP', `${what} was abandoned: ${reason}. ${remedy}`, options);
  }
}

/** The cluster's protocol does not support the operation. The call had no effect. */
export class UnsupportedError extends SynodError {
  constructor(what: string, protocol: string, expected: string) {
    super('SYNOD_UNSUPPORTED', `${what} is not supported by the ${protocol} protocol; ${expected}`);
  }
}

/** A node could not be added because nodes run in separate processes and no new one is waiting to join. */
export class NoNewNodeError extends SynodError {
  constructor() {
    super(
      'SYNOD_NO_NEW_NODE',
      'no new node is waiting to join. Start one in its own process with an unused node number and `joins: true` ' +
        '(or `synod serve --join`), then try again',
    );
  }
}

/** The file is not a backup, or is truncated or corrupt. Nothing was restored. */
export class BadBackupError extends SynodError {
  constructor(path: string, reason: string) {
    super(
      'SYNOD_BAD_BACKUP',
      `${path} is not a valid backup: ${reason}. Nothing was restored. Use another copy, or another backup`,
    );
  }
}

/** A backup has operations that its node could not apply, so only a cluster can restore it. */
export class DeferredBackupError extends SynodError {
  constructor(application: string) {
    super(
      'SYNOD_UNKNOWN_APPLICATION',
      `the backup has deferred operations of the application "${application}", because its node lacked that application. ` +
        'Nothing was restored. Restore it to a cluster, or make another backup when no operations are deferred ' +
        '(docs/protocols/applications.md#deferred-operations)',
    );
  }
}

/** The cause of a timeout: a running node has never responded for an application with actors. */
export class SilentApplicationError extends SynodError {
  constructor(node: string, application: string) {
    super(
      'SYNOD_UNKNOWN_APPLICATION',
      `node ${node} is up, but has not responded for the application "${application}". ` +
        'Check that every node has that application, because its actors run only on a leader that has it',
    );
  }
}

/**
 * The application or its replica rejected an operation or query. `code` gives the reason. If the application has a bug,
 * `stack` shows where it threw on the node.
 */
export class RefusedError extends SynodError {
  /** Set if the application rejected the call deliberately, by throwing an error that has a `code`. */
  declare readonly rejection?: Rejection;
}

/** An input file is not a text file, or its encoding cannot be determined. */
export class UnreadableTextError extends SynodError {
  constructor(file: string, reason: string, code: `SYNOD_${string}` = 'SYNOD_UNREADABLE_TEXT') {
    super(code, `${file}: ${reason}`);
  }
}

/** An input file exceeds the size limit. */
export class TextTooLargeError extends UnreadableTextError {
  constructor(file: string, bytesMax: number) {
    const limit = `${bytesMax / 1024 / 1024} MiB`;
    super(file, `the file exceeds the limit of ${limit}. Use a smaller file`, 'SYNOD_TEXT_TOO_LARGE');
  }
}

function missingMajority(nonVoting: readonly string[]): string {
  const remedy = 'Restart or reconnect nodes; the call may then still take effect';
  if (nonVoting.length === 0) return `is up and connected. ${remedy}`;
  const [nodes, have] = nonVoting.length === 1 ? ['node', 'has'] : ['nodes', 'have'];
  return (
    `is up and connected with intact journals; ${nodes} ${nonVoting.join(', ')} ${have} lost journal data. ${remedy}. ` +
    'If a majority has lost its journals, the data cannot be recovered'
  );
}
