import { type Address, nodeOf, type Received } from '../../../actors/core/address.ts';
import { type Effect, send, warn } from '../../../actors/core/effects.ts';
import { assertEvent, setup } from '../../../actors/xstate/library.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { DeferredSnapshotError } from '../errors.ts';
import type { OfferAgain, SnapshotOffer, SnapshotPiece, SnapshotRequest } from '../replica-messages.ts';
import { type SnapshotSource, variantField } from './snapshot.ts';

export interface SnapshotSenderInput {
  readonly source: SnapshotSource;
  /** The receiver: a lagging replica, or a client making a backup. */
  readonly to: Address;
  /** The id of the client's backup request. */
  readonly request?: number;
  readonly pieceBytesMax: number;
  /** The sender stops after this long without a request. */
  readonly idleMs: number;
}

interface SnapshotSenderContext extends SnapshotSenderInput {
  hasWarned: boolean;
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
    },
    actions: {
      offer: ({ context: { to, source, request } }: Pick<Arguments, 'context'>): Effect =>
        send<SnapshotOffer>(to, {
          type: 'snapshotOffer',
          index: source.index,
          ...variantField(source.variant),
          ...idField(request),
        }),
      sendPiece: ({ context, event }: Arguments): Effect => {
        assertEvent(event, 'snapshotRequest');
        const piece = context.source.read(event.cursor, context.pieceBytesMax);
        return send<SnapshotPiece>(event.from, {
          type: 'snapshotPiece',
          piece,
          ...variantField(event.variant),
          ...idField(event.id),
        });
      },
      /** A receiver that ignores the variant would reject each piece, and request it again without a pause. */
      warnOfOldReceiver: ({ context, event }: Arguments): Effect[] => {
        assertEvent(event, 'snapshotRequest');
        const isOld = event.index === context.source.index && event.variant === undefined;
        if (!isOld || context.hasWarned) return [];
        context.hasWarned = true;
        return [
          warn(
            new DeferredSnapshotError(
              context.request === undefined ? `node ${nodeOf(context.to)}` : 'a backup',
            ),
          ),
        ];
      },
      close: ({ context }: Pick<Arguments, 'context'>): void => context.source[Symbol.dispose](),
    },
    delays: { idleMs: ({ context }: Pick<Arguments, 'context'>) => context.idleMs },
  }).createMachine({
    id: 'snapshotSender',
    context: ({ input }) => ({ ...input, hasWarned: false }),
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
        { guard: 'isOfThis', target: '.sending', actions: 'sendPiece' },
        { actions: 'warnOfOldReceiver' },
      ],
    },
  });

function idField(id: number | undefined): { readonly id?: number } {
  return id === undefined ? {} : { id };
}
