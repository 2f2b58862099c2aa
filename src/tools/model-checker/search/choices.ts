import type { ClientHistories } from '../client-histories.ts';
import type { ClusterModel } from '../cluster-model.ts';
import { mayDeadlock } from '../liveness/goals.ts';
import type { NodeState } from '../nodes/node-states.ts';
import type { PossibleFaults, ProtocolModel } from '../protocol-model.ts';
import type { CheckEvent, Variation } from '../world-events.ts';
import {
  bitOfLink,
  bitOfNode,
  isLate,
  type Link,
  type RequestEvent,
  type WorldEvent,
} from '../world-events.ts';
import {
  busyLinks,
  hasSlowResponse,
  heldOf,
  isQuiet,
  nextTimerMsOf,
  requestsOf,
  type WorldState,
} from '../world-state.ts';
import type { Limits, Space } from './bounds.ts';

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
 * next receiver may crash; each of these costs 2, because there are many more such states. So does a request that is
 * held back or lost, and each of the `Variations` other than a draw. The search therefore
 * covers long runs with few faults first.
 */
export class Choices {
  readonly #nodes: number;
  readonly #limits: Limits;
  readonly #space: Space;
  readonly #clients: ClientHistories;
  readonly #protocol: ProtocolModel;
  readonly #faults: PossibleFaults;
  /** What every crash has in common. */
  readonly #crash: Pick<Variation, 'staysDown'>;

  constructor({ names, world, protocol }: ClusterModel, limits: Limits, faults: PossibleFaults) {
    this.#nodes = names.length;
    this.#limits = limits;
    this.#space = limits.space;
    this.#clients = world.clients;
    this.#protocol = protocol;
    this.#faults = faults;
    this.#crash = protocol.user?.assumes.crashStop === undefined ? {} : { staysDown: true };
  }

  /** Returns the next events of the default schedule. */
  course(state: WorldState): WorldEvent[] {
    const busy = busyLinks(state);
    if (this.#space.surprises === undefined) return this.#allEvents(state, busy);
    const next = this.#nextOf(state, busy);
    if (next !== undefined) return [{ kind: 'deliver', ...next }];
    const events = [...releases(state), ...resumptions(state)];
    if (state.late !== 0) this.#addHealing(events, state, busy);
    const calls = this.#clientCalls(state);
    events.push(...calls, ...this.#retries(state, state.crashes > 0));
    const mayWait =
      calls.length === 0 || state.isWaiting || state.nodes.some(({ phase }) => phase !== 'idle');
    if (mayWait && this.#mayPassTime(state)) events.push({ kind: 'pass' });
    if (this.#mayRest(state)) events.push({ kind: 'rest' });
    return events;
  }

  /** Returns the liveness checks of a user's protocol that apply to a state. */
  checks(state: WorldState): CheckEvent[] {
    const { user } = this.#protocol;
    const checks: CheckEvent[] = [];
    if (user?.deadlockFree && user.hasAllOperations && mayDeadlock(state, this.#clients))
      checks.push({ kind: 'rest' });
    if (user?.hasEventually && !hasSlowResponse(state)) checks.push({ kind: 'eventually' });
    return checks;
  }

  /** Returns the possible deviations from the default schedule that cost `weight`. */
  surprises(state: WorldState, weight: 1 | 2): WorldEvent[] {
    const next = this.#nextOf(state, busyLinks(state));
    if (weight === 1) return next === undefined ? this.#whileQuiet(state) : [];
    const { isBasic } = this.#space;
    // The default events are repeated for their variations.
    const events = isBasic ? [] : this.course(state);
    if (next === undefined)
      return isBasic
        ? []
        : [...events, ...this.#overtaken(state, this.#clientCalls(state)), ...this.#crashes(state, true)];
    events.push({ kind: 'delay', ...next }, ...this.#holds(state, [next]), ...this.#losses(state, [next]));
    if (!this.#limits.allows('crashes', state)) return events;
    // Crash only the next receiver. For any other node, a later crash has the same effect.
    const crash = { kind: 'crash', node: next.to, ...this.#crash } as const;
    return [
      ...events,
      isBasic
        ? { kind: 'deliver', ...next, losesFlush: true, ...this.#crash }
        : { ...crash, staysDown: true },
      crash,
    ];
  }

  #whileQuiet(state: WorldState): WorldEvent[] {
    const events = this.#crashes(state, false);
    for (const node of state.nodes.keys())
      if ((state.late & bitOfNode(node, this.#nodes)) === 0) events.push({ kind: 'isolate', node });
    const calls = this.#clientCalls(state);
    if (calls.length > 0 && !state.isWaiting) events.push({ kind: 'wait' });
    const isAwaited = calls.length > 0 || state.held.length > 0 || busyLinks(state).length > 0;
    if (this.#protocol.user && isAwaited && this.#mayPassTime(state)) events.push({ kind: 'idle' });
    return [...events, ...this.#repeated(state, calls), ...this.#retries(state, true)];
  }

  #allEvents(state: WorldState, busy: readonly Link[]): WorldEvent[] {
    const { isBasic, hasOwnClocks } = this.#space;
    const events: WorldEvent[] = busy.map((link) => ({ kind: 'deliver', ...link }));
    if (busy.length === 0 && this.#mayRest(state)) events.push({ kind: 'rest' });
    const calls = this.#clientCalls(state, () => true);
    const requests = [...calls, ...this.#retries(state, true)];
    events.push(...requests, ...this.#repeated(state, calls), ...this.#overtaken(state, requests));
    events.push(...this.#holds(state, busy), ...releases(state), ...resumptions(state));
    if (this.#mayPassTime(state)) {
      if (hasOwnClocks) for (const node of state.nodes.keys()) events.push({ kind: 'time', node });
      else events.push({ kind: 'pass' });
      if (this.#protocol.user) events.push({ kind: 'idle' });
    }
    if (isBasic && this.#limits.allows('crashes', state))
      for (const event of [...events])
        if (event.kind === 'deliver' || event.kind === 'time')
          events.push({ ...event, losesFlush: true, ...this.#crash });
    events.push(...this.#crashes(state, !isBasic), ...this.#losses(state, busy));
    if (busy.length > 0 && this.#limits.allows('cuts', state))
      for (const link of busy) events.push({ kind: 'cut', ...link });
    const waiting = state.nodes.find(({ phase }) => phase === 'input');
    return waiting === undefined ? events : events.filter((event) => joinsTurn(event, waiting, state));
  }

  #mayPassTime(state: WorldState): boolean {
    if (nextTimerMsOf(state) === Number.POSITIVE_INFINITY && !this.#protocol.user?.readsTime) return false;
    if (this.#protocol.user?.assumes.timelyMessages && !isQuiet(state)) return false;
    // With common clocks, the turns that a timer causes take no time.
    if (!this.#space.hasOwnClocks && state.nodes.some(({ phase }) => phase === 'turn')) return false;
    return this.#limits.allows('timers', state);
  }

  #mayRest(state: WorldState): boolean {
    return this.#protocol.settle !== undefined && state.nodes.every(({ phase }) => phase === 'idle');
  }

  /** Returns the repetitions that follow a loss and, if clients are impatient, those of any request without a response. */
  #retries(state: WorldState, areImpatient: boolean): RequestEvent[] {
    if (this.#space.isBasic) return [];
    return requestsOf(state)
      .filter(({ isLost }) => isLost || (areImpatient && this.#limits.allows('retries', state)))
      .map(({ operation, to }) => ({ kind: 'retry', operation, node: to }));
  }

  /** Returns the events in which a request is sent, but does not arrive yet. */
  #overtaken(state: WorldState, requests: readonly RequestEvent[]): WorldEvent[] {
    const events: WorldEvent[] = [];
    for (const request of this.#space.isBasic ? [] : requests) {
      const isFirst = request.kind === 'ask';
      // Nothing can overtake the last operation, so it may as well start later.
      if (isFirst && request.operation === state.requests.length - 1) continue;
      if (this.#faults.overtakes && this.#limits.allows('reorders', state))
        events.push({ ...request, fate: 'held' });
      if (isFirst && this.#faults.losesResponses && this.#limits.allows('retries', state))
        events.push({ ...request, fate: 'lost' });
    }
    return events;
  }

  /** A cut covers the loss of a link's only frame. */
  #losses(state: WorldState, links: readonly Link[]): WorldEvent[] {
    if (this.#space.isBasic) return [];
    return links
      .filter(
        ({ from, to }) =>
          state.links[from * this.#nodes + to]!.length > 1 && this.#limits.allows('cuts', state),
      )
      .map((link) => ({ kind: 'lose', ...link }));
  }

  #nextOf({ late }: WorldState, busy: readonly Link[]): Link | undefined {
    return busy.find((link) => !isLate(late, link, this.#nodes));
  }

  /** Returns the calls that clients may make now. */
  #clientCalls(
    { clients, nodes }: WorldState,
    isAsked = (node: NodeState) => node.isLeading,
  ): RequestEvent[] {
    const operation = this.#clients.next(clients);
    if (operation === undefined) return [];
    const { of } = this.#clients.operationAt(operation);
    return nodes
      .filter((node) => of?.includes(node.node) ?? isAsked(node))
      .map((node) => ({ kind: 'ask', operation, node: nodes.indexOf(node) }));
  }

  #repeated(state: WorldState, calls: readonly RequestEvent[]): WorldEvent[] {
    if (calls.length === 0 || !this.#faults.duplicates || !this.#limits.allows('reorders', state)) return [];
    return calls.map((call) => ({ ...call, isRepeated: true }));
  }

  #holds(state: WorldState, links: readonly Link[]): WorldEvent[] {
    if (links.length === 0 || !this.#limits.allows('reorders', state)) return [];
    const kinds = [false, true].filter((isCopy) =>
      isCopy ? this.#faults.duplicates : this.#faults.overtakes,
    );
    return links.flatMap((link) => kinds.map((isCopy) => ({ kind: 'hold', ...link, isCopy })));
  }

  #crashes(state: WorldState, staysDown: boolean): WorldEvent[] {
    if (!this.#limits.allows('crashes', state)) return [];
    return state.nodes.map((_, node) => ({
      kind: 'crash',
      node,
      ...(staysDown ? { staysDown } : this.#crash),
    }));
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
    if (!this.#limits.allows('cuts', state)) return;
    for (const link of links) events.push({ kind: 'cut', ...link });
    for (const node of nodes) events.push({ kind: 'cutOff', node });
  }
}

/** A turn waits only so that another input can join it. Any other event could just as well precede the first input. */
function joinsTurn(event: WorldEvent, { index, nextTimerMs }: NodeState, state: WorldState): boolean {
  if (event.kind === 'pass') return nextTimerMs === nextTimerMsOf(state);
  if (event.kind === 'resume' || event.kind === 'crash') return false;
  return 'fate' in event || ('to' in event ? event.to : 'node' in event && event.node) === index;
}

function resumptions({ nodes }: WorldState): WorldEvent[] {
  const events: WorldEvent[] = [];
  for (const { index: node, pending } of nodes)
    for (let first = 0; first < pending; first++) events.push({ kind: 'resume', node, first });
  return events;
}

function releases({ held }: WorldState): WorldEvent[] {
  return held.map((code, index) => ({ kind: 'release', node: heldOf(code).to, index }));
}
