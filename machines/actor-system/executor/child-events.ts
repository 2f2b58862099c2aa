import type { EventObject } from 'xstate';

/** The event by which XState reports the output or the error of a child to its parent. */
export type Outcome = EventObject & { readonly actorId: string };

export function isOutcome(event: EventObject): event is Outcome {
  const { type } = event;
  return (
    type.startsWith('xstate.') &&
    (type.startsWith('xstate.done.actor.') || type.startsWith('xstate.error.actor.'))
  );
}

/** Returns the outcome under another id of the child. */
export function renamed(event: Outcome, id: string): Outcome {
  const { type, actorId } = event;
  return actorId === id ? event : { ...event, type: `${type.slice(0, -actorId.length)}${id}`, actorId: id };
}

/** Whether an event carries a new snapshot of a child, for `onSnapshot`. */
export function isSnapshotOfChild(event: EventObject): event is EventObject & { readonly snapshot: object } {
  return event.type.startsWith('xstate.snapshot.');
}
