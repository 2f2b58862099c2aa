import { addressOf } from '../../../actors/core/address.ts';
import { setup } from '../../../actors/xstate/library.ts';
import * as clients from '../../replication/replica-clients.ts';
import * as close from '../../replication/replica-closing.ts';
import { closing } from '../../replication/replica-closing.ts';
import {
  isBlocked,
  type LogSize,
  newReplicaContext,
  UNWRITTEN_SHARE,
} from '../../replication/replica-context.ts';
import * as replay from '../../replication/replica-replay.ts';
import { replaying } from '../../replication/replica-replay.ts';
import { majorityOf } from '../../replication/sessions/batch.ts';
import * as snapshots from '../../replication/snapshots/replica-snapshots.ts';
import { installing } from '../../replication/snapshots/replica-snapshots.ts';
import { emptyTail } from '../../replication/snapshots/snapshot-tail.ts';
import * as rollout from '../../replication/versions/replica-rollout.ts';
import * as feeds from '../../replication/watches/replica-feeds.ts';
import * as writing from '../../replication/write-behind.ts';
import { writeBehind } from '../../replication/write-behind.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { ACCEPTED_SLOTS_MAX } from '../acceptor/acceptor-records.ts';
import { emptyDecisionLog, recalledDecisionLog } from './decisions.ts';
import * as catchingUp from './replica-catch-up.ts';
import {
  type Arguments,
  isBehind,
  type OnlyContext,
  type PaxosReplicaContext,
  type PaxosReplicaEvent,
  type ReplicaInput,
} from './replica-context.ts';
import * as learning from './replica-decisions.ts';
import * as readiness from './replica-readiness.ts';

/**
 * The statechart of a Multi-Paxos replica (PMMC, figure 1). It applies decided commands in slot order and
 * responds to clients. Unlike in the paper, the active leader assigns the slots, so replicas do not compete
 * for them. A replica forwards commands to the local leader, or to the replica on the leader's node.
 */
export const replica: Statechart<PaxosReplicaContext, PaxosReplicaEvent, ReplicaInput> = setup({
  types: {} as { context: PaxosReplicaContext; events: PaxosReplicaEvent; input: ReplicaInput },
  guards: {
    // Some replica of every majority has reached the floor, unless a store was lost. Then the slots below the floor
    // may exist on a single node, and this node must not look ready until it has copied them.
    hasCaughtUp: ({ context }: OnlyContext) =>
      context.peersSinceStart.size + 1 >= majorityOf(context.nodes.length) &&
      context.state.applied >= context.floorAtStart - 1 &&
      !isBehind(context),
    isBehind: ({ context }: OnlyContext) => isBehind(context),
    // Ignore duplicate replies. Requesting more after a duplicate would duplicate every later reply too.
    hasNewDecisions: ({ context, event }: Arguments) =>
      event.type === 'decisions' &&
      event.firstSlot + event.batches.length > context.state.applied + 1 &&
      !isBlocked(context),
    ...close.guards,
    ...replay.guards,
    ...snapshots.guards,
    ...writing.guards,
    ...readiness.guards,
    isVeryDirty: (args: OnlyContext) =>
      writing.guards.isVeryDirty(args) ||
      learning.isAwaitedByReplayCheck(args.context) ||
      readiness.wouldWriteRestoreStore(args.context),
  },
  actions: {
    ...close.actions,
    ...replay.actions,
    ...rollout.actions,
    ...feeds.actions,
    ...clients.actions,
    ...writing.actions,
    // Must follow `writing.actions`, because it overrides two of them.
    ...learning.actions,
    ...catchingUp.actions,
    ...readiness.actions,
    ...snapshots.actions,
  },
  delays: {
    lagMs: ({ context }: OnlyContext) => context.settings.lagMs,
    retryMs: ({ context }: OnlyContext) => context.settings.retryMs,
    progressMs: ({ context }: OnlyContext) => context.settings.progressMs,
    ...writing.delays,
  },
}).createMachine({
  id: 'replica',
  type: 'parallel',
  context: ({ input: { recalled, ...input } }) => ({
    ...newReplicaContext({
      ...input,
      unwrittenMax: unwrittenMax(input),
      self: addressOf(input.node, 'replica'),
      leaderRole: 'leader',
    }),
    settings: input.settings,
    nodes: input.nodes,
    log:
      recalled === undefined
        ? emptyDecisionLog(input.state.applied)
        : recalledDecisionLog(input.state.applied, recalled, input.settings.decisionBytesMax),
    readBatch: input.readBatch,
    unretainedSlot: input.unretainedSlot ?? 0,
    deployedSlot: input.deployedSlot ?? 0,
    peers: new Map(),
    receivers: new Map(),
    tail: emptyTail(),
    peersSinceStart: new Set<string>(),
    peersSinceReport: new Set<string>(),
    floor: 1,
    floorAtStart: input.floorAtStart,
    nonce: input.nonce,
    decidedAtStart: input.nonce === 0 ? 0 : undefined,
    neededFrom: 1,
    catchUp: {
      askedLast: undefined,
      // A reply to a probe from before the restart must not match a new request.
      requests: new Map(input.nodes.map((node) => [addressOf(node, 'replica'), input.nonce])),
      awaited: new Set(),
      waitedRounds: 0,
      patienceRounds: 1,
    },
  }),
  states: {
    /** Learns decisions and applies them. */
    log: {
      initial: 'replaying',
      states: {
        /** Replays deferred operations, if there are any. */
        replaying: {
          ...replaying,
          on: { ...replaying.on, decision: { actions: 'learn' } },
        },
        /** After startup, holds queries until the replica has caught up with a majority. */
        catchingUp: {
          // A replay, or a snapshot transfer that was abandoned, may have left decisions to apply.
          entry: ['applyDecided', 'askProgress'],
          always: { guard: 'hasCaughtUp', target: 'current' },
          after: { lagMs: { target: 'catchingUp', reenter: true, actions: 'askDecisions' } },
          on: {
            query: { actions: 'holdQuery' },
            decision: { actions: ['learn', 'applyDecided'] },
            accepted: { actions: ['noteAccepted', 'applyDecided'] },
            unblocked: { actions: 'applyDecided' },
            decisions: {
              guard: 'hasNewDecisions',
              actions: ['learnMany', 'applyDecided', 'askMoreDecisions'],
            },
            snapshotOffer: { guard: 'isAhead', target: 'installing', actions: 'beginInstall' },
          },
        },
        current: {
          entry: ['answerHeld', 'endCatchUp'],
          always: { guard: 'isBehind', target: 'lagging' },
          on: {
            query: { actions: 'answerOrConfirm' },
            status: { actions: 'report' },
            decision: { actions: ['learn', 'applyDecided'] },
            decisions: { actions: ['learnMany', 'applyDecided'] },
          },
        },
        /** The replica knows that it is missing decisions. Most of them will arrive without a request. */
        lagging: {
          always: { guard: 'hasCaughtUp', target: 'current' },
          after: { lagMs: { target: 'lagging', reenter: true, actions: 'askDecisions' } },
          on: {
            query: { actions: 'answerOrConfirm' },
            status: { actions: 'report' },
            decision: { actions: ['learn', 'applyDecided'] },
            accepted: { actions: ['noteAccepted', 'applyDecided'] },
            unblocked: { actions: 'applyDecided' },
            decisions: {
              guard: 'hasNewDecisions',
              actions: ['learnMany', 'applyDecided', 'askMoreDecisions'],
            },
            snapshotOffer: { guard: 'isAhead', target: 'installing', actions: 'beginInstall' },
          },
        },
        /** Installs a snapshot, because the replica is too far behind to catch up from decisions. */
        installing: {
          ...installing,
          on: { ...installing.on, decision: { actions: 'learn' } },
        },
      },
    },
    writeBehind,
    closing,
    /** Replicas exchange their progress, which determines the acceptors' floor. */
    gossiping: {
      initial: 'waiting',
      states: {
        waiting: {
          after: {
            progressMs: {
              target: 'waiting',
              reenter: true,
              actions: [
                'judgeData',
                'reportProgress',
                'collect',
                'releaseTail',
                'askDecidedAtStart',
                'admitHeld',
                'expireForwarded',
                'expireUnconfirmed',
                'expireFeeds',
                'warnOfDeferred',
                'askVersions',
                'journalChecksums',
              ],
            },
          },
        },
      },
    },
  },
  on: {
    request: { actions: 'submit' },
    inquiry: { actions: 'answerInquiry' },
    relay: { actions: 'relay' },
    proposalRefused: { actions: 'rejectProposal' },
    follow: { actions: 'follow' },
    pollFeed: { actions: 'pollFeed' },
    endFeed: { actions: 'endFeed' },
    persisted: { guard: 'isPieceToken', actions: 'notePieceStored' },
    status: { actions: 'reportCatchingUp' },
    askVersions: { actions: 'reportVersions' },
    versionsReport: { actions: 'noteVersions' },
    backup: { actions: 'offerBackup' },
    leadership: { actions: ['noteLeadership', 'askDecidedAtStart'] },
    readConfirmed: [{ guard: 'isForThisStart', actions: 'noteDecidedAtStart' }, { actions: 'confirm' }],
    accepted: { actions: 'noteAccepted' },
    unloading: { actions: 'unloadDecided' },
    writeStore: { guard: 'mayWrite', actions: 'writeDirty' },
    progress: { actions: 'noteProgress' },
    askProgress: { actions: 'answerProgress' },
    catchUp: { actions: 'sendDecisions' },
    probe: { actions: 'answerProbe' },
    probeReply: { actions: 'noteUnanswered' },
    done: { actions: 'removeSender' },
  },
});

/**
 * Returns how much applied log may be missing from the store. A decision must reach the store before it is
 * deleted, so that a lagging replica can always get either decisions or a snapshot.
 */
function unwrittenMax({ settings, readBatch }: ReplicaInput): LogSize {
  const { acceptedBytesMax, decisionBytesMax, logCacheBytes = decisionBytesMax } = settings;
  const isUnloading = readBatch !== undefined && logCacheBytes < decisionBytesMax / 2;
  return {
    slots: ACCEPTED_SLOTS_MAX * UNWRITTEN_SHARE,
    bytes: Math.min(
      acceptedBytesMax * UNWRITTEN_SHARE,
      isUnloading ? Number.POSITIVE_INFINITY : decisionBytesMax / 2,
    ),
  };
}
