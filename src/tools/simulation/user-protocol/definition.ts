import type { Address, Message } from '../../../../actors/core/address.ts';
import type { Random } from '../../../../actors/core/world.ts';
import type { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';
import type { ProgramOptions } from '../../../cluster/programs/start-program.ts';
import type { Call, EndCall, Ending, Outcome, Process } from '../../checks/history.ts';
import type { ConsistencyModel } from '../../checks/models.ts';
import type { FaultName } from '../faults/index.ts';

/** The argument of `defineProtocol`. */
export interface ProtocolDefinition extends ProgramOptions {
  /**
   * The message types that advance the protocol. The simulator delays these messages individually, crashes
   * nodes right after they send one, and lists them in reports.
   */
  readonly messages: readonly string[];
  /** Performs one operation. Each client calls this function repeatedly, with a short pause between calls. */
  readonly workload: (client: WorkloadClient) => Promise<unknown>;
  /**
   * Conditions by name, which are checked after each turn of any node. Invariants that remember earlier
   * states must be returned by a function, which is called once for each run. They make the model checker much
   * slower, because it must visit a state again for each run that leads to it.
   */
  readonly invariants?: Invariants | (() => Invariants);
  /** Situations by name that a complete exploration must reach, so that it cannot pass because nothing happened. */
  readonly sometimes?: Predicates;
  /**
   * Conditions by name that must become true, and stay true, once faults and new requests stop.
   *
   * The simulator checks them `recoveryMsMax` after the last request, and for one more second. It does so after the
   * faults, and again after the final restarts. The model checker gives up on a fair run that has not repeated after
   * 200 rounds, and stops checking after ten such runs.
   */
  readonly eventually?: Predicates;
  /**
   * The roles whose spawned actors stay in `actors(role)` after they have reached a final state, as the actors in `start`
   * always do. A finished actor disappears when its node crashes, or when another actor starts at its address.
   */
  readonly keepsDone?: readonly string[];
  /** What the protocol relies on. Neither the simulator, the search nor the model checker violates these assumptions. */
  readonly assumes?: Assumptions;
  /**
   * Limits the model checker, as a state constraint does in TLC. A state for which this returns false is checked against the
   * invariants, but nothing that follows it is explored, not even for a deadlock or `eventually`. It must be true in
   * the initial state. Simulations ignore it, but the random walks of `synod search` obey it.
   */
  readonly constraint?: (cluster: ClusterState) => boolean;
  /**
   * Whether the model checker looks for deadlocks, which are violations. Defaults to true. Set it to false if the protocol
   * leaves requests unanswered on purpose.
   *
   * To find deadlocks, the checker follows a fair run from each state in which no further operation can start
   * and no fault has occurred.
   */
  readonly deadlockFree?: boolean;
  /**
   * The model that the recorded operations must obey: `'register'`, `'kv'`, `'transactions'`, `'sessions'`, one of these with
   * options, as in `{ name: 'transactions', realTime: true }`, or a custom model.
   */
  readonly model?: ConsistencyModel;
  /**
   * The operations of the model checker, which start in this order. Each is a single request with a fixed message. If a
   * client must pass a token from one response to its next request, keep the token in a role that acts for the client.
   */
  readonly operations?:
    | readonly ClientOperation[]
    | ((nodes: readonly string[]) => readonly ClientOperation[]);
  /**
   * The names of all context fields that hold times from the node's clock. The model checker then treats states
   * that differ only in the current time as equal. Omit this option if messages or journals hold times.
   *
   * Every number within a listed field counts as a time, and invariants see it relative to a clock that reads 0. Store
   * "no time" as `-Infinity`, because 0 would lie ever further in the past, so states would never repeat.
   */
  readonly times?: readonly string[];
  /**
   * The cluster sizes from which each seed draws one. Defaults to `[3]`.
   *
   * The short runs of `synod search` usually use the smallest listed size that is at least 3. If all sizes
   * are below 3, they use the largest one.
   */
  readonly sizes?: readonly number[];
  /** The number of concurrent clients. Defaults to 3. */
  readonly clients?: number;
  /**
   * The faults to inject. Defaults to all that neither destroy files nor change the members. With `duplication`, but
   * without `reordering` and `late`, the first copy of each message arrives in order.
   *
   * The list also selects what the model checker explores:
   *
   * - `crash`, `bomb`, `mid-turn` and `half-flush` enable `crashes`. A crash between a write and its messages needs
   *   `mid-turn` or `half-flush`, and a crash between two messages of a turn needs `bomb`.
   * - `loss`, `cut` and `partition` enable `cuts`.
   * - `duplication` (repeated messages), `reordering` (overtaken messages) and `late` (both) enable `reorders`.
   * - `client-loss`, `client-cut` and `reordering` enable lost requests and responses. An explicit bound on `retries`
   *   enables lost responses too.
   *
   * If you set `crashes` or `reorders` although the list has no such fault, the checker explores all its forms.
   */
  readonly faults?: readonly FaultName[];
  /**
   * Adds the fault `slow-world`, under which operations must complete while links and disks stay slow and only some nodes
   * are healthy. Pass `{}` for the defaults.
   */
  readonly slowWorld?: SlowWorldLimits;
  /** Operations must complete within this much virtual time after the last fault. Defaults to 10,000 ms. */
  readonly recoveryMsMax?: number;
  /** The table that the inspector's Cluster view shows below the nodes. */
  readonly table?: NodeTable;
}

/** What a protocol claims to achieve under the fault `slow-world`. */
export interface SlowWorldLimits {
  /** The number of healthy nodes with which operations complete. Defaults to a majority. */
  readonly healthyNodes?: number;
  /**
   * The bytes that nodes and clients may send in total for each completed operation, while all nodes are healthy. By
   * default, there is no limit.
   */
  readonly bytesPerOperationMax?: number;
}

/** A table with a row for each node. */
export interface NodeTable {
  readonly title: string;
  /** The role whose actor fills the row of a node. */
  readonly role: string;
  /** Returns the cells of a row by their column. The first 12 are shown. Do not modify the context. */
  // biome-ignore lint/suspicious/noExplicitAny: only the author knows the context.
  readonly cells: (actor: RoleActor<any>) => Readonly<Record<string, unknown>>;
}

/** The assumptions of a protocol about its environment. */
export interface Assumptions {
  /**
   * Whether every message that is not lost is processed before any timeout that waits for it. Defaults to false.
   *
   * `faults` must then not list `delay`, `reordering`, `late`, `slow-node`, `slow-disk`, `pause` or `drift`. A simulated
   * message and its flush still take up to 2 ms, or 8 ms with `sendLazily`. The model checker advances the clocks only
   * when no message is in flight and all nodes have finished their turns and writes.
   */
  readonly timelyMessages?: boolean;
  /**
   * At most this many nodes crash, and none restarts. By default, any node may crash, and restarts later.
   * The number is also the default and the maximum of the model checker's `crashes`, if `faults` has a kind of crash.
   *
   * With this option, the simulator abandons a client's operation in two cases. Its `request` then never resolves,
   * and the history records the outcome `info`:
   *
   * - For 100 ms, all of the operation's unanswered requests have been requests to crashed nodes, and none of
   *   them has a `timeoutMs`. The client then starts its next operation.
   * - A node has crashed, and the operation is still unfinished when `recoveryMsMax` runs out. The simulator
   *   then prints a note.
   */
  readonly crashStop?: number;
  /** At most this many nodes are down at a time. By default, all nodes may be down together. */
  readonly downMax?: number;
  /** The names of the nodes that never crash, such as `['0']`. Their links may still fail. */
  readonly reliable?: readonly string[];
}

/** Conditions by name. */
export type Predicates = Readonly<Record<string, (cluster: ClusterState) => boolean>>;

/** Describes an operation to the `model`. */
export interface ClientCall extends Omit<Call, 'process'> {
  /**
   * Names the session of the operation, for the model `sessions` only. In a workload, it defaults to the number of the client.
   * In `operations`, it defaults to 0, and an operation starts only after the previous one of its session has ended.
   */
  readonly session?: Process;
}

/** A request that a client of the model checker sends. */
export interface ClientOperation {
  /** An address, or only a role, in which case every node is tried. */
  readonly to: string;
  /** The request, which the first response completes. The second member admits object literals with further properties. */
  readonly message: Message | (Message & Readonly<Record<string, unknown>>);
  /** The operation for the `model`, as for {@link WorkloadClient.invoke}, or null if the request is none. */
  readonly call?: ClientCall | null;
  /** Interprets the response. Reads, `cas` and transactions that read require it. The `outcome` defaults to `ok`. */
  readonly result?: (response: AnyMessage) => Ending & { readonly outcome?: Outcome };
}

/** A simulated client. A workload must not use any other source of time, randomness or I/O. */
export interface WorkloadClient {
  /** The number of this client, starting at 0. */
  readonly client: number;
  /** The names of all nodes. */
  readonly nodes: readonly string[];
  readonly random: Random;
  /** Sends a request in the same way as on threads, but has no time limit by default. */
  readonly request: ProgramCluster['request'];
  /** Records the start of an operation for the `model`. Returns a function that records its outcome. */
  readonly invoke: (call: ClientCall) => EndCall;
}

/** An invariant is violated if it returns false or throws. */
// biome-ignore lint/suspicious/noConfusingVoidType: an invariant that uses assertions returns nothing.
export type Invariants = Readonly<Record<string, (cluster: ClusterState) => boolean | void>>;

/** The state of a simulated cluster between two turns. Do not modify what its functions return. */
export interface ClusterState {
  /**
   * Returns the actors of a role in node order. Do not modify their contexts. With `{ nodes: 'up' }`, lists only
   * running nodes. Otherwise, the model checker also lists a node that is down, as it would be after a restart.
   */
  readonly actors: {
    <Context = unknown>(role: string, options: { readonly nodes?: 'up' } | undefined): RoleActor<Context>[];
    // A signature of its own keeps `roles.flatMap(actors)` valid.
    <Context = unknown>(role: string): RoleActor<Context>[];
  };
  /**
   * Returns the messages that roles have sent, and that are neither processed nor lost yet, in no particular order.
   *
   * The model checker restarts its search when a property first calls this function, because until then the checker may
   * have treated states that differ in this data as equal.
   */
  readonly messages: () => PendingMessage[];
  /**
   * Returns the requests of all clients so far with their responses, in the order in which they started.
   *
   * The model checker restarts its search when a property first calls this function, because until then the
   * checker may have treated states that differ in this data as equal.
   */
  readonly responses: () => ClientExchange[];
}

/** A message with any further fields. */
// biome-ignore lint/suspicious/noExplicitAny: only the author knows the fields of a message.
export type AnyMessage = Message & Readonly<Record<string, any>>;

/** A message on its way. */
export interface PendingMessage {
  readonly from: Address;
  readonly to: Address;
  readonly message: AnyMessage;
}

/** A client's request, which is listed once however often it is repeated. */
export interface ClientExchange {
  readonly to: Address;
  readonly request: AnyMessage;
  /** The first response that has reached the client, if any. */
  readonly response: AnyMessage | undefined;
}

/** An actor of a role, as an invariant sees it. */
export interface RoleActor<Context> {
  readonly node: string;
  readonly address: Address;
  /** The actor's state value. */
  readonly value: unknown;
  readonly context: Context;
}
