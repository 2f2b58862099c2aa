import { addressOf } from '../../actors/core/address.ts';
import { type Effect, send, warn } from '../../actors/core/effects.ts';
import { AbsentApplicationError, MissingApplicationError } from './errors.ts';
import type { ReplicaArguments, ReplicaContext } from './replica-context.ts';
import type { Batch } from './sessions/batch.ts';
import type { BackupRequest } from './sessions/client-messages.ts';

/*
 * What a replica does if the log has an operation of an application that its node lacks. Skipping the operation could
 * lose a write. Stopping would let one early call, or one call that release 0.4.0 has rejected, take down a majority. So
 * the replica waits at that slot, and gets past it with a snapshot, which holds the data of all applications.
 */

/** Returns whether the replica has the applications for the next slot. If it does not, records that it is blocked. */
export function mayApplyNext(context: ReplicaContext, batch: Batch): boolean {
  const { state } = context;
  const application = state.known.firstMissingIn(batch);
  if (application !== undefined) context.blocked = { slot: state.applied + 1, application };
  return application === undefined;
}

/** Returns the application without which the replica cannot apply the next slot, if there is one. */
export function blockingApplication({ blocked, state }: ReplicaContext): string | undefined {
  return blocked?.slot === state.applied + 1 ? blocked.application : undefined;
}

export const actions = {
  /**
   * Runs periodically. Warns once about each application that the node lacks, and requests a snapshot while one of them
   * blocks the replica.
   * @throws MissingApplicationError if the replica of the leader is blocked, because it could serve no client.
   */
  checkApplications({ context }: Pick<ReplicaArguments, 'context'>): Effect[] {
    const { node, leader, state } = context;
    const blocking = blockingApplication(context);
    const effects = warnOnce(context, blocking === undefined ? state.keptApplications : [blocking]);
    if (blocking === undefined || leader === undefined || state.installing !== undefined) return effects;
    if (leader === node) throw new MissingApplicationError(blocking);
    // Unlike the protocols' own messages, a request for a backup gets a snapshot even if the leader still has the log.
    const request: BackupRequest = { type: 'backup', id: 0, ticket: node, atLeast: state.applied + 1 };
    return [...effects, send(addressOf(leader, 'replica'), request)];
  },
};

function warnOnce(context: ReplicaContext, applications: readonly string[]): Effect[] {
  const unreported = applications.filter((name) => !context.reportedAbsent.includes(name));
  context.reportedAbsent.push(...unreported);
  return unreported.map((name) => warn(new AbsentApplicationError(context.node, name)));
}
