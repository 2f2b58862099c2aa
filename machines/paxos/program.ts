import type { LoadProgram, Program, ProgramReference } from '../../actors/core/program.ts';
import { QUORUM, RESEND, Timeouts } from '../../actors/core/timeouts.ts';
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
import { acceptor } from './acceptor/acceptor.ts';
import type { AcceptorInput } from './acceptor/acceptor-context.ts';
import { batchReader, hasRecovered, loadAcceptorRecords, readDropped } from './acceptor/acceptor-records.ts';
import { compareBallots, LOWEST_BALLOT } from './ballot.ts';
import { commander } from './leader/commander.ts';
import { electionTimeLimits } from './leader/election-states.ts';
import { ROUNDS_WITHOUT_QUORUM_MAX } from './leader/elections.ts';
import { leader } from './leader/leader.ts';
import type { LeaderInput } from './leader/leader-context.ts';
import { scout } from './leader/scout.ts';
import { rangeRecord, recall, recallUnsaved } from './replica/decided-range.ts';
import { replica } from './replica/replica.ts';
import { LAG } from './replica/replica-catch-up.ts';
import type { ReplicaInput } from './replica/replica-context.ts';
import { PAXOS_DEFAULTS, type PaxosSettings } from './settings.ts';

/** Options for the program of a Multi-Paxos node. They must be plain, serializable data. */
export interface PaxosOptions {
  /** All nodes of the cluster. Each node runs an acceptor, a replica and a potential leader. */
  readonly nodes: readonly string[];
  readonly applications: readonly ApplicationReference[];
  readonly settings?: Partial<PaxosSettings>;
}

const NONCE_MAX = 2 ** 31 - 1;

export const ROLES: Program['roles'] = { acceptor, replica, leader, scout, commander, snapshotSender };

/** Returns a reference to the program of a Multi-Paxos node, which a host can load. */
export function paxosProgram(options: PaxosOptions): ProgramReference {
  return { module: import.meta.url, options };
}

/** Restores a node of a Multi-Paxos cluster from its journal and store. */
export const program: LoadProgram = async (world, options) => {
  const { node, memory, journal, store, random, clock } = world;
  const { nodes, applications: references, settings: overrides } = options as PaxosOptions;
  const settings = withDefaults<PaxosSettings>(
    defaultsFor(PAXOS_DEFAULTS, { acceptedBytesMax: SMALL_LOG_BYTES }, world.journalBytesMax),
    overrides,
  );
  const records = loadAcceptorRecords(journal);
  const readBatch = batchReader(journal.settled ?? journal);
  const applications = await loadReplicated(references);
  await makeRoom(store, settings);
  const state = new ReplicatedState(
    store,
    applications,
    world.raiseFormat,
    settings.discardDeferredUntil,
    settings.replayWithVersion,
  );
  state.replayCheck.begin(journal, (slot) => rangeRecord(recalled.range, slot));
  // A node with a verdict supplies no snapshot, so it recovers as much log as it can for lagging nodes.
  const dropped = state.agreement.isSource ? [] : readDropped(journal, records.keptFrom);
  const pvalues = [...dropped, ...records.accepted];
  state.codeCheck.begin(pvalues, state.applied);
  const recalled = recallUnsaved(
    recall(store, state.applied, pvalues),
    journal,
    { applied: state.applied, last: state.replayCheck.pendingSlot },
    records.accepted,
  );
  const programs = await programsOf(
    applications,
    { leaderRole: 'leader', electionTimeoutMs: settings.electionTimeoutMs },
    state,
    world,
  );
  const { drain, onSaved } = drainAndSave(programs.drain, world);
  const hasLostJournal = memory === 'lost' || records.hasLostJournal;
  const nonce = memory === 'new' && !hasLostJournal ? 0 : random.integer(1, NONCE_MAX);
  const isNew = !hasLostJournal && compareBallots(records.ballot, LOWEST_BALLOT) === 0;
  const timeouts = new Timeouts({
    clock,
    delays: {
      ...REPLICA_TIME_LIMITS,
      ...electionTimeLimits('leader', settings),
      leader: { retryMs: RESEND },
      replica: { lagMs: LAG },
    },
    peers: () => nodes,
  });
  // The leader tolerates silent followers at least as long as they tolerate a silent leader.
  const extraRounds = (): number => {
    if (timeouts.isTransferring) return Number.POSITIVE_INFINITY;
    const limitMs = timeouts.limitMs(QUORUM, settings.electionTimeoutMs);
    const slackMs = Math.max(0, limitMs - ROUNDS_WITHOUT_QUORUM_MAX * settings.progressMs);
    return (slackMs + timeouts.extensionMs) / settings.progressMs;
  };
  return {
    roles: { ...ROLES, ...programs.roles },
    keepAlives: ['heartbeat', 'progress', ...PROGRAM_KEEP_ALIVES],
    peerWatcher: 'leader',
    timeouts,
    isRepairing: () => hasLostJournal && !hasRecovered(journal),
    start: [
      {
        role: 'acceptor',
        input: { node, nodes, settings, records, readBatch, hasLostJournal, nonce } satisfies AcceptorInput,
      },
      {
        role: 'replica',
        input: {
          node,
          nodes,
          settings,
          state,
          timeouts,
          readClock: clockReader(world),
          readBatch,
          unretainedSlot: lastUnretainedSlot(pvalues, state, settings),
          deployedSlot: lastDeployedSlot(pvalues, state),
          recalled,
          nonce,
          floorAtStart: records.floor,
          programs: Object.keys(programs.roles),
          onSaved,
          members: () => ({ all: nodes, voters: nodes }),
        } satisfies ReplicaInput,
      },
      {
        role: 'leader',
        input: {
          node,
          nodes,
          settings,
          random,
          timeouts,
          extraRounds,
          isReplaying: () => state.isReplaying,
          stampBatch: batchStamper(state, world),
          agreement: state.agreement,
          promised: records.ballot,
          applied: state.applied,
          floor: records.floor,
          isFirstLeader: isNew && node === nodes[0],
          hasLostJournal,
          incarnation: records.incarnation,
        } satisfies LeaderInput,
      },
      ...programs.start,
    ],
    ...(programs.hosted && { hosted: programs.hosted }),
    takeLazyWrites: () => state.replayCheck.takeWrites(),
    drain,
  };
};
