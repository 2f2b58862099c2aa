import type { Address, Message } from '../../../../actors/core/address.ts';
import type * as two from '../../../../machines/two-phase-commit/messages.ts';

// Messages between a test and the test double that replaces a node.

/** Asks the double to send a message to an actor on another node. */
export type Say = {
  readonly type: 'say';
  readonly id: number;
  readonly to: Address;
  readonly message: Message;
};
/** Confirms that the double has handled a `say` or `behave` request. */
export type Said = { readonly type: 'said'; readonly id: number };
/** Turns automatic yes votes and acknowledgements on or off. */
export type Behave = { readonly type: 'behave'; readonly id: number; readonly well: boolean };
/** Forwards a message that the double received from another node. */
export type Heard = { readonly type: 'heard'; readonly from: Address; readonly message: Message };

/** A message of the two-phase commit protocol. */
export type TwoPhaseMessage =
  | two.VoteReq
  | two.VoteYes
  | two.VoteNo
  | two.VoteRead
  | two.CommitGroup
  | two.AbortGroup
  | two.Ack
  | two.DecisionReq
  | two.Uncertain
  | two.End
  | two.EndReq;

/** Selects a protocol message by its type. */
export type OfType<Type extends TwoPhaseMessage['type']> = Extract<TwoPhaseMessage, { type: Type }>;
