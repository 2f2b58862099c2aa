/* Identifies actors, their children, and those that wait for them. */
import { type Format, PLAIN, tupleOf } from './format.ts';

/** Identifies an actor by the name of its machine and its id. */
export type ActorKey = readonly [machine: string, id: string];

export type ActorPredicate = (actor: ActorKey) => boolean;

/**
 * Identifies a version of an actor's state by its incarnation and the number of macrosteps since it was started.
 */
export interface Revision {
  readonly incarnation: string;
  readonly steps: number;
}

export const REVISION: Format<Revision> = tupleOf({ incarnation: PLAIN, steps: PLAIN });

/** Identifies a client operation that is waiting for a reply. */
export interface Caller {
  readonly session: number;
  /** The number of the operation in its session. */
  readonly operation: number;
}

/** The ids that lead from an actor to one of its descendants; empty for the actor itself. */
export type ChildPath = readonly string[];

const INVOCATION = 'synod.invocation:';

/**
 * Returns the path of one invocation. It does not contain the invocation's id, which is reused when the state
 * is entered again and can change with the machine.
 */
export function invocationPath(child: number, incarnation: string): ChildPath {
  return [`${INVOCATION}${child}@${incarnation}`];
}

const CALLER = `${INVOCATION}caller.`;

/**
 * Returns the path at which the caller of `actor.request` receives its response. The path belongs to the actor that
 * was called, whose shard has the caller's session.
 */
export function callerPath({ session, operation }: Caller): ChildPath {
  return [`${CALLER}${session}.${operation}`];
}

/** Reverses {@link callerPath}. Returns undefined for any other path. */
export function callerAt([address]: ChildPath): Caller | undefined {
  if (!address?.startsWith(CALLER)) return undefined;
  const [session, number] = address.slice(CALLER.length).split('.');
  return { session: Number(session), operation: Number(number) };
}

const KEY = `${INVOCATION}key.`;

/** Identifies one use of an idempotency key. */
export interface KeyAddress {
  readonly hash: string;
  readonly acceptedMs: number;
}

/** Like {@link callerPath}, for a call with an idempotency key. The path does not depend on a session. */
export function keyPath({ hash, acceptedMs }: KeyAddress): ChildPath {
  return [`${KEY}${hash}.${acceptedMs}`];
}

export function isKeyPath([address]: ChildPath): boolean {
  return address?.startsWith(KEY) === true;
}

/** Reverses {@link keyPath}. Returns undefined for any other path. */
export function keyAddressAt(path: ChildPath): KeyAddress | undefined {
  if (!isKeyPath(path)) return undefined;
  const [hash, acceptedMs] = path[0]!.slice(KEY.length).split('.');
  return { hash: hash!, acceptedMs: Number(acceptedMs) };
}

const KEPT = `${INVOCATION}kept.`;

/** Returns the path at which the shard of a repaired callee learns that a caller no longer needs it. See `KeptCallees`. */
export function keptPath(incarnation: string): ChildPath {
  return [`${KEPT}${incarnation}`];
}

export function isKeptPath([address]: ChildPath): boolean {
  return address?.startsWith(KEPT) === true;
}

export function isInvocationPath(path: ChildPath): boolean {
  return path.length === 1 && path[0]!.startsWith(INVOCATION);
}

/** Returns the number of the child that an {@link invocationPath} addresses. */
export function invocationNumberOf([address]: ChildPath): number {
  return Number.parseInt(address!.slice(INVOCATION.length), 10);
}

/** The address of an actor that has called `watch`, or of an invocation that is waiting for another actor. */
export interface Watcher {
  readonly machine: string;
  readonly id: string;
  readonly path: ChildPath;
  /**
   * Marks the reverse entry, which is stored with the waiting actor. It names the other actor, so that the watch can
   * be removed there when the waiting actor ends.
   */
  readonly isLink?: true | undefined;
  /** Marks the link of a `fromOutput`. */
  readonly isForOutput?: boolean | undefined;
  /**
   * Marks a watcher that was notified of a failure, and learns of no other until it asks again. Otherwise, a second
   * report could still be in transit when its actor is retried.
   */
  readonly isNotified?: true;
  /** Marks a `call`. Removing its link cancels the callee, unless the `unwatch` has `false` here. */
  readonly isCall?: boolean | undefined;
  /** Marks a `call` to which the shard must not pass a cancellation on, as with `cancellable: false`. */
  readonly isProtected?: true | undefined;
}

export const WATCHER: Format<Watcher> = tupleOf({
  machine: PLAIN,
  id: PLAIN,
  path: PLAIN,
  isLink: PLAIN,
  isForOutput: PLAIN,
  isNotified: PLAIN,
  isCall: PLAIN,
  isProtected: PLAIN,
});

/** Identifies the actor that an invocation belongs to, and no later one with its id. Format 4 had no incarnations. */
export function ownerOf(invocation: Watcher): string {
  const address = invocation.path[0]!;
  return address.slice(address.indexOf('@') + 1) || uniqueName(keyOf(invocation));
}

interface ActorNames {
  readonly machine: string;
  readonly id: string;
}

export function machineOf([machine]: ActorKey): string {
  return machine;
}

export function idOf([, id]: ActorKey): string {
  return id;
}

/** Returns the key of the actor that an operation addresses, or that a watcher belongs to. */
export function keyOf({ machine, id }: ActorNames): ActorKey {
  return [machine, id];
}

/** Reverses {@link keyOf}. */
export function namesOf([machine, id]: ActorKey): ActorNames {
  return { machine, id };
}

/** Returns a unique map key for an actor. The length prefix disambiguates names that contain a slash. */
export function uniqueName([machine, id]: ActorKey): string {
  return `${machine.length} ${machine}/${id}`;
}

/** Returns the incarnation of the actor that a run of a shard starts as its `count`th. */
export function incarnationOf(nonce: string, count: number): string {
  return `${nonce}-${count.toString(36)}`;
}

/**
 * Returns whether the idempotency keys of an actor's steps derive from their names. The incarnations of earlier releases
 * have no hyphen. The mark cannot be in the snapshot, because a step may have started before the first one was stored.
 */
export function hasNamedKeys(incarnation: string): boolean {
  return incarnation.includes('-');
}
