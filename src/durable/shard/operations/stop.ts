import { keyOf } from '../../messages/addresses.ts';
import type { Handler } from './handler.ts';

export const stop: Handler<'stop'> = {
  // The inbox may hold events that precede the deletion.
  needs: { actor: true, inbox: 'always' },
  isPostponable: false,

  accept(operation, actor, { caller }, { intake, directory, durability, fitsKey }) {
    const key = keyOf(operation);
    if (operation.erases)
      return fitsKey(key) ? intake.enqueue(actor ?? directory.create(key), operation, caller) : 'tooLong';
    return actor?.exists
      ? intake.enqueue(actor, operation, durability.waitsForStep ? caller : undefined)
      : 'noActor';
  },

  /** The entry stays at the head of the mailbox until its work is done, so that the work continues after a crash. */
  process({ erases }, actor, { runner, erasures }) {
    if (actor.state !== 'absent') runner.change(actor, 'stop');
    else if (!erases || erasures.isDone(actor)) runner.complete(actor, null);
  },
};
