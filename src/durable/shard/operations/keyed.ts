import { eventOf } from '../delivery/call-keys.ts';
import { prepareForCancel, rejectEvent } from './event.ts';
import type { Handler } from './handler.ts';

export const keyed: Handler<'keyed'> = {
  needs: { actor: true, inbox: 'ifMissing', key: ({ hash }) => hash },
  // A rejected event must leave its key free, and that decision needs the record of the actor.
  isPostponable: false,

  intercept: (operation, { caller }, { keys }) => keys.check(operation, caller),

  /** Decides without loading the actor, because a repeated call may rely on the key as soon as it is taken. */
  accept(operation, actor, { caller }, parts) {
    const { intake, keys, durability } = parts;
    const isDone = actor?.mailbox.stops === 0 && actor.summary?.status === 'done';
    const rejection = isDone
      ? intake.reject(actor, eventOf(operation), 'ended')
      : rejectEvent(eventOf(operation), actor, caller, parts);
    if (rejection !== undefined) return rejection;
    const { event, result } = keys.take(operation, caller);
    prepareForCancel(event, actor!, parts);
    const waitsForStep = durability.waitsForStep && event.kind === 'send' && !actor!.isBlocked;
    return intake.enqueue(actor!, event, waitsForStep ? caller : undefined) ?? result;
  },
};
