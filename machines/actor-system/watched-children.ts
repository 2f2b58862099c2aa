import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot } from 'xstate';

const watched = new WeakSet<AnyActorScope>();
const stopped = new WeakSet<AnyActorRef>();

/** Children that an actor has spawned without an id since {@link keepUnnamed}. */
const unnamed = new WeakMap<AnyActorRef, AnyActorRef[]>();
const kept = new WeakSet<AnyActorRef>();

/** Records which children the actions of a machine stop, and which they spawn without an id. */
export function watchChildren(scope: AnyActorScope): void {
  if (watched.has(scope)) return;
  watched.add(scope);
  const { self, actionExecutor } = scope;
  scope.actionExecutor = (action) => {
    const params = action.params as unknown;
    if (action.type === 'xstate.stopChild' && params instanceof Object) stopped.add(params as AnyActorRef);
    if (action.type === 'xstate.spawnChild') {
      const { id, actorRef } = params as { readonly id?: unknown; readonly actorRef?: AnyActorRef };
      if (id === undefined && actorRef !== undefined)
        unnamed.set(self, [...(unnamed.get(self) ?? []), actorRef]);
    }
    actionExecutor(action);
  };
}

/** Whether a child was stopped by its parent. Its events that are still in the mailbox are then ignored. */
export function isStopped(child: AnyActorRef): boolean {
  return stopped.has(child);
}

/**
 * XState forgets a child without an id when the next one is spawned, so it would not be saved. This lists each such child under
 * its generated id.
 */
export function keepUnnamed(parent: AnyActorRef, snapshot: AnyMachineSnapshot): void {
  const fresh = unnamed.get(parent);
  if (fresh === undefined) return;
  unnamed.delete(parent);
  const { undefined: _, ...children } = snapshot.children;
  for (const child of fresh) {
    if (isStopped(child)) continue;
    kept.add(child);
    children[child.id] = child;
  }
  snapshot.children = children;
}
