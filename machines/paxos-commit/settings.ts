import { countMax, number, oneOf, optionsOf, whole } from '../../actors/support/options.ts';
import { ACCEPTED_SLOTS_MAX } from '../paxos/acceptor/acceptor-records.ts';
import {
  type AcceptorBounds,
  ELECTION_ORDERS,
  ELECTION_RULES,
  PAXOS_DEFAULTS,
  type PaxosSettings,
} from '../paxos/settings.ts';
import {
  RETRY_ORDERS,
  TWO_PHASE_COMMIT_DEFAULTS,
  TWO_PHASE_COMMIT_RULES,
  type TwoPhaseCommitSettings,
} from '../two-phase-commit/settings.ts';

/**
 * Limits and timeouts for Paxos Commit. They extend the two-phase commit settings with settings for elections
 * and acceptors. Paxos Commit always uses presumed abort.
 *
 * `slotsRecalled` matters when a client resends a commit after the leader has changed. If the acceptors have discarded the
 * slots of that transaction, the client receives `SYNOD_UNKNOWN_OUTCOME`.
 *
 * Each election uses up to 32 slots, so the acceptors can reach `acceptedSlotsMax` if several followers are down, or if many
 * elections fail in a row. The leader then responds to no client until those followers return.
 */
export interface PaxosCommitSettings
  extends TwoPhaseCommitSettings,
    Pick<PaxosSettings, 'heartbeatMs' | 'electionTimeoutMs' | 'electionSpreadMs'>,
    Required<AcceptorBounds> {
  /** Paxos Commit supports no other presumption. */
  readonly presume: 'abort';
  /** The leader starts no further group while the votes that acceptors must keep may have this many bytes. */
  readonly acceptedBytesMax: number;
}

const { heartbeatMs, electionSpreadMs, acceptedBytesMax } = PAXOS_DEFAULTS;

/** The limits and timeouts that Paxos Commit uses unless `settings` overrides them. */
export const PAXOS_COMMIT_DEFAULTS: PaxosCommitSettings = {
  ...TWO_PHASE_COMMIT_DEFAULTS,
  presume: 'abort',
  // A new leader reads the outcomes of recent transactions from these slots, for clients that retry a commit.
  slotsRecalled: 128,
  acceptedSlotsMax: ACCEPTED_SLOTS_MAX,
  heartbeatMs,
  // An election aborts the transactions in flight, so a slow leader gets as much time as a slow follower. A crash
  // closes the leader's connections, which starts an election without this timeout.
  electionTimeoutMs: TWO_PHASE_COMMIT_DEFAULTS.voteTimeoutMs,
  electionSpreadMs,
  acceptedBytesMax,
};

/** Returns how long a new ballot may wait for the promises of a majority. */
export function scoutingMs({ retryMs }: PaxosCommitSettings): number {
  return 5 * retryMs;
}

/** Returns how long a leader continues without a response from a majority. It allows for any round trip that an election does. */
export function quorumMs(settings: PaxosCommitSettings): number {
  return settings.electionTimeoutMs + scoutingMs(settings);
}

/** Lower bound for `acceptedSlotsMax`: one recovery takes 32 slots, and new groups may use only half of the limit. */
const ACCEPTED_SLOTS_LOWER_BOUND = 64;
/** Upper bound for `groupTransactionsMax`, because transaction ids are reserved for whole groups. */
const GROUP_TRANSACTIONS_UPPER_BOUND = 2 ** 32;

export const PAXOS_COMMIT_RULE = optionsOf<PaxosCommitSettings>(
  {
    ...TWO_PHASE_COMMIT_RULES,
    ...ELECTION_RULES,
    presume: oneOf(['abort']),
    groupTransactionsMax: whole(1, GROUP_TRANSACTIONS_UPPER_BOUND),
    slotsRecalled: countMax(0),
    acceptedSlotsMax: whole(ACCEPTED_SLOTS_LOWER_BOUND, ACCEPTED_SLOTS_MAX),
    acceptedBytesMax: number(1),
  },
  {
    defaults: PAXOS_COMMIT_DEFAULTS,
    orders: [...ELECTION_ORDERS, ...RETRY_ORDERS],
  },
);
