import type { AnyActorRef, EventObject } from 'xstate';
import { isActor } from '../../../actors/xstate/actors.ts';
import type { EndOperation } from '../messages/operations/event.ts';
import { sendCommand } from './commands.ts';
import { gates } from './gated-machine.ts';
import { findLocalActor, onLocalEnd } from './local-actors.ts';
import { addressOfActor } from './references.ts';
import { type RemoteActor, referenceTo } from './remote-actor.ts';

/**
 * Notifies `self` when the actor `other` terminates, as if `other` were its child. The watch is stored with
 * the watched actor, so in a durable system it survives restarts and failovers.
 *
 * - If `other` reaches a final state, `self` receives `xstate.done.actor.MACHINE/ID` with the `output`. If
 *   `other` is stopped, `self` receives the same event without output.
 * - If `other` fails permanently or does not exist, `self` receives `xstate.error.actor.MACHINE/ID` with the
 *   `error`. As with a child, the watcher fails too unless it has a transition for that event.
 *
 * Both events have the property `actor`, which refers to `other`.
 *
 * Under plain `createActor`, `watch` does nothing unless `other` runs in the same thread (see `actorOf`).
 *
 * @example
 * export const guardian = createMachine({
 *   entry: ({ self }) => watch(self, actorOf(self, 'order', 'o-17')),
 *   on: {
 *     'xstate.done.actor.*': { actions: ({ event }) => console.log('done', event) },
 *     'xstate.error.actor.*': { actions: ({ event }) => console.log('failed', event) },
 *   },
 * });
 */
export function watch(self: AnyActorRef, other: RemoteActor): void {
  const gate = gates.get(self.system);
  if (gate === undefined) watchLocally(self, other);
  else sendCommand(addressOfTarget(other), { type: 'synod.watch', by: gate.addressOf(self) });
}

/** Returns a reference as an address. A machine's references to its own actor are XState actors. */
export function addressOfTarget(target: RemoteActor | AnyActorRef): RemoteActor {
  return ((isActor(target) && addressOfActor(target)) || target) as RemoteActor;
}

function watchLocally(self: AnyActorRef, other: RemoteActor): void {
  const actor = findLocalActor(self, other);
  if (actor === undefined) return;
  const actorId = isActor(other as object) ? other.id : `${other.machine}/${other.id}`;
  onLocalEnd(actor, (kind, value) => {
    if (self.getSnapshot().status !== 'active') return;
    self.send(endEvent(kind === 'failed' ? 'error' : 'done', actorId, other, value));
  });
}

/**
 * Builds the event that a watcher receives. Its `actor` property distinguishes it from the done or error
 * event of a child.
 */
export function endEventOf(
  { kind, watched: [machine, id] }: EndOperation,
  outputOrError: unknown,
): EventObject {
  return endEvent(kind, `${machine}/${id}`, referenceTo(machine, id), outputOrError);
}

function endEvent(kind: 'done' | 'error', actorId: string, actor: RemoteActor, value: unknown): EventObject {
  const end = kind === 'error' ? { error: value } : { output: value };
  return Object.assign({ type: `xstate.${kind}.actor.${actorId}` }, { actorId, actor, ...end });
}
