import { type Address, type Message, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, persist, send, sendEarly, warn } from '../../../actors/core/effects.ts';
import { assertEvent, setup } from '../../../actors/xstate/library.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { BadGossipError } from '../errors.ts';
import {
  type Forward,
  type Hello,
  isRouterMessage,
  type LinkStates,
  type Meet,
  type PeerMessage,
  type Post,
  type RouterMessage,
  replicaOf,
  routerOf,
  type Topology,
} from '../messages.ts';
import type { EventualSettings } from '../settings.ts';
import { type LinkState, LinkStateTable } from './link-states.ts';
import { shortestRoutes } from './routes.ts';

export interface RouterInput {
  readonly server: number;
  readonly members: readonly number[];
  readonly settings: EventualSettings;
  /** Whether the server's peers rely on its journal to detect the rollback of a disk (actors/network/identity). */
  readonly isWitness: boolean;
}

interface Neighbour {
  /** The time since the last hello from this neighbour. */
  silentMs: number;
  /** Whether the neighbour also receives this server's hellos. */
  isTwoWay: boolean;
}

export interface RouterContext {
  readonly server: number;
  readonly settings: EventualSettings;
  readonly isWitness: boolean;
  members: readonly number[];
  /** The servers from which a hello arrived within `neighbourTimeoutMs`. */
  readonly recentSenders: Map<number, Neighbour>;
  readonly table: LinkStateTable;
  routes: ReadonlyMap<number, number>;
  /** The time since this server last advertised its link state. */
  sinceRefreshMs: number;
}

interface Arguments {
  readonly context: RouterContext;
  readonly event: Received<RouterMessage>;
}
type OnlyContext = Pick<Arguments, 'context'>;

/** Deletes a record that never exists. The transaction stores how far each peer has written, as every transaction does. */
const NO_CHANGE = { key: ['relay'], value: undefined };

const TO_NONE = { guard: 'reachesNone', target: 'noPeer' } as const;
const TO_SOME = { guard: 'reachesSome', target: 'somePeers' } as const;
const TO_ALL = { guard: 'reachesAll', target: 'allPeers' } as const;

/**
 * A link-state router. It sends hellos to every member, and treats servers with a working link in both
 * directions as neighbours. It floods link states, and forwards the messages of replicas along shortest
 * routes.
 *
 * Link states depend on no record, so they are sent without waiting for the flush. So are most forwarded messages,
 * which were already durable at their source. The local replica decides this for each of its own messages.
 */
export const router: Statechart<RouterContext, Received<RouterMessage>, RouterInput> = setup({
  types: {} as { context: RouterContext; events: Arguments['event']; input: RouterInput },
  guards: {
    isValid: ({ event }: Arguments) => isRouterMessage(event) && event.from === routerOf(event.sender),
    isLocal: ({ context, event }: Arguments) => nodeOf(event.from) === String(context.server),
    reachesNone: ({ context }: OnlyContext) => context.routes.size === 0,
    reachesSome: ({ context }: OnlyContext) => context.routes.size > 0 && !hasAllRoutes(context),
    reachesAll: ({ context }: OnlyContext) => context.routes.size > 0 && hasAllRoutes(context),
  },
  actions: { sendHellos, noteMembers, handleHello, handleLinkStates, relay, post, reject },
  delays: { helloMs: ({ context }: OnlyContext) => context.settings.helloMs },
}).createMachine({
  id: 'router',
  context: ({ input: { server, members, settings, isWitness } }) => ({
    server,
    settings,
    isWitness,
    members,
    recentSenders: new Map(),
    table: new LinkStateTable(server),
    routes: new Map(),
    sinceRefreshMs: 0,
  }),
  initial: 'listening',
  states: {
    listening: {
      entry: 'sendHellos',
      after: { helloMs: { target: 'listening', reenter: true } },
      initial: 'noPeer',
      states: {
        noPeer: { always: [TO_SOME, TO_ALL] },
        somePeers: { always: [TO_NONE, TO_ALL] },
        allPeers: { always: [TO_NONE, TO_SOME] },
      },
    },
  },
  on: {
    hello: [{ guard: 'isValid', actions: 'handleHello' }, { actions: 'reject' }],
    linkStates: [{ guard: 'isValid', actions: 'handleLinkStates' }, { actions: 'reject' }],
    forward: [{ guard: 'isValid', actions: 'relay' }, { actions: 'reject' }],
    post: { guard: 'isLocal', actions: 'post' },
    knownMembers: { guard: 'isLocal', actions: 'noteMembers' },
  },
});

function hasAllRoutes({ server, members, routes }: RouterContext): boolean {
  return members.every((member) => member === server || routes.has(member));
}

function sendHellos({ context }: OnlyContext): Effect[] {
  const { server, members, settings, recentSenders, table } = context;
  const { helloMs, neighbourTimeoutMs, linkStateRefreshMs, linkStateTimeoutMs } = settings;
  const before = neighboursOf(context);
  // The silence is rounded up to whole hello intervals, so a slightly late hello counts as two.
  const silentMsMax = Math.max(neighbourTimeoutMs, 3 * helloMs);
  for (const [other, neighbour] of recentSenders) {
    neighbour.silentMs += helloMs;
    if (neighbour.silentMs >= silentMsMax) recentSenders.delete(other);
  }
  const hello = helloOf(context);
  const effects: Effect[] = members
    .filter((other) => other !== server)
    .map((other) => sendEarly(routerOf(other), hello));
  context.sinceRefreshMs += helloMs;
  // Both the refresh and the age are rounded up to whole hello intervals.
  const hasExpired = table.age(helloMs, Math.max(linkStateTimeoutMs, linkStateRefreshMs + 3 * helloMs));
  if (context.sinceRefreshMs >= linkStateRefreshMs) {
    context.sinceRefreshMs = 0;
    effects.push(...sendLinkStates(context, neighboursOf(context), [table.announce(neighboursOf(context))]));
  }
  return [...effects, ...updateLinks(context, before, hasExpired)];
}

function handleHello({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'hello');
  const { server, recentSenders, table } = context;
  const { sender, members } = event;
  if (sender === server) return [];
  const before = neighboursOf(context);
  const isKnown = recentSenders.has(sender);
  recentSenders.set(sender, { silentMs: 0, isTwoWay: event.receivedFrom.includes(server) });
  const effects: Effect[] = updateLinks(context, before, false);
  // Respond immediately to a newly discovered server.
  if (!isKnown) effects.unshift(sendEarly(routerOf(sender), helloOf(context)));
  if (!before.includes(sender) && neighboursOf(context).includes(sender)) {
    effects.push(...sendLinkStates(context, [sender], table.all));
  }
  if (members.some((member) => !context.members.includes(member))) {
    effects.push(send<Meet>(replicaOf(server), { type: 'meet', members }));
  }
  return effects;
}

function handleLinkStates({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'linkStates');
  const { table } = context;
  const { sender } = event;
  const updates: LinkState[] = [];
  const newer: LinkState[] = [];
  let hasOwnStaleState = false;
  for (const [server = 0, sequence = 0, ...neighbours] of event.states) {
    const state: LinkState = { server, sequence, neighbours };
    const outcome = table.receive(state);
    if (outcome === 'new') updates.push(state);
    else if (outcome === 'older') newer.push(table.of(state.server)!);
    else if (outcome === 'mine') hasOwnStaleState = true;
  }
  const neighbours = neighboursOf(context);
  return [
    ...sendLinkStates(
      context,
      neighbours.filter((other) => other !== sender),
      updates,
    ),
    ...sendLinkStates(context, [sender], newer),
    ...(hasOwnStaleState ? sendLinkStates(context, neighbours, [table.own]) : []),
    ...(updates.length > 0 ? findRoutes(context) : []),
  ];
}

function noteMembers({ context, event }: Arguments): void {
  assertEvent(event, 'knownMembers');
  context.members = event.members;
}

function post({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'post');
  return route(context, event.to, event.message, context.settings.hopsMax, event.when);
}

function relay({ context, event }: Arguments): Effect[] {
  assertEvent(event, 'forward');
  const { server } = context;
  const effects: Effect[] = [];
  if (event.to.includes(server)) effects.push(send(replicaOf(server), event.message));
  const destinations = event.to.filter((other) => other !== server);
  if (event.hops <= 0 || destinations.length === 0) return effects;
  // If the source is rolled back, only this server has heard from it directly, so that fact must be on disk first.
  const isWitnessed = context.isWitness && event.message.type === 'entries';
  if (isWitnessed) effects.push(persist(NO_CHANGE));
  return [
    ...effects,
    ...route(context, destinations, event.message, event.hops, isWitnessed ? 'durable' : 'early'),
  ];
}

function reject({ event }: Arguments): Effect {
  return warn(new BadGossipError(`a "${event.type}" message from ${event.from} cannot be decoded`));
}

/** Sends one copy of the message to each next hop. Unreachable destinations are skipped. */
function route(
  { server, members, routes }: RouterContext,
  to: readonly number[],
  message: PeerMessage,
  hops: number,
  when: Post['when'],
): Effect[] {
  const byNextHop = new Map<number, number[]>();
  for (const other of to) {
    const next = routes.get(other);
    if (next === undefined) continue;
    const destinations = byNextHop.get(next);
    if (destinations === undefined) byNextHop.set(next, [other]);
    else destinations.push(other);
  }
  return [...byNextHop].map(([next, destinations]) => {
    if (destinations.length === 1 && destinations[0] === next)
      return sendWhen(replicaOf(next), message, when);
    const forward: Forward = {
      type: 'forward',
      sender: server,
      members,
      to: destinations,
      hops: hops - 1,
      message,
    };
    return sendWhen(routerOf(next), forward, when);
  });
}

function sendWhen<M extends Message>(to: Address, message: M, when: Post['when']): Effect {
  return when === 'early' ? sendEarly(to, message) : send(to, message);
}

function sendLinkStates(
  context: RouterContext,
  to: readonly number[],
  states: readonly LinkState[],
): Effect[] {
  if (states.length === 0) return [];
  const message: LinkStates = {
    type: 'linkStates',
    ...senderFields(context),
    states: states.map(({ server, sequence, neighbours }) => [server, sequence, ...neighbours]),
  };
  return to.map((other) => sendEarly(routerOf(other), message));
}

/** Advertises this server's links if they have changed, and recomputes the routes. */
function updateLinks(
  context: RouterContext,
  before: readonly number[],
  haveOthersChanged: boolean,
): Effect[] {
  const now = neighboursOf(context);
  const haveChanged = now.length !== before.length || now.some((other) => !before.includes(other));
  if (!haveChanged) return haveOthersChanged ? findRoutes(context) : [];
  context.sinceRefreshMs = 0;
  return [...sendLinkStates(context, now, [context.table.announce(now)]), ...findRoutes(context)];
}

function findRoutes(context: RouterContext): Effect[] {
  const routes = shortestRoutes(context.server, context.table.links, context.settings.hopsMax);
  const isSame =
    routes.size === context.routes.size && [...routes].every(([to, next]) => context.routes.get(to) === next);
  if (isSame) return [];
  context.routes = routes;
  return [send<Topology>(replicaOf(context.server), { type: 'topology', routes: [...routes] })];
}

function neighboursOf({ recentSenders }: RouterContext): number[] {
  return [...recentSenders]
    .flatMap(([other, { isTwoWay }]) => (isTwoWay ? [other] : []))
    .sort((a, b) => a - b);
}

function helloOf(context: RouterContext): Hello {
  return { type: 'hello', ...senderFields(context), receivedFrom: [...context.recentSenders.keys()] };
}

function senderFields({ server, members }: RouterContext) {
  return { sender: server, members };
}
