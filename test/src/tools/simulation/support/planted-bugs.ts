import { SIMULATED_PROTOCOLS } from '../../../../../src/protocols/index.ts';
import {
  forEventual,
  forPaxos,
  forRaft,
  forReplicas,
} from '../../../../../src/protocols/shared/instruments.ts';
import type { SimulatedProtocolName } from '../../../../../src/tools/built-in-protocols.ts';
import type { ExperimentOptions } from '../../../../../src/tools/simulation/experiment.ts';
import { FAULT_NAMES, type Strengths } from '../../../../../src/tools/simulation/faults/index.ts';
import type { Instrument } from '../../../../../src/tools/simulation/watch/instrumented-program.ts';
import { EVENTUAL_BUGS } from './eventual-bugs.ts';
import { MEMORY_BUGS } from './memory-bugs.ts';
import { PAXOS_BUGS } from './paxos-bugs.ts';
import { PAXOS_COMMIT_BUGS } from './paxos-commit/bugs.ts';
import { PAXOS_COMMIT_RARE_BUGS } from './paxos-commit/rare-bugs.ts';
import { RAFT_BUGS } from './raft-bugs.ts';
import { RAFT_RARE_BUGS } from './raft-rare-bugs.ts';
import { REPLICATION_BUGS } from './replication-bugs.ts';
import { STORE_RARE_BUGS } from './store-rare-bugs.ts';
import { TWO_PHASE_BUGS } from './two-phase/bugs.ts';

/** The options of an experiment with a planted bug, without the seed. */
export type BuggyExperiment = Omit<ExperimentOptions, 'seed'>;

/** A planted bug, and an experiment that exposes it for some seed. */
export interface PlantedBug {
  readonly what: string;
  readonly experiment: BuggyExperiment;
  /** Plants the bug in a class, for the whole thread, until the result is disposed. */
  readonly patch?: (() => Disposable) | undefined;
  /** See {@link FIRST_SEEDS}. */
  readonly firstSeeds?: readonly number[] | undefined;
}

const NO_FAULTS: Strengths = Object.fromEntries(FAULT_NAMES.map((fault) => [fault, 0]));

/**
 * Faults and settings that expose a bug sooner. A bug that needs one kind of fault is found faster without
 * the others.
 */
const TUNING: Readonly<
  Record<string, Pick<BuggyExperiment, 'faults' | 'settings' | 'faultPhaseMs' | 'nodes'>>
> = {
  'a read of a missing key ignores the tombstones that were removed': {
    faults: { partition: 3, cut: 2 },
    settings: { tombstonesMax: 0 },
  },
  'a leader serves reads without a round of heartbeats': {
    faults: { ...NO_FAULTS, partition: 3 },
    settings: { electionTimeoutMs: 45, electionSpreadMs: 20, leaseMs: 30 },
  },
  // Needs two elections while a former leader keeps its conflicting entries, and no snapshot that replaces them.
  'a follower appends entries without checking the previous term': {
    faults: { ...NO_FAULTS, partition: 3 },
    settings: {
      electionTimeoutMs: 30,
      electionSpreadMs: 20,
      heartbeatMs: 10,
      leaseMs: 15,
      retryMs: 20,
      logKeptBytes: 1_000_000,
      logBytesMax: 4_000_000,
    },
  },
  // A fetch must overtake a decision. A cluster that starts small has more joins.
  'a follower sends its store before earlier groups have ended': {
    faults: { ...NO_FAULTS, members: 1, reordering: 1 },
    settings: { pageBytesMax: 100_000 },
    nodes: 2,
  },
  // A commit must overtake a page, and a short fault phase makes it less likely that a later commit repairs the key.
  'a joining node overwrites a newer value with an older one': {
    faults: { ...NO_FAULTS, members: 1, reordering: 1, delay: 20 },
    settings: { pageBytesMax: 1, retryMs: 120 },
    nodes: 2,
    faultPhaseMs: 500,
  },
  'the lease of a leader outlasts the election timeout': {
    faults: { ...NO_FAULTS, partition: 3 },
    // The planted lease lasts as long as the quorum timeout, so a long one leaves more time for a stale read.
    settings: { reads: 'lease', quorumTimeoutMs: 2000 },
    faultPhaseMs: 3000,
  },
  // A leader sends no commit index to a follower whose match index it has compacted.
  'a follower commits past the last entry that matches the leader': {
    faults: { ...NO_FAULTS, partition: 3, cut: 2 },
    settings: { logKeptBytes: 1_000_000, logBytesMax: 4_000_000 },
  },
  // With a short write-behind delay, the applied state and the state on disk rarely differ.
  'a log is compacted before its entries are applied on disk': { settings: { writeBehindMs: 800 } },
};

/**
 * Seeds that a search runs first, for bugs that few seeds expose even with {@link TUNING}. If a change of the
 * protocol makes them miss the bug, the search only takes longer.
 */
const FIRST_SEEDS: Readonly<Record<string, readonly number[]>> = {
  // Needs one client that only reads from the isolated leader, and another that writes to its successor.
  'a leader serves reads without a round of heartbeats': [5044, 5047, 5093],
  'a follower appends entries without checking the previous term': [5002, 5006],
  'a joining node overwrites a newer value with an older one': [5016, 5017],
  'a server votes twice in a term': [5017],
  'a candidate counts votes of earlier terms': [5017],
  'a sync counts as complete after its first piece': [5007],
  'a follower promises to abort without recording it': [5021],
  'a follower in doubt responds with ABORT': [5000],
  'a follower sends its store before earlier groups have ended': [5008],
};

/** The faults and settings that each rare bug needs. The rest is drawn at random. */
const RARE_BUG_TUNING: Readonly<Record<string, Pick<BuggyExperiment, 'faults' | 'settings'>>> = {
  'a candidate counts earlier votes against newly learned members': {
    faults: { members: 1, late: 2000, reordering: 0.3, cut: 2, volatile: 0 },
    // Servers often become candidates at the same time, and wait long for votes.
    settings: { electionTimeoutMs: 300, electionSpreadMs: 5 },
  },
  'a delayed membership request undoes a later one': {
    faults: { members: 1, late: 2000, duplication: 0.2, volatile: 0 },
  },
  'a leader keeps retrying a transfer to a node that is down': { faults: { members: 1 } },
};

/**
 * Bugs that need more than three nodes. With three, the leader and a single follower already form a majority.
 */
const NODES: Readonly<Record<string, number>> = {
  'a leader of five nodes counts a follower twice': 5,
  // Needs two candidates, and a majority of the nodes that remain after two are removed.
  'a candidate counts earlier votes against newly learned members': 5,
};

/** The bugs to plant in each protocol, to prove that the simulator finds them. */
export const PLANTED_BUGS: Readonly<Record<SimulatedProtocolName, readonly PlantedBug[]>> = {
  paxos: plantedBugsOf('paxos', {
    ...mapValues(PAXOS_BUGS, forPaxos),
    ...mapValues(REPLICATION_BUGS, forReplicas),
    ...MEMORY_BUGS.paxos,
  }),
  raft: plantedBugsOf('raft', {
    ...mapValues(RAFT_BUGS, forRaft),
    ...mapValues(REPLICATION_BUGS, forReplicas),
    ...MEMORY_BUGS.raft,
  }),
  eventual: plantedBugsOf('eventual', mapValues(EVENTUAL_BUGS, forEventual)),
  '2pc': TWO_PHASE_BUGS.map(({ what, presume, instrument, faults = {}, settings }) => ({
    what: `${what} (presume ${presume})`,
    firstSeeds: FIRST_SEEDS[what],
    experiment: {
      protocol: SIMULATED_PROTOCOLS['2pc'],
      faults,
      ...TUNING[what],
      settings: { ...settings, ...TUNING[what]?.settings, presume },
      instruments: [instrument],
    },
  })),
  'paxos-commit': PAXOS_COMMIT_BUGS.map(({ what, instrument }) => ({
    what,
    experiment: { protocol: SIMULATED_PROTOCOLS['paxos-commit'], instruments: [instrument] },
  })),
  // Instruments do not reach clients, so actor-bugs.ts plants these bugs by patching prototypes.
  actors: [],
};

/**
 * Bugs that need several rare events in the right order. A guided search finds them, but random seeds rarely
 * do.
 */
export const RARE_BUGS: Readonly<Record<SimulatedProtocolName, readonly PlantedBug[]>> = {
  paxos: rareStoreBugsOf('paxos'),
  raft: [...plantedBugsOf('raft', mapValues(RAFT_RARE_BUGS, forRaft)), ...rareStoreBugsOf('raft')],
  eventual: rareStoreBugsOf('eventual'),
  '2pc': rareStoreBugsOf('2pc'),
  'paxos-commit': PAXOS_COMMIT_RARE_BUGS.map(({ what, instrument, settings = {} }) => ({
    what,
    experiment: {
      protocol: SIMULATED_PROTOCOLS['paxos-commit'],
      nodes: 3,
      settings,
      instruments: [instrument],
    },
  })),
  actors: [],
};

/**
 * Returns the instrument that plants the named bug.
 * @throws TypeError if the name is unknown.
 */
export function plantedBug(bug: string): Instrument {
  const all = Object.values(PLANTED_BUGS).flat();
  const found = all.find(({ what }) => what === bug)?.experiment.instruments?.[0];
  if (found === undefined) throw new TypeError(`unknown planted bug "${bug}"`);
  return found;
}

function plantedBugsOf(
  name: SimulatedProtocolName,
  bugs: Readonly<Record<string, Instrument>>,
): PlantedBug[] {
  return Object.entries(bugs).map(([what, instrument]) => ({
    what,
    firstSeeds: FIRST_SEEDS[what],
    experiment: {
      protocol: SIMULATED_PROTOCOLS[name],
      nodes: NODES[what] ?? 3,
      ...TUNING[what],
      ...RARE_BUG_TUNING[what],
      instruments: [instrument],
    },
  }));
}

function rareStoreBugsOf(name: SimulatedProtocolName): PlantedBug[] {
  const bugs = STORE_RARE_BUGS.filter(({ protocol }) => protocol === name);
  return bugs.map(({ what, instrument, settings = {}, faults = {} }) => ({
    what,
    experiment: {
      protocol: SIMULATED_PROTOCOLS[name],
      nodes: 3,
      settings,
      faults,
      instruments: [instrument],
    },
  }));
}

function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  map: (value: From) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value)]));
}
