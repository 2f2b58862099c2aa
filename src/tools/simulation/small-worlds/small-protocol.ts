import { type Address, addressOf, type Envelope, type Message } from '../../../../actors/core/address.ts';
import { CLIENTS } from '../../../../actors/core/host.ts';
import type { NodeState } from '../../../../actors/core/node.ts';
import type { ProgramReference } from '../../../../actors/core/program.ts';
import type { Action } from '../../checks/linearizability/sequential-models.ts';
import type { DiskListener } from '../watch/disk-watch.ts';
import type { Instrument } from '../watch/instrumented-program.ts';
import type { MakeClaim } from './claims.ts';
import type { Judging } from './facts.ts';
import type { StateDescription } from './identity.ts';

/** Describes a protocol to the model checker: its program, its client operations and its invariants. */
export interface SmallProtocol extends StateDescription {
  /** The name used on the command line. */
  readonly name: string;
  /**
   * Returns the program that each node runs. Its timing settings affect only the order of a node's own
   * timers.
   */
  program(nodes: readonly string[]): ProgramReference;
  /** Returns the instruments through which nodes claim the facts that they must agree on. */
  claims(claim: MakeClaim): readonly Instrument[];
  /**
   * Creates listeners for the records of a single node, which check the invariants that involve no other
   * node.
   */
  watchers(): readonly DiskListener[];
  /** Returns whether clients treat a node as a leader. */
  isLeading(node: NodeState): boolean;
  /**
   * Returns the messages to send to the first node before the exploration starts. Each is sent after the
   * response to the previous one.
   */
  readonly prepare: (operations: number) => readonly Asked[];
  /** The invariants that span all nodes, checked against their records and their responses to clients. */
  readonly judging?: Judging;
  /**
   * Checks the state of a single node, and returns the part that is compared with other nodes.
   * @throws Violation if the state violates an invariant.
   */
  view?(state: NodeState, node: string): unknown;
  readonly settle?: Settle;
  /** Returns the client operations, in the order in which they start. */
  operations(count: number, nodes: readonly string[]): readonly SmallOperation[];
}

/**
 * Takes the {@link SmallProtocol.view} of each node. Returns the result of a read if all nodes have settled,
 * or otherwise the reason why they have not.
 * @throws Violation if the nodes can never settle.
 */
export type Settle = (views: readonly unknown[]) => Action | string;

/** A message from a client to a role on any node. */
export interface Asked {
  readonly role: string;
  readonly client: Address;
  readonly message: Message;
}

/** An operation that a client may start at any time. */
export interface SmallOperation extends Asked {
  /** The name shown to users, for example `write 1`. */
  readonly name: string;
  /**
   * Interprets a response. Returns the operation's effect on the register; `nothing` if it had no effect and
   * never will; `again` if the node rejected it and the client may retry; or undefined if the response
   * belongs to another operation.
   */
  outcomeOf(answer: Envelope): Action | 'nothing' | 'again' | undefined;
  /**
   * The effect that the operation may have if it never gets a response, or undefined if it has no visible
   * effect.
   */
  readonly unanswered: Action | undefined;
  /** The nodes that the operation may be sent to. Defaults to the leaders. */
  readonly of?: readonly string[];
  /**
   * For clients whose `message` only opens a session: returns the actual operation to send after this
   * response.
   */
  next?(answer: Envelope): Message | undefined;
}

/** Returns the address of the client that performs the operation with this index. */
export function clientOf(index: number): Address {
  return addressOf(CLIENTS, String(index));
}
