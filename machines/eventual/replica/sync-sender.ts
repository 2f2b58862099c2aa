import type { Received } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import { setup } from '../../../actors/xstate/library.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { RunWriter } from '../encoding/run.ts';
import {
  type Post,
  routerOf,
  type SyncEnd,
  type SyncNext,
  type SyncPiece,
  type SyncSent,
} from '../messages.ts';
import type { DotList } from '../versions/dot-index.ts';
import { WriteSet } from '../versions/write-set.ts';
import type { ServerState } from './server-state.ts';

/** The most bytes that one range of `kept` usually takes in a message. */
const RANGE_BYTES = 10;

export interface SyncSenderInput {
  readonly server: number;
  /** The receiving server. `sync` is the number that it chose for the transfer. */
  readonly to: number;
  readonly sync: number;
  readonly nonce: number;
  readonly state: ServerState;
  /** The writes that the receiver had applied when it sent the request. */
  readonly theirs: WriteSet;
  /** The versions that the receiver lacked or, for a comparison, all versions. */
  readonly list: DotList;
  /** This server's state when the request arrived. */
  readonly end: SyncEnd;
  readonly members: () => readonly number[];
  readonly pieceBytesMax: number;
}

interface SyncSenderContext extends SyncSenderInput {
  /** The index in `list` at which the next piece starts. */
  position: number;
  /** The piece that was sent last. It is kept, because its versions may since have grown. */
  last: SyncPiece | undefined;
  /** The number of the last copy of that piece. */
  copy: number;
}

interface Arguments {
  readonly context: SyncSenderContext;
  readonly event: Received<SyncNext>;
}
type OnlyContext = Pick<Arguments, 'context'>;

/**
 * Sends another server its missing versions, one piece per request. If a version was superseded after the
 * transfer started, its successor is sent instead. The receiver ends up with every version that this server
 * held at the start, or a successor of it. The replica stops this actor when the receiver no longer needs it.
 */
export const syncSender: Statechart<SyncSenderContext, Received<SyncNext>, SyncSenderInput> = setup({
  types: {} as { context: SyncSenderContext; events: Arguments['event']; input: SyncSenderInput },
  guards: {
    asksForNextPiece: ({ context, event }: Arguments) => event.piece === context.last!.piece + 1,
    asksForNewCopy: ({ context, event }: Arguments) =>
      event.piece === context.last!.piece && event.copy > context.copy,
    asksForSentCopy: ({ context, event }: Arguments) => event.piece === context.last!.piece,
  },
  actions: { sendNextPiece, resendPiece, reportSent },
}).createMachine({
  id: 'syncSender',
  context: ({ input }) => ({ ...input, position: 0, last: undefined, copy: 0 }),
  entry: 'sendNextPiece',
  initial: 'sending',
  states: {
    sending: {
      on: {
        syncNext: [
          { guard: 'asksForNextPiece', actions: 'sendNextPiece' },
          { guard: 'asksForNewCopy', actions: 'resendPiece' },
          { guard: 'asksForSentCopy', actions: 'reportSent' },
        ],
      },
    },
  },
});

function sendNextPiece({ context }: OnlyContext): Effect {
  context.last = nextPiece(context);
  context.copy = 0;
  return post(context, context.last);
}

function resendPiece({ context, event }: Arguments): Effect {
  context.copy = event.copy;
  return post(context, context.last!);
}

function reportSent({ context, event: { piece } }: Arguments): Effect {
  return post(context, { type: 'syncSent', ...fieldsOf(context), piece, copy: context.copy });
}

function nextPiece(context: SyncSenderContext): SyncPiece {
  const { state, theirs, list, last, pieceBytesMax } = context;
  const run = new RunWriter();
  const kept = new WriteSet();
  let keptBytes = 0;
  let at = context.position;
  for (; at < list.keys.length && run.size + keptBytes < pieceBytesMax; at++) {
    const origin = list.origins[at]!;
    const counter = list.counters[at]!;
    if (theirs.has(origin, counter)) {
      if (!kept.has(origin, counter - 1)) keptBytes += RANGE_BYTES;
      kept.add(origin, counter);
    } else {
      state.versions.packMissing(list.keys[at]!, origin, counter, theirs, run);
    }
  }
  context.position = at;
  return {
    type: 'syncPiece',
    ...fieldsOf(context),
    nonce: context.nonce,
    piece: (last?.piece ?? -1) + 1,
    run: run.take(),
    kept: kept.ranges,
    ...(at >= list.keys.length && { end: context.end }),
  };
}

function fieldsOf({
  server,
  members,
  sync,
}: SyncSenderContext): Pick<SyncPiece, 'sender' | 'members' | 'sync'> {
  return { sender: server, members: members(), sync };
}

function post({ server, to }: SyncSenderContext, message: SyncPiece | SyncSent): Effect {
  return send<Post>(routerOf(server), { type: 'post', to: [to], message, when: 'durable' });
}
