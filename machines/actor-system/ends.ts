import type { AnyActorRef, EventObject } from 'xstate';
import { gateOf } from './gated-machine.ts';
import type { EndOperation } from './operations.ts';
import { type RemoteActor, referenceTo } from './remote-actor.ts';

/** The type of the event by which an actor asks to be notified of the end of another one. */
const WATCH = 'synod.watch';

interface WatchEvent extends EventObject {
  readonly type: typeof WATCH;
  readonly by: RemoteActor;
}

/**
 * Notifies an actor when another one ends, as if that were its child: by `xstate.done.actor.MACHINE/ID` with its `output`, or by
 * `xstate.error.actor.MACHINE/ID` with its `error`. As with a child, an error without a transition fails the watcher too.
 * @throws TypeError for an actor that is not part of an actor system.
 */
export function watch(self: AnyActorRef, other: RemoteActor): void {
  const event = { type: WATCH, by: gateOf(self).addressOf(self) };
  other.send(event);
}

export function isWatch(event: EventObject): event is WatchEvent {
  return event.type === WATCH && 'by' in event && Array.isArray((event.by as RemoteActor | undefined)?.path);
}

/** The event that a watcher receives. `actor` distinguishes it from the outcome of a child. */
export function endEventOf([kind, , , , , [machine, id]]: EndOperation, outputOrError: unknown): EventObject {
  const actorId = `${machine}/${id}`;
  const end = kind === 'error' ? { error: outputOrError } : { output: outputOrError };
  const details = { actorId, actor: referenceTo(machine, id), ...end };
  return Object.assign({ type: `xstate.${kind}.actor.${actorId}` }, details);
}
