import { addressOf, nodeOf, type Received } from '../../actors/core/address.ts';
import { type Effect, send } from '../../actors/core/effects.ts';
import { assertEvent, setup } from '../../actors/xstate/library.ts';
import { judgeData } from '../replication/agreement/replica-agreement.ts';
import * as clients from '../replication/replica-clients.ts';
import * as close from '../replication/replica-closing.ts';
import { closing } from '../replication/replica-closing.ts';
import {
  isBlocked,
  newReplicaContext,
  type ReplicaContext,
  type ReplicaEvent,
  UNWRITTEN_SHARE,
} from '../replication/replica-context.ts';
import * as replay from '../replication/replica-replay.ts';
import { replaying } from '../replication/replica-replay.ts';
import type { ReplicatedState } from '../replication/replicated-state.ts';
import * as snapshots from '../replication/snapshots/replica-snapshots.ts';
import { installing } from '../replication/snapshots/replica-snapshots.ts';
import * as rollout from '../replication/versions/replica-rollout.ts';
import * as feeds from '../replication/watches/replica-feeds.ts';
import * as writing from '../replication/write-behind.ts';
import { writeBehind } from '../replication/write-behind.ts';
import type { Statechart } from '../shared/statechart.ts';
import { type Configuration, membersOf, nodeOfMember } from './configuration.ts';
import type { Digests, Durable, HandOver, Installed, RaftReplicaMessage } from './messages.ts';
import { type Anchor, anchorAfter, LOG_ENTRIES_MAX, toAnchor } from './records.ts';
import type { RaftSettings } from './settings.ts';

export interface ReplicaInput extends Partial<Pick<ReplicaContext, 'onSaved' | 'members' | 'timeouts'>> {
  readonly node: string;
  readonly settings: RaftSettings;
  readonly state: ReplicatedState;
  readonly readClock: ReplicaContext['readClock'];
  /** The configuration that applies until a log entry changes it. */
  readonly initialConfiguration: Configuration;
  /** Roles to notify when the leader changes. */
  readonly programs?: readonly string[];
}

interface RaftReplicaContext extends ReplicaContext {
  readonly settings: RaftSettings;
  /**
   * The anchor of the last applied entry. It is stored with the state, so that the server can resume from it.
   */
  anchor: Anchor;
}

interface Arguments {
  readonly context: RaftReplicaContext;
  readonly event: ReplicaEvent | Received<RaftReplicaMessage>;
}
type OnlyContext = Pick<Arguments, 'context'>;

/**
 * The replicated state machine of a node. Applies the entries that the local server has committed and
 * responds to clients. Its state on disk serves as the snapshot (thesis, chapter 5) and is written some time
 * after the responses are sent.
 */
export const replica: Statechart<
  RaftReplicaContext,
  Received<RaftReplicaMessage> | ReplicaEvent,
  ReplicaInput
> = setup({
  types: {} as { context: RaftReplicaContext; events: Arguments['event']; input: ReplicaInput },
  guards: {
    ...close.guards,
    ...replay.guards,
    ...snapshots.guards,
    ...writing.guards,
    /** True if the local log has all entries of the snapshot after all, and the replica can apply them. */
    makesSnapshotNeedless: ({ context, event }: Arguments) =>
      event.type === 'committed' &&
      event.first + event.entries.length > context.state.installing! &&
      !snapshots.isSwitching(context) &&
      !isBlocked(context),
    isUnblocked: ({ context }: OnlyContext) => !isBlocked(context),
  },
  actions: {
    ...close.actions,
    ...replay.actions,
    ...rollout.actions,
    ...feeds.actions,
    ...clients.actions,
    ...snapshots.actions,
    ...writing.actions,
    requestCommitted,
    reportRestored,
    applyCommitted,
    noteInstalled,
    noteDurable,
    sendSnapshot,
    compareData,
    noteDigests,
    report,
    reportCatchingUp,
  },
  delays: {
    retryMs: ({ context }: OnlyContext) => context.settings.retryMs,
    ...writing.delays,
    /** The interval at which forwarded requests and unconfirmed queries age toward expiry. */
    ageingMs: ({ context }: OnlyContext) => ageingMs(context.settings),
  },
}).createMachine({
  id: 'replica',
  type: 'parallel',
  context: ({ input: { node, settings, state, readClock, initialConfiguration, ...input } }) => ({
    ...newReplicaContext({
      node,
      settings,
      state,
      readClock,
      unwrittenMax: {
        slots: LOG_ENTRIES_MAX * UNWRITTEN_SHARE,
        bytes: settings.logBytesMax * UNWRITTEN_SHARE,
      },
      self: addressOf(node, 'replica'),
      leaderRole: 'server',
      ...input,
    }),
    settings,
    anchor: state.anchor === null ? { term: 0, configuration: initialConfiguration } : toAnchor(state.anchor),
  }),
  states: {
    /** Applies committed entries. */
    log: {
      entry: 'reportRestored',
      initial: 'replaying',
      states: {
        /** Replays deferred operations, if there are any. Entries that arrive meanwhile are requested again afterwards. */
        replaying,
        /**
         * After startup, holds queries until the replica has applied every entry that was committed at that
         * time.
         */
        catchingUp: {
          entry: 'requestCommitted',
          on: {
            query: { actions: 'holdQuery' },
            committed: { actions: 'applyCommitted' },
            caughtUp: { guard: 'isUnblocked', target: 'current' },
            snapshotOffer: { guard: 'isAhead', target: 'installing', actions: 'beginInstall' },
          },
        },
        current: {
          entry: 'answerHeld',
          on: {
            query: { actions: 'answerOrConfirm' },
            status: { actions: 'report' },
            committed: { actions: 'applyCommitted' },
            snapshotOffer: { guard: 'isAhead', target: 'installing', actions: 'beginInstall' },
          },
        },
        /**
         * Installs a snapshot, because the replica is too far behind for the log. Entries that arrive
         * meanwhile are requested again afterwards.
         */
        installing: {
          ...installing,
          on: {
            ...installing.on,
            committed: { guard: 'makesSnapshotNeedless', target: 'catchingUp', actions: 'abortInstall' },
          },
        },
      },
    },
    writeBehind,
    closing,
    ageing: {
      initial: 'waiting',
      states: {
        waiting: {
          after: {
            ageingMs: {
              target: 'waiting',
              reenter: true,
              actions: [
                'compareData',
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
    unblocked: { actions: 'requestCommitted' },
    backup: { actions: 'offerBackup' },
    leadership: { actions: 'noteLeadership' },
    readConfirmed: { actions: 'confirm' },
    sendSnapshot: { actions: 'sendSnapshot' },
    digests: { actions: 'noteDigests' },
    done: { actions: 'removeSender' },
  },
});

function requestCommitted({ context }: OnlyContext): Effect {
  return send<HandOver>(serverOf(context), { type: 'handOver', index: context.state.applied });
}

/**
 * Reports the durable index at startup. After a crash between a store write and the compaction, a full log
 * would otherwise never be compacted.
 */
function reportRestored({ context }: OnlyContext): Effect | undefined {
  const { durable } = context.state;
  return durable > 0 ? send<Durable>(serverOf(context), { type: 'durable', index: durable }) : undefined;
}

function applyCommitted({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'committed');
  const effects: Effect[] = [];
  event.entries.forEach(({ term, batch, configuration }, offset) => {
    // Skip duplicates, which can arrive after `handOver`.
    if (event.first + offset !== context.state.applied + 1) return;
    if (!clients.admitNext(context, batch)) return;
    if (term !== context.anchor.term || configuration !== undefined) {
      context.anchor = anchorAfter(context.anchor, term, configuration);
    }
    effects.push(...clients.applyNext(context, batch, context.anchor));
  });
  return [...effects, ...clients.answerWaiting(context)];
}

function noteInstalled({ context }: OnlyContext): Effect {
  const { state } = context;
  context.anchor = toAnchor(state.anchor);
  return send<Installed>(serverOf(context), {
    type: 'installed',
    index: state.applied,
    anchor: context.anchor,
  });
}

function noteDurable({ context }: OnlyContext): Effect {
  context.state.persisted();
  return send<Durable>(serverOf(context), { type: 'durable', index: context.state.durable });
}

function sendSnapshot({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'sendSnapshot');
  return snapshots.offerSnapshot(context, addressOf(event.to, 'replica'), event.applied);
}

/** Judges the replica's data, and exchanges digests with all members while any of them differs. */
function compareData({ context }: OnlyContext): Effect[] {
  const { node, settings, state, anchor } = context;
  const { voters, nextVoters } = anchor.configuration;
  const members = [...new Set(membersOf(anchor.configuration).map(nodeOfMember))];
  const effects = judgeData(context, {
    members,
    voterSets: [voters, nextVoters].filter((set) => set.length > 0).map((set) => set.map(nodeOfMember)),
    roundMs: ageingMs(settings),
    electionTimeoutMs: settings.electionTimeoutMs,
  });
  if (state.agreement.isUnanimous) return effects;
  const request = digestsOf(context, true);
  const others = members.filter((member) => member !== node);
  return [...effects, ...others.map((other) => send(addressOf(other, 'replica'), request))];
}

function noteDigests({ context, event }: Arguments): Effect | undefined {
  assertEvent(event, 'digests');
  const { agreement } = context.state;
  agreement.noteReport(context.node, nodeOf(event.from), event.applied, event.changes);
  return event.isRequest && agreement.isUnanimous ? send(event.from, digestsOf(context, false)) : undefined;
}

function digestsOf({ state }: RaftReplicaContext, isRequest: boolean): Digests {
  return { type: 'digests', applied: state.applied, changes: state.agreement.report, isRequest };
}

function ageingMs({ retryMs }: RaftSettings): number {
  return (retryMs * 2) / 3;
}

function report({ context, event }: Arguments): Effect {
  assertEvent(event, 'status');
  return clients.report(context, event, true, false);
}

function reportCatchingUp({ context, event }: Arguments): Effect {
  assertEvent(event, 'status');
  return clients.report(context, event, context.state.installing === undefined, true);
}

function serverOf({ node }: RaftReplicaContext) {
  return addressOf(node, 'server');
}
