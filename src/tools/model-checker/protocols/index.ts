import type { SmallProtocol } from '../small-protocol.ts';
import { eventual } from './eventual.ts';
import { paxos } from './paxos.ts';
import { paxosCommit } from './paxos-commit.ts';
import { raft, raftMembers } from './raft.ts';
import { twoPhaseCommit } from './two-phase-commit.ts';

/** The built-in protocols that the model checker can explore, by name. */
export const SMALL_PROTOCOLS = {
  raft,
  'raft-members': raftMembers,
  paxos,
  '2pc': twoPhaseCommit,
  'paxos-commit': paxosCommit,
  eventual,
} as const satisfies Readonly<Record<string, SmallProtocol>>;

/** The name of a built-in protocol that the model checker can explore. */
export type SmallProtocolName = keyof typeof SMALL_PROTOCOLS;

/** The keys of {@link SMALL_PROTOCOLS}. */
export const SMALL_PROTOCOL_NAMES = Object.keys(SMALL_PROTOCOLS) as readonly SmallProtocolName[];
