import type { EventObject } from 'xstate';

/** How XState tells a parent what became of a child. */
export type Outcome = EventObject & { readonly actorId: string };

export function isOutcome(event: EventObject): event is Outcome {
  const { type } = event;
  return (
    type.startsWith('xstate.') &&
    (type.startsWith('xstate.done.actor.') || type.startsWith('xstate.error.actor.'))
  );
}

/** The same outcome of a child with another name. */
export function renamed(event: Outcome, id: string): Outcome {
  const { type, actorId } = event;
  return actorId === id ? event : { ...event, type: `${type.slice(0, -actorId.length)}${id}`, actorId: id };
}

/** How XState tells a parent what a child has come to. */
export function isSnapshotOfChild(event: EventObject): event is EventObject & { readonly snapshot: object } {
  return event.type.startsWith('xstate.snapshot.');
}
