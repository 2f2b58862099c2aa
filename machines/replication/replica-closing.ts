import { type Effect, send } from '../../actors/core/effects.ts';
import type { Program, ProgramContext } from '../../actors/core/program.ts';
import { assertReplicaEvent, isBlocked, type ReplicaArguments } from './replica-context.ts';
import type { Close } from './replica-messages.ts';
import type { Request } from './sessions/client-messages.ts';
import { encodeChunk } from './sessions/command.ts';

/** How long a host waits for a replica to save its state. The node's thread may be blocked by `apply`. */
const SAVE_MS_MAX = 5000;
/** How long a replica waits for its barrier. The leader may have lost its majority without knowing it yet. */
const BARRIER_MS_MAX = 1000;

type OnlyContext = Pick<ReplicaArguments, 'context'>;

/**
 * The statechart region that saves everything committed when the host closes, so that the next start, which may have
 * other code, applies no operation again.
 *
 * A follower does not know what is committed, and a leader has proposals in flight. So the replica proposes a barrier,
 * and applies the log up to that barrier first. A closing leader admits no operation behind it.
 */
export const closing = {
  initial: 'open',
  states: {
    open: { on: { close: { target: 'awaitingBarrier', actions: 'proposeBarrier' } } },
    awaitingBarrier: {
      always: { guard: 'isBarrierSettled', target: 'saving' },
      after: { [BARRIER_MS_MAX]: 'saving' },
    },
    saving: { entry: 'beginSaving', always: { guard: 'isSaved', target: 'saved' } },
    saved: { entry: 'reportSaved' },
  },
} as const;

export const actions = {
  proposeBarrier({ context, event }: ReplicaArguments): Effect | undefined {
    assertReplicaEvent(event, 'close');
    const barrier = context.state.known.deployed.length > 0 ? event.nonce : undefined;
    context.closing = { barrier, saveUpTo: 0 };
    if (barrier === undefined) return undefined;
    const chunk = encodeChunk({ kind: 'barrier', nonce: barrier });
    return send<Request>(context.self, { type: 'request', chunk, key: barrier });
  },

  beginSaving({ context }: OnlyContext): void {
    const { replayCheck, applied, durable } = context.state;
    context.closing = { barrier: undefined, saveUpTo: replayCheck.isPending ? durable : applied };
  },

  reportSaved({ context }: OnlyContext): void {
    context.onSaved?.();
  },
};

export const guards = {
  isBarrierSettled: ({ context }: OnlyContext) =>
    context.closing?.barrier === undefined || context.leader === undefined || isBlocked(context),
  isSaved: ({ context: { state, closing } }: OnlyContext) => state.durable >= (closing?.saveUpTo ?? 0),
};

/**
 * Returns the drain of a node, and the callback for its replica. The replica saves its state after the programs of the
 * applications have drained, because they write until then.
 */
export function drainAndSave(
  programs: Program['drain'],
  { node, clock, random, inject }: ProgramContext,
): { readonly drain: NonNullable<Program['drain']>; readonly onSaved: () => void } {
  const graceMs = programs?.graceMs ?? 0;
  let onSaved: (() => void) | undefined;
  const begin = (done: () => void): void => {
    const save = (): void => {
      if (onSaved !== undefined) return;
      onSaved = done;
      const close: Close = { type: 'close', nonce: `${node} ${random.integer(0, 2 ** 31 - 1)}` };
      inject?.('replica', close);
    };
    if (programs === undefined) save();
    else {
      const cancel = clock.after(graceMs, save);
      programs.begin(() => {
        cancel();
        save();
      });
    }
  };
  return {
    drain: { ...programs, graceMs, timeoutMs: graceMs + SAVE_MS_MAX, begin },
    onSaved: () => onSaved?.(),
  };
}
