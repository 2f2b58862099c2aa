/*
 * Viewstamped Replication, from Barbara Liskov and James Cowling, "Viewstamped Replication Revisited" (2012). The
 * statechart shows which message a replica handles in which status. The rules are in the files imported below.
 */
import type { Address, LoadProgram, Received } from 'synod/runtime';
import { assign, setup } from 'xstate';
import { noVotes, primaryOf, type Replica, type ReplicaInput } from './context.ts';
import * as journal from './journal.ts';
import type { ReplicaMessage } from './messages.ts';
import * as normal from './normal-operation.ts';
import * as transfer from './state-transfer.ts';
import * as viewChange from './view-change.ts';

const ON_REQUEST = [
  // A single replica is its own majority.
  {
    guard: 'isNewRequest',
    actions: ['append', 'saveLastEntry', 'sendPrepare', 'replyToAcknowledged', 'commitAcknowledged'],
  },
  { actions: 'repeatReply' },
] as const;

const ON_MISSED_VIEW = {
  guard: 'hasMissedView',
  actions: ['noteMissedView', 'saveView', 'sendGetState'],
} as const;

/** Any message from its primary restarts the timeout of a backup. */
const STAY_BACKUP = { target: 'backup', reenter: true } as const;

export const replica = setup({
  types: {} as { input: ReplicaInput; context: Replica; events: Received<ReplicaMessage> },
  guards: {
    ...normal.guards,
    ...viewChange.guards,
    ...transfer.guards,
    isNormal: ({ context }) => context.lastNormalView === context.view,
    isPrimary: ({ context }) =>
      context.lastNormalView === context.view && primaryOf(context) === context.self,
    isNoLongerPrimary: ({ context }) => primaryOf(context) !== context.self,
  },
  actions: {
    ...journal.actions,
    ...normal.actions,
    ...viewChange.actions,
    ...transfer.actions,
    append: assign(normal.updates.append),
    countAcknowledgement: assign(normal.updates.countAcknowledgement),
    commitAcknowledged: assign(normal.updates.commitAcknowledged),
    learnCommitNumber: assign(normal.updates.learnCommitNumber),
    enterNextView: assign(viewChange.updates.enterNextView),
    enterAnnouncedView: assign(viewChange.updates.enterAnnouncedView),
    countAnnouncement: assign(viewChange.updates.countAnnouncement),
    countCandidate: assign(viewChange.updates.countCandidate),
    adoptBestLog: assign(viewChange.updates.adoptBestLog),
    adoptHighestCommitNumber: assign(viewChange.updates.adoptHighestCommitNumber),
    installView: assign(viewChange.updates.installView),
    noteMissedView: assign(transfer.updates.noteMissedView),
    installState: assign(transfer.updates.installState),
  },
  delays: { heartbeatMs: 50, primaryTimeoutMs: 200, viewChangeTimeoutMs: 200 },
}).createMachine({
  id: 'replica',
  context: ({ input }) => ({ ...input, ...noVotes() }),
  initial: 'starting',
  states: {
    starting: {
      always: [
        { guard: 'isPrimary', target: 'primary' },
        { guard: 'isNormal', target: 'backup' },
        { target: 'changingView' },
      ],
    },
    primary: {
      after: { heartbeatMs: { target: 'primary', reenter: true, actions: 'sendCommit' } },
      always: { guard: 'isNoLongerPrimary', target: 'backup' },
      on: {
        read: ON_REQUEST,
        write: ON_REQUEST,
        request: ON_REQUEST,
        prepareOk: {
          guard: 'isCurrentView',
          actions: ['countAcknowledgement', 'replyToAcknowledged', 'commitAcknowledged'],
        },
        getState: { guard: 'isCurrentView', actions: 'sendNewState' },
      },
    },
    backup: {
      after: { primaryTimeoutMs: { target: 'changingView', actions: 'enterNextView' } },
      on: {
        read: { actions: 'forwardRequest' },
        write: { actions: 'forwardRequest' },
        prepare: [
          {
            guard: 'isNextEntry',
            ...STAY_BACKUP,
            actions: ['append', 'saveLastEntry', 'learnCommitNumber', 'sendPrepareOk'],
          },
          { guard: 'hasMissedEntries', ...STAY_BACKUP, actions: 'sendGetState' },
        ],
        commit: [
          { guard: 'hasMissedEntries', ...STAY_BACKUP, actions: 'sendGetState' },
          // The earlier acknowledgement may have been lost.
          { guard: 'isCurrentView', ...STAY_BACKUP, actions: ['learnCommitNumber', 'sendPrepareOk'] },
        ],
      },
    },
    changingView: {
      entry: ['saveView', 'sendStartViewChange'],
      after: { viewChangeTimeoutMs: { target: 'changingView', reenter: true, actions: 'enterNextView' } },
      always: {
        guard: 'hasMajorityOfCandidates',
        target: 'primary',
        actions: ['adoptBestLog', 'saveLog', 'adoptHighestCommitNumber', 'sendStartView'],
      },
      on: {
        startViewChange: { guard: 'isCurrentView', actions: ['countAnnouncement', 'sendDoViewChange'] },
        doViewChange: { guard: 'isCurrentView', actions: 'countCandidate' },
      },
    },
  },
  // These apply in every status, unless that has handled the message.
  on: {
    startViewChange: {
      guard: 'isLaterView',
      target: '.changingView',
      actions: ['enterAnnouncedView', 'saveView', 'countAnnouncement', 'sendDoViewChange'],
    },
    doViewChange: {
      guard: 'isLaterView',
      target: '.changingView',
      actions: ['enterAnnouncedView', 'countCandidate'],
    },
    startView: {
      guard: 'hasMissedView',
      target: '.backup',
      actions: ['installView', 'saveLog', 'learnCommitNumber', 'sendPrepareOk'],
    },
    prepare: ON_MISSED_VIEW,
    commit: ON_MISSED_VIEW,
    newState: {
      guard: 'isNewerState',
      target: '.backup',
      actions: ['installState', 'saveLog', 'learnCommitNumber', 'sendPrepareOk'],
    },
  },
});

/** Returns the program of a node that runs this machine, or a variant of it. */
export function programOf(machine: typeof replica): LoadProgram {
  return ({ node, nodes, journal: records }) => {
    const replicas = nodes.map((name): Address => `${name}/replica`);
    const input: ReplicaInput = { self: `${node}/replica`, replicas, ...journal.restore(records) };
    return { roles: { replica: machine }, start: [{ role: 'replica', input }] };
  };
}

export const program = programOf(replica);
