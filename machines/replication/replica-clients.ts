import { type Address, addressOf, type Message, nodeOf, type Received } from '../../actors/core/address.ts';
import { type Effect, send, sendEarly } from '../../actors/core/effects.ts';
import type { RefusedMessage } from '../../actors/core/node.ts';
import { WORK } from '../../actors/core/timeouts.ts';
import { sizeMark } from '../shared/limits.ts';
import { splitResults } from '../shared/refusal.ts';
import {
  differenceStatusOf,
  screenChunk,
  screenedAnswersTo,
  screenedUpdateOf,
  screenOutcome,
} from './agreement/differing-calls.ts';
import {
  assertReplicaEvent,
  isBlocked,
  type ReplicaArguments,
  type ReplicaContext,
  type ReturnPath,
} from './replica-context.ts';
import type { ConfirmRead, Leadership, Propose } from './replica-messages.ts';
import type { Batch } from './sessions/batch.ts';
import type {
  Answers,
  Followed,
  Forwarded,
  Inquiry,
  InquiryReply,
  Outcome,
  Relay,
  Relayed,
  ReplicaStatus,
  Reply,
  Request,
  StatusRequest,
} from './sessions/client-messages.ts';
import { rangeOf, stampClaims } from './sessions/command.ts';
import type { KeyStamp } from './sessions/key-claim.ts';
import { noteOutcome, noteProposed, noteRefused, proposedEnd } from './sessions/proposed-operations.ts';
import type { WaitingQuery, Watcher } from './sessions/queries.ts';
import { isThrottled, roundBytes } from './throttle.ts';
import { answerFeeds } from './watches/replica-feeds.ts';

/** Maximum number of clients waiting for replies. Beyond it, the least recently active client is dropped. */
const CLIENTS_MAX = 65_536;

/**
 * Forwarded requests are kept in rotating lists. These are the size and number of the lists, which together
 * outlast an election timeout.
 */
const FORWARDED_MAX = 256;
const FORWARDED_LISTS = 5;

/** The number of rounds after which an unconfirmed query is dropped, unless responses are slow. A round lasts about 40 ms. */
const UNCONFIRMED_AGE_MAX = 25;
const ROUND_MS = 40;

/** The client-facing actions of a replica: forwarding commands, and answering queries. */
export const actions = {
  submit({ context, event }: ReplicaArguments): Effect | undefined {
    assertReplicaEvent(event, 'request');
    const { chunk, key } = event;
    const request: Request = { type: 'request', chunk, key, ...returnPathOf(context, event) };
    // Queue behind held requests of the same session. Overtaking them would be rejected as a gap.
    if (context.held.has(key) || !admits(context, chunk)) return hold(context, request);
    // Drop a request that was forwarded to a deposed leader. The client will find the new one.
    if (event.client !== undefined && context.leader !== context.node) return undefined;
    return forward(context, request);
  },

  answerInquiry({ context, event }: ReplicaArguments): Effect | undefined {
    assertReplicaEvent(event, 'inquiry');
    const { node, leader, held, proposed } = context;
    const { id, session, first } = event;
    const path = returnPathOf(context, event);
    const reply = (fields: Pick<InquiryReply, 'missing'>): Effect =>
      respond<InquiryReply>(context, path, { type: 'inquiryReply', id, ...fields });
    // Without a leader, a reply would keep the client from trying other nodes.
    if (held.has(session)) return leader === undefined ? undefined : reply({});
    if (leader === undefined || leader === node)
      return reply({ missing: proposedEnd(proposed, session, first) });
    if (event.client !== undefined) return undefined;
    return send<Inquiry>(addressOf(leader, 'replica'), { type: 'inquiry', id, session, first, ...path });
  },

  /** Does not wait for the flush, because the response depends only on the disks of the leader and its majority. */
  relay({ event }: ReplicaArguments): Effect {
    assertReplicaEvent(event, 'relay');
    return sendEarly<Message & Relayed>(event.client, { ...event.message, relayedFrom: nodeOf(event.from) });
  },

  rejectProposal({ context, event }: ReplicaArguments): Effect {
    assertReplicaEvent(event, 'proposalRefused');
    const range = rangeOf(event.chunk);
    if (range !== undefined) noteRefused(context.proposed, range.session, range.first);
    return reject(event.client);
  },

  noteLeadership({ context, event }: ReplicaArguments): Effect[] {
    assertReplicaEvent(event, 'leadership');
    context.leader = event.leader;
    // The leader of another term may have dropped them.
    context.proposed.clear();
    const notifications = context.programs.map((role) =>
      send(addressOf(context.node, role), leadershipOf(context)),
    );
    const effects = [...notifications, ...(event.leader === context.node ? [] : rejectWaiting(context))];
    if (event.leader === undefined) return effects;
    const requests = [...context.forwarded.reverse().flat(), ...[...context.held.values()].flat()];
    context.forwarded = [[]];
    context.held = new Map();
    context.heldBytes = 0;
    const confirmRequests = [...context.unconfirmed.keys()].flatMap((ticket) => askLeader(context, ticket));
    return [
      ...effects,
      ...requests.flatMap((request) => forward(context, request) ?? []),
      ...confirmRequests,
    ];
  },

  /** Starts a throttle round, and admits held requests round-robin by session. */
  admitHeld({ context }: Pick<ReplicaArguments, 'context'>): Effect[] {
    context.allowedBytes = isThrottled(context) ? Math.min(context.allowedBytes, 0) + roundBytes(context) : 0;
    const effects: Effect[] = [];
    for (const [key, requests] of context.held) {
      if (!admits(context, requests[0]!.chunk)) break;
      const request = requests.shift()!;
      context.held.delete(key);
      if (requests.length > 0) context.held.set(key, requests);
      context.heldBytes -= request.chunk.byteLength;
      const effect = forward(context, request);
      if (effect !== undefined) effects.push(effect);
    }
    return effects;
  },

  expireForwarded({ context }: Pick<ReplicaArguments, 'context'>): void {
    context.forwarded = [[], ...context.forwarded.slice(0, FORWARDED_LISTS - 1)];
  },

  /** Holds a query until the replica has caught up. */
  holdQuery({ context, event }: ReplicaArguments): Effect[] {
    assertReplicaEvent(event, 'query');
    if (hasTooManyQueries(context)) return [reject(event.from)];
    const query: WaitingQuery = { client: event.from, id: event.id, queries: event.queries };
    if (event.linearizable) return confirmFirst(context, query);
    context.heldQueries.push(query);
    return [];
  },

  answerOrConfirm({ context, event }: ReplicaArguments): Effect[] {
    assertReplicaEvent(event, 'query');
    const query: WaitingQuery = { client: event.from, id: event.id, queries: event.queries };
    if (!event.linearizable) return answer(query, context);
    if (hasTooManyQueries(context)) return [reject(event.from)];
    return confirmFirst(context, query);
  },

  answerHeld({ context }: Pick<ReplicaArguments, 'context'>): Effect[] {
    const held = context.heldQueries;
    context.heldQueries = [];
    return held.flatMap((query) => answer(query, context));
  },

  confirm({ context, event }: ReplicaArguments): Effect[] {
    assertReplicaEvent(event, 'readConfirmed');
    const unconfirmed = context.unconfirmed.get(event.ticket);
    if (unconfirmed === undefined) return [];
    context.unconfirmed.delete(event.ticket);
    context.confirmed.push({ index: event.index, query: unconfirmed.query });
    return answerApplied(context);
  },

  /** Drops queries whose confirmation request or response was lost. Their clients have already retried. */
  expireUnconfirmed({ context }: Pick<ReplicaArguments, 'context'>): void {
    if (context.unconfirmed.size === 0) return;
    // A confirmation takes up to two round trips, and may wait for the round that is in progress.
    const ageMax = UNCONFIRMED_AGE_MAX + Math.floor((2 * context.timeouts.limitMs(WORK, 0)) / ROUND_MS);
    for (const [ticket, unconfirmed] of context.unconfirmed) {
      unconfirmed.age += 1;
      if (unconfirmed.age > ageMax) context.unconfirmed.delete(ticket);
    }
  },

  follow({ context, event }: ReplicaArguments): Effect[] {
    assertReplicaEvent(event, 'follow');
    const { id, application, query, newerThan } = event;
    const watcher: Watcher = { client: event.from, id, application, query, newerThan };
    const update = screenedUpdateOf(watcher, context);
    if (update !== undefined) return [send<Followed>(event.from, update)];
    // Ignore a duplicate request.
    if (context.watchers.some((other) => other.client === event.from && other.id === id)) return [];
    if (context.watchers.length >= context.settings.queriesMax) return [reject(event.from)];
    context.watchers.push(watcher);
    return [];
  },
};

/** Returns whether the node has the code for the next log slot. If not, the replica is blocked from now on. */
export function admitNext({ state, rollout }: ReplicaContext, batch: Batch): boolean {
  const application = state.blockerOf(batch);
  if (application !== undefined) rollout.blocked = { slot: state.applied + 1, application, batch };
  return application === undefined;
}

/** Applies the next log slot, and replies to the clients of its commands. */
export function applyNext(context: ReplicaContext, batch: Batch, anchor?: unknown): Effect[] {
  const { state } = context;
  return state.apply(state.applied + 1, batch, anchor).flatMap((applied, position) => {
    noteOutcome(context.proposed, applied);
    const outcome = screenOutcome(context, batch[position]!, applied);
    return outcome === undefined ? [] : replyTo(context, outcome);
  });
}

/** Answers the queries and watchers that were waiting for a slot to be applied. */
export function answerWaiting(context: ReplicaContext): Effect[] {
  noteOperations(context);
  return [...answerApplied(context), ...answerWatchers(context), ...answerFeeds(context)];
}

/**
 * Replies to a status request.
 * @param current Whether the replica has applied every slot that it knows to be decided.
 */
export function report(
  context: ReplicaContext,
  event: Received<StatusRequest>,
  current: boolean,
  isCatchingUp: boolean,
): Effect {
  const { leader, state } = context;
  const { deferred, hasUnsavedReplay: isReplaying } = state;
  return send<ReplicaStatus>(event.from, {
    type: 'replicaStatus',
    id: event.id,
    leader,
    applied: state.applied,
    durable: state.durable,
    current: current && !isReplaying,
    ...(isCatchingUp && { isCatchingUp }),
    ...(isReplaying && { isReplaying }),
    ...(deferred.length > 0 && { deferred }),
    ...versionsStatusOf(context, isCatchingUp),
    ...differenceStatusOf(context),
  });
}

function versionsStatusOf(
  context: ReplicaContext,
  isCatchingUp: boolean,
): Pick<ReplicaStatus, 'versions' | 'awaitsCode'> {
  const { code, replayCheck, codeCheck, installing } = context.state;
  const versions = code.statuses.filter(({ inForce, available }) => (inForce ?? available[0]) !== null);
  const status = versions.length > 0 ? { versions } : {};
  if (installing !== undefined) return status;
  if (replayCheck.isPending)
    return { ...status, awaitsCode: 'is checking the results of its unsaved operations' };
  const [awaited] = code.awaited;
  const mayRefuse = isBlocked(context) || (isCatchingUp && codeCheck.mayBlock);
  if (awaited === undefined && mayRefuse)
    return { ...status, awaitsCode: 'is checking whether its edited code may apply the unsaved operations' };
  if (awaited === undefined) return status;
  return { ...status, awaitsCode: `is waiting for the cluster to switch to its version of "${awaited}"` };
}

function leadershipOf({ leader }: ReplicaContext): Leadership {
  return { type: 'leadership', leader };
}

/** Returns whether a chunk may be sent to the leader now, and if so charges it to the throttle. */
function admits(context: ReplicaContext, chunk: Uint8Array): boolean {
  if (!isThrottled(context)) return context.leader !== undefined;
  if (context.allowedBytes <= 0) return false;
  context.allowedBytes -= chunk.byteLength;
  return true;
}

/** Queues a request until it can be admitted, or rejects it if the queue is full. */
function hold(context: ReplicaContext, request: Request): Effect | undefined {
  const sameSession = context.held.get(request.key) ?? [];
  if (sameSession.some(({ chunk }) => Buffer.compare(chunk, request.chunk) === 0)) return undefined;
  if (context.heldBytes + request.chunk.byteLength > context.settings.pendingBytesMax) {
    return request.client === undefined ? undefined : reject(request.client);
  }
  context.held.set(request.key, [...sameSession, request]);
  context.heldBytes += request.chunk.byteLength;
  return undefined;
}

function returnPathOf(
  { self }: ReplicaContext,
  message: Received<Message & Forwarded>,
): Forwarded & ReturnPath {
  const relay = message.needsRelay ? self : message.relay;
  return { client: message.client ?? message.from, ...(relay && { relay }) };
}

/** Sends a response to a client, if necessary through the replica that has forwarded the request. */
function respond<M extends Message>(
  { self }: ReplicaContext,
  { client, relay }: ReturnPath,
  message: M,
): Effect {
  if (relay === undefined || relay === self) return send(client, message);
  return send<Relay>(relay, { type: 'relay', client, message, ...(message.isLarge && { isLarge: true }) });
}

/**
 * Forwards a request to the leader role on this node, or to the replica on the leader's node. The leader's replica drops
 * the copy of operations that are still in flight.
 */
function forward(context: ReplicaContext, request: Request): Effect | undefined {
  const { node, leader, clients, proposed } = context;
  if (leader !== node) {
    const latest = context.forwarded[0]!;
    if (latest.length < FORWARDED_MAX) latest.push(request);
    return send<Request>(addressOf(leader!, 'replica'), request);
  }
  const client = request.client!;
  const range = rangeOf(request.chunk);
  if (range !== undefined && proposedEnd(proposed, range.session, range.first) >= range.end) {
    // The client may have moved to another node.
    if (clients.has(request.key)) clients.set(request.key, { client, relay: request.relay });
    return undefined;
  }
  if (mustWait(context, request.chunk)) return reject(client);
  const chunk = screenChunk(context, context.state.known.rejectOthers(request.chunk));
  if (chunk === undefined) return reject(client);
  clients.delete(request.key);
  clients.set(request.key, { client, relay: request.relay });
  if (range !== undefined) noteProposed(proposed, range.session, range);
  if (clients.size > CLIENTS_MAX) for (const key of clients.keys()) if (clients.delete(key)) break;
  const { known } = context.state;
  const timed = known.hasAny(chunk, known.timed) ? known.timed : undefined;
  return send<Propose>(addressOf(node, context.leaderRole), {
    type: 'propose',
    chunk: stampClaims(chunk, (application) => stampOf(context, application), timed),
    client,
  });
}

/** Notes when the applications that use time had their last operations, so that this node could continue their time as the leader. */
function noteOperations({ readClock, state, quietSince }: ReplicaContext): void {
  for (const application of state.known.timed) {
    const position = state.version(application);
    if (position === (quietSince.get(application)?.position ?? 0)) continue;
    quietSince.set(application, { position, applied: state.applied, readingMs: readClock().readingMs });
  }
}

function stampOf({ readClock, state, settings, quietSince }: ReplicaContext, application: string): KeyStamp {
  return {
    ...readClock(),
    applied: state.applied,
    quietSince: quietSince.get(application),
    keysMs: Math.ceil(settings.idempotencyKeysMs),
    bytesMax: settings.idempotencyBytesMax,
  };
}

/** Returns whether the leader must keep a chunk out of the log for now. Its client sends it again. */
function mustWait({ closing, state }: ReplicaContext, chunk: Uint8Array): boolean {
  const { known, code } = state;
  return known.hasAny(chunk, code.awaited) || (closing !== undefined && known.hasAny(chunk, known.deployed));
}

/**
 * Asks waiting clients to retry now instead of after a timeout. Only the replica on the leader's node replies
 * to clients, so their requests may be lost when the leader changes.
 */
function rejectWaiting({ clients }: ReplicaContext): Effect[] {
  const waiting = new Set(Array.from(clients.values(), ({ client }) => client));
  clients.clear();
  return Array.from(waiting, reject);
}

/** Sends an outcome to its client. Only the replica that proposed the command knows the client. */
function replyTo(context: ReplicaContext, outcome: Outcome): Effect[] {
  if (outcome.kind === 'malformed' || outcome.kind === 'switch' || outcome.kind === 'stamp') return [];
  if (outcome.kind === 'barrier') {
    context.clients.delete(outcome.nonce);
    if (context.closing?.barrier === outcome.nonce) context.closing.barrier = undefined;
    return [];
  }
  const path = context.clients.get(outcome.kind === 'opened' ? outcome.nonce : outcome.session);
  if (outcome.kind === 'opened') context.clients.delete(outcome.nonce);
  if (outcome.kind === 'closed') context.clients.delete(outcome.session);
  if (path === undefined) return [];
  if (outcome.kind !== 'results') return [respond<Reply>(context, path, { type: 'reply', outcome })];
  const { kind, session, first } = outcome;
  return splitResults(outcome).map(({ from, bytes, listed }) =>
    respond<Reply>(context, path, {
      type: 'reply',
      outcome: { kind, session, first: first + from, ...listed },
      ...sizeMark(bytes),
    }),
  );
}

function reject(client: Address): Effect {
  return send<RefusedMessage>(client, { type: 'refused' });
}

function hasTooManyQueries({ heldQueries, confirmed, unconfirmed, settings }: ReplicaContext): boolean {
  return heldQueries.length + confirmed.length + unconfirmed.size >= settings.queriesMax;
}

function confirmFirst(context: ReplicaContext, query: WaitingQuery): Effect[] {
  const ticket = `${query.client} ${query.id}`;
  context.unconfirmed.set(ticket, { query, age: 0 });
  return askLeader(context, ticket);
}

function askLeader({ leader, leaderRole }: ReplicaContext, ticket: string): Effect[] {
  if (leader === undefined) return []; // The confirmation is requested once a leader is known.
  return [send<ConfirmRead>(addressOf(leader, leaderRole), { type: 'confirmRead', ticket })];
}

/** Answers the confirmed queries whose read index has been applied. */
function answerApplied(context: ReplicaContext): Effect[] {
  const { confirmed, state } = context;
  if (confirmed.length === 0 || state.isReplaying) return [];
  context.confirmed = confirmed.filter(({ index }) => index > state.applied);
  return confirmed
    .filter(({ index }) => index <= state.applied)
    .flatMap(({ query }) => answer(query, context));
}

function answer(query: WaitingQuery, context: ReplicaContext): Effect[] {
  return screenedAnswersTo(query, context).map((answers) => send<Answers>(query.client, answers));
}

function answerWatchers(context: ReplicaContext): Effect[] {
  if (context.watchers.length === 0) return [];
  const effects: Effect[] = [];
  context.watchers = context.watchers.filter((watcher) => {
    const update = screenedUpdateOf(watcher, context);
    if (update !== undefined) effects.push(send<Followed>(watcher.client, update));
    return update === undefined;
  });
  return effects;
}
