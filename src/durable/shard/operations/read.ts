import type { Handler } from './handler.ts';

export const read: Handler<'read'> = {
  needs: { actor: true, inbox: 'ifMissing' },
  isPostponable: false,

  accept(operation, actor, { caller }, { intake, runner }) {
    if (actor === undefined) return 'noActor';
    const { state, mailbox } = actor;
    const isHalted = state === 'unreadable' || (state === 'failed' && mailbox.retries === 0);
    const skipsMailbox = actor.staysPaused || (isHalted && mailbox.stops === 0);
    const isBehindOthers = actor.mailbox.length > 0 && !skipsMailbox;
    const reply = isBehindOthers || actor.mailbox.isUnparking ? undefined : runner.read(actor);
    return reply === undefined
      ? intake.enqueue(actor, operation, caller)
      : intake.reply(caller!, actor, reply, true);
  },

  process() {},
};
