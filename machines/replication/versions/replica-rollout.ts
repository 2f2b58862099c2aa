import { addressOf, nodeOf } from '../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../actors/core/effects.ts';
import {
  assertReplicaEvent,
  isBlocked,
  type ReplicaArguments,
  type ReplicaContext,
} from '../replica-context.ts';
import type { AskVersions, Unblocked, VersionsReport } from '../replica-messages.ts';
import type { Request } from '../sessions/client-messages.ts';
import { encodeChunk } from '../sessions/command.ts';
import { offerSnapshot } from '../snapshots/replica-snapshots.ts';
import { CodeChangedError, VersionMissingError } from './errors.ts';
import {
  dueSwitch,
  isStateUsable,
  mayGetResults,
  type NodeVersions,
  type Reports,
  versionServedElsewhere,
} from './rollout-rules.ts';

/*
 * While an application's newest version is not in force, the leader asks all members for their versions in each round, and
 * proposes a switch once they agree. A node that lacks the version in force asks too.
 *
 * A node is blocked if the next slot has an operation of a version that it lacks. Another node may have saved the results,
 * and then sends a snapshot. Otherwise the blocked node stops with an error. A node is also blocked by an operation that
 * other code of the same version may have applied, until a report confirms it; see `CodeCheck`.
 *
 * A round is one period of the replica's timer: 40 ms by default, and 100 ms between hosts.
 */

/** A report counts for this many rounds. Its sender may since have been restarted with other code. */
const REPORT_ROUNDS = 3;
/** A node waits this many rounds for a switch or a snapshot that it needs. */
const PATIENCE_ROUNDS = 75;

type OnlyContext = Pick<ReplicaArguments, 'context'>;

export const actions = {
  /** Begins a round. @throws VersionMissingError */
  askVersions({ context }: OnlyContext): Effect[] {
    const { rollout, node } = context;
    if (!isRollingOut(context)) {
      if (rollout.round > 0)
        Object.assign(rollout, { round: 0, proposedRound: 0, stuckRounds: 0, reports: new Map() });
      return [];
    }
    rollout.round += 1;
    rollout.stuckRounds = isStuck(context) ? rollout.stuckRounds + 1 : 0;
    const ask: AskVersions = {
      type: 'askVersions',
      ...(isBlocked(context) && !awaitsConfirmation(context) && { blocked: ownVersions(context) }),
    };
    const peers = context.members().all.filter((member) => member !== node);
    return [...review(context), ...peers.map((peer) => send(addressOf(peer, 'replica'), ask))];
  },

  reportVersions({ context, event }: ReplicaArguments): Effect[] {
    assertReplicaEvent(event, 'askVersions');
    const { from, blocked } = event;
    const { durable, code } = context.state;
    const report = send<VersionsReport>(from, { type: 'versionsReport', ...ownVersions(context) });
    if (blocked === undefined || durable <= blocked.applied) return [report];
    if (durable < code.switchedAt || !isStateUsable(code.statuses, blocked)) return [report];
    return [report, ...offerSnapshot(context, from, blocked.applied)];
  },

  /** @throws VersionMissingError */
  noteVersions({ context, event }: ReplicaArguments): Effect[] {
    assertReplicaEvent(event, 'versionsReport');
    const { rollout, state, self } = context;
    if (rollout.round === 0 || !isRollingOut(context)) return [];
    rollout.reports.set(nodeOf(event.from), { ...event, round: rollout.round });
    state.codeCheck.noteReport(event);
    if (
      !awaitsConfirmation(context) ||
      state.blockerOf(rollout.blocked!.batch) === rollout.blocked!.application
    )
      return review(context);
    rollout.blocked = undefined;
    rollout.stuckRounds = 0;
    return [send<Unblocked>(self, { type: 'unblocked' })];
  },

  journalChecksums({ context: { state } }: OnlyContext): Effect | undefined {
    const writes = state.untakenSlots > 0 ? state.replayCheck.takeWritesIfIdle() : [];
    return writes.length === 0 ? undefined : persist(...writes);
  },
};

function awaitsConfirmation(context: ReplicaContext): boolean {
  return isBlocked(context) && !context.state.code.missing.includes(context.rollout.blocked!.application);
}

function isRollingOut(context: ReplicaContext): boolean {
  const { state, leader, node, closing } = context;
  const { code } = state;
  if (closing !== undefined) return false;
  if (code.awaited.length > 0 || isBlocked(context)) return true;
  return leader === node && code.statuses.some(({ inForce, available }) => available[0] !== inForce);
}

/** Returns whether the node cannot serve an application for a reason that may last. */
function isStuck(context: ReplicaContext): boolean {
  const { code, installing } = context.state;
  if (installing !== undefined) return false;
  const reports = freshReports(context);
  return (
    isBlocked(context) ||
    code.awaited.some((name) => versionServedElsewhere(code.statusOf(name), reports) !== undefined)
  );
}

function review(context: ReplicaContext): Effect[] {
  const reports = freshReports(context);
  refuseIfHopeless(context, reports);
  const { rollout, state, leader, self } = context;
  if (leader === undefined || isBlocked(context) || rollout.proposedRound === rollout.round) return [];
  const switches = state.code.statuses.flatMap(
    (status) => dueSwitch(status, reports, context.members(), rollout.round > REPORT_ROUNDS) ?? [],
  );
  if (switches.length > 0) rollout.proposedRound = rollout.round;
  return switches.map((chunk) =>
    send<Request>(self, { type: 'request', chunk: encodeChunk(chunk), key: 'switch' }),
  );
}

function refuseIfHopeless(context: ReplicaContext, reports: Reports): void {
  const { state, rollout } = context;
  if (state.installing !== undefined) return;
  const isOverdue = rollout.stuckRounds > PATIENCE_ROUNDS;
  if (awaitsConfirmation(context)) {
    const areAllBlocked = context.members().all.every((node) => reports.get(node)?.isBlocked === true);
    if (isOverdue || areAllBlocked)
      throw new CodeChangedError(rollout.blocked!.application, state.applied + 1);
  }
  for (const name of state.code.awaited) {
    const status = state.code.statusOf(name);
    const served = versionServedElsewhere(status, reports);
    if (served !== undefined && (served.isNewest || isOverdue))
      throw new VersionMissingError(name, served.version, status.available, 'running');
    if (!isBlocked(context) || rollout.blocked?.application !== name) continue;
    // The slots before the blocked one may be of a version that the next start lacks.
    const isSaved = state.durable === state.applied;
    if (isOverdue || (isSaved && !mayGetResults(status, state.applied, reports, context.members())))
      throw new VersionMissingError(name, status.inForce, status.available, 'unsaved');
  }
}

function freshReports(context: ReplicaContext): Reports {
  const { reports, round } = context.rollout;
  const fresh = [...reports].filter(([, report]) => round - report.round < REPORT_ROUNDS);
  return new Map<string, NodeVersions>([...fresh, [context.node, ownVersions(context)]]);
}

function ownVersions(context: ReplicaContext): NodeVersions {
  const { applied, code, codeCheck, replayCheck } = context.state;
  // A replay that has not been checked yet confirms nothing.
  const digests = replayCheck.isPending ? [] : codeCheck.own;
  return { applied, versions: code.statuses, code: digests, isBlocked: isBlocked(context) };
}
