/** A one-way link between two nodes. */
export interface Link {
  readonly from: number;
  readonly to: number;
}

/** An event that the model checker can apply to a small world. */
export type WorldEvent =
  /** The oldest frame on a link arrives. With `losesFlush`, the receiver crashes before its next flush. */
  | (Link & { readonly kind: 'deliver'; readonly losesFlush?: boolean })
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
  /** Time advances at all nodes until just before the next timer, or by an hour if there is none. */
  | { readonly kind: 'idle' }
  /** Time advances at a single node until a timer has an effect. */
  | { readonly kind: 'time'; readonly node: number; readonly losesFlush?: boolean }
  /** A node crashes and restarts from its disks. */
  | { readonly kind: 'crash'; readonly node: number }
  /** A client sends an operation to a node. With `isRepeated`, a duplicate of the request is held back. */
  | { readonly kind: 'ask'; readonly operation: number; readonly node: number; readonly isRepeated?: boolean }
  /** Checks that all nodes settle once faults stop. This event does not change the state. */
  | { readonly kind: 'rest' }
  /** Clients wait before their next operation. */
  | { readonly kind: 'wait' };

/** An event that occurs at a single node. */
export type EventAtNode = Extract<
  WorldEvent,
  { readonly kind: 'deliver' | 'release' | 'time' | 'crash' | 'ask' }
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
