import type { SynodError } from '../support/errors.ts';
import { anything, oneOf, optionsOf, type Rule, type Rules, required, text } from '../support/options.ts';
import type { Envelope } from './address.ts';
import type { InspectionEvent } from './inspection/inspection.ts';
import type { ProbeReference } from './inspection/probe.ts';
import type { NodeTally } from './inspection/tally.ts';
import type { LinkQuality, TraceOptions, TraceRecord } from './inspection/trace.ts';
import type { ActorSelection, ActorView, NodeResponses } from './inspection/views.ts';
import type { ProgramReference } from './program.ts';
import type { Cancel, Clock, Random } from './world.ts';

/** The pseudo node name of clients. Client addresses have the form `clients/...`. */
export const CLIENTS = 'clients';

/**
 * Returns whether a node name denotes clients: `clients` for this process, or `clients:ID` for another
 * process.
 */
export function isClients(name: string): boolean {
  return name.startsWith(CLIENTS) && (name.length === CLIENTS.length || name[CLIENTS.length] === ':');
}

/** Options common to all hosts. */
export interface HostOptions {
  /** The names of the initial members. A name must not contain a slash or be `clients`. */
  readonly nodes: readonly string[];
  /** The program that each node runs. */
  readonly program: ProgramReference;
  /** How to handle a node whose journal or store is corrupt or missing. Defaults to `setAside`. */
  readonly damaged?: DamagePolicy;
}

/**
 * How a host handles corrupt files.
 * - `setAside`: renames the corrupt files and starts the node without them, provided that a majority of nodes
 *   have intact files. Suits protocols that can recover a node that has lost its data.
 * - `refuse`: does not start the node, and leaves its files untouched.
 */
export type DamagePolicy = 'setAside' | 'refuse';

/** The callbacks through which a host reports events. Attach them once, before the first node starts. */
export interface HostHandlers {
  /** Called when envelopes for clients arrive from a node. */
  receive(envelopes: readonly Envelope[], from: string): void;
  /**
   * Called when a node stops for any reason other than {@link Host.kill}. `error` is the cause, or undefined
   * after {@link Host.killAfter}.
   */
  ended(node: string, error: Error | undefined): void;
  /** Called when a node in another process becomes reachable, including after a reconnect. */
  started?(node: string): void;
  /** Called with the round trip that a new connection to a node has measured. */
  measured?(node: string, roundTripMs: number): void;
  /** Called repeatedly while a frame from a node is arriving slowly. */
  arriving?(node: string): void;
  /**
   * Called when the clients have connected to a replacement cluster that was restored from a backup of this
   * one.
   */
  restored?(): void;
  /** Called with a recoverable problem that should be logged. */
  warn(error: Error): void;
}

/** One direction of a link. */
export interface LinkDirection extends LinkQuality {
  /** False if the link drops all frames in this direction. */
  readonly connected: boolean;
}

/**
 * Runs nodes, connects them, and crashes or partitions them on request. The main implementations are
 * `ThreadHost` and `SimulatedHost`.
 */
export interface Host extends AsyncDisposable {
  readonly clock: Clock;
  readonly random: Random;
  /** Registers the handlers for this host's events. */
  attach(handlers: HostHandlers): void;
  /** The current node names. They come from the options until the host is open, and from disk afterwards. */
  readonly nodes: readonly string[];
  /**
   * The nodes that run in this process, or undefined if all do. Other nodes must be stopped and started in
   * their own processes.
   */
  readonly own?: readonly string[];
  /** The pseudo node name of this host's clients. Defaults to {@link CLIENTS}. */
  readonly clients?: string;
  /** The names of removed nodes. Available once the host is open. */
  readonly removedNodes: readonly string[];
  /** The cluster id and node ids of a cluster whose nodes run in several processes. */
  readonly roster?:
    | { readonly cluster: string; readonly nodes: Readonly<Record<string, string>> }
    | undefined;
  /** Random ids that the stored data keeps for good, also through a backup. Two systems are the same if they share one. */
  readonly systemIds?: readonly string[] | undefined;
  /** Set while another cluster has replaced this one. */
  readonly replacement?: SynodError | undefined;
  /** True if all nodes run in other processes, and none of the reachable ones is connected to a majority. */
  readonly lacksQuorum?: boolean;
  /**
   * Returns why a node in another process is unreachable, or undefined if it is reachable or no connection
   * was attempted yet.
   */
  whyDown?(node: string): string | undefined;
  /** Returns the address of a node. Undefined unless the host starts a process for each node. */
  addressOf?(node: string): string | undefined;
  /** Opens the nodes' storage, which determines {@link nodes}. {@link start} calls this automatically. */
  open(): Promise<void>;
  /**
   * Adds a node with a new name, connects it to all other nodes and starts it with empty storage. The
   * membership change is persisted. Resolves when the node's actors are running. If the node cannot start,
   * rejects with the cause and does not add the node.
   * @throws SynodError if the name is invalid or already in use.
   */
  add(node: string): Promise<void>;
  /**
   * Stops a node, removes it and its links, and deletes its files. Does nothing if the node is unknown. A
   * node added later under the same name is a new node.
   * @throws SynodError if this is the last node.
   */
  remove(node: string): Promise<void>;
  /**
   * Starts nodes from their journals. No node runs its actors until all have loaded. Resolves when all are
   * running. If any node cannot start, rejects with the cause and starts none of them.
   *
   * Corrupt files are set aside, and their node starts without them (see `ProgramContext.memory`). The call
   * instead rejects and leaves all files untouched if no majority of {@link nodes} would keep its journal or
   * its store, or if {@link HostOptions.damaged} is `refuse`.
   */
  start(nodes: readonly string[]): Promise<void>;
  /**
   * Crashes a node at an arbitrary instruction. Resolves when the node has stopped and its files are closed,
   * or immediately if it is not running.
   */
  kill(node: string): Promise<void>;
  /**
   * Ends a node's thread as if it had thrown `cause`, and resolves after {@link HostHandlers.ended} was called.
   * Undefined unless the host has threads.
   */
  fail?(node: string, cause: Error): Promise<void>;
  /**
   * Makes a node crash immediately after it has sent `count` more envelopes of these message types to other
   * nodes. Nothing is sent after the last one. If `count` is 0, the node crashes just before it would send
   * the next one. A second call replaces the first.
   */
  killAfter(node: string, count: number, types: readonly string[]): void;
  /**
   * Disconnects (false) or reconnects (true) two nodes in both directions. Resolves when both nodes have
   * applied the change.
   */
  link(a: string, b: string, connected: boolean): Promise<void>;
  /**
   * Changes how the link from `from` to `to` treats frames from now on. Either end may be {@link CLIENTS}.
   * Resolves when both ends have applied the change.
   */
  changeLink(from: string, to: string, changes: Partial<LinkDirection>): Promise<void>;
  /**
   * Sends envelopes from clients to a node. They are dropped if the node is unknown or not running. The
   * caller may reuse the array.
   */
  send(node: string, envelopes: readonly Envelope[]): void;
  /** Returns a node's counters since it started, or undefined if it is not running. */
  tally(node: string): Promise<NodeTally | undefined>;
  /** Returns the statecharts of a node's machines by role, or undefined if the node is not running. */
  charts(node: string): Promise<NodeResponses['charts'] | undefined>;
  /**
   * Returns the current state of a node's actors, or undefined if the node is not running. The node's pending
   * trace records are delivered first.
   */
  actors(node: string, selection?: ActorSelection): Promise<readonly ActorView[] | undefined>;
  /** Runs a probe on the thread of a node. Resolves with undefined unless this host runs the node. */
  probe?(node: string, probe: ProbeReference): Promise<unknown>;
  /**
   * Sets the listener for the inspection events of all actors on all nodes. Pass undefined to stop
   * inspecting.
   */
  inspect(listener: ((event: InspectionEvent) => void) | undefined): void;
  /**
   * Subscribes to the trace records of all nodes and links, and returns a function that unsubscribes. Each
   * node's records arrive in order. Records that a node has not yet reported are lost when it is killed.
   */
  trace(listener: (record: TraceRecord) => void, options?: TraceOptions): () => void;
  /**
   * Keeps the process alive until the returned function is called or all nodes have stopped, so that calls
   * waiting for a node can complete. Undefined if the host keeps the process alive anyway.
   */
  hold?(): Cancel;
  /** Resolves when the programs of the nodes in this process have finished their running work. See `Program.drain`. */
  quiesce?(): Promise<void>;
  /** Stops all nodes and closes all files. */
  [Symbol.asyncDispose](): Promise<void>;
  /** The same as `[Symbol.asyncDispose]()`. `ThreadHost` and `SimulatedHost` have it; other hosts may omit it. */
  close?(): Promise<void>;
}

/** Returns whether `name` is a valid node name. Names are restricted because they are part of addresses. */
export function isNodeName(name: unknown): boolean {
  return typeof name === 'string' && name !== '' && !isClients(name) && !name.includes('/');
}

const NODE_NAMES: Rule = {
  expected: `an array of unique names, without slashes and other than '${CLIENTS}'`,
  accepts: (value) =>
    Array.isArray(value) &&
    value.length > 0 &&
    value.every(isNodeName) &&
    new Set(value).size === value.length,
};

/** Validation rules for the options that real and simulated hosts share. */
export const HOST_RULES: Rules<HostOptions> = {
  nodes: required(NODE_NAMES),
  program: required(optionsOf<ProgramReference>({ module: required(text), options: anything })),
  damaged: oneOf(['setAside', 'refuse']),
};
