import type { Effect } from '../../../actors/core/effects.ts';
import { checkRun, RunReader } from '../encoding/run.ts';
import type { SyncNext, SyncPiece, SyncRequest, SyncSent } from '../messages.ts';
import { NO_CLOCK } from '../versions/vector-clock.ts';
import { WriteSet } from '../versions/write-set.ts';
import {
  type Arguments,
  checkClock,
  checkRanges,
  isFetching,
  NONCE_MAX,
  neighboursOf,
  type OnlyContext,
  persistRedo,
  post,
  type ReplicaContext,
  reachableFrom,
  senderFields,
  sendReceipt,
  stopSending,
} from './replica-context.ts';
import { handlePeerMessage } from './replica-peers.ts';

/**
 * A request lists at most this many ranges of each origin. An interrupted transfer can leave one range for each version.
 * The source sends the versions beyond these ranges again.
 */
const REQUEST_RANGES_MAX = 16_384;

/**
 * Actions for anti-entropy (Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987).
 *
 * A server that lacks writes that are not in flight to it asks one neighbour for all missing versions. The
 * neighbour sends them in pieces and omits superseded versions. After the last piece, the server holds every
 * write that the neighbour held when the transfer started.
 *
 * If the server lacks a tombstone that the neighbour has removed, the transfer is a *comparison*: the pieces also name
 * the neighbour's other versions. A write that the neighbour holds but does not name was deleted or overwritten, so the
 * server removes its version too.
 */
export const actions = {
  findMissing,
  beginSync,
  applyPiece,
  ignorePiece,
  retryPieceRequest,
  requestAnotherCopy,
  abandonSync,
  endSync,
};

export const guards = {
  /** The piece is the next one of the current transfer. */
  isExpectedPiece: ({ context, event }: Arguments) =>
    event.type === 'syncPiece' &&
    isAwaited(context, event) &&
    (context.sync!.nonce ?? event.nonce) === event.nonce,
  /** Links keep their order, so the piece would have arrived before this response. */
  isPieceLost: ({ context, event }: Arguments) =>
    event.type === 'syncSent' && isAwaited(context, event) && event.copy >= context.sync!.copy,
  isSyncing: ({ context }: OnlyContext) => context.sync !== undefined,
  hasWritesToFetch: ({ context }: OnlyContext) => neighbourWithMost(context) !== undefined,
  /**
   * The source is no longer a neighbour. On a slow link, a piece delays the hellos behind it. So the server gives up
   * early only if another neighbour can help, and waits twice as long after each transfer that it has abandoned.
   */
  isSourceGone: ({ context }: OnlyContext) => {
    const { sync, abandoned, settings } = context;
    if (sync === undefined || isFetching(context)) return false;
    if (sync.waitedMs >= settings.syncIdleMs) return true;
    return (
      neighbourWithMost(context) !== undefined && sync.waitedMs >= settings.syncRetryMs * (2 ** abandoned - 1)
    );
  },
};

function isAwaited({ sync }: ReplicaContext, message: SyncPiece | SyncSent): boolean {
  return sync?.from === message.sender && sync.number === message.sync && sync.piece === message.piece;
}

/** Returns the timeout for a piece request. It doubles with each attempt. */
export function pieceTimeoutMs({ sync, settings }: ReplicaContext): number {
  const { syncRetryMs, retryMsMax } = settings;
  return Math.max(syncRetryMs, Math.min(syncRetryMs + (sync?.waitedMs ?? 0), retryMsMax));
}

/**
 * Marks writes for fetching if they were also missing in the previous gossip round, and so are not merely in
 * flight.
 */
function findMissing({ context }: OnlyContext): void {
  const { state, peers, missingBefore, toFetch } = context;
  const held = new WriteSet();
  for (const server of neighboursOf(context)) held.addAll(peers.get(server)?.held ?? new WriteSet());
  const lacking = held.minus(state.held);
  toFetch.addAll(missingBefore);
  context.toFetch = lacking.meet(toFetch);
  context.missingBefore = lacking;
  // Otherwise an isolated server would keep all its new tombstones for writes that it may never get.
  if (neighboursOf(context).length === 0) state.endCatchUp();
  // No transfer will complete the versions of an interrupted one if its source is gone. They must still spread.
  const hasAnswer = neighboursOf(context).some((server) => peers.get(server)?.hasAnswered);
  if (isFetching(context) || !hasAnswer) return;
  state.holdAppliedExcept(held);
  if (lacking.isEmpty) state.endCatchUp();
}

/** Returns the neighbour that holds the most writes that this server must fetch. */
function neighbourWithMost(context: ReplicaContext): number | undefined {
  const { toFetch, peers, state } = context;
  if (toFetch.isEmpty) return undefined;
  let from: number | undefined;
  let most = 0;
  for (const server of neighboursOf(context)) {
    const size = peers.get(server)?.held.minus(state.held).meet(toFetch).size ?? 0;
    if (size <= most) continue;
    most = size;
    from = server;
  }
  return from;
}

function beginSync({ context }: OnlyContext): Effect[] {
  context.sync = {
    from: neighbourWithMost(context)!,
    number: context.random.integer(1, NONCE_MAX),
    nonce: undefined,
    piece: 0,
    copy: 0,
    waitedMs: 0,
    named: new WriteSet(),
  };
  return requestPiece(context);
}

function requestPiece(context: ReplicaContext): Effect[] {
  // The timeout repeats the request.
  if (context.state.isJournalFull) return persistRedo(context);
  const { from, number, nonce, piece, copy } = context.sync!;
  const fields = { ...senderFields(context), sync: number, copy };
  const message: SyncRequest | SyncNext =
    nonce === undefined
      ? { type: 'syncRequest', ...fields, applied: context.state.applied.firstRanges(REQUEST_RANGES_MAX) }
      : { type: 'syncNext', ...fields, nonce, piece };
  // The request waits until the earlier pieces are on disk, so the disk paces the transfer.
  return [...persistRedo(context), ...post(context, [from], message)];
}

/** Repeats the request. The source sends the piece only if it has not sent this copy yet. */
function retryPieceRequest({ context }: OnlyContext): Effect[] {
  context.sync!.waitedMs += pieceTimeoutMs(context);
  return requestPiece(context);
}

function requestAnotherCopy(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'syncSent', ({ copy }) => {
    context.sync!.copy = copy + 1;
    return requestPiece(context);
  });
}

/** Only validates the message and records its members. */
function ignorePiece(args: Arguments): Effect[] {
  return handlePeerMessage(args, 'syncPiece', () => []);
}

/** Applies the expected piece. Requests the next one, or completes the transfer after the last. */
function applyPiece(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'syncPiece', ({ nonce, run, kept, end }) => {
    const { state, members } = context;
    const sync = context.sync!;
    checkRun(run, (server) => members.has(server));
    if (end !== undefined) {
      checkRanges(context, end.held);
      checkClock(context, end.seen);
      checkClock(context, end.floor ?? NO_CLOCK);
    }
    if (run.byteLength > 0) state.applyVersions(run);
    for (const version = new RunReader(run); version.next();) sync.named.add(version.origin, version.counter);
    sync.named.addRanges(kept);
    sync.nonce = nonce;
    sync.piece += 1;
    sync.copy = 0;
    sync.waitedMs = 0;
    if (end === undefined) return requestPiece(context);
    const hasRemoved = state.completeSync(end, sync.named);
    // An outgoing transfer may have listed a version that is now gone without a successor.
    const stopped = hasRemoved ? [...context.sending.keys()].flatMap((to) => stopSending(context, to)) : [];
    const fetched = context.toFetch.meet(state.held).ranges;
    context.abandoned = 0;
    endCurrentSync(context);
    // Servers that are reached through this one may also lack the fetched writes.
    return [...stopped, ...sendReceipt(context, reachableFrom(context), { fetched })];
  });
}

function abandonSync({ context }: OnlyContext): void {
  context.abandoned += 1;
  endCurrentSync(context);
}

function endSync(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'syncGone', ({ sender, sync: number }) => {
    const { sync } = context;
    if (sync?.from === sender && sync.number === number) endCurrentSync(context);
    return [];
  });
}

/** Ends the transfer. Writes that the source was expected to have are not requested again before the next `findMissing`. */
function endCurrentSync(context: ReplicaContext): void {
  const { sync, toFetch, peers, state } = context;
  context.sync = undefined;
  context.toFetch = toFetch.minus(state.held).minus(peers.get(sync!.from)?.held ?? new WriteSet());
}
