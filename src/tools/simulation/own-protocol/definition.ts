import type { Address, Message } from '../../../../actors/core/address.ts';
import type { Random } from '../../../../actors/core/world.ts';
import type { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';
import type { ProgramOptions } from '../../../cluster/programs/start-program.ts';
import type { Call, EndCall, Ending, Outcome } from '../../checks/history.ts';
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
   * states must be returned by a function, which is called once for each run.
   */
  readonly invariants?: Invariants | (() => Invariants);
  /** Situations by name that a complete exploration must reach, so that it cannot pass because nothing happened. */
  readonly sometimes?: Readonly<Record<string, (cluster: ClusterState) => boolean>>;
  /** Makes the model checker report a deadlock as a violation instead of in a note. Defaults to false. */
  readonly deadlockFree?: boolean;
  /** The operations that the workload records with `invoke` must be linearizable under this model. */
  readonly model?: 'register' | 'kv';
  /** The operations of the model checker, which start in this order. Each is a single request. */
  readonly operations?:
    | readonly ClientOperation[]
    | ((nodes: readonly string[]) => readonly ClientOperation[]);
  /**
   * The names of all context fields that hold times from the node's clock. The model checker then treats states
   * that differ only in the current time as equal. Omit this option if messages or journals hold times.
   */
  readonly times?: readonly string[];
  /** The cluster sizes from which each seed draws one. Defaults to `[3]`. */
  readonly sizes?: readonly number[];
  /** The number of concurrent clients. Defaults to 3. */
  readonly clients?: number;
  /** The faults to inject. Defaults to all that neither destroy files nor change the members. */
  readonly faults?: readonly FaultName[];
  /** Operations must complete within this much virtual time after the last fault. Defaults to 10,000 ms. */
  readonly recoveryMsMax?: number;
}

/** A request that a client of the model checker sends. */
export interface ClientOperation {
  /** An address, or only a role, in which case every node is tried. */
  readonly to: string;
  /** The request. The second member admits object literals with further properties. */
  readonly message: Message | (Message & Readonly<Record<string, unknown>>);
  /** The operation for the `model`, as for {@link WorkloadClient.invoke}, or null if the request is none. */
  readonly call?: Omit<Call, 'process'> | null;
  /** Interprets the response. Reads and `cas` require it. The `outcome` defaults to `ok`. */
  readonly result?: (
    // biome-ignore lint/suspicious/noExplicitAny: only the author knows the fields of a response.
    response: Message & Readonly<Record<string, any>>,
  ) => Ending & { readonly outcome?: Outcome };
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
  readonly invoke: (call: Omit<Call, 'process'>) => EndCall;
}

/** An invariant is violated if it returns false or throws. */
// biome-ignore lint/suspicious/noConfusingVoidType: an invariant that uses assertions returns nothing.
export type Invariants = Readonly<Record<string, (cluster: ClusterState) => boolean | void>>;

/** The state of a simulated cluster between two turns. */
export interface ClusterState {
  /** Returns the actors of a role on all running nodes, in node order. Do not modify their contexts. */
  readonly actors: <Context = unknown>(role: string) => RoleActor<Context>[];
}

/** An actor of a role, as an invariant sees it. */
export interface RoleActor<Context> {
  readonly node: string;
  readonly address: Address;
  /** The actor's state value. */
  readonly value: unknown;
  readonly context: Context;
}
