/** Display settings for a protocol. An unknown protocol gets a generic view. */
export interface ProtocolView {
  /** The display name of the protocol. */
  readonly title: string;
  /**
   * A node's lane shows the first of these roles that the node has. Empty if the system has only user
   * machines.
   */
  readonly roles: readonly string[];
  /** The role whose chart the page opens on. Defaults to the first of `roles`. */
  readonly openingRole?: string;
  /** The regions of a parallel machine that represent the state of its node. */
  readonly regions?: readonly string[];
  /** The colour tone of each state, by name. */
  readonly tones: Readonly<Record<string, Tone>>;
  /** The message types that nodes exchange even when idle. */
  readonly routine: readonly string[];
  /** The values shown next to the name of a node, as paths into the context of its role. */
  readonly facts: readonly { readonly label: string; readonly path: readonly string[] }[];
  /** The replicated data to compare across nodes. */
  readonly contents: readonly ContentView[];
}

/** Data that can be compared across nodes. */
export interface ContentView {
  readonly title: string;
  readonly role: string;
  /** The path to the data in the context of the role. */
  readonly path: readonly string[];
  /** `raftLog` and `slots` are the indexed logs of Raft and Paxos. `data` is a map of keys to values. */
  readonly kind: 'raftLog' | 'slots' | 'data';
}

const TRANSACTION_DATA: ContentView = {
  title: 'Data',
  role: 'participant',
  path: ['state', 'store'],
  kind: 'data',
};
const REPLICATED_DATA: ContentView = {
  title: 'Data',
  role: 'replica',
  path: ['state', 'data'],
  kind: 'data',
};

/**
 * `calm`: following. `busy`: in an election or waiting for a decision. `lead`: other nodes depend on this
 * one. `bad`: unable to participate.
 */
export type Tone = 'calm' | 'busy' | 'lead' | 'bad';

const VIEWS: Readonly<Record<string, ProtocolView>> = {
  raft: {
    title: 'Raft',
    roles: ['server'],
    tones: { lostJournal: 'bad', follower: 'calm', candidate: 'busy', leader: 'lead' },
    routine: ['heartbeat', 'heartbeatReply', 'status', 'replicaStatus', 'leaderStatus'],
    facts: [
      { label: 'term', path: ['term'] },
      { label: 'committed', path: ['commitIndex'] },
    ],
    contents: [{ title: 'Log', role: 'server', path: ['log'], kind: 'raftLog' }, REPLICATED_DATA],
  },
  paxos: {
    title: 'Multi-Paxos',
    roles: ['leader'],
    tones: { preempted: 'calm', preVote: 'busy', scouting: 'busy', active: 'lead' },
    routine: ['heartbeat', 'progress', 'status', 'replicaStatus', 'leaderStatus'],
    facts: [
      { label: 'ballot', path: ['highestSeen', 'round'] },
      { label: 'applied', path: ['applied'] },
    ],
    contents: [{ title: 'Log', role: 'replica', path: ['log', 'decided'], kind: 'slots' }, REPLICATED_DATA],
  },
  '2pc': {
    title: 'Two-phase commit',
    roles: ['coordinator', 'participant'],
    openingRole: 'leader',
    regions: ['followers', 'decisions'],
    tones: { settled: 'lead', none: 'calm', asking: 'busy' },
    routine: ['status'],
    facts: [],
    contents: [TRANSACTION_DATA],
  },
  'paxos-commit': {
    title: 'Paxos Commit',
    roles: ['coordinator'],
    tones: { preempted: 'calm', preVote: 'busy', scouting: 'busy', active: 'lead' },
    routine: ['heartbeat', 'status'],
    facts: [{ label: 'ballot', path: ['highestSeen', 'round'] }],
    contents: [TRANSACTION_DATA],
  },
  eventual: {
    title: 'Eventually consistent store',
    roles: ['replica'],
    regions: ['learning'],
    tones: { learned: 'lead', asking: 'busy' },
    routine: ['hello', 'digest', 'linkStates', 'seen'],
    facts: [],
    contents: [{ title: 'Data', role: 'replica', path: ['state', 'versions'], kind: 'data' }],
  },
};

export function viewOf(protocol: string, roles: readonly string[] = []): ProtocolView {
  return Object.hasOwn(VIEWS, protocol) ? VIEWS[protocol]! : programViewOf(protocol, roles);
}

/** Returns the view of a user's program, even if that has the name of a built-in protocol. */
export function programViewOf(name: string, roles: readonly string[]): ProtocolView {
  return { title: name, roles, tones: {}, routine: [], facts: [], contents: [] };
}
