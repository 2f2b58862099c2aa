import type { SampleKind } from './samples/samples.ts';

/** Display settings for a protocol. An unknown protocol gets a generic view. */
export interface ProtocolView {
  /** The display name of the protocol. */
  readonly title: string;
  /**
   * A node's lane shows the first of these roles that the node has. Empty if the system has only user
   * machines.
   */
  readonly roles: readonly string[];
  /** The role whose chart the page opens on. Defaults to the first of `roles`. */
  readonly openingRole?: string;
  /** The data that the Cluster view shows below the nodes. If it is set, the page opens on that view. */
  readonly sampled?: SampleKind;
  /** The title of the table that a user's protocol describes. */
  readonly tableTitle?: string;
  /** The roles that the Cluster view names on each node, and whose changes it lists. Defaults to all. */
  readonly algorithmRoles?: readonly string[];
  /** The roles with an actor for each transaction. The lanes show those. */
  readonly transactionRoles?: readonly string[];
  /** The states for recovery and repair. A chart shows each as one box until a node enters it. */
  readonly recoveryStates?: readonly string[];
  /** The colour tone of each state, by name. */
  readonly tones: Readonly<Record<string, Tone>>;
  /** The message types that nodes exchange at their start, or even when idle. */
  readonly routine: readonly string[];
  /** A message that often travels with the next request, and then does not name their frame. */
  readonly piggybacked?: string;
  /** The values shown next to the name of a node, as paths into the context of its role. */
  readonly facts: readonly { readonly label: string; readonly path: readonly string[] }[];
  /** The replicated data to compare across nodes. */
  readonly data?: ContentView;
  /** The invariants that the step of one node violates, each with the role whose rule it concerns. */
  readonly invariantRoles?: Readonly<Record<string, string>>;
  /** A state that is called by another word until the actor has first left it. */
  readonly initialWord?: { readonly state: string; readonly word: string };
}

/** Data that can be compared across nodes. */
export interface ContentView {
  readonly role: string;
  /** The path in the context of the role to a store that lists its entries. */
  readonly path: readonly string[];
}

/**
 * `calm`: following. `busy`: in an election or waiting for a decision. `lead`: other nodes depend on this
 * one. `bad`: unable to participate.
 */
export type Tone = 'calm' | 'busy' | 'lead' | 'bad';

/** Turns the invariants of each role into {@link ProtocolView.invariantRoles}. */
export function rolesOf(invariants: Readonly<Record<string, readonly string[]>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(invariants).flatMap(([role, names]) => names.map((name) => [name, role])),
  );
}

/** Returns a generic view of a program's roles. */
export function programViewOf(name: string, roles: readonly string[]): ProtocolView {
  return { title: name, roles, tones: {}, routine: [], facts: [] };
}
