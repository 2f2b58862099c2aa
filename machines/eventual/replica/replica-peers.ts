import { type Effect, persist, warn } from '../../../actors/core/effects.ts';
import { checkRun } from '../encoding/run.ts';
import { BadGossipError, UnknownMemberError } from '../errors.ts';
import { isPeerMessage, type PeerMessage, type Seen } from '../messages.ts';
import { digestOf, WriteSet } from '../versions/write-set.ts';
import { recoveryRecord } from './records.ts';
import {
  type Arguments,
  checkClock,
  checkRanges,
  entriesMessage,
  gatherLater,
  noteMembers,
  type OnlyContext,
  othersOf,
  peerOf,
  persistRedo,
  post,
  probeMessage,
  type ReplicaContext,
  reachableFrom,
  senderFields,
  sendReceipt,
  stopSending,
  trimLog,
} from './replica-context.ts';

/** Limits one retransmission of lost writes, as a multiple of `pieceBytesMax`. */
const RESEND_PIECES_MAX = 4;

/** Actions that exchange writes and receipts with other replicas. */
export const actions = {
  handleEntries,
  handleReceipt,
  respondToProbe,
  compareDigest,
  probeUnacknowledged,
  gossip,
  updateRoutes,
  addMembers,
  respondToAskSeen,
  handleSeen,
  endLearning,
};

function handleEntries(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'entries', ({ sender, runs }) => {
    for (const run of runs) checkRun(run, (server) => context.members.has(server));
    // The sender takes the writes for lost, and sends them again.
    if (context.state.isJournalFull) return [];
    for (const run of runs) context.state.applyEntries(run);
    context.unacknowledged.add(sender);
    return [];
  });
}

function handleReceipt(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'receipt', (receipt) => {
    checkRanges(context, receipt.held);
    const peer = peerOf(context, receipt.sender);
    const { hasAnswered } = peer;
    peer.handleReceipt(receipt);
    // The peer does not push writes that it fetched, or that it held before it became reachable. Request
    // them.
    const unsent = hasAnswered ? new WriteSet(receipt.fetched) : peer.held;
    context.toFetch.addAll(unsent.minus(context.state.held));
    trimLog(context);
    if (!receipt.isSyncing && context.sending.has(receipt.sender)) peer.abandoned = 0;
    const effects = receipt.isSyncing ? [] : stopSending(context, receipt.sender);
    if (receipt.probe === 0 || receipt.probe !== peer.probe || receipt.isSyncing) return effects;
    return [...effects, ...resendLost(context, receipt.sender)];
  });
}

/** Resends the writes that were sent before the last probe and are missing from its response. */
function resendLost(context: ReplicaContext, to: number): Effect[] {
  const { state, settings } = context;
  const runs = new Set<Uint8Array>();
  let bytesLeft = RESEND_PIECES_MAX * settings.pieceBytesMax;
  for (const [, ...bounds] of peerOf(context, to).lost.ranges) {
    for (let at = 0; at < bounds.length; at += 2) {
      for (const { run } of state.log.between(bounds[at]!, bounds[at + 1]!)) {
        if (bytesLeft <= 0) break;
        if (!runs.has(run)) bytesLeft -= run.byteLength;
        runs.add(run);
      }
    }
  }
  return runs.size === 0 ? [] : post(context, [to], entriesMessage(context, [...runs]));
}

function respondToProbe(args: Arguments): Effect[] {
  return handlePeerMessage(args, 'probe', ({ sender, number }) =>
    sendReceipt(args.context, [sender], { probe: number }),
  );
}

function compareDigest(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'digest', ({ sender, digest }) => {
    if (peerOf(context, sender).digest === digest) return [];
    // The probe depends on no record, so it need not wait for the flush.
    return post(context, [sender], probeMessage(context, 0), 'early');
  });
}

/** Probes servers that have not acknowledged writes, with exponential back-off. */
function probeUnacknowledged({ context }: OnlyContext): Effect[] {
  const { settings, peers } = context;
  const effects: Effect[] = [];
  for (const [server, peer] of peers) {
    if (!peer.isDue(settings.retryMsMin, context.sentUpTo, settings.retryMsMax)) continue;
    effects.push(...post(context, [server], probeMessage(context, peer.probe)));
  }
  return effects;
}

/**
 * Sends a receipt to all reachable servers, except those that were sent one since the last round. If the held
 * writes have not changed, sends only a digest.
 */
function gossip({ context }: OnlyContext): Effect[] {
  const { state, settings, routes, sending, othersLearning, informed } = context;
  for (const other of othersOf(context))
    if (!routes.has(other)) peerOf(context, other).absentMs += settings.gossipMs;
  const digest = digestOf(state.held.ranges);
  const reachable = reachableFrom(context);
  const effects = askSeen(
    context,
    reachable.filter((server) => !othersLearning.has(server)),
  );
  effects.push(...abandonTransfers(context));
  // The response shows whether an outgoing transfer is still wanted.
  effects.push(...post(context, [...sending.keys()], probeMessage(context, 0), 'early'));
  if (digest === context.sentDigest) {
    effects.push(...post(context, reachable, { type: 'digest', ...senderFields(context), digest }, 'early'));
  } else {
    context.sentDigest = digest;
    const uninformed = reachable.filter((server) => !informed.has(server));
    effects.push(...sendReceipt(context, uninformed));
  }
  informed.clear();
  return effects;
}

/**
 * Ends the transfers to servers that have been unreachable for too long. A transfer that keeps tombstones ends after
 * `absenceMs`. But a piece on a slow link also makes its receiver seem unreachable, so that time grows with each attempt.
 */
function abandonTransfers(context: ReplicaContext): Effect[] {
  const { absenceMs, syncRetryMs, syncIdleMs } = context.settings;
  return [...context.sending].flatMap(([to, { keepsTombstones }]) => {
    const peer = peerOf(context, to);
    const patienceMs = keepsTombstones ? absenceMs + syncRetryMs * (2 ** peer.abandoned - 1) : syncIdleMs;
    if (context.routes.has(to) || peer.absentMs < Math.min(patienceMs, syncIdleMs)) return [];
    peer.abandoned += 1;
    return stopSending(context, to);
  });
}

/**
 * Applies new routes, and immediately sends a receipt to each newly reachable server. Repeats `askSeen` if
 * the route to a server has changed, because the earlier request may be lost.
 */
function updateRoutes({ context, event }: Arguments): Effect[] {
  if (event.type !== 'topology') return [];
  const before = context.routes;
  context.routes = new Map(event.routes);
  for (const [server, peer] of context.peers) if (!context.routes.has(server)) peer.disconnect();
  const reachable = reachableFrom(context);
  const newcomers = reachable.filter((server) => !before.has(server));
  for (const server of newcomers) peerOf(context, server).absentMs = 0;
  trimLog(context);
  const rerouted = reachable.filter((server) => before.get(server) !== context.routes.get(server));
  const effects = askSeen(context, rerouted);
  return newcomers.length === 0 ? effects : [...effects, ...sendReceipt(context, newcomers)];
}

/** Asks other servers which writes they have seen. Otherwise, older values could win over this server's first writes. */
function askSeen(context: ReplicaContext, to: readonly number[]): Effect[] {
  if (!context.isLearning) return [];
  return post(
    context,
    to,
    { type: 'askSeen', ...senderFields(context), number: context.askSeenNonce },
    'early',
  );
}

function respondToAskSeen(args: Arguments): Effect[] {
  const { context } = args;
  const { state, isLearning } = context;
  return handlePeerMessage(args, 'askSeen', ({ sender, number }) => {
    const message: Seen = {
      type: 'seen',
      ...senderFields(context),
      seen: state.seen,
      held: state.held.clock,
      isIgnorant: isLearning,
      number,
    };
    return [...persistRedo(context), ...post(context, [sender], message)];
  });
}

/**
 * Merges a `seen` response and stops learning. A response from a server that is learning too ends the wait
 * only if all other members are learning.
 */
function handleSeen(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'seen', ({ sender, seen, held, isIgnorant, number }) => {
    checkClock(context, seen);
    if (!context.isLearning || number !== context.askSeenNonce) return [];
    context.state.follow(seen, held);
    if (isIgnorant) context.othersLearning.add(sender);
    if (isIgnorant && !othersOf(context).every((other) => context.othersLearning.has(other))) return [];
    const effects = stopLearning(context);
    return [...effects, ...persistRedo(context), persist(recoveryRecord(false))];
  });
}

/** Stops learning after the timeout. The server asks again after its next restart. */
function endLearning({ context }: OnlyContext): Effect[] {
  return stopLearning(context);
}

/** Stops learning and schedules the client writes that were queued meanwhile. */
function stopLearning(context: ReplicaContext): Effect[] {
  context.isLearning = false;
  context.othersLearning.clear();
  return gatherLater(context);
}

function addMembers({ context, event }: Arguments): Effect[] {
  return event.type === 'meet' ? noteMembers(context, event.members) : [];
}

/** Validates a message from another replica, records its members, and passes it to `handle`. */
export function handlePeerMessage<Type extends PeerMessage['type']>(
  { context, event }: Arguments,
  type: Type,
  handle: (message: Extract<PeerMessage, { readonly type: Type }>) => Effect[],
): Effect[] {
  if (!isPeerMessage(event) || !isOfType(event, type)) {
    return [warn(new BadGossipError(`a "${event.type}" message cannot be decoded`))];
  }
  const effects = noteMembers(context, event.members);
  try {
    effects.push(...handle(event));
  } catch (error) {
    if (!(error instanceof UnknownMemberError || error instanceof BadGossipError)) throw error;
    effects.push(warn(error));
  }
  return effects;
}

function isOfType<Type extends PeerMessage['type']>(
  message: PeerMessage,
  type: Type,
): message is Extract<PeerMessage, { readonly type: Type }> {
  return message.type === type;
}
