import type { ClientHistories } from './client-histories.ts';
import type { NodeState } from './node-states.ts';
import type { OwnProtocol } from './small-protocol.ts';
import type { World } from './world.ts';
import { bitOfLink, bitOfNode, isLate, type Link, type WorldEvent } from './world-events.ts';
import { busyLinks, heldOf, type WorldState } from './world-state.ts';

/** Limits on the events that the model checker explores. */
export interface Bounds {
  /** The maximum number of times that the clock advances until a timer has an effect. */
  readonly timers: number;
  /** The maximum number of node crashes, each followed by a restart. */
  readonly crashes: number;
  /** The maximum number of times that a link loses all its frames. */
  readonly cuts: number;
  /** The maximum number of frames that arrive out of order or twice. If undefined, links are reliable and ordered. */
  readonly reorders: number | undefined;
  /**
   * The maximum number of deviations ("surprises") from the default schedule. If undefined, there is no
   * default schedule and any event may come next.
   */
  readonly surprises: number | undefined;
}

/** For each bound, the number of states in which it excluded events. */
export type LeftOut = { -readonly [bound in 'timers' | 'crashes' | 'cuts' | 'reorders']: number };

/**
 * Enumerates the events that may come next.
 *
 * Without a bound on surprises, every event is possible: any link may deliver its next frame, and time may
 * advance at any node.
 *
 * With a bound, there is a default schedule, as in delay-bounded scheduling (Emmi, Qadeer and Rakamarić,
 * 2011): frames arrive immediately, link by link, and when no frame is in flight, time advances equally at
 * all nodes. A surprise is a deviation from that schedule. While no frame is in flight, a node may crash or
 * be delayed with all its links, or clients may wait before their next calls or repeat them, and in a user's
 * protocol time may pass without a timer; each of these costs 1. While frames are in flight, the next link may be delayed, the next frame may be held back, or the
 * next receiver may crash; each of these costs 2, because there are many more such states. The search therefore
 * covers long runs with few faults first.
 */
export class Choices {
  readonly leftOut: LeftOut = { timers: 0, crashes: 0, cuts: 0, reorders: 0 };
  readonly #nodes: number;
  readonly #bounds: Bounds;
  readonly #clients: ClientHistories;
  readonly #hasRest: boolean;
  readonly #mayDuplicate: boolean;
  readonly #mayIdle: boolean;

  constructor(
    nodes: number,
    bounds: Bounds,
    world: Pick<World, 'clients' | 'hasRest'>,
    own: Pick<OwnProtocol, 'mayDuplicate'> | undefined,
  ) {
    this.#mayDuplicate = own?.mayDuplicate ?? true;
    this.#mayIdle = own !== undefined;
    this.#nodes = nodes;
    this.#bounds = bounds;
    this.#clients = world.clients;
    this.#hasRest = world.hasRest;
  }

  /** Returns the next events of the default schedule. */
  course(state: WorldState): readonly WorldEvent[] {
    const busy = busyLinks(state);
    if (this.#bounds.surprises === undefined) return this.#allEvents(state, busy);
    const next = this.#nextOf(state, busy);
    if (next !== undefined) return [{ kind: 'deliver', ...next }];
    const events = releases(state);
    if (state.late !== 0) this.#addHealing(events, state, busy);
    const calls = this.#clientCalls(state);
    events.push(...calls);
    if ((calls.length === 0 || state.isWaiting) && this.#isWithinBound('timers', state))
      events.push({ kind: 'pass' });
    if (this.#hasRest) events.push({ kind: 'rest' });
    return events;
  }

  /** Returns the possible deviations from the default schedule that cost `weight`. */
  surprises(state: WorldState, weight: 1 | 2): readonly WorldEvent[] {
    if (this.#bounds.surprises === undefined) return [];
    const next = this.#nextOf(state, busyLinks(state));
    const isQuiet = next === undefined;
    if (isQuiet !== (weight === 1)) return [];
    const mayCrash = this.#isWithinBound('crashes', state);
    if (next !== undefined) {
      // Crash only the next receiver. For any other node, a later crash has the same effect.
      const { from, to } = next;
      const events: WorldEvent[] = [{ kind: 'delay', from, to }, ...this.#holds(state, [next])];
      if (mayCrash) events.push({ kind: 'deliver', from, to, losesFlush: true }, { kind: 'crash', node: to });
      return events;
    }
    const events: WorldEvent[] = mayCrash ? this.#crashes(state) : [];
    for (const node of state.nodes.keys())
      if ((state.late & bitOfNode(node, this.#nodes)) === 0) events.push({ kind: 'isolate', node });
    const calls = this.#clientCalls(state);
    if (calls.length > 0 && !state.isWaiting) events.push({ kind: 'wait' });
    const isAwaited = calls.length > 0 || state.held.length > 0 || busyLinks(state).length > 0;
    if (this.#mayIdle && isAwaited && this.#isWithinBound('timers', state)) events.push({ kind: 'idle' });
    return [...events, ...this.#repeated(state, calls)];
  }

  #allEvents(state: WorldState, busy: readonly Link[]): WorldEvent[] {
    const nodes = [...state.nodes.keys()];
    const events: WorldEvent[] = busy.map((link) => ({ kind: 'deliver', ...link }));
    if (this.#hasRest && busy.length === 0) events.push({ kind: 'rest' });
    const calls = this.#clientCalls(state, () => true);
    events.push(...calls, ...this.#repeated(state, calls), ...this.#holds(state, busy), ...releases(state));
    if (this.#isWithinBound('timers', state)) for (const node of nodes) events.push({ kind: 'time', node });
    if (this.#mayIdle && state.timers < this.#bounds.timers) events.push({ kind: 'idle' });
    if (this.#isWithinBound('crashes', state)) {
      for (const event of [...events])
        if (event.kind === 'deliver' || event.kind === 'time') events.push({ ...event, losesFlush: true });
      events.push(...this.#crashes(state));
    }
    if (busy.length > 0 && this.#isWithinBound('cuts', state))
      for (const link of busy) events.push({ kind: 'cut', ...link });
    return events;
  }

  #nextOf({ late }: WorldState, busy: readonly Link[]): Link | undefined {
    return busy.find((link) => !isLate(late, link, this.#nodes));
  }

  /** Returns the calls that clients may make now. */
  #clientCalls({ clients, nodes }: WorldState, isAsked = (node: NodeState) => node.isLeading): Ask[] {
    const operation = this.#clients.next(clients);
    if (operation === undefined) return [];
    const { of } = this.#clients.operationAt(operation);
    return nodes
      .filter((node) => of?.includes(node.node) ?? isAsked(node))
      .map((node) => ({ kind: 'ask', operation, node: nodes.indexOf(node) }));
  }

  #repeated(state: WorldState, calls: readonly Ask[]): WorldEvent[] {
    if (calls.length === 0 || !this.#mayDuplicate || !this.#isWithinBound('reorders', state)) return [];
    return calls.map((call) => ({ ...call, isRepeated: true }));
  }

  #holds(state: WorldState, links: readonly Link[]): WorldEvent[] {
    if (links.length === 0 || !this.#isWithinBound('reorders', state)) return [];
    const kinds = this.#mayDuplicate ? [false, true] : [false];
    return links.flatMap((link) => kinds.map((isCopy) => ({ kind: 'hold', ...link, isCopy })));
  }

  #crashes({ nodes }: WorldState): WorldEvent[] {
    return nodes.map((_, node) => ({ kind: 'crash', node }));
  }

  /** Adds the events in which a delayed link or node either catches up on its queued frames or loses them. */
  #addHealing(events: WorldEvent[], state: WorldState, busy: readonly Link[]): void {
    const links = busy.filter((link) => (state.late & bitOfLink(link, this.#nodes)) !== 0);
    const nodes = [...state.nodes.keys()].filter(
      (node) =>
        (state.late & bitOfNode(node, this.#nodes)) !== 0 &&
        busy.some(({ from, to }) => from === node || to === node),
    );
    for (const link of links) events.push({ kind: 'catchUp', ...link });
    for (const node of nodes) events.push({ kind: 'rejoin', node });
    if (!this.#isWithinBound('cuts', state)) return;
    for (const link of links) events.push({ kind: 'cut', ...link });
    for (const node of nodes) events.push({ kind: 'cutOff', node });
  }

  #isWithinBound(bound: keyof LeftOut, state: WorldState): boolean {
    const max = this.#bounds[bound];
    if (max === undefined) return false;
    if (state[bound] >= max) this.leftOut[bound] += 1;
    return state[bound] < max;
  }
}

type Ask = Extract<WorldEvent, { readonly kind: 'ask' }>;

function releases({ held }: WorldState): WorldEvent[] {
  return held.map((code, index) => ({ kind: 'release', node: heldOf(code).to, index }));
}
