import type { LoadProgram, Program, ProgramReference } from '../../actors/core/program.ts';
import { Timeouts } from '../../actors/core/timeouts.ts';
import { withDefaults } from '../../actors/support/options.ts';
import { defaultsFor, SMALL_PACE } from '../shared/small-journal.ts';
import { type CoordinatorInput, coordinator } from './coordinator/coordinator.ts';
import { groupCoordinator } from './coordinator/group-coordinator.ts';
import { loadParticipants, nextIncarnation } from './coordinator/records.ts';
import { validator } from './coordinator/validator.ts';
import { LostCoordinatorError } from './errors.ts';
import { GroupJournal } from './journal.ts';
import { groupParticipant } from './participant/group-participant.ts';
import { type JoiningInput, joiningParticipant } from './participant/joining-participant.ts';
import { loadMembership, OUTSIDE } from './participant/membership-record.ts';
import { type ParticipantInput, participant } from './participant/participant.ts';
import { newParticipantState } from './participant/participant-state.ts';
import { VersionedStore } from './participant/versioned-store.ts';
import { COMMIT_TIME_LIMITS, TWO_PHASE_COMMIT_DEFAULTS, type TwoPhaseCommitSettings } from './settings.ts';

/** Options for the program of a two-phase commit node. They must be plain, serializable data. */
export interface TwoPhaseCommitOptions {
  /** The initial members of the cluster: the coordinator's node first, then at least one participant. */
  readonly nodes: readonly string[];
  readonly settings?: Partial<TwoPhaseCommitSettings>;
}

const NONCE_MAX = 2 ** 31 - 1;

export const LEADER_ROLES: Program['roles'] = { coordinator, leader: groupCoordinator, validator };
export const FOLLOWER_ROLES: Program['roles'] = {
  participant,
  follower: groupParticipant,
  newcomer: joiningParticipant,
};

/** Returns a reference that a host can use to load the program of a two-phase commit node. */
export function twoPhaseCommitProgram(options: TwoPhaseCommitOptions): ProgramReference {
  return { module: import.meta.url, options };
}

/**
 * Restores a two-phase commit node from its journal and store. The role names are part of actor addresses, so
 * they must never change.
 */
export const program: LoadProgram = (
  { journalBytesMax, node, memory, journal: disk, store: storeDisk, random, clock },
  options,
) => {
  const { nodes, settings: overrides } = options as TwoPhaseCommitOptions;
  const settings = withDefaults<TwoPhaseCommitSettings>(
    defaultsFor(TWO_PHASE_COMMIT_DEFAULTS, SMALL_PACE, journalBytesMax),
    overrides,
  );
  const [first, ...initialParticipants] = nodes;
  if (first === undefined || initialParticipants.length === 0)
    throw new TypeError('two-phase commit requires at least two nodes');
  const journal = new GroupJournal(disk, node);
  // Nodes join while the cluster runs, so the peers are those that have been in contact.
  const peers = (): readonly string[] => [node, ...timeouts.times.peers];
  const timeouts: Timeouts = new Timeouts({ clock, peers, delays: COMMIT_TIME_LIMITS });
  if (node === first) {
    if (memory === 'lost') throw new LostCoordinatorError(node);
    const incarnation = nextIncarnation(disk, settings.presume);
    const followers = loadParticipants(disk, initialParticipants);
    const input: CoordinatorInput = {
      node,
      settings,
      random,
      journal,
      incarnation,
      participants: followers,
    };
    return {
      roles: LEADER_ROLES,
      timeouts,
      start: [{ role: 'coordinator', input }],
    };
  }
  const store = new VersionedStore(storeDisk);
  const isLost = journal.hasStored && store.isNew;
  const membership = isLost ? OUTSIDE : loadMembership(disk, memory, initialParticipants.includes(node));
  const state = newParticipantState({ node, coordinator: first, settings, journal, store, membership });
  const start: Program['start'] = [{ role: 'participant', input: { state } satisfies ParticipantInput }];
  const nonce = random.integer(1, NONCE_MAX);
  const input: JoiningInput = { state, nonce };
  return {
    roles: FOLLOWER_ROLES,
    timeouts,
    isRepairing: () => state.membership.state !== 'member',
    start: state.membership.state === 'member' ? start : [...start, { role: 'newcomer', input }],
  };
};
