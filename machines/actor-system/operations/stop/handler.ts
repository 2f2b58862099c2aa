import type { Handler } from '../handler.ts';

export const stop: Handler<'stop'> = {
  // The inbox may hold events that precede the deletion.
  needs: { actor: true, inbox: 'always' },
  isPostponable: false,

  accept: (operation, actor, { caller }, { intake, durability }) =>
    actor?.exists
      ? intake.enqueue(actor, operation, durability.waitsForStep ? caller : undefined)
      : 'noActor',

  /** The entry stays at the head of the mailbox until the actor is absent. */
  process(_, actor, { runner }) {
    if (actor.state === 'absent') runner.complete(actor, null);
    else runner.change(actor, 'stop');
  },
};
