import type { AnyStateMachine } from 'xstate';
import { overrideMachine } from '../actors/xstate/overrides.ts';
import { replica as eventualReplica } from './eventual/replica/replica.ts';
import { router } from './eventual/routing/router.ts';
import { commander } from './paxos/leader/commander.ts';
import { replica } from './paxos/replica/replica.ts';
import { watchdog } from './shared/watchdog.ts';
import { coordinator } from './two-phase-commit/coordinator/coordinator.ts';
import { groupCoordinator } from './two-phase-commit/coordinator/group-coordinator.ts';
import { validator } from './two-phase-commit/coordinator/validator.ts';
import { groupParticipant } from './two-phase-commit/participant/group-participant.ts';
import { joiningParticipant } from './two-phase-commit/participant/joining-participant.ts';
import { participant } from './two-phase-commit/participant/participant.ts';

/** Maps the name that an action or guard had in an earlier release to its current name. */
type Renames = Readonly<Record<string, string>>;

export const LEGACY_NAMES = new Map<AnyStateMachine, Renames>([
  [commander, { tellReplicas: 'notifyReplicas' }],
  [replica, { tellProgress: 'reportProgress', hasNews: 'hasNewDecisions' }],
  [watchdog, { tellRunning: 'reportRunning', tellStopped: 'reportStopped', tellFailed: 'reportFailed' }],
  [coordinator, { takeTransactions: 'admitTransactions' }],
  [validator, { tell: 'reportOutcomes' }],
  [participant, { isNoMember: 'isNotMember' }],
  [
    router,
    { sayHello: 'sendHellos', passOn: 'relay', refuse: 'reject', isSound: 'isValid', isHome: 'isLocal' },
  ],
  [
    groupCoordinator,
    {
      begin: 'recordBegin',
      askVotes: 'requestVotes',
      tell: 'sendDecision',
      count: 'countAck',
      answer: 'resendDecision',
      admitUncertainty: 'replyUncertain',
    },
  ],
  [
    groupParticipant,
    {
      admitUncertainty: 'replyUncertain',
      answer: 'replyAborted',
      ask: 'requestDecision',
      isHeldBack: 'isVoteDelayed',
      isOfLeader: 'isFromLeader',
    },
  ],
  [
    joiningParticipant,
    {
      ask: 'requestJoin',
      tell: 'reportProgress',
      sayJoined: 'reportJoined',
      isOfAttempt: 'isFromThisAttempt',
    },
  ],
  [
    eventualReplica,
    {
      report: 'reportStatus',
      answerProbe: 'respondToProbe',
      noteRoutes: 'updateRoutes',
      meet: 'addMembers',
      answerAskSeen: 'respondToAskSeen',
      takePiece: 'applyPiece',
      askPieceAgain: 'retryPieceRequest',
      hasNews: 'hasPendingBatch',
    },
  ],
]);

/** XState ignores an implementation whose name the machine does not use, so an old override would be lost silently. */
function acceptLegacyNames(machine: AnyStateMachine, renames: Renames): AnyStateMachine {
  const provide = machine.provide.bind(machine);
  const rename = (implementations: object = {}): Record<string, never> =>
    Object.fromEntries(
      Object.entries(implementations).map(([name, value]) => [renames[name] ?? name, value as never]),
    );
  overrideMachine(machine, {
    provide: ({ actions, guards, ...others }: Parameters<typeof provide>[0]) =>
      acceptLegacyNames(provide({ ...others, actions: rename(actions), guards: rename(guards) }), renames),
  });
  return machine;
}

for (const [machine, renames] of LEGACY_NAMES) acceptLegacyNames(machine, renames);
