import { IDLE_MS } from '../../actors/core/idle-watch.ts';
import type { LoadProgram, Program, ProgramReference } from '../../actors/core/program.ts';
import { QUORUM, RESPONSE, Timeouts, WORK } from '../../actors/core/timeouts.ts';
import { FROM_A_COPY, SynodError } from '../../actors/support/errors.ts';
import { withDefaults } from '../../actors/support/options.ts';
import { acceptor } from '../paxos/acceptor/acceptor.ts';
import type { AcceptorInput } from '../paxos/acceptor/acceptor-context.ts';
import { loadAcceptorRecords } from '../paxos/acceptor/acceptor-records.ts';
import { compareBallots, LOWEST_BALLOT } from '../paxos/ballot.ts';
import { commander } from '../paxos/leader/commander.ts';
import { electionTimeLimits } from '../paxos/leader/election-states.ts';
import { scout } from '../paxos/leader/scout.ts';
import { defaultsFor, SMALL_PACE } from '../shared/small-journal.ts';
import { validator } from '../two-phase-commit/coordinator/validator.ts';
import { GroupJournal } from '../two-phase-commit/journal.ts';
import { INITIAL_MEMBER } from '../two-phase-commit/participant/membership-record.ts';
import type { ParticipantInput } from '../two-phase-commit/participant/participant.ts';
import { newParticipantState } from '../two-phase-commit/participant/participant-state.ts';
import { VersionedStore } from '../two-phase-commit/participant/versioned-store.ts';
import { COMMIT_TIME_LIMITS } from '../two-phase-commit/settings.ts';
import { coordinator } from './coordinator.ts';
import type { CoordinatorInput } from './coordinator-context.ts';
import { groupCoordinatorAmong } from './group-coordinator.ts';
import { groupParticipantAmong } from './group-participant.ts';
import { participantAmong } from './participant.ts';
import { PAXOS_COMMIT_DEFAULTS, type PaxosCommitSettings, quorumMs } from './settings.ts';
import { HANDED_OUT_MAX } from './slotted-groups.ts';

/**
 * Thrown when a Paxos Commit node has lost its journal, including promises and votes that other nodes rely
 * on. The node does not start.
 */
export class LostNodeError extends SynodError {
  constructor(node: string) {
    super(
      'SYNOD_NODE_FORGOT',
      `the journal of node ${node} is lost or damaged, and other nodes rely on its promises and votes. ` +
        `Restore its folder ${FROM_A_COPY}; until then, the other nodes continue if a majority is up`,
    );
  }
}

/** Options for the program of a Paxos Commit node. They must be plain, serializable data. */
export interface PaxosCommitOptions {
  /**
   * All nodes of the cluster, at least two. Each runs an acceptor and a coordinator. The first node is the
   * initial leader, and every other node also runs a participant.
   */
  readonly nodes: readonly string[];
  readonly settings?: Partial<Omit<PaxosCommitSettings, 'presume'>>;
}

/** Returns a reference that a host can use to load the program of a Paxos Commit node. */
export function paxosCommitProgram(options: PaxosCommitOptions): ProgramReference {
  return { module: import.meta.url, options };
}

export function rolesAmong(nodes: readonly string[]): Program['roles'] {
  return {
    acceptor,
    coordinator,
    leader: groupCoordinatorAmong(nodes),
    validator,
    scout,
    // Paxos Commit has no replicas to notify.
    commander: commander.provide({ actions: { notifyReplicas: () => {} } }),
    participant: participantAmong(nodes),
    follower: groupParticipantAmong(nodes),
  };
}

/** Restores a Paxos Commit node from its journal and store. */
export const program: LoadProgram = (
  { journalBytesMax, node, memory, journal: disk, store: storeDisk, random, clock },
  options,
) => {
  const { nodes, settings: overrides } = options as PaxosCommitOptions;
  const settings = withDefaults<PaxosCommitSettings>(
    defaultsFor(PAXOS_COMMIT_DEFAULTS, SMALL_PACE, journalBytesMax),
    overrides,
  );
  const [first, ...followers] = nodes;
  if (first === undefined || followers.length === 0 || followers.length > HANDED_OUT_MAX)
    throw new TypeError(`Paxos Commit requires 2 to ${HANDED_OUT_MAX + 1} nodes`);
  if (memory === 'lost') throw new LostNodeError(node);
  const records = loadAcceptorRecords(disk);
  const isNew = compareBallots(records.ballot, LOWEST_BALLOT) === 0;
  // The leader limits the bytes that it assigns. An acceptor must not, because a group ends and frees its slots
  // only after its missing votes or no-ops have been accepted.
  const acceptorSettings = { ...settings, acceptedBytesMax: Number.POSITIVE_INFINITY };
  const timeouts = new Timeouts({
    clock,
    peers: () => nodes,
    delays: {
      ...electionTimeLimits('coordinator', settings),
      'coordinator.active.followers': {
        retryMs: { awaits: 'all' },
        patienceMs: { ...WORK, settingMs: settings.voteTimeoutMs },
        scoutingMs: RESPONSE,
      },
      'coordinator.active': { quorumMs: QUORUM },
      'coordinator.settling': { quorumMs: QUORUM },
      ...COMMIT_TIME_LIMITS,
    },
  });
  const start = [
    {
      role: 'acceptor',
      input: {
        node,
        nodes,
        settings: acceptorSettings,
        records,
        hasLostJournal: false,
        nonce: 0,
      } satisfies AcceptorInput,
    },
    {
      role: 'coordinator',
      input: {
        node,
        nodes,
        participants: followers,
        settings,
        random,
        timeouts,
        promised: records.ballot,
        floor: records.floor,
        isFirstLeader: isNew && node === first,
      } satisfies CoordinatorInput,
    },
  ];
  const roles = rolesAmong(nodes);
  const keepAlives = canIdle(settings) && { keepAlives: ['heartbeat', 'heartbeatReply'] };
  if (node === first) return { roles, start, peerWatcher: 'coordinator', timeouts, ...keepAlives };
  const journal = new GroupJournal(disk, node);
  const store = new VersionedStore(storeDisk);
  if (journal.hasStored && store.isNew) throw new LostNodeError(node);
  const membership = INITIAL_MEMBER;
  const state = newParticipantState({ node, coordinator: first, settings, journal, store, membership });
  const participant = { role: 'participant', input: { state } satisfies ParticipantInput };
  return { roles, start: [...start, participant], peerWatcher: 'coordinator', timeouts, ...keepAlives };
};

/** Returns whether a node that has sent only keep-alives for {@link IDLE_MS} has no open transaction or election. */
function canIdle(settings: PaxosCommitSettings): boolean {
  const { voteTimeoutMs, decisionTimeoutMs, retryMsMax, electionTimeoutMs, electionSpreadMs } = settings;
  const electionMs = Math.max(electionTimeoutMs + electionSpreadMs, quorumMs(settings));
  return Math.max(voteTimeoutMs, decisionTimeoutMs, retryMsMax, electionMs) < IDLE_MS;
}
