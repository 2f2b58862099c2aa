import type { SimulatedProtocolName } from '../tools/built-in-protocols.ts';
import type { SimulatedProtocol } from '../tools/simulation/system.ts';
import { protocol as actors } from './durable/definition.ts';
import { protocol as eventual } from './eventual/definition.ts';
import { protocol as paxos } from './paxos/definition.ts';
import { protocol as paxosCommit } from './paxos-commit/definition.ts';
import { protocol as raft } from './raft/definition.ts';
import { protocol as twoPhaseCommit } from './two-phase-commit/definition.ts';

/** The built-in protocols that experiments can run, by name. */
export const SIMULATED_PROTOCOLS: Readonly<Record<SimulatedProtocolName, SimulatedProtocol>> = {
  paxos,
  raft,
  '2pc': twoPhaseCommit,
  'paxos-commit': paxosCommit,
  eventual,
  actors,
};
