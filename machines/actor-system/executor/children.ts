import { type AnyActorRef, type AnyStateMachine, type AnyStateNode, fromPromise } from 'xstate';

/** Returns the children of an actor by id; none for logic that cannot have any. */
export function childrenOf(actor: AnyActorRef): Readonly<Record<string, AnyActorRef>> {
  const children: Record<string, AnyActorRef> = actor.getSnapshot()?.children ?? {};
  // XState lists an invocation whose logic has no implementation as an undefined child.
  for (const id in children)
    if (children[id] === undefined)
      return Object.fromEntries(Object.entries(children).filter(([, child]) => child !== undefined));
  return children;
}

export function childOf(actor: AnyActorRef, id: string): AnyActorRef | undefined {
  const children = childrenOf(actor);
  return Object.hasOwn(children, id) ? children[id] : undefined;
}

export function hasChildren(actor: AnyActorRef): boolean {
  for (const _ in childrenOf(actor)) return true;
  return false;
}

/** Yields the descendants of an actor, parents first. */
export function* descendantsOf(actor: AnyActorRef): Iterable<AnyActorRef> {
  for (const child of Object.values(childrenOf(actor))) {
    yield child;
    yield* descendantsOf(child);
  }
}

/** Whether no descendant does anything by itself. Of the children that are not machines, only reducers qualify. */
export function areChildrenIdle(actor: AnyActorRef): boolean {
  return Object.values(childrenOf(actor)).every((child) => {
    const snapshot = child.getSnapshot();
    if (snapshot.status !== 'active') return true;
    return 'children' in snapshot ? areChildrenIdle(child) : startOf(child) === undefined;
  });
}

export function hasActiveChildren(actor: AnyActorRef): boolean {
  return Object.values(childrenOf(actor)).some((child) => child.getSnapshot().status === 'active');
}

/**
 * Names the ancestors of a child, and the child itself, by what is written in their machines: the id of an invocation, or the name
 * of spawned logic. The id of a spawned child may be random, and so differ when its step runs again after a crash.
 */
export function staticPathOf(child: AnyActorRef): string[] {
  const parent = child._parent;
  if (parent === undefined) return [];
  const root = (parent as { readonly logic?: Partial<AnyStateMachine> }).logic?.root;
  const isInvoked = root !== undefined && invokes(root, child.id);
  const name = isInvoked ? child.id : typeof child.src === 'string' ? child.src : 'child';
  return [...staticPathOf(parent), name];
}

/** Whether a state or one of its descendants has an invocation with this id. */
export function invokes({ invoke, states }: AnyStateNode, id: string): boolean {
  return (
    invoke.some((one) => one.id === id) ||
    Object.values<AnyStateNode>(states).some((state) => invokes(state, id))
  );
}

const PROMISE_START = String(fromPromise(async () => {}).start);

/** Whether a child runs promise logic. False for the promises of another version of XState, which is the safe answer. */
export function isPromise(child: AnyActorRef): boolean {
  return String(startOf(child)) === PROMISE_START;
}

function startOf(child: AnyActorRef): unknown {
  return (child as { readonly logic?: { readonly start?: unknown } }).logic?.start;
}
