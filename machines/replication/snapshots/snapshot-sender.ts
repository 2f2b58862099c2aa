import type { Address, Received } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import { and, assertEvent, setup } from '../../../actors/xstate/library.ts';
import type { Statechart } from '../../shared/statechart.ts';
import type { OfferAgain, SnapshotOffer, SnapshotPiece, SnapshotRequest } from '../replica-messages.ts';
import type { SnapshotSource } from './snapshot.ts';

export interface SnapshotSenderInput {
  readonly source: SnapshotSource;
  /** The receiver: a lagging replica, or a client making a backup. */
  readonly to: Address;
  /** The id of the client's backup request. */
  readonly request?: number;
  readonly pieceBytesMax: number;
  /** The sender stops after this long without a request. */
  readonly idleMs: number;
  /** Replaces `idleMs` between the first and the last piece, because a receiver is silent while it waits for its disk. */
  readonly pauseMs: number;
}

interface SnapshotSenderContext extends SnapshotSenderInput {
  /** The request for which the last piece was sent. */
  served: SnapshotRequest | undefined;
  /** Whether a piece has been sent, and more pieces follow it. */
  isUnderWay: boolean;
}

type SnapshotSenderEvent = Received<SnapshotRequest | OfferAgain>;
interface Arguments {
  readonly context: SnapshotSenderContext;
  readonly event: SnapshotSenderEvent;
}

/**
 * Sends one snapshot to one receiver, one piece per request. The receiver controls the pace and can resume.
 */
export const snapshotSender: Statechart<SnapshotSenderContext, SnapshotSenderEvent, SnapshotSenderInput> =
  setup({
    types: {} as { context: SnapshotSenderContext; events: SnapshotSenderEvent; input: SnapshotSenderInput },
    guards: {
      /** The receiver has already reached this snapshot's index, and needs a newer one. */
      isOutdated: ({ context, event }: Arguments) =>
        event.type === 'offerAgain' && event.applied >= context.source.index,
      /** Filters out late requests for another snapshot, whose cursors would not match. */
      isOfThis: ({ context, event }: Arguments) =>
        event.type === 'snapshotRequest' &&
        event.index === context.source.index &&
        event.variant === context.source.variant,
      isRetry: ({ context: { served }, event }: Arguments) =>
        event.type === 'snapshotRequest' &&
        event.id === served?.id &&
        event.cursor?.sequence === served.cursor?.sequence,
    },
    actions: {
      offer: ({ context: { to, source, request } }: Pick<Arguments, 'context'>): Effect =>
        send<SnapshotOffer>(to, {
          type: 'snapshotOffer',
          index: source.index,
          variant: source.variant,
          ...(request !== undefined && { id: request }),
        }),
      sendPiece: ({ context, event }: Arguments): Effect => {
        assertEvent(event, 'snapshotRequest');
        const { from, id, cursor, variant } = event;
        context.served = event;
        const piece = context.source.read(cursor, context.pieceBytesMax);
        context.isUnderWay = piece.next !== null;
        return send<SnapshotPiece>(from, { type: 'snapshotPiece', id, variant, piece });
      },
      /** On a slow link, another copy of the piece would delay the next piece. */
      answerRetry: ({ event }: Arguments): Effect => {
        assertEvent(event, 'snapshotRequest');
        const { from, id, cursor, variant } = event;
        return send<SnapshotPiece>(from, {
          type: 'snapshotPiece',
          id,
          variant,
          alreadySent: cursor?.sequence ?? 0,
        });
      },
      close: ({ context }: Pick<Arguments, 'context'>): void => context.source[Symbol.dispose](),
    },
    delays: {
      idleMs: ({ context }: Pick<Arguments, 'context'>) =>
        context.isUnderWay ? context.pauseMs : context.idleMs,
    },
  }).createMachine({
    id: 'snapshotSender',
    context: ({ input }) => ({ ...input, served: undefined, isUnderWay: false }),
    initial: 'offering',
    states: {
      offering: {
        entry: 'offer',
        after: { idleMs: 'closed' },
      },
      sending: { after: { idleMs: 'closed' } },
      closed: { type: 'final', entry: 'close' },
    },
    on: {
      offerAgain: [
        { guard: 'isOutdated', target: '.closed' },
        { target: '.offering', reenter: true },
      ],
      snapshotRequest: [
        { guard: and(['isOfThis', 'isRetry']), target: '.sending', actions: 'answerRetry' },
        { guard: 'isOfThis', target: '.sending', actions: 'sendPiece' },
      ],
    },
  });
