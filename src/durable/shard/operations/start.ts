import { keyOf } from '../../messages/addresses.ts';
import type { Handler } from './handler.ts';

export const start: Handler<'start'> = {
  // The inbox may hold a deletion, which would otherwise remove the actor after the start has resolved.
  needs: { actor: true, inbox: 'always' },
  isPostponable: true,

  intercept(operation, { caller }, { fitsKey, retention, directory, notices }) {
    if (!fitsKey(keyOf(operation))) return 'tooLong';
    retention.free(keyOf(operation));
    if (operation.keepsExisting || !directory.hasOtherInput(keyOf(operation), operation.inputDigest))
      return undefined;
    // A `call` learns of the conflict from the watch that follows its start.
    if (caller === undefined && operation.owner === undefined) notices.deadLetter(operation, 'conflict');
    return 'conflict';
  },

  accept(operation, actor, { caller, source }, { intake, activations, directory, durability }) {
    if (actor?.exists) return null;
    // Actors cannot be evicted while they load, so a start then resolves only after it has been processed.
    const waiting = activations.loads.isOverfull || durability.waitsForStep ? caller : undefined;
    const started = actor ?? directory.create(keyOf(operation));
    activations.noteAddressed(started, source);
    return intake.enqueue(started, operation, waiting, intake.nextIncarnation());
  },
};
