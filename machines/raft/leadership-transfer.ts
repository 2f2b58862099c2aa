import { type Effect, send } from '../../actors/core/effects.ts';
import { WORK } from '../../actors/core/timeouts.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { isVoter, latestOf, type Member, nodeOfMember } from './configuration.ts';
import { configurationIndex, configurationOf, lastIndex } from './log.ts';
import type { TimeoutNow } from './messages.ts';
import {
  type Arguments,
  isActive,
  type OnlyContext,
  type ServerContext,
  sendEarlyInTerm,
  serverOf,
} from './server-context.ts';

/**
 * Leadership transfer (thesis, section 3.10). The leader transfers on request, and when it resigns, is no longer a voter,
 * has differing data, or has a much slower disk than a majority.
 */
export const actions = {
  beginTransfer({ context, event }: Arguments): void {
    assertEvent(event, 'transferLeadership');
    context.request = event.request.number;
    context.transferTo = successorOf(context, event.to);
    context.transfer = 'underWay';
  },

  beginHandOver({ context }: OnlyContext): void {
    context.transferTo = soundSuccessor(context);
    context.timeouts.slowDisk.noteHandOver();
  },

  noteTransferProgress({ context }: OnlyContext): void {
    const matchIndex = successorMatchIndex(context);
    if (matchIndex !== context.transferProgress?.matchIndex)
      context.transferProgress = { matchIndex, sinceMs: context.clock.now() };
  },

  refuseTransfer({ context, event }: Arguments): void {
    assertEvent(event, 'transferLeadership');
    context.request = event.request.number;
    context.transfer = 'unheard';
  },

  /**
   * Sends TimeoutNow once the successor has the whole log and can therefore win every vote. Nothing is
   * appended during a transfer. The message does not wait for the flush, because this server's disk may have stopped.
   */
  sendTimeoutNow({ context }: OnlyContext): Effect[] {
    const { transferTo, progress, log, term } = context;
    if (transferTo === undefined || progress.get(transferTo)?.matchIndex !== lastIndex(log)) return [];
    // Give up the lease for the rest of this term, because the successor can now be elected at any time
    // (section 6.4.1).
    context.leaseUntilMs = Number.NEGATIVE_INFINITY;
    context.hasSentTimeoutNow = true;
    return [sendEarlyInTerm<TimeoutNow>(context, serverOf(transferTo), { type: 'timeoutNow', term })];
  },

  abortTransfer({ context }: OnlyContext): void {
    context.transferTo = undefined;
    context.transferProgress = undefined;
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
  /** The limit of a transfer counts only the time in which the successor's log has not grown. */
  mayTransferSucceed: ({ context }: OnlyContext) => {
    const { transferTo, transferProgress, timeouts, settings, clock } = context;
    if (successorMatchIndex(context) !== transferProgress!.matchIndex) return true;
    const limitMs = timeouts.limitMs(WORK, 0, nodeOfMember(transferTo!));
    return limitMs > settings.electionTimeoutMs && clock.now() - transferProgress!.sinceMs < limitMs;
  },
  /** True if the local replica differs from the majority or the local disk is slow, and a better voter can take over. */
  mustHandOver: ({ context }: OnlyContext) => soundSuccessor(context) !== undefined,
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

function successorMatchIndex({ progress, transferTo }: ServerContext): number {
  return progress.get(transferTo!)?.matchIndex ?? 0;
}

/** Returns the voter to which this leader must hand over, if any. */
function soundSuccessor(context: ServerContext): Member | undefined {
  const { agreement, timeouts, progress, log } = context;
  const candidates = agreement?.isOutvoted ? agreement.successors : timeouts.slowDisk.successors;
  if (candidates.length === 0) return undefined;
  const successor = mostUpToDateVoter(context, candidates);
  if (successor === undefined || !isActive(context, successor)) return undefined;
  // Commands are blocked during the transfer, so it must not wait for a snapshot.
  return progress.get(successor)!.matchIndex < log.base.index ? undefined : successor;
}

/**
 * Returns the other voter with the highest matchIndex, preferring active voters to those that may be down. Omits the
 * voters whose data differs from the majority's.
 */
function mostUpToDateVoter(context: ServerContext, among?: readonly string[]): Member | undefined {
  const { log, member, progress } = context;
  const score = (other: Member) => {
    const { matchIndex = 0 } = progress.get(other) ?? {};
    return isActive(context, other) ? matchIndex + 1 : matchIndex - Number.MAX_SAFE_INTEGER;
  };
  return configurationOf(log)
    .voters.filter((other) => other !== member && !context.agreement?.isPeerOutvoted(nodeOfMember(other)))
    .filter((other) => among?.includes(nodeOfMember(other)) ?? true)
    .sort((a, b) => score(b) - score(a))[0];
}
