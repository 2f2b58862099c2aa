import { type Address, addressOf, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, persistBehind, send, spawn } from '../../../actors/core/effects.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { CorruptSnapshotError } from '../errors.ts';
import { answerWaiting } from '../replica-clients.ts';
import { assertReplicaEvent, type ReplicaArguments, type ReplicaContext } from '../replica-context.ts';
import type { OfferAgain, SnapshotPiece, SnapshotRequest } from '../replica-messages.ts';
import type { BackupRequest } from '../sessions/client-messages.ts';
import type { SnapshotChunk } from './snapshot.ts';
import type { SnapshotSenderInput } from './snapshot-sender.ts';

/** Tokens that identify background writes when they complete. */
const PIECE = 2;
const SWITCH = 3;
const BEGIN = 4;

/** Maximum number of snapshot pieces being written concurrently. */
const PIECES_IN_FLIGHT_MAX = 16;

/** Limits `idlePeriodsMax`, and so the time for which either side of a transfer waits if the other has crashed. */
const IDLE_PERIODS_LIMIT = 16;

/** A sender waits at least this long for a client, whose retries are up to two seconds apart. */
const BACKUP_IDLE_MS_MIN = 5000;

type OnlyContext = Pick<ReplicaArguments, 'context'>;

/** The state in a replica's `log` region that installs a snapshot piece by piece. */
export const installing = {
  initial: 'asking',
  states: {
    asking: {
      entry: 'askPiece',
      on: {
        snapshotPiece: [
          { guard: 'isPieceLost', target: 'asking', reenter: true, actions: 'renewRequest' },
          { guard: 'isNextPiece', target: 'storing', actions: 'storePiece' },
        ],
      },
      after: {
        retryMs: [
          { guard: 'mayWaitLonger', target: 'asking', reenter: true, actions: 'noteWait' },
          { target: '#replica.log.catchingUp', actions: 'abortInstall' },
        ],
      },
    },
    /** Requests pieces while earlier ones are being written, up to a limit. */
    storing: {
      always: [
        { guard: 'hasWholeSnapshot', target: 'switching' },
        { guard: 'hasRoomForPiece', target: 'asking' },
      ],
    },
    /** Writes the transaction that switches to the snapshot. */
    switching: {
      entry: 'finishInstall',
      on: {
        persisted: {
          guard: 'isSwitchToken',
          target: '#replica.log.replaying',
          actions: ['continueFromSnapshot', 'noteInstalled'],
        },
      },
    },
  },
  on: { query: { actions: 'holdQuery' } },
} as const;

/** The actions for installing and sending snapshots. */
export const actions = {
  /**
   * Offers a snapshot for a backup, but only once the state at `atLeast` is on disk. Until then, the client
   * retries.
   */
  offerBackup({ context, event }: ReplicaArguments): Effect[] {
    assertReplicaEvent(event, 'backup');
    return context.state.durable < event.atLeast
      ? []
      : offerSnapshot(context, event.from, event.atLeast - 1, event);
  },

  removeSender({ context, event }: ReplicaArguments): void {
    assertReplicaEvent(event, 'done');
    context.sendingTo.delete(keyOf(event.from));
  },

  beginInstall({ context, event }: ReplicaArguments): Effect | undefined {
    assertReplicaEvent(event, 'snapshotOffer');
    const writes = context.state.beginInstall(event.index);
    context.snapshotFrom = event.from;
    context.snapshotVariant = event.variant;
    context.pieceWaitMs = 0;
    return writes.length === 0 ? undefined : persistBehind(BEGIN, writes);
  },

  askPiece({ context }: OnlyContext): Effect[] {
    const { installing: index, installCursor: cursor } = context.state;
    if (context.snapshotFrom === undefined || index === undefined || cursor === undefined) return [];
    const { snapshotFrom: from, snapshotVariant: variant, snapshotRequest: id } = context;
    return [send<SnapshotRequest>(from, { type: 'snapshotRequest', index, variant, cursor, id })];
  },

  renewRequest({ context }: OnlyContext): void {
    context.snapshotRequest += 1;
  },

  noteWait({ context }: OnlyContext): void {
    context.pieceWaitMs += context.settings.retryMs;
  },

  storePiece({ context, event }: ReplicaArguments): Effect {
    assertReplicaEvent(event, 'snapshotPiece');
    context.piecesInFlight += 1;
    context.pieceWaitMs = 0;
    return persistBehind(PIECE, writesOf(context, event.piece!));
  },

  notePieceStored({ context }: OnlyContext): void {
    context.piecesInFlight -= 1;
  },

  abortInstall({ context }: OnlyContext): void {
    context.state.abortInstall();
    context.snapshotFrom = undefined;
    // The link may be too slow to carry a piece in that time.
    context.idlePeriodsMax = Math.min(2 * context.idlePeriodsMax, IDLE_PERIODS_LIMIT);
  },

  finishInstall({ context }: OnlyContext): Effect {
    return persistBehind(SWITCH, context.state.finishInstall());
  },

  continueFromSnapshot({ context }: OnlyContext): Effect[] {
    context.state.installed();
    // The snapshot may include proposed operations, which then get no response.
    context.proposed.clear();
    context.snapshotFrom = undefined;
    context.idlePeriodsMax = 1;
    return answerWaiting(context);
  },
};

export const guards = {
  isAhead: ({ context, event }: ReplicaArguments) => {
    assertReplicaEvent(event, 'snapshotOffer');
    return event.index > context.state.applied;
  },
  isNextPiece: ({ context, event }: ReplicaArguments) => {
    assertReplicaEvent(event, 'snapshotPiece');
    return isOfTransfer(context, event) && isNextPiece(context, event.piece);
  },
  isPieceLost: ({ context, event }: ReplicaArguments) => {
    assertReplicaEvent(event, 'snapshotPiece');
    const isOfRequest = isOfTransfer(context, event) && event.id === context.snapshotRequest;
    return isOfRequest && event.alreadySent === (context.state.installCursor?.sequence ?? 0);
  },
  mayWaitLonger: ({ context: { pieceWaitMs, idlePeriodsMax, settings } }: OnlyContext) =>
    pieceWaitMs + settings.retryMs < idlePeriodsMax * settings.snapshotIdleMs,
  hasWholeSnapshot: ({ context }: OnlyContext) => context.state.installCursor === undefined,
  hasRoomForPiece: ({ context }: OnlyContext) => context.piecesInFlight < PIECES_IN_FLIGHT_MAX,
  isPieceToken: ({ event }: ReplicaArguments) => 'token' in event && event.token === PIECE,
  isSwitchToken: ({ event }: ReplicaArguments) => 'token' in event && event.token === SWITCH,
};

/** Returns the writes for a piece. A corrupt piece is ignored, and will be requested again. */
function writesOf({ state }: ReplicaContext, piece: SnapshotChunk): readonly JournalWrite[] {
  try {
    return state.install(piece);
  } catch (error) {
    if (error instanceof CorruptSnapshotError) return [];
    throw error;
  }
}

/** Returns whether the snapshot is complete and the replica is switching to it. */
export function isSwitching({ state }: ReplicaContext): boolean {
  return state.installing !== undefined && state.installCursor === undefined;
}

function isOfTransfer(context: ReplicaContext, { from, variant }: Received<SnapshotPiece>): boolean {
  return from === context.snapshotFrom && variant === context.snapshotVariant;
}

/** Returns whether a piece is the requested one, rather than a duplicate or part of an older snapshot. */
function isNextPiece({ state }: ReplicaContext, piece: SnapshotChunk | undefined): boolean {
  const cursor = state.installCursor;
  if (cursor === undefined || piece === undefined) return false;
  return piece.index === state.installing && piece.sequence === (cursor?.sequence ?? 0);
}

/**
 * Offers a snapshot to a receiver that is missing the slots after `applied`. Spawns a sender with its own
 * view of the disk, unless the receiver already has one. Offers nothing if this replica's data may be wrong.
 */
export function offerSnapshot(
  context: ReplicaContext,
  to: Address,
  applied: number,
  backup?: BackupRequest,
): Effect[] {
  const key = backup?.ticket ?? nodeOf(to);
  const request = backup?.id;
  const isForced = backup?.isForced === true;
  if (!isForced && !context.state.agreement.isSource) return [];
  if (context.sendingTo.has(key)) {
    const message: OfferAgain = { type: 'offerAgain', applied };
    return [send(addressOf(context.node, 'snapshotSender', key), message)];
  }
  context.sendingTo.set(key, isForced);
  const { catchUpBytesMax, snapshotIdleMs } = context.settings;
  const idleMs = request === undefined ? snapshotIdleMs : Math.max(snapshotIdleMs, BACKUP_IDLE_MS_MIN);
  const input: SnapshotSenderInput = {
    source: context.state.openSnapshot(),
    to,
    pieceBytesMax: catchUpBytesMax,
    idleMs,
    pauseMs: Math.max(idleMs, snapshotIdleMs * IDLE_PERIODS_LIMIT),
    ...(request !== undefined && { request }),
  };
  return [spawn('snapshotSender', key, input)];
}

function keyOf(address: Address): string {
  return address.slice(address.lastIndexOf('/') + 1);
}
