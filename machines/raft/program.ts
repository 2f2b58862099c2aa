import type { LoadProgram, Program, ProgramReference } from '../../actors/core/program.ts';
import { ATTEMPT, QUORUM, RESEND, SILENCE, spreadOf, Timeouts } from '../../actors/core/timeouts.ts';
import { withDefaults } from '../../actors/support/options.ts';
import { type ApplicationReference, loadReplicated } from '../replication/application/load-applications.ts';
import { PROGRAM_KEEP_ALIVES, programsOf } from '../replication/primary/replicated-program.ts';
import { drainAndSave } from '../replication/replica-closing.ts';
import { ReplicatedState } from '../replication/replicated-state.ts';
import { lastDeployedSlot, lastUnretainedSlot } from '../replication/retention.ts';
import { clockReader } from '../replication/sessions/key-claim.ts';
import { REPLICA_TIME_LIMITS } from '../replication/settings.ts';
import { batchStamper } from '../replication/slot-stamps.ts';
import { makeRoom } from '../replication/snapshots/make-room.ts';
import { snapshotSender } from '../replication/snapshots/snapshot-sender.ts';
import { defaultsFor, SMALL_LOG_BYTES } from '../shared/small-journal.ts';
import { type Configuration, initialConfiguration, membersOf, nodeOfMember } from './configuration.ts';
import { commitTo, configurationOf, type Entry, lastIndex } from './log.ts';
import { type Anchor, loadMember, loadServerRecords, readEntry, toAnchor } from './records.ts';
import { type ReplicaInput, replica } from './replica.ts';
import { server } from './server.ts';
import type { ServerInput } from './server-context.ts';
import { RAFT_DEFAULTS, type RaftSettings } from './settings.ts';

/** Options for the program of a Raft node. They must be plain, serializable data. */
export interface RaftOptions {
  /** The nodes of the initial configuration. Any other node waits until it is added. */
  readonly nodes: readonly string[];
  readonly applications: readonly ApplicationReference[];
  readonly settings?: Partial<RaftSettings>;
}

export const ROLES: Program['roles'] = { server, replica, snapshotSender };

/** Returns a reference to the program of a Raft node, which a host can load. */
export function raftProgram(options: RaftOptions): ProgramReference {
  return { module: import.meta.url, options };
}

/** Restores a node of a Raft cluster from its journal and store. */
export const program: LoadProgram = async (world, options) => {
  const { node, journal, store, random, clock, memory } = world;
  const { nodes: listed, applications: references, settings: overrides } = options as RaftOptions;
  const nodes = world.founders ?? listed;
  const settings = withDefaults<RaftSettings>(
    defaultsFor(RAFT_DEFAULTS, { logBytesMax: SMALL_LOG_BYTES }, world.journalBytesMax),
    overrides,
  );
  const applications = await loadReplicated(references);
  await makeRoom(store, settings);
  const state = new ReplicatedState(
    store,
    applications,
    world.raiseFormat,
    settings.discardDeferredUntil,
    settings.replayWithVersion,
  );
  state.replayCheck.begin(journal);
  const records = loadServerRecords(journal, state, nodes);
  commitTo(records.log, Math.min(state.replayCheck.pendingSlot, lastIndex(records.log)));
  const { base, entries } = records.log;
  const slots = (entries as Entry[]).map(({ batch }, offset) => ({ slot: base.index + 1 + offset, batch }));
  state.codeCheck.begin(slots, state.applied);
  // An empty journal does not prove that the node is new: an earlier incarnation may have supported a
  // leader's lease (section 6.4.1).
  const isNew = memory === 'new';
  const appliedAtStart = state.applied;
  const loaded = lastIndex(records.log) > 0 ? configurationOf(records.log) : undefined;
  const storedAnchor = (): Anchor | undefined => (state.anchor === null ? undefined : toAnchor(state.anchor));
  // The server starts with the configuration in its log, which is at least as new as the configuration in
  // the store.
  const knownConfiguration = (): Configuration | undefined =>
    state.applied === appliedAtStart ? loaded : storedAnchor()?.configuration;
  const members: Program['members'] = () => {
    const configuration = knownConfiguration();
    if (configuration === undefined) return undefined;
    const { voters, nextVoters } = configuration;
    return {
      members: membersOf(configuration).map(nodeOfMember),
      voterSets: [voters, nextVoters].filter((set) => set.length > 0).map((set) => set.map(nodeOfMember)),
      removed: storedAnchor()?.removed ?? [],
    };
  };
  const hasLostJournal = memory === 'lost' || records.hasLostJournal;
  const isRepairing = (): boolean => {
    if (!hasLostJournal && records.member === undefined) return false;
    const { member } = loadMember(journal);
    return member === undefined || knownConfiguration()?.voters.includes(member) !== true;
  };
  const current = (): readonly string[] => members()?.members ?? nodes;
  const voters = (): readonly string[] => members()?.voterSets?.[0] ?? nodes;
  const timeouts = new Timeouts({
    clock,
    peers: current,
    voters,
    delays: {
      ...REPLICA_TIME_LIMITS,
      'server.follower': {
        electionTimeoutMs: SILENCE,
        electionSpreadMs: spreadOf(settings.electionSpreadMs),
      },
      'server.candidate.preVote': {
        candidacyMs: { awaits: 'majority', settingMs: settings.electionTimeoutMs },
      },
      'server.candidate.vote': { candidacyMs: { ...ATTEMPT, settingMs: settings.electionTimeoutMs } },
      'server.leader': { electionTimeoutMs: RESEND, quorumTimeoutMs: QUORUM },
      server: { retryMs: RESEND },
    },
  });
  const programs = await programsOf(
    applications,
    { leaderRole: 'server', electionTimeoutMs: settings.electionTimeoutMs },
    state,
    world,
  );
  const { drain, onSaved } = drainAndSave(programs.drain, world);
  return {
    roles: { ...ROLES, ...programs.roles },
    keepAlives: ['heartbeat', 'heartbeatReply', 'digests', ...PROGRAM_KEEP_ALIVES],
    peerWatcher: 'server',
    timeouts,
    members,
    isRepairing,
    start: [
      {
        role: 'server',
        input: {
          node,
          settings,
          random,
          clock,
          timeouts,
          records,
          readEntry: (position) => readEntry(journal.settled ?? journal, position),
          agreement: state.agreement,
          removedNodes: () => members()?.removed ?? [],
          isReplaying: () => state.isReplaying,
          stampBatch: batchStamper(state, world),
          applied: state.applied,
          unretainedIndex: Math.max(
            lastUnretainedSlot(slots, state, settings),
            // A node with a verdict supplies no snapshot, so lagging nodes need its log.
            state.agreement.isSource ? lastDeployedSlot(slots, state) : 0,
          ),
          isFirstLeader: isNew && node === nodes[0],
          isNew,
          hasLostJournal,
        } satisfies ServerInput,
      },
      {
        role: 'replica',
        input: {
          node,
          settings,
          state,
          timeouts,
          readClock: clockReader(world),
          initialConfiguration: initialConfiguration(nodes),
          programs: Object.keys(programs.roles),
          onSaved,
          members: () => ({ all: current(), voters: voters() }),
        } satisfies ReplicaInput,
      },
      ...programs.start,
    ],
    ...(programs.hosted && { hosted: programs.hosted }),
    takeLazyWrites: () => state.replayCheck.takeWrites(),
    drain,
  };
};
