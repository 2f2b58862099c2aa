import type { NodeVariation } from './nodes/node-events.ts';

/** A one-way link between two nodes. */
export interface Link {
  readonly from: number;
  readonly to: number;
}

/** How an event deviates from its default. The `draws` are those of all its steps in order. */
export interface Variation extends NodeVariation {
  /** For an event at all nodes, the node that deviates. */
  readonly at?: number;
  /** The node crashes before its first flush. */
  readonly losesFlush?: boolean;
  /** After its crash, the node stays down until it resumes. */
  readonly staysDown?: boolean;
  /** The index of a frame for clients that is lost. */
  readonly losesResponse?: number;
  /** Whether that frame is only slow. It then holds up the node's later responses, and causes no repetition. */
  readonly isSlow?: true;
}

export function isInterrupted({ pausesAt, crashesAt, losesFlush }: Variation): boolean {
  return pausesAt !== undefined || crashesAt !== undefined || losesFlush === true;
}

/** Returns whether a node deviates in more than its draws. */
export function isVaried(variation: Variation): boolean {
  return isInterrupted(variation) || variation.lateMs !== undefined;
}

/** A client sends an operation to a node for the first time, or repeats its last request. */
export interface RequestEvent {
  readonly kind: 'ask' | 'retry';
  readonly operation: number;
  readonly node: number;
  /** Whether a duplicate of the request is held back. */
  readonly isRepeated?: boolean;
  /** Set if the request does not arrive now, so that later ones may overtake it. */
  readonly fate?: 'held' | 'lost';
}

/**
 * Follows a fair run, without changing the state. `rest` checks that all nodes settle or, for a user's protocol, that
 * all requests are answered. `eventually` checks the predicates of that name.
 */
export interface CheckEvent {
  readonly kind: 'rest' | 'eventually';
}

/** A frame on a link arrives, by default the oldest. */
export interface Delivery extends Link {
  readonly kind: 'deliver';
  /**
   * Selects a frame by the types of its messages, and by how many newer frames on the link have the same types. Unlike
   * an index, that seldom changes when a run is shortened.
   */
  readonly select?: { readonly types: string; readonly newer: number };
  /** Whether the frame also stays on the link. */
  readonly isCopy?: boolean;
}

/**
 * Time advances until the next timer of one node, while the other nodes are paused. A paused node runs its overdue timers
 * before anything else, so no clock is ever wrong.
 */
export interface Wake {
  readonly kind: 'wake';
  readonly node: number;
}

/** An event that the model checker can apply to a model. */
export type WorldEvent = Variation & Cause;

type Cause =
  /** All nodes start for the first time. A run begins with this event only if it varies that start. */
  | { readonly kind: 'start' }
  /** A node that is down starts, or a paused one continues. See `NodeInput`. */
  | { readonly kind: 'resume'; readonly node: number; readonly first?: number }
  /** A link loses its oldest frame. */
  | (Link & { readonly kind: 'lose' })
  | Delivery
  /** The link becomes delayed: its frames arrive after all other frames. */
  | (Link & { readonly kind: 'delay' })
  /** The link is no longer delayed. */
  | (Link & { readonly kind: 'catchUp' })
  /** A link loses all its frames. */
  | (Link & { readonly kind: 'cut' })
  /** The oldest frame on a link, or a duplicate of it, is held back, so that later frames may overtake it. */
  | (Link & { readonly kind: 'hold'; readonly isCopy: boolean })
  /** The held frame with this index arrives at its receiver, `node`. */
  | { readonly kind: 'release'; readonly node: number; readonly index: number }
  /** The equivalents of `delay`, `catchUp` and `cut` for all links to and from a node. */
  | { readonly kind: 'isolate' | 'rejoin' | 'cutOff'; readonly node: number }
  /** Time advances at all nodes until a timer has an effect. */
  | { readonly kind: 'pass' }
  /** Time advances at all nodes until just before the next timer or, if there is none, by `ms` or an hour. */
  | { readonly kind: 'idle'; readonly ms?: number }
  /** Time advances at a single node until a timer has an effect. */
  | { readonly kind: 'time'; readonly node: number }
  | Wake
  /** A node crashes and restarts from its disks. */
  | { readonly kind: 'crash'; readonly node: number }
  | RequestEvent
  | CheckEvent
  /** Clients wait before their next operation. */
  | { readonly kind: 'wait' };

/** An event that occurs at a single node. */
export type EventAtNode = Extract<
  WorldEvent,
  { readonly kind: 'deliver' | 'release' | 'time' | 'wake' | 'crash' | 'resume' }
>;

export function nodeOfEvent(event: EventAtNode): number {
  return event.kind === 'deliver' ? event.to : event.node;
}

/** A bit set of the delayed links and of the nodes whose links are all delayed. Supports up to five nodes. */
export type Late = number;

export const LATE_NODES_MAX = 5;

export function bitOfLink({ from, to }: Link, nodes: number): Late {
  return 1 << (from * nodes + to);
}

export function bitOfNode(node: number, nodes: number): Late {
  return 1 << (nodes * nodes + node);
}

export function isLate(late: Late, link: Link, nodes: number): boolean {
  const bits = bitOfLink(link, nodes) | bitOfNode(link.from, nodes) | bitOfNode(link.to, nodes);
  return (late & bits) !== 0;
}

export function advancesTime({ kind }: WorldEvent): boolean {
  return kind === 'pass' || kind === 'time' || kind === 'idle' || kind === 'wake';
}

/** How long before the next timer an `idle` event ends. */
export const IDLE_MARGIN_MS = 1;
