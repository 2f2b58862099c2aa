import type { AnyActorRef, AnyStateMachine, AnyStateNode } from 'xstate';
import { hasFinalStatus, isActor, logicOf, parentOf, stopActor } from '../../../../actors/xstate/actors.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { isEmpty } from '../../data/saved-machine.ts';
import { objectsIn } from '../../logic/references.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { isMachineSnapshot } from '../definitions/logic-kinds.ts';

/*
 * The tree of an actor's descendants. A machine's snapshot lists only some of its children: XState drops a child from
 * the list when another one is spawned with the same id, or without an id, although the first one keeps running. A
 * stopped child is dropped too, although a context may still refer to it.
 */

// As the value of a `WeakMap`, a set of children would keep the whole actor alive until a full garbage collection.
const CHILDREN = Symbol('children');
const RUNNING = Symbol('running');
const CHANGED = Symbol('changed');
const LISTING = Symbol('listing');
const STOPPED = Symbol('stopped');
const NONE: ReadonlySet<AnyActorRef> = new Set();

type Listed = Readonly<Record<string, AnyActorRef | undefined>>;

/** The children of an actor, divided by whether its snapshot lists them. */
export interface Listing {
  readonly listed: Listed;
  /** The keys of `listed`, which are slow to enumerate in a large object. */
  readonly keys: readonly string[];
  readonly unlisted: readonly AnyActorRef[];
}

export const NO_CHILDREN: Listing = { listed: {}, keys: [], unlisted: [] };

type Member = AnyActorRef & {
  [CHILDREN]?: Set<AnyActorRef>;
  /** The children that are not yet known to have ended. */
  [RUNNING]?: Set<AnyActorRef>;
  [CHANGED]?: Set<AnyActorRef> | undefined;
  [LISTING]?: Listing | undefined;
  [STOPPED]?: true;
};

/** Adds a child to the tree. */
export function adopt(child: AnyActorRef): void {
  const parent = parentOf(child) as Member;
  parent[CHILDREN] ??= new Set();
  parent[CHILDREN].add(child);
  parent[RUNNING] ??= new Set();
  parent[RUNNING].add(child);
  parent[LISTING] = undefined;
  markChanged(child);
}

/** Removes a child from the tree, but not from the last listing of its parent. */
export function remove(child: AnyActorRef): void {
  const parent = parentOf(child) as Member;
  parent[CHILDREN]!.delete(child);
  parent[RUNNING]!.delete(child);
  parent[CHANGED]?.delete(child);
  markChanged(parent);
}

/** Makes the next save of the instance save an actor and its ancestors again. */
export function markChanged(actor: AnyActorRef): void {
  const parent = parentOf(actor) as Member | undefined;
  if (parent === undefined) return;
  parent[CHANGED] ??= new Set();
  parent[CHANGED].add(actor);
  markChanged(parent);
}

/** Returns the children that were marked since the last call. */
export function takeChanged(actor: Member): ReadonlySet<AnyActorRef> {
  const changed = actor[CHANGED];
  if (changed !== undefined) actor[CHANGED] = undefined;
  return changed ?? NONE;
}

/** Returns the children of an actor, whether or not its snapshot lists them. */
export function childrenOf(actor: AnyActorRef): ReadonlySet<AnyActorRef> {
  return (actor as Member)[CHILDREN] ?? NONE;
}

/** Returns the children that a snapshot lists. XState lists an invocation without an implementation as undefined. */
export function listedIn(snapshot: object): Listed {
  return isMachineSnapshot(snapshot) ? snapshot.children : NO_CHILDREN.listed;
}

/** Returns the same listing until the actor gains or loses a child, in the tree or in its snapshot. */
export function listingOf(actor: Member, snapshot: object = actor.getSnapshot()): Listing {
  const listed = listedIn(snapshot);
  if (childrenOf(actor).size === 0 && isEmpty(listed)) return NO_CHILDREN;
  if (actor[LISTING]?.listed !== listed) {
    const keys = Object.keys(listed);
    const unlisted = new Set(childrenOf(actor));
    for (const key of keys) unlisted.delete(listed[key]!);
    actor[LISTING] = { listed, keys, unlisted: [...unlisted] };
  }
  return actor[LISTING];
}

/** Yields the descendants of an actor, parents first. */
export function* descendantsOf(actor: AnyActorRef): Iterable<AnyActorRef> {
  for (const child of childrenOf(actor)) {
    yield child;
    if (childrenOf(child).size > 0) yield* descendantsOf(child);
  }
}

/** Returns whether a descendant that has not ended satisfies a condition. */
export function someRunning(actor: Member, condition: (child: AnyActorRef) => boolean): boolean {
  for (const child of actor[RUNNING] ?? NONE)
    if (hasEnded(child)) actor[RUNNING]!.delete(child);
    else if (condition(child) || someRunning(child, condition)) return true;
  return false;
}

export function markStopped(child: AnyActorRef): void {
  (child as Member)[STOPPED] = true;
}

/**
 * Returns whether a child or an ancestor was stopped. The snapshot does not show this: that of a reducer, or of a child
 * that had not started, stays active. The events of a stopped child that are still in the mailbox are ignored.
 */
export function isStopped(child: AnyActorRef): boolean {
  const parent = parentOf(child);
  return STOPPED in child || (parent !== undefined && isStopped(parent));
}

export function hasEnded(child: AnyActorRef): boolean {
  return hasFinalStatus(child) || isStopped(child);
}

export function stopDescendantsOf(ancestor: AnyActorRef): void {
  for (const child of descendantsOf(ancestor)) stopActor(child);
}

/**
 * Removes the children from the tree that have ended, and to which nothing refers any longer. Returns them.
 *
 * @param isAwaited Returns whether the parent has yet to process the outcome of a child.
 * @param holders Returns the values outside the snapshots that may refer to children.
 */
export function forgetUnreachable(
  root: AnyActorRef,
  isAwaited: (child: AnyActorRef) => boolean,
  holders: () => unknown[],
): ReadonlySet<AnyActorRef> {
  const unreached = new Set<AnyActorRef>();
  const collect = (parent: AnyActorRef): void => {
    for (const child of listingOf(parent).unlisted)
      if (hasEnded(child) && !isAwaited(child))
        for (const actor of [child, ...descendantsOf(child)]) unreached.add(actor);
    for (const child of childrenOf(parent)) if (childrenOf(child).size > 0) collect(child);
  };
  collect(root);
  if (unreached.size === 0) return NONE;
  const pending: unknown[] = [];
  const reach = (actor: AnyActorRef): void => {
    if (!unreached.delete(actor)) return;
    pending.push(actor.getSnapshot());
    reach(parentOf(actor)!);
  };
  const addSnapshots = (actor: AnyActorRef): void => {
    const snapshot = actor.getSnapshot();
    // XState's own parts of a snapshot refer only to the listed children, which are already reached. A durable function
    // has only copies, which refer to actors by their addresses.
    if (!isMachine(logicOf(actor))) pending.push(snapshot);
    else if (!functionOf(logicOf(actor))) pending.push(snapshot.context, snapshot.output, snapshot.error);
    for (const child of childrenOf(actor)) if (!unreached.has(child)) addSnapshots(child);
  };
  addSnapshots(root);
  pending.push(holders());
  while (pending.length > 0 && unreached.size > 0)
    for (const object of objectsIn(pending.splice(0))) if (isActor(object)) reach(object);
  for (const child of unreached) remove(child);
  for (const parent of new Set(Array.from(unreached, parentOf)) as Set<Member>) {
    const listing = parent[LISTING];
    parent[LISTING] = listing && {
      ...listing,
      unlisted: listing.unlisted.filter((child) => !unreached.has(child)),
    };
  }
  return unreached;
}

/**
 * Returns a path to a child that uses only names from the machine definitions: invocation ids and the names
 * of spawned logic. The id of a spawned child is not used, because it may be random and change when its macrostep
 * reruns after a crash.
 *
 * @param previousNameOf Returns the name that a child had before its parent's machine changed, if that differs.
 */
export function staticPathOf(
  child: AnyActorRef,
  previousNameOf?: (child: AnyActorRef) => string | undefined,
): string[] {
  const parent = parentOf(child);
  if (parent === undefined) return [];
  const root = (logicOf(parent) as Partial<AnyStateMachine> | undefined)?.root;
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
