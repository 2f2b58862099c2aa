import type { ReplicaInput as StoreReplicaInput } from '../../../machines/eventual/replica/replica-context.ts';
import type { RouterInput } from '../../../machines/eventual/routing/router.ts';
import type { AcceptorInput } from '../../../machines/paxos/acceptor/acceptor-context.ts';
import type { LeaderInput } from '../../../machines/paxos/leader/leader-context.ts';
import type { ReplicaInput as PaxosReplicaInput } from '../../../machines/paxos/replica/replica-context.ts';
import type { ReplicaInput as RaftReplicaInput } from '../../../machines/raft/replica.ts';
import type { ServerInput } from '../../../machines/raft/server-context.ts';
import type { ReplicatedState } from '../../../machines/replication/replicated-state.ts';
import type { CoordinatorInput } from '../../../machines/two-phase-commit/coordinator/coordinator.ts';
import type { ParticipantInput } from '../../../machines/two-phase-commit/participant/participant.ts';
import {
  forPrograms,
  type Instrument,
  type OpenProgram,
} from '../../tools/simulation/watch/instrumented-program.ts';

/*
 * Helpers for writing protocol-specific instruments, in which the inputs of the program's initial actors are
 * typed.
 */

export interface OpenPaxos extends OpenProgram {
  readonly inputs: { acceptor: AcceptorInput; replica: PaxosReplicaInput; leader: LeaderInput };
}

export function forPaxos(instrument: Instrument<OpenPaxos>): Instrument {
  return forPrograms('acceptor', instrument);
}

export interface OpenRaft extends OpenProgram {
  readonly inputs: { server: ServerInput; replica: RaftReplicaInput };
}

export function forRaft(instrument: Instrument<OpenRaft>): Instrument {
  return forPrograms('server', instrument);
}

/** A program of any log replication protocol. */
export interface OpenReplica extends OpenProgram {
  readonly inputs: { readonly replica: { readonly state: ReplicatedState } };
}

export function forReplicas(instrument: Instrument<OpenReplica>): Instrument {
  return forPrograms('replica', instrument);
}

/** A program of the eventually consistent store. */
export interface OpenEventual extends OpenProgram {
  readonly inputs: { replica: StoreReplicaInput; router: RouterInput };
}

export function forEventual(instrument: Instrument<OpenEventual>): Instrument {
  return forPrograms('router', instrument);
}

/** A program of two-phase commit or Paxos Commit. Each node has a coordinator, a participant, or both. */
export interface OpenTwoPhaseCommit extends OpenProgram {
  readonly inputs: { coordinator?: CoordinatorInput; participant?: ParticipantInput };
}

export function forTwoPhaseCommit(instrument: Instrument<OpenTwoPhaseCommit>): Instrument {
  return (program, context) => {
    if (!('coordinator' in program.inputs || 'participant' in program.inputs))
      throw new TypeError('a two-phase commit instrument was applied to another protocol');
    instrument(program as OpenTwoPhaseCommit, context);
  };
}
