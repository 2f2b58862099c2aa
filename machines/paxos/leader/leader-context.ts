import { type Address, addressOf } from '../../../actors/core/address.ts';
import type { Random } from '../../../actors/core/world.ts';
import type { StampBatch } from '../../replication/sessions/batch.ts';
import type { Ballot, Slot } from '../ballot.ts';
import type { PaxosSettings } from '../settings.ts';
import { type ElectionContext, type LeaderEvent, newElectionContext } from './elections.ts';
import { type Proposals, proposalsAfter } from './proposals.ts';

export interface LeaderInput extends Pick<ElectionContext, 'extraRounds' | 'isReplaying' | 'agreement'> {
  readonly node: string;
  readonly nodes: readonly string[];
  readonly settings: PaxosSettings;
  readonly random: Random;
  readonly timeouts?: ElectionContext['timeouts'];
  readonly stampBatch?: StampBatch | undefined;
  /**
   * The ballot that the local acceptor has promised. It is at least as high as every ballot that this leader
   * has used.
   */
  readonly promised: Ballot;
  /** The last slot that the local replica has applied. */
  readonly applied: Slot;
  /** All slots below the floor are decided, and acceptors no longer keep them. */
  readonly floor: Slot;
  /** True for the one node of a new cluster that starts a ballot immediately. */
  readonly isFirstLeader: boolean;
  /** True if the journal was lost, so the highest ballot that this leader has used is unknown. */
  readonly hasLostJournal: boolean;
  /** The incarnation of the local acceptor. */
  readonly incarnation: number;
}

export interface LeaderContext extends ElectionContext {
  readonly stampBatch: StampBatch | undefined;
  readonly settings: PaxosSettings;
  readonly random: Random;
  proposals: Proposals;
  slotsRequested: boolean;
  /** True if a slot was decided or a read was confirmed in this round. */
  hasProgressed: boolean;
  /** The last slot known to be decided. Once it reaches `inheritedSlot`, it is the read index. */
  readSlot: Slot;
  /** The last slot that an earlier ballot may have decided. */
  inheritedSlot: Slot;
  readRound: number;
  readAcks: Set<Address>;
  /** The majority of acceptors that confirmed the last read round. */
  quickest: ReadonlySet<Address>;
  /**
   * The reads in the current read round, keyed by replica and ticket. `readsWaiting` holds the reads for the
   * next round.
   */
  readsAsked: ReadTickets;
  readsWaiting: ReadTickets;
}

export type ReadTickets = Map<string, { readonly replica: Address; readonly ticket: string }>;

export interface Arguments {
  readonly context: LeaderContext;
  readonly event: LeaderEvent;
}
export type OnlyContext = Pick<Arguments, 'context'>;

export function newLeaderContext(input: LeaderInput): LeaderContext {
  return {
    ...newElectionContext(input),
    settings: input.settings,
    random: input.random,
    extraRounds: input.extraRounds,
    isReplaying: input.isReplaying,
    stampBatch: input.stampBatch,
    agreement: input.agreement,
    self: addressOf(input.node, 'leader'),
    applied: input.applied,
    hasLostJournal: input.hasLostJournal,
    acceptorIncarnation: input.incarnation,
    proposals: proposalsAfter(new Map(), input.floor),
    slotsRequested: false,
    hasProgressed: false,
    readSlot: 0,
    inheritedSlot: 0,
    readRound: 0,
    readAcks: new Set<Address>(),
    quickest: new Set(),
    readsAsked: new Map(),
    readsWaiting: new Map(),
  };
}
