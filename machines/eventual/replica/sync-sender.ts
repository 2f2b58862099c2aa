import type { Received } from '../../../actors/core/address.ts';
import { type Effect, send } from '../../../actors/core/effects.ts';
import { assertEvent, setup } from '../../../actors/xstate/library.ts';
import type { Statechart } from '../../shared/statechart.ts';
import { RunWriter } from '../encoding/run.ts';
import { type Post, type Receipt, routerOf, type SyncNext, type SyncPiece } from '../messages.ts';
import type { DotList } from '../versions/dot-index.ts';
import type { VectorClock } from '../versions/vector-clock.ts';
import type { Ranges, WriteSet } from '../versions/write-set.ts';
import type { ServerState } from './server-state.ts';

export interface SyncSenderInput {
  readonly server: number;
  /** The receiving server. `sync` is the number that it chose for the transfer. */
  readonly to: number;
  readonly sync: number;
  readonly state: ServerState;
  /** The writes that the receiver held when it sent the request. */
  readonly theirs: WriteSet;
  /** The versions that the receiver lacked. */
  readonly list: DotList;
  /** The writes that this server held when the request arrived. `seen` is its clock at that time. */
  readonly held: Ranges;
  readonly seen: VectorClock;
  /** Whether this server was partial itself ({@link Receipt}). */
  readonly isPartial: boolean;
  readonly members: () => readonly number[];
  readonly pieceBytesMax: number;
  /** The actor stops after this long without a request. */
  readonly idleMs: number;
}

interface SyncSenderContext extends SyncSenderInput {
  /** The index in `list` at which each piece starts. The last element belongs to the next unsent piece. */
  readonly starts: number[];
}

interface Arguments {
  readonly context: SyncSenderContext;
  readonly event: Received<SyncNext>;
}
type OnlyContext = Pick<Arguments, 'context'>;

/**
 * Sends another server its missing versions, one piece per request. If a version was superseded after the
 * transfer started, its successor is sent instead. The receiver ends up with every version that this server
 * held at the start, or a successor of it.
 */
export const syncSender: Statechart<SyncSenderContext, Received<SyncNext>, SyncSenderInput> = setup({
  types: {} as { context: SyncSenderContext; events: Arguments['event']; input: SyncSenderInput },
  guards: {
    isKnownOrNextPiece: ({ context, event }: Arguments) => event.piece < context.starts.length,
  },
  actions: { sendFirst, sendPiece },
  delays: { idleMs: ({ context }: OnlyContext) => context.idleMs },
}).createMachine({
  id: 'syncSender',
  context: ({ input }) => ({ ...input, starts: [0] }),
  entry: 'sendFirst',
  initial: 'sending',
  states: {
    sending: {
      after: { idleMs: 'closed' },
      on: {
        syncNext: { guard: 'isKnownOrNextPiece', target: 'sending', reenter: true, actions: 'sendPiece' },
      },
    },
    closed: { type: 'final' },
  },
});

function sendFirst({ context }: OnlyContext): Effect {
  return pieceOf(context, 0);
}

function sendPiece({ context, event }: Arguments): Effect {
  assertEvent(event, 'syncNext');
  return pieceOf(context, event.piece);
}

function pieceOf(context: SyncSenderContext, piece: number): Effect {
  const { server, to, sync, state, theirs, list, held, seen, isPartial, starts, pieceBytesMax } = context;
  const run = new RunWriter();
  let at = starts[piece]!;
  // A resent piece must end where it ended the first time.
  const end = starts[piece + 1];
  for (; at < (end ?? list.keys.length) && (end !== undefined || run.size < pieceBytesMax); at++) {
    const origin = list.origins[at]!;
    const counter = list.counters[at]!;
    state.versions.packMissing(list.keys[at]!, origin, counter, theirs, run);
  }
  if (end === undefined) starts.push(at);
  const message: SyncPiece = {
    type: 'syncPiece',
    sender: server,
    members: context.members(),
    sync,
    piece,
    run: run.take(),
    ...(at >= list.keys.length ? { end: { held, seen, ...(isPartial ? { isPartial } : {}) } } : {}),
  };
  return send<Post>(routerOf(server), { type: 'post', to: [to], message, when: 'durable' });
}
