import { type AnyActorRef, type AnyStateMachine, type AnyStateNode, fromPromise } from 'xstate';
import { waitingAddressOf } from '../responses.ts';

/** Returns the children of an actor by id, or an empty object for logic that cannot have children. */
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

/**
 * Returns whether a child itself cannot act without receiving an event. Apart from machines, only
 * `fromTransition` reducers, invocations that wait for another actor, and logic whose `isIdle` method says so
 * are idle while active.
 */
export function isIdle(child: AnyActorRef): boolean {
  const snapshot = child.getSnapshot();
  if (snapshot.status !== 'active' || waitingAddressOf(child) !== undefined) return true;
  return 'children' in snapshot || startOf(child) === undefined || saysIdle(child);
}

/** Returns whether all descendants that the snapshots list are idle, including those that have not started. */
export function areChildrenIdle(actor: AnyActorRef): boolean {
  return Object.values(childrenOf(actor)).every(
    (child) => isIdle(child) && (child.getSnapshot().status !== 'active' || areChildrenIdle(child)),
  );
}

export function saysIdle(child: AnyActorRef): boolean {
  return idleClaimOf(child) === true;
}

/** Returns whether a child is a pending promise, or runs an attempt of `withRetry`. */
export function isRunningPromise(child: AnyActorRef): boolean {
  return child.getSnapshot().status === 'active' && (isPromise(child) || idleClaimOf(child) === false);
}

function idleClaimOf(child: AnyActorRef): boolean | undefined {
  const { logic } = child as { readonly logic?: { isIdle?(self: AnyActorRef): boolean } };
  return logic?.isIdle?.(child);
}

export function hasActiveChildren(actor: AnyActorRef): boolean {
  return Object.values(childrenOf(actor)).some((child) => child.getSnapshot().status === 'active');
}

/**
 * Returns a path to a child that uses only names from the machine definitions: invocation ids and the names
 * of spawned logic. The id of a spawned child is not used, because it may be random and change when its step
 * reruns after a crash.
 *
 * @param previousNameOf Returns the name that a child had before its parent's machine changed, if that differs.
 */
export function staticPathOf(
  child: AnyActorRef,
  previousNameOf?: (child: AnyActorRef) => string | undefined,
): string[] {
  const parent = child._parent;
  if (parent === undefined) return [];
  const root = (parent as { readonly logic?: Partial<AnyStateMachine> }).logic?.root;
  const isInvoked = root !== undefined && invokes(root, child.id);
  const name = isInvoked ? child.id : typeof child.src === 'string' ? child.src : 'child';
  return [...staticPathOf(parent, previousNameOf), previousNameOf?.(child) ?? name];
}

/** Returns whether a state or any of its descendants has an invocation with this id. */
function invokes({ invoke, states }: AnyStateNode, id: string): boolean {
  return (
    invoke.some((invocation) => invocation.id === id) ||
    Object.values<AnyStateNode>(states).some((state) => invokes(state, id))
  );
}

const PROMISE_START = String(fromPromise(async () => {}).start);
const promiseStarts = new WeakMap<object, boolean>();

/**
 * Returns whether a child runs promise logic. Returns false, the safe default, for promises from another
 * XState version.
 */
export function isPromise(child: AnyActorRef): boolean {
  const start = startOf(child);
  if (typeof start !== 'function') return false;
  if (!promiseStarts.has(start)) promiseStarts.set(start, String(start) === PROMISE_START);
  return promiseStarts.get(start)!;
}

function startOf(child: AnyActorRef): unknown {
  return (child as { readonly logic?: { readonly start?: unknown } }).logic?.start;
}
