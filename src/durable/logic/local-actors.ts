import type { AnyActorRef, AnyStateMachine } from 'xstate';
import { isActor, logicOf, rootOf } from '../../../actors/xstate/actors.ts';
import { type Outgoing, type RemoteActor, referenceTo } from './remote-actor.ts';

// Under plain `createActor`, the XState actor with the `systemId` MACHINE/ID stands in for an actor of a system.

/** The `Outgoing` of each XState system. */
const outgoings = new WeakMap<object, Outgoing>();

/** Returns the name by which a root actor's references address it: the id of its machine. */
export function localMachineName(root: AnyActorRef): string {
  return (logicOf(root) as Partial<AnyStateMachine> | undefined)?.id ?? '(logic)';
}

/** Returns a reference that looks up its receiver for each event, and drops the event if there is none. */
export function localReference(self: AnyActorRef, machine: string, id: string): RemoteActor {
  const root = rootOf(self);
  const outgoing = outgoings.get(self.system) ?? { sent: (to, event) => lookUp(root, ...to)?.send(event) };
  outgoings.set(self.system, outgoing);
  return referenceTo(machine, id, [], outgoing);
}

/** Returns the XState actor that a reference stands for, if any. */
export function findLocalActor(self: AnyActorRef, reference: RemoteActor): AnyActorRef | undefined {
  return isActor(reference as object) ? reference : lookUp(rootOf(self), reference.machine, reference.id);
}

function lookUp(root: AnyActorRef, machine: string, id: string): AnyActorRef | undefined {
  if (id === root.id && machine === localMachineName(root)) return root;
  return root.system.get(`${machine}/${id}`);
}

/**
 * Calls `listener` with the output or the error when an XState actor ends, or immediately if it has ended.
 * Returns a function that removes the listener.
 */
export function onLocalEnd(
  actor: AnyActorRef,
  listener: (kind: 'done' | 'failed' | 'stopped', value: unknown) => void,
): () => void {
  const notify = (): void => {
    const { status, output, error } = actor.getSnapshot();
    if (status === 'error') listener('failed', error);
    else listener(status === 'done' ? 'done' : 'stopped', output);
  };
  if (actor.getSnapshot().status === 'active')
    return actor.subscribe({ complete: notify, error: notify }).unsubscribe;
  notify();
  return () => {};
}
