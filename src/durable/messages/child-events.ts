import type { EventObject } from 'xstate';

/** The type of the event with which XState initializes a machine. */
export const INIT = 'xstate.init';

/** The done or error event that XState sends to a parent when a child finishes. */
export type Outcome = EventObject & { readonly actorId: string };

export function isOutcome(event: EventObject): event is Outcome {
  const { type } = event;
  return (
    type.startsWith('xstate.') &&
    (type.startsWith('xstate.done.actor.') || type.startsWith('xstate.error.actor.'))
  );
}

/** Returns whether the events of a type carry the error of a child, or of a watched actor. */
export function isChildError(type: string): boolean {
  return type.startsWith('xstate.error.actor.');
}

/** Returns the outcome event with the child's id replaced by `id`. */
export function withActorId(event: Outcome, id: string): Outcome {
  const { type, actorId } = event;
  return actorId === id ? event : { ...event, type: `${type.slice(0, -actorId.length)}${id}`, actorId: id };
}

/** Returns how the snapshot of a child with this outcome has ended. */
export function endingOf(event: EventObject): { status: string; output: unknown; error: unknown } {
  const { output, error } = event as { readonly output?: unknown; readonly error?: unknown };
  return { status: event.type.startsWith('xstate.done.') ? 'done' : 'error', output, error };
}

/** Returns whether an event is one with which XState's promise or observable logic updates its own snapshot. */
export function isOwnProgress({ type }: EventObject): boolean {
  return type.startsWith('xstate.promise.') || type.startsWith('xstate.observable.');
}

/** Returns a child's snapshot event with the child's id replaced by `id`. */
export function withSnapshotId(event: EventObject, id: string): EventObject {
  return { ...event, type: `xstate.snapshot.${id}` };
}

/** Returns whether an event carries a new child snapshot for `onSnapshot`. */
export function isSnapshotOfChild(event: EventObject): event is EventObject & { readonly snapshot: object } {
  return event.type.startsWith('xstate.snapshot.');
}
