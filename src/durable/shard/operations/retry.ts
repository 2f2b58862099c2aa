import { beginRetry } from '../mailboxes/retries.ts';
import type { Handler } from './handler.ts';

/** A retry waits this long for a supervised restart. After a longer wait, its caller would no longer expect an effect. */
const RESTART_WAIT_MS_MAX = 5000;

export const retry: Handler<'retry'> = {
  needs: { actor: true, inbox: 'ifMissing' },
  isPostponable: false,

  accept(operation, actor, { caller }, { intake, clock }) {
    if (actor?.exists !== true) return 'noActor';
    if (actor.staysPaused) return 'notFailed';
    const state = actor.mailbox.stops === 0 ? actor.state : undefined;
    if (state === 'unreadable') return intake.reply(caller!, actor, { kind: 'failed', error: actor.error });
    if (state === 'backingOff' && actor.record!.restartMs - clock.timeMs() > RESTART_WAIT_MS_MAX)
      return 'restarting';
    return intake.enqueue(actor, operation, caller);
  },

  process(operation, actor, parts) {
    const rejection = beginRetry(parts, actor, operation);
    if (rejection !== undefined) {
      parts.runner.complete(actor, rejection);
      return;
    }
    // A skip concerns one result, and must not repeat the other interrupted attempts beyond their bound.
    if (!operation.isSkipping) parts.activations.starts.noteRetry(actor);
    parts.runner.change(actor, 'retry');
  },
};
