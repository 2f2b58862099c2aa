/**
 * The protocol roles as XState machines. Nodes run them, and you can also drive them in tests or visualize
 * them.
 *
 * @module
 */

export { eventualProgram } from './eventual/program.ts';
export { replica as eventualReplica } from './eventual/replica/replica.ts';
export { syncSender } from './eventual/replica/sync-sender.ts';
export { router } from './eventual/routing/router.ts';
export { EVENTUAL_DEFAULTS, type EventualSettings } from './eventual/settings.ts';
export { acceptor } from './paxos/acceptor/acceptor.ts';
export { commander } from './paxos/leader/commander.ts';
export { leader } from './paxos/leader/leader.ts';
export { scout } from './paxos/leader/scout.ts';
export { paxosProgram } from './paxos/program.ts';
export { replica } from './paxos/replica/replica.ts';
export { PAXOS_DEFAULTS, type PaxosSettings } from './paxos/settings.ts';
export { coordinator as paxosCommitCoordinator } from './paxos-commit/coordinator.ts';
export { groupCoordinatorAmong as paxosCommitGroupCoordinatorAmong } from './paxos-commit/group-coordinator.ts';
export { groupParticipantAmong as paxosCommitGroupParticipantAmong } from './paxos-commit/group-participant.ts';
export { participantAmong as paxosCommitParticipantAmong } from './paxos-commit/participant.ts';
export { paxosCommitProgram } from './paxos-commit/program.ts';
export { PAXOS_COMMIT_DEFAULTS, type PaxosCommitSettings } from './paxos-commit/settings.ts';
export { raftProgram } from './raft/program.ts';
export { replica as raftReplica } from './raft/replica.ts';
export { server as raftServer } from './raft/server.ts';
export { RAFT_DEFAULTS, type RaftSettings } from './raft/settings.ts';
export { snapshotSender } from './replication/snapshots/snapshot-sender.ts';
export {
  WATCHDOG_DEFAULTS,
  type WatchdogEvent,
  type WatchdogInput,
  type WatchdogReport,
  type WatchdogSettings,
  watchdog,
} from './shared/watchdog.ts';
export { coordinator } from './two-phase-commit/coordinator/coordinator.ts';
export { groupCoordinator } from './two-phase-commit/coordinator/group-coordinator.ts';
export { validator } from './two-phase-commit/coordinator/validator.ts';
export { groupParticipant } from './two-phase-commit/participant/group-participant.ts';
export { joiningParticipant } from './two-phase-commit/participant/joining-participant.ts';
export { participant } from './two-phase-commit/participant/participant.ts';
export { twoPhaseCommitProgram } from './two-phase-commit/program.ts';
export { TWO_PHASE_COMMIT_DEFAULTS, type TwoPhaseCommitSettings } from './two-phase-commit/settings.ts';
