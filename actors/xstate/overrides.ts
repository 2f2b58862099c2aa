/*
 * Replaces public methods of single XState objects. This relies on XState calling them through the object, which
 * `compatibility.ts` checks. The browser client also imports this file, so it imports only types.
 */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';

/** Makes every later `start` of an actor do nothing. */
export function preventStart(actor: AnyActorRef): void {
  actor.start = () => actor;
}

/** Like {@link preventStart}, until the returned function is called. That function does not start the actor. */
export function postponeStart(actor: AnyActorRef): () => void {
  const { start } = actor;
  preventStart(actor);
  return () => {
    actor.start = start;
  };
}

/** Makes `around` run each start of an actor. */
export function wrapStart(actor: AnyActorRef, around: (start: () => void) => void): void {
  const start = actor.start.bind(actor);
  actor.start = () => around(start);
}

/** Passes the events for an actor that never starts to another function. */
export function redirectSends(actor: AnyActorRef, send: (event: EventObject) => void): void {
  actor.send = send;
}

/** Makes `getSnapshot` return the result of `read`, until the returned function is called. */
export function redirectSnapshot(actor: AnyActorRef, read: () => unknown): () => void {
  const { getSnapshot } = actor;
  actor.getSnapshot = read;
  return () => {
    actor.getSnapshot = getSnapshot;
  };
}

/** Looks up each `systemId` of an actor's system in that of another actor, whenever `other` returns one. */
export function redirectSystemIds({ system }: AnyActorRef, other: () => AnyActorRef | undefined): void {
  const own = { get: system.get, getAll: system.getAll };
  system.get = (systemId) => (other()?.system ?? own).get(systemId);
  system.getAll = () => (other()?.system ?? own).getAll();
}

/** Replaces public methods of an actor, or adds some. */
export function extendActor(actor: AnyActorRef, methods: object): void {
  Object.assign(actor, methods);
}

/** Replaces methods of a snapshot that consult its machine. */
export function overrideSnapshot(
  snapshot: AnyMachineSnapshot,
  methods: Partial<Pick<AnyMachineSnapshot, 'can' | 'hasTag' | 'getMeta'>>,
): void {
  Object.assign(snapshot, methods);
}

type MachineMethod =
  'provide' | 'getInitialSnapshot' | 'restoreSnapshot' | 'resolveState' | 'start' | 'transition';

/** Replaces the methods through which XState and its users run a machine. */
export function overrideMachine(
  machine: AnyStateMachine,
  methods: { readonly [Name in MachineMethod]?: (...values: never[]) => unknown },
): void {
  Object.assign(machine, methods);
}
