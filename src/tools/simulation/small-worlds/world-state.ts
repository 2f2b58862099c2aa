import type { ClientHistory } from './client-histories.ts';
import type { NodeState } from './node-states.ts';
import { LATE_NODES_MAX, type Late, type Link } from './world-events.ts';

/** An immutable state of the whole world, which shares its larger parts with other states. */
export interface WorldState {
  readonly nodes: readonly NodeState[];
  /** The frames on each link, oldest first. The link from `a` to `b` is at index `a * nodes + b`. */
  readonly links: readonly (readonly number[])[];
  /** The frames that have left their links and may arrive at any time, in ascending order. See {@link heldOf}. */
  readonly held: readonly number[];
  readonly late: Late;
  readonly clients: ClientHistory;
  /** Whether clients wait for time to advance before they start their next operation. */
  readonly isWaiting: boolean;
  readonly claims: number;
  readonly facts: number;
  /** Identifies the earlier states of the nodes, if invariants remember them. Otherwise 0. */
  readonly past: number;
  /** This field and the following ones count the events that {@link Bounds} limits. */
  readonly timers: number;
  readonly crashes: number;
  readonly cuts: number;
  readonly reorders: number;
}

/** A frame that is held back. `from` is {@link FROM_CLIENT} for a request. */
export interface HeldFrame extends Link {
  readonly frame: number;
}

export const FROM_CLIENT = LATE_NODES_MAX;
const ENDS = FROM_CLIENT + 1;

/** Returns the state with one more held frame. */
export function holding(state: WorldState, { frame, from, to }: HeldFrame): WorldState {
  const held = [...state.held, (frame * ENDS + from) * ENDS + to].sort((a, b) => a - b);
  return { ...state, held, reorders: state.reorders + 1 };
}

/** Decodes an element of {@link WorldState.held}. */
export function heldOf(code: number): HeldFrame {
  return { frame: Math.floor(code / ENDS ** 2), from: Math.floor(code / ENDS) % ENDS, to: code % ENDS };
}

/** Returns the links that have queued frames, in index order. */
export function busyLinks({ links, nodes: { length } }: Pick<WorldState, 'links' | 'nodes'>): Link[] {
  const busy: Link[] = [];
  for (let link = 0; link < links.length; link++)
    if (links[link]!.length > 0) busy.push({ from: Math.floor(link / length), to: link % length });
  return busy;
}
