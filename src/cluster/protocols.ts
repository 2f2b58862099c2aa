import type { ProgramReference } from '../../actors/core/program.ts';
import type { JournalWrite } from '../../actors/storage/journal.ts';
import { floorRecords } from '../../machines/paxos/acceptor/acceptor-records.ts';
import { paxosProgram } from '../../machines/paxos/program.ts';
import type { PaxosSettings } from '../../machines/paxos/settings.ts';
import { initialConfiguration } from '../../machines/raft/configuration.ts';
import { raftProgram } from '../../machines/raft/program.ts';
import type { Anchor } from '../../machines/raft/records.ts';
import type { RaftSettings } from '../../machines/raft/settings.ts';
import type { ApplicationReference } from '../../machines/replication/application/load-applications.ts';

/** The settings type of each replication protocol. */
export interface ProtocolSettings {
  readonly paxos: PaxosSettings;
  readonly raft: RaftSettings;
}

/** The name of a replication protocol. */
export type ProtocolName = keyof ProtocolSettings;

/** The configuration passed to a protocol's nodes. */
export interface ProtocolOptions {
  readonly nodes: readonly string[];
  readonly applications: readonly ApplicationReference[];
  readonly settings?: Partial<PaxosSettings & RaftSettings>;
}

/** Describes a replication protocol to clusters and clients. */
export interface Protocol {
  readonly program: (options: ProtocolOptions) => ProgramReference;
  /** The role on each node that handles client requests. */
  readonly clientRole: string;
  /** The role on each node that reports whether the node is the leader. */
  readonly leader: string;
  /** The message types that advance the protocol. `crashLeaderAfter` counts these. */
  readonly progressMessages: readonly string[];
  /** The messages of the algorithm, at which `crashBefore` and `crashAfter` can crash the sender. */
  readonly messages: readonly string[];
  /** Whether the protocol supports membership changes and leadership transfer. */
  readonly changesMembers: boolean;
  /** Returns the protocol state that a restored node needs on disk for its log to start after `position`. */
  readonly beginAfter: (position: number, nodes: readonly string[]) => LogBeginning;
}

export interface LogBeginning {
  /** Protocol metadata that is stored with the application data. */
  readonly anchor: unknown;
  readonly journal: readonly JournalWrite[];
}

export const PROTOCOLS: Readonly<Record<ProtocolName, Protocol>> = {
  paxos: {
    program: paxosProgram,
    clientRole: 'replica',
    leader: 'leader',
    progressMessages: ['p1a', 'p2a'],
    messages: ['p1a', 'p1b', 'p2a', 'p2b', 'decision'],
    changesMembers: false,
    beginAfter: (position) => ({ anchor: null, journal: floorRecords(position + 1, []) }),
  },
  raft: {
    program: raftProgram,
    clientRole: 'replica',
    leader: 'server',
    progressMessages: ['requestVote', 'appendEntries'],
    messages: ['preVote', 'preVoteReply', 'requestVote', 'voteReply', 'appendEntries', 'appended', 'commit'],
    changesMembers: true,
    // The server starts its log from the anchor, as it does after installing a snapshot.
    beginAfter: (_, nodes) => ({
      anchor: { term: 1, configuration: initialConfiguration(nodes) } satisfies Anchor,
      journal: [],
    }),
  },
};

export const PROTOCOL_NAMES = Object.keys(PROTOCOLS) as readonly ProtocolName[];
