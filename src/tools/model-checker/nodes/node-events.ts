/*
 * An input makes a node run tasks until it is idle: its turns, and the completions of its flushes. By default, turns
 * come first, and nothing else happens in between.
 */

export type NodeInput =
  | { readonly kind: 'frame'; readonly frame: number; readonly from: string }
  /** The node's clock advances until a timer has an effect. */
  | { readonly kind: 'time' }
  /** The node's clock advances by `ms`. */
  | { readonly kind: 'pass'; readonly ms: number }
  /** A node that is down starts. A paused node continues, beginning with the pending task at the index `first`. */
  | { readonly kind: 'resume'; readonly first?: number | undefined };

/** A number of transactions for the journal, and one for the store. */
export type Unflushed = readonly [journal: number, store: number];

/** A crash occurs before the task with an index, or as for `Node.killAfter`. */
export type CrashPoint = ({ readonly task: number } | { readonly type: string; readonly sends: number }) & {
  /** How many of the oldest unflushed transactions reach the disks all the same. */
  readonly kept?: Unflushed;
};

/** How a node deviates from the default in one step. */
export interface NodeVariation {
  /** For each draw that branches, the distance of its result from the default. Missing ones are 0. */
  readonly draws?: readonly number[] | undefined;
  /** Seeds all draws other than ids, which then ignore `draws`. */
  readonly seed?: number | undefined;
  /** How far the node's clock advances before the first task. */
  readonly lateMs?: number | undefined;
  /** The index of the task before which the node pauses, so that other events come first. */
  readonly pausesAt?: number | undefined;
  readonly crashesAt?: CrashPoint | undefined;
}

/** An event at a single node. */
export type NodeEvent = NodeInput & NodeVariation;

/**
 * What a paused node does next: the turn for an `input` that has just arrived, another `turn`, such as that for a
 * `persisted` event, or the completion of a `flush`.
 */
export type TaskKind = 'input' | 'turn' | 'flush';

export function keyOf(event: NodeEvent): string {
  if ((event.draws ?? event.seed ?? event.lateMs ?? event.pausesAt ?? event.crashesAt) !== undefined)
    return JSON.stringify(event);
  if (event.kind === 'frame') return `${event.frame} ${event.from}`;
  if (event.kind === 'pass') return `${event.ms} ms`;
  return event.kind === 'time' ? 'time' : `resume ${event.first ?? 0}`;
}
