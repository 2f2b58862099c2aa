import { type Address, addressOf, type Envelope, type Message } from '../../../actors/core/address.ts';
import { CLIENTS } from '../../../actors/core/host.ts';
import type { NodeState } from '../../../actors/core/node.ts';
import type { Program, ProgramContext, ProgramReference } from '../../../actors/core/program.ts';
import type { KeepsDone } from '../../../actors/core/world.ts';
import type { Ending, Process } from '../checks/history.ts';
import type { Action } from '../checks/linearizability/sequential-models.ts';
import type { SimulatedProtocol } from '../simulation/system.ts';
import type { ClusterSource } from '../simulation/user-protocol/cluster-states.ts';
import type { Assumptions } from '../simulation/user-protocol/definition.ts';
import type { Violation } from '../simulation/violation.ts';
import type { DiskListener } from '../simulation/watch/disk-watch.ts';
import type { Instrument } from '../simulation/watch/instrumented-program.ts';
import type { MakeClaim } from './claims.ts';
import type { Judging } from './facts.ts';
import type { StateDescription } from './nodes/identity.ts';

/** Describes a protocol to the model checker: its program, its client operations and its invariants. */
export interface ProtocolModel extends StateDescription {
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
  /** The number of nodes unless the options give one. Defaults to 3. */
  readonly nodes?: number | undefined;
  /** What this model does not check. */
  readonly caveats?: readonly string[];
  /** Set by the adapter for a protocol from `defineProtocol`. */
  readonly user?: UserProtocolModel;
  /** Returns the client operations, in the order in which they start. */
  operations(count: number, nodes: readonly string[]): readonly ModelOperation[];
}

/** The forms that the faults within the bounds may take. */
export interface PossibleFaults {
  /** Whether a frame may arrive twice. */
  readonly duplicates: boolean;
  /** Whether a frame may arrive for the first time after a later frame. */
  readonly overtakes: boolean;
  /** Whether frames between clients and nodes may be lost. */
  readonly losesResponses: boolean;
  /** Whether it matters which node's response reaches a client first. A loss covers that too. */
  readonly racesResponses?: boolean;
  /** Whether a node may crash when a transaction is on disk, but none of its messages has left. */
  readonly keepsUnflushed: boolean;
  /** Whether a node may crash between two messages of a turn. */
  readonly stopsSending: boolean;
  /** Whether a random walk may let a timer overtake a message. */
  readonly delays: boolean;
  /** Whether a node may pause while time passes for the others. */
  readonly pauses: boolean;
}

/** Builds the program of a node. */
export type LoadNode = (context: ProgramContext) => Promise<Program>;

/** A copy of the state of a node. */
export interface StateCopy extends NodeState {
  /** Lists the fields that refer to the same object, which a later change in place would reveal. */
  readonly aliases: string;
}

/**
 * The parts of a user's protocol. The model checker assumes nothing about such roles: it compares every field,
 * counts every timer, and explores the first messages too.
 */
export interface UserProtocolModel {
  /** Builds the program of a node, instead of {@link ProtocolModel.program}. */
  readonly load: LoadNode;
  /** Runs the code of roles, and throws if it has a mistake. */
  run(code: () => void): void;
  /** Returns a copy of a node's state that later steps do not change. It also serves as the node's view. */
  copy(state: NodeState, nowMs: number): StateCopy;
  /** Whether the program uses the clock. */
  readonly readsTime: boolean;
  /** Whether states differ by the time on the clock. */
  readonly needsTime: boolean;
  /** Whether the invariants depend on the earlier states of a run. */
  readonly remembers: boolean;
  readonly faults: PossibleFaults;
  /** Whether the search includes all operations. If not, a client may be waiting for one that was left out. */
  readonly hasAllOperations: boolean;
  readonly assumes: Assumptions;
  readonly keepsDone: KeepsDone;
  /** Whether the protocol has any predicate in `eventually`. */
  readonly hasEventually: boolean;
  /** Returns whether a state satisfies the protocol's `constraint`. Undefined if it has none. */
  readonly constraint: ((state: ClusterSource) => boolean) | undefined;
  /** Whether a model judges the responses. */
  readonly hasModel: boolean;
  /** Whether to look for deadlocks. */
  readonly deadlockFree: boolean;
  /** The names in `sometimes` that no state has satisfied so far. */
  readonly unreached: ReadonlySet<string>;
  /** Describes the fields that differ between two views of a node. */
  changes(before: unknown, after: unknown, elapsedMs: number): string[];
  /**
   * Checks the invariants against successive states.
   * @throws Violation if an invariant does not hold.
   */
  check(states: readonly ClusterSource[]): void;
  /** @throws BadProtocolError if a role has sent a message to an address that does not exist. */
  checkRecipients(): void;
  /** Returns the violation of `eventually` that it would be to return to this state forever, if any. */
  unmetIn(state: ClusterSource): Violation | undefined;
  /** Returns what may have misled the properties, in either direction. */
  doubts(): readonly string[];
  /** Checks the progress of the operations against the protocol's `model`. */
  violationIn(operations: readonly Progress[]): Violation | undefined;
  /** Returns the limits of a finished exploration that its bounds do not show. */
  caveats(unanswered: readonly ModelOperation[]): readonly string[];
}

/**
 * Takes the {@link ProtocolModel.view} of each node. Returns the result of a read if all nodes have settled,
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

/** The result of a successful operation of a user's protocol, which only the protocol's `model` interprets. */
export interface Success {
  readonly kind: 'success';
  readonly ending: Ending;
  /** Returns a text that only equal results share. */
  toJSON(): string;
}

/** The state of an operation. */
export type Progress =
  /**
   * `ahead` means that the operation has not started. `failed` means that it had no effect and never will.
   */
  | { readonly kind: 'ahead' | 'failed' }
  | {
      readonly kind: 'asked' | 'refused' | 'unknown';
      readonly invoked: number;
      /** If messages are tracked: the responses that are still on their way, as frames that hold only them. */
      readonly slow?: readonly number[];
    }
  | {
      readonly kind: 'answered';
      readonly invoked: number;
      readonly completed: number;
      readonly action: Action | Success;
    };

/** An operation that a client may start at any time. */
export interface ModelOperation extends Asked {
  /** The name shown to users, for example `write 1`. */
  readonly name: string;
  /**
   * Interprets a response. Returns the operation's effect on the register; `nothing` if it had no effect and
   * never will; `unknown` if the client gives up; `again` if the node rejected it and the client may retry; or undefined if the response
   * belongs to another operation.
   */
  outcomeOf(answer: Envelope): Action | Success | 'nothing' | 'unknown' | 'again' | undefined;
  /**
   * The effect that the operation may have if it never gets a response, or undefined if it has no visible
   * effect.
   */
  readonly unanswered: Action | undefined;
  /** Identifies the register, if there are several. */
  readonly key?: string;
  /** If set, the operation starts only after the earlier ones of the same session have ended. */
  readonly session?: Process;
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

/** A protocol with a hand-written model. The model checker derives the model of any other from its `defineProtocol`. */
export interface ModelledProtocol extends SimulatedProtocol {
  readonly model: ProtocolModel;
}
