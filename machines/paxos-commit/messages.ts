import type { Ballot } from '../paxos/ballot.ts';
import type { P2b } from '../paxos/messages.ts';
import type { GroupCoordinatorMessage as PlainMessage } from '../two-phase-commit/messages.ts';
import type { Decision } from '../two-phase-commit/presumption.ts';

// Messages to clients.

/** Reports that the sender is not the leader. `leader` names the current leader, if known. */
export type Redirect = { readonly type: 'redirect'; readonly leader: string | undefined };

// Messages between coordinators.

/** Confirms that the sender follows the receiver. */
export type HeartbeatReply = { readonly type: 'heartbeatReply' };
/** Asks which participants the receiver can reach. The leader of `ballot` sends this message. */
export type Survey = { readonly type: 'survey'; readonly ballot: Ballot };
/**
 * Lists the participants that have responded to the sender since the previous {@link Survey} of the same
 * ballot.
 */
export type Reach = { readonly type: 'reach'; readonly followers: readonly string[] };
/** Asks the receiver to become leader, provided that `ballot` is still the highest ballot that it knows. */
export type HandOver = { readonly type: 'handOver'; readonly ballot: Ballot };

// Messages between group actors and the coordinator on the same node.

/** Reports a missing vote. The coordinator must start a higher ballot and recover the group. */
export type Overdue = { readonly type: 'overdue' };
/** Reports that an acceptor has promised a higher ballot. */
export type Outranked = { readonly type: 'outranked'; readonly ballot: Ballot };
/** Delivers the decision for a group that was recovered in a higher ballot. */
export type Settled = { readonly type: 'settled'; readonly decision: Decision };

export type GroupCoordinatorMessage = PlainMessage | P2b | Settled;
