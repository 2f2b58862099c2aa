import { type Effect, send } from '../../actors/core/effects.ts';
import { assertEvent } from '../../actors/xstate/library.ts';
import { NO_OP } from '../replication/sessions/batch.ts';
import type { LeaderStatus } from '../replication/sessions/client-messages.ts';
import {
  areSame,
  type Configuration,
  defaultTarget,
  isJoint,
  latestOf,
  type Member,
  membersOf,
  nodeOfMember,
  type Target,
} from './configuration.ts';
import { appendEntry } from './leader-append-entries.ts';
import { configurationIndex, configurationOf, lastIndex } from './log.ts';
import type { Progress } from './progress.ts';
import { isQuorum } from './rules/quorum.ts';
import { type Arguments, hasVote, isActive, type OnlyContext, type ServerContext } from './server-context.ts';

/**
 * Cluster membership changes (thesis, chapter 4), and the status report that lets the administrator track
 * them.
 */
export const actions = {
  /**
   * Sets the target. This is idempotent, because the administrator repeats the request until the status
   * shows that it is complete.
   */
  setMembers({ context, event }: Arguments): Effect[] {
    assertEvent(event, 'setMembers');
    const { voters, learners = [], request } = event;
    // Without voters the configuration could never be changed again.
    if (voters.length === 0) return [];
    if (request !== undefined) context.request = request.number;
    const current = configurationOf(context.log);
    const all = membersOf(current);
    context.target = {
      voters: voters.map((node) => latestOf(all, node) ?? node),
      learners: current.learners.filter((learner) => learners.includes(nodeOfMember(learner))),
    };
    return reconfigure(context);
  },

  reconfigure({ context }: OnlyContext): Effect[] {
    return reconfigure(context);
  },

  reportLeading({ context, event }: Arguments): Effect {
    return report(context, event, true);
  },

  reportFollowing({ context, event }: Arguments): Effect {
    return report(context, event, false);
  },
};

export const guards = {
  /** Rejects a request that arrives late, because it would undo a newer request or a change that has completed since. */
  isCurrentRequest: ({ context, event }: Arguments) => {
    if (event.type !== 'setMembers') return false;
    const { term, request, log } = context;
    if (event.request === undefined) return configurationIndex(log) === 0;
    if (event.request.term !== term || event.request.number < request) return false;
    const { basis } = event;
    if (basis === undefined) return true;
    const current = configurationOf(log);
    return (
      basis.request === request &&
      !isJoint(current) &&
      areSame(current.voters.map(nodeOfMember), basis.voters)
    );
  },
};

/**
 * Appends the next configuration on the way to the target, once the previous configuration is committed.
 * The steps are:
 *
 * 1. Add the new servers as learners (section 4.2.1).
 * 2. When the learners have caught up, append the joint configuration.
 * 3. Append the new configuration (section 4.3).
 *
 * A leader also completes a joint configuration, or the replacement of a member that lost its journal, that
 * an earlier leader started. It appends nothing during a leadership transfer (section 3.10).
 */
function reconfigure(context: ServerContext): Effect[] {
  const { log, termStartIndex, target, transferTo } = context;
  const { commitIndex } = log;
  if (commitIndex < termStartIndex || configurationIndex(log) > commitIndex || transferTo !== undefined)
    return [];
  const current = configurationOf(log);
  const next = nextConfiguration(context, current, target ?? defaultTarget(current));
  if (next === undefined) return [];
  return appendEntry(context, { term: context.term, batch: NO_OP, configuration: next });
}

function nextConfiguration(
  context: ServerContext,
  current: Configuration,
  target: Target,
): Configuration | undefined {
  if (isJoint(current)) return { ...current, voters: current.nextVoters, nextVoters: [] };
  const joining = target.voters.filter((member) => !current.voters.includes(member));
  const learners = [...joining, ...target.learners, ...repairsOfLeavingVoters(context, current, target)];
  if (!areSame(current.learners, learners)) return { ...current, learners };
  if (areSame(current.voters, target.voters)) {
    context.target = undefined;
    return undefined;
  }
  // Check every learner without short-circuiting, because `hasCaughtUp` also starts the learner's next round.
  const behind = joining.filter((member) => !isReady(context, member));
  const isNewNode = (member: Member): boolean => latestOf(current.voters, nodeOfMember(member)) === undefined;
  if (behind.some(isNewNode)) return withRepairsOnly(context, current);
  if (behind.length > 0) return withoutStalledRepairs(context, current, target, behind);
  return { voters: current.voters, nextVoters: target.voters, learners: target.learners };
}

/**
 * Returns the new member ids of the voters that have lost their journals and that the target removes. They are repaired
 * like other voters, because the removal may have to wait. Such an id leaves together with the old one. If it left
 * first and the removal were abandoned, a later leader would assign it again.
 */
function repairsOfLeavingVoters(
  { readmissions }: ServerContext,
  current: Configuration,
  target: Target,
): Member[] {
  const staying = [...target.voters, ...target.learners].map(nodeOfMember);
  const newIds = [...current.learners, ...Array.from(readmissions.values(), ({ member }) => member)];
  return current.voters
    .filter((voter) => !staying.includes(nodeOfMember(voter)))
    .map((voter) => latestOf([voter, ...newIds], nodeOfMember(voter))!)
    .filter((member) => !current.voters.includes(member));
}

/** Returns whether a learner may vote. One that has stopped since it caught up could leave the cluster without a quorum. */
function isReady(context: ServerContext, learner: Member): boolean {
  return hasCaughtUp(context, context.progress.get(learner)) && isActive(context, learner);
}

/**
 * Returns a joint configuration that only restores the votes of the repaired voters, if there are any. A new node that
 * is slow or down must not delay that.
 */
function withRepairsOnly(
  context: ServerContext,
  { voters, learners }: Configuration,
): Configuration | undefined {
  const nextVoters = voters.map((voter) => {
    const newId = latestOf(learners, nodeOfMember(voter));
    return newId !== undefined && isReady(context, newId) ? newId : voter;
  });
  if (areSame(nextVoters, voters)) return undefined;
  return { voters, nextVoters, learners: learners.filter((learner) => !nextVoters.includes(learner)) };
}

/**
 * Returns a joint configuration that postpones the promotion of the learners in `behind`, which are voters that lost
 * their journals, if each has stopped during its repair. Such a node would otherwise block every change. Its old member id
 * remains a voter, but can never vote, so the active voters must be a quorum by themselves.
 */
function withoutStalledRepairs(
  context: ServerContext,
  { voters }: Configuration,
  target: Target,
  behind: readonly Member[],
): Configuration | undefined {
  const oldIdOf = (member: Member): Member | undefined => latestOf(voters, nodeOfMember(member));
  if (behind.some((member) => isActive(context, member))) return undefined;
  const nextVoters = target.voters.map((member) => (behind.includes(member) ? oldIdOf(member)! : member));
  if (areSame(nextVoters, voters)) return undefined;
  const joint = { voters, nextVoters, learners: [...behind, ...target.learners] };
  return isQuorum(joint, (member) => member === context.member || isActive(context, member))
    ? joint
    : undefined;
}

/**
 * Returns whether a learner has caught up, which means that it replicated a round of entries in less than an
 * election timeout (section 4.2.1). On slow links every round takes longer, so a learner also qualifies if it
 * lags by at most half of `uncommittedMax` after two consecutive rounds. The result is remembered, because
 * one learner may have to wait for another.
 */
function hasCaughtUp({ log, clock, settings }: ServerContext, progress: Progress | undefined): boolean {
  if (progress === undefined) return false;
  const { learning, matchIndex } = progress;
  if (learning === 'done') return true;
  const nowMs = clock.now();
  const isRoundOver = learning === undefined || matchIndex >= learning.target;
  const wasQuick =
    learning !== undefined && isRoundOver && nowMs - learning.sinceMs < settings.electionTimeoutMs;
  const isNear = learning !== undefined && lastIndex(log) - matchIndex <= settings.uncommittedMax / 2;
  const isSteady = isRoundOver && isNear && learning.isNear;
  if (wasQuick || isSteady || matchIndex >= lastIndex(log)) progress.learning = 'done';
  else if (isRoundOver) progress.learning = { target: lastIndex(log), sinceMs: nowMs, isNear };
  return progress.learning === 'done';
}

/** Returns the nodes that were once members. The log is included, because the applied state lags behind it. */
function removedNodes(context: ServerContext): string[] {
  const { log } = context;
  const inLog = log.configurations.flatMap(({ configuration }) => membersOf(configuration).map(nodeOfMember));
  const members = membersOf(configurationOf(log)).map(nodeOfMember);
  const known = new Set([...(context.removedNodes?.() ?? []), ...inLog]);
  return [...known].filter((node) => !members.includes(node));
}

function report(context: ServerContext, event: Arguments['event'], leads: boolean): Effect {
  assertEvent(event, 'status');
  const { term, log, pending, transfer } = context;
  const { commitIndex } = log;
  const configuration = configurationOf(log);
  const isRejoining = !hasVote(context) && (context.hasLostJournal || context.member !== context.node);
  const removed = removedNodes(context);
  const target = leads ? context.target?.voters.map(nodeOfMember) : undefined;
  return send<LeaderStatus>(event.from, {
    type: 'leaderStatus',
    id: event.id,
    leads,
    term,
    members: {
      voters: configuration.voters.map(nodeOfMember),
      learners: configuration.learners.map(nodeOfMember),
      changing: isJoint(configuration) || configurationIndex(log) > commitIndex,
      ...(isJoint(configuration) && { nextVoters: configuration.nextVoters.map(nodeOfMember) }),
      ...(target && { target }),
      ...(removed.length > 0 && { removed }),
    },
    // Report no request until the leader has committed in its term, because entries from an earlier request may
    // still be committed.
    request: commitIndex >= context.termStartIndex ? context.request : 0,
    ...(transfer === undefined ? {} : { transfer }),
    open: lastIndex(log) - commitIndex,
    pending: pending.chunks.length,
    hasVote: hasVote(context),
    ...(isRejoining && { isRejoining }),
  });
}
