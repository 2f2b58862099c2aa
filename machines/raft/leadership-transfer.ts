import { type Effect, send } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { isVoter, latestOf, type Member, nodeOfMember } from './configuration.ts';
import { configurationIndex, configurationOf, lastIndex } from './log.ts';
import type { TimeoutNow } from './messages.ts';
import {
  type Arguments,
  isActive,
  type OnlyContext,
  type ServerContext,
  serverOf,
} from './server-context.ts';

/** Leadership transfer, on request, or when the leader resigns, is no longer a voter, or its data differs (thesis, section 3.10). */
export const actions = {
  beginTransfer({ context, event }: Arguments): void {
    assertEvent(event, 'transferLeadership');
    context.request = event.request.number;
    context.transferTo = successorOf(context, event.to);
    context.transfer = 'underWay';
  },

  beginHandOver({ context }: OnlyContext): void {
    context.transferTo = soundSuccessor(context);
  },

  refuseTransfer({ context, event }: Arguments): void {
    assertEvent(event, 'transferLeadership');
    context.request = event.request.number;
    context.transfer = 'unheard';
  },

  /**
   * Sends TimeoutNow once the successor has the whole log and can therefore win every vote. Nothing is
   * appended during a transfer.
   */
  sendTimeoutNow({ context }: OnlyContext): Effect[] {
    const { transferTo, progress, log, term } = context;
    if (transferTo === undefined || progress.get(transferTo)?.matchIndex !== lastIndex(log)) return [];
    // Give up the lease for the rest of this term, because the successor can now be elected at any time
    // (section 6.4.1).
    context.leaseUntilMs = Number.NEGATIVE_INFINITY;
    context.hasSentTimeoutNow = true;
    return [send<TimeoutNow>(serverOf(transferTo), { type: 'timeoutNow', term })];
  },

  abortTransfer({ context }: OnlyContext): void {
    context.transferTo = undefined;
    context.transfer = 'failed';
  },

  resign({ context }: OnlyContext): void {
    context.hasResigned = true;
  },

  /**
   * Hands over leadership when this leader resigns, or a configuration without it is committed (section 4.2.2),
   * which avoids an election timeout.
   */
  transferIfLeaving({ context }: OnlyContext): Effect[] {
    const successor = isLeaving(context) ? mostUpToDateVoter(context) : undefined;
    if (successor === undefined) return [];
    return [send<TimeoutNow>(serverOf(successor), { type: 'timeoutNow', term: context.term })];
  },
};

export const guards = {
  /** True if the request was already executed or is addressed to the leader of another term. */
  isRepeatedRequest: ({ context, event }: Arguments) =>
    event.type === 'transferLeadership' &&
    (event.request.term !== context.term || event.request.number <= context.request),
  /**
   * Commands are blocked during a transfer, so a transfer must not start if the successor is down or
   * unreachable.
   */
  isSuccessorActive: ({ context, event }: Arguments) => {
    if (event.type !== 'transferLeadership') return false;
    const successor = successorOf(context, event.to);
    return successor !== undefined && isActive(context, successor);
  },
  /** True if the local replica differs from the majority, and a voter whose replica does not can take over. */
  mustHandOver: ({ context }: OnlyContext) =>
    context.agreement?.isOutvoted === true && soundSuccessor(context) !== undefined,
  isLeaving: ({ context }: OnlyContext) => isLeaving(context),
};

function isLeaving({ log, member, hasResigned }: ServerContext): boolean {
  return (
    hasResigned || (configurationIndex(log) <= log.commitIndex && !isVoter(configurationOf(log), member))
  );
}

function successorOf(context: ServerContext, node: string | undefined): Member | undefined {
  return node === undefined
    ? mostUpToDateVoter(context)
    : latestOf(configurationOf(context.log).voters, node);
}

function soundSuccessor(context: ServerContext): Member | undefined {
  const { agreement, progress, log } = context;
  const successor = mostUpToDateVoter(context);
  if (successor === undefined || !isActive(context, successor)) return undefined;
  // Commands are blocked during the transfer, so it must not wait for a snapshot.
  if (progress.get(successor)!.matchIndex < log.base.index) return undefined;
  return agreement?.successors.includes(nodeOfMember(successor)) ? successor : undefined;
}

/**
 * Returns the other voter with the highest matchIndex, preferring active voters to those that may be down. Omits the
 * voters whose data differs from the majority's.
 */
function mostUpToDateVoter(context: ServerContext): Member | undefined {
  const { log, member, progress } = context;
  const score = (other: Member) => {
    const { matchIndex = 0 } = progress.get(other) ?? {};
    return isActive(context, other) ? matchIndex + 1 : matchIndex - Number.MAX_SAFE_INTEGER;
  };
  return configurationOf(log)
    .voters.filter((other) => other !== member && !context.agreement?.isPeerOutvoted(nodeOfMember(other)))
    .sort((a, b) => score(b) - score(a))[0];
}
