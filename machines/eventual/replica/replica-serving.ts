import { type Address, addressOf } from '../../../actors/core/address.ts';
import { type Effect, send, spawn, stop } from '../../../actors/core/effects.ts';
import type { SyncGone, SyncNext } from '../messages.ts';
import { WriteSet } from '../versions/write-set.ts';
import {
  type Arguments,
  NONCE_MAX,
  persistRedo,
  post,
  type ReplicaContext,
  senderFields,
} from './replica-context.ts';
import { handlePeerMessage } from './replica-peers.ts';
import type { SyncSenderInput } from './sync-sender.ts';

/** Actions of the source of an anti-entropy transfer. replica-sync.ts describes the transfer. */
export const actions = { beginSending, askForFirstPiece, forwardNext, replySyncGone };

export const guards = {
  /**
   * The request belongs to the transfer that this server is sending to the requester. A request that is repeated after
   * a restart opens another transfer with the same `sync`, and only the nonce keeps their pieces apart.
   */
  isBeingSent: ({ context, event }: Arguments) => {
    if (event.type !== 'syncRequest' && event.type !== 'syncNext') return false;
    const sending = context.sending.get(event.sender);
    return sending?.sync === event.sync && (event.type === 'syncRequest' || event.nonce === sending.nonce);
  },
};

function beginSending(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'syncRequest', ({ sender, sync, applied }) => {
    const { state, server, settings, sending, random } = context;
    const { held, seen, floor, versions } = state;
    const theirs = new WriteSet(applied);
    const missing = versions.index.notIn(theirs);
    const isComparison = !theirs.covers(floor);
    const nonce = random.integer(1, NONCE_MAX);
    const input: SyncSenderInput = {
      server,
      to: sender,
      sync,
      nonce,
      state,
      theirs,
      list: isComparison ? versions.index.notIn(new WriteSet()) : missing,
      end: { held: held.ranges, seen, ...(isComparison && { floor }) },
      members: () => [...context.members],
      pieceBytesMax: settings.pieceBytesMax,
    };
    sending.set(sender, { sync, nonce, keys: new Set(missing.keys), keepsTombstones: false });
    return [
      ...persistRedo(context),
      stop('syncSender', String(sender)),
      spawn('syncSender', String(sender), input),
    ];
  });
}

/** Passes on a repeated request, which means that the first piece may have been lost. */
function askForFirstPiece(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'syncRequest', ({ sender, sync, copy }) => {
    const { nonce } = context.sending.get(sender)!;
    const next: SyncNext = { type: 'syncNext', ...senderFields(context), sync, nonce, piece: 0, copy };
    return [send(senderOf(context, sender), next)];
  });
}

function forwardNext(args: Arguments): Effect[] {
  return handlePeerMessage(args, 'syncNext', (message) => [
    send(senderOf(args.context, message.sender), message),
  ]);
}

function replySyncGone(args: Arguments): Effect[] {
  const { context } = args;
  return handlePeerMessage(args, 'syncNext', ({ sender, sync }) => {
    const gone: SyncGone = { type: 'syncGone', ...senderFields(context), sync };
    return post(context, [sender], gone, 'early');
  });
}

function senderOf({ server }: ReplicaContext, to: number): Address {
  return addressOf(String(server), 'syncSender', String(to));
}
