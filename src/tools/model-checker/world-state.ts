import type { ClientHistory } from './client-histories.ts';
import type { TaskKind } from './nodes/node-events.ts';
import type { NodeState } from './nodes/node-states.ts';
import { LATE_NODES_MAX, type Late, type Link } from './world-events.ts';

/** The kinds of events that a search limits. See `Bounds`. */
export const COUNTS = ['timers', 'crashes', 'cuts', 'reorders', 'batches', 'overlaps', 'retries'] as const;
export type Counts = Record<(typeof COUNTS)[number], number>;
export const NO_COUNTS: Readonly<Counts> = Object.fromEntries(COUNTS.map((name) => [name, 0])) as Counts;

export function boundOfPause(before: TaskKind): keyof Counts {
  return before === 'flush' ? 'overlaps' : 'batches';
}

/** An immutable state of the whole world, which shares its larger parts with other states. */
export interface WorldState extends Readonly<Counts> {
  readonly nodes: readonly NodeState[];
  /** The frames on each link, oldest first. The link from `a` to `b` is at index `a * nodes + b`. */
  readonly links: readonly (readonly number[])[];
  /** The frames that have left their links and may arrive at any time, in ascending order. See {@link heldOf}. */
  readonly held: readonly number[];
  readonly late: Late;
  /** For how long each node has been paused. Empty unless a `wake` event has occurred. */
  readonly pausedMs: readonly number[];
  readonly clients: ClientHistory;
  /** Whether clients wait for time to advance before they start their next operation. */
  readonly isWaiting: boolean;
  readonly claims: number;
  readonly facts: number;
  /** Identifies the earlier states of the nodes, if invariants remember them. Otherwise 0. */
  readonly past: number;
  /** For each operation, the request whose response its client awaits, or 0. See {@link requestsOf}. */
  readonly requests: readonly number[];
  /** Whether a fault has occurred that the counts do not show: a loss for a client, or any fault of the setup. */
  readonly hasOtherFaults: boolean;
}

/** Returns a changed copy. Unlike a spread, this gives all states one shape, without which a search is far slower. */
export function changed(
  state: WorldState,
  changes?: Partial<WorldState>,
): { -readonly [Key in keyof WorldState]: WorldState[Key] } {
  const copy = {
    nodes: state.nodes,
    late: state.late,
    pausedMs: state.pausedMs,
    clients: state.clients,
    isWaiting: state.isWaiting,
    claims: state.claims,
    facts: state.facts,
    timers: state.timers,
    crashes: state.crashes,
    cuts: state.cuts,
    reorders: state.reorders,
    batches: state.batches,
    overlaps: state.overlaps,
    retries: state.retries,
    hasOtherFaults: state.hasOtherFaults,
    requests: state.requests,
    past: state.past,
    held: state.held,
    links: state.links,
  };
  return Object.assign(copy, changes);
}

export function hasFaults({ crashes, cuts, reorders, hasOtherFaults }: WorldState): boolean {
  return hasOtherFaults || crashes + cuts + reorders > 0;
}

/** The last request of a client that waits. */
export interface OpenRequest {
  readonly operation: number;
  readonly frame: number;
  readonly to: number;
  /** Whether the request or its response was lost. That loss has paid for the repetition. */
  readonly isLost: boolean;
  /** The node whose response is still on its way, so that those of other nodes overtake it, or -1. */
  readonly slow?: number | undefined;
}

export function withRequest(
  state: WorldState,
  { operation, frame, to, isLost, slow = -1 }: OpenRequest,
): WorldState {
  const requests = state.requests.with(
    operation,
    2 * (((frame + 1) * ENDS + slow + 1) * ENDS + to) + Number(isLost),
  );
  return changed(state, { requests, hasOtherFaults: state.hasOtherFaults || isLost || slow >= 0 });
}

export function requestsOf({ requests }: WorldState): OpenRequest[] {
  const open: OpenRequest[] = [];
  for (const [operation, code] of requests.entries())
    if (code !== 0)
      open.push({
        operation,
        frame: Math.floor(code / 2 / ENDS ** 2) - 1,
        slow: (Math.floor(code / 2 / ENDS) % ENDS) - 1,
        to: (code >> 1) % ENDS,
        isLost: code % 2 === 1,
      });
  return open;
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
  return changed(state, { held, reorders: state.reorders + 1 });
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

export function nextTimerMsOf({ nodes }: WorldState): number {
  return nodes.reduce((first, { nextTimerMs }) => Math.min(first, nextTimerMs), Number.POSITIVE_INFINITY);
}

/** Returns the frames on all links, and those that are held back. */
export function framesInFlight(state: WorldState): HeldFrame[] {
  return [...queuedIn(state), ...state.held.map(heldOf)];
}

export function queuedIn(state: WorldState): HeldFrame[] {
  return busyLinks(state).flatMap((link) =>
    state.links[link.from * state.nodes.length + link.to]!.map((frame) => ({ ...link, frame })),
  );
}

/** Returns whether no message, turn or flush is pending. */
export function isQuiet({ links, held, nodes }: WorldState): boolean {
  if (held.length > 0 || links.some((frames) => frames.length > 0)) return false;
  return nodes.every(({ phase }) => phase === 'idle' || phase === 'down');
}

/** A slow response waits to be overtaken, which is not fair. The runs in which it arrives are those without the delay. */
export function hasSlowResponse(state: WorldState): boolean {
  return requestsOf(state).some(({ slow }) => slow !== -1);
}
