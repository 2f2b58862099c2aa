import {
  type AnyActor,
  type AnyActorRef,
  type AnyActorScope,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createActor,
  type EventObject,
} from 'xstate';
import type { RemoteActor } from './remote-actor.ts';
import { keepUnnamed, watchChildren } from './watched-children.ts';

/** Intercepts every event that reaches the machines of one actor. */
export interface EventGate {
  /** Whether the machine may process the event now. If not, the gate keeps the event and delivers it later. */
  admits(receiver: AnyActorRef, event: EventObject): boolean;
  /** Called for every descendant whenever the children of a machine change, and so for a new child before it starts. */
  noteChild(child: AnyActorRef): void;
  /** The address of the actor, or of one of its descendants. */
  addressOf(actor: AnyActorRef): RemoteActor;
  /** See {@link idempotencyKey}. */
  childKey(child: AnyActorRef): string;
}

/**
 * Returns a string that stays the same when a promise or another child runs again after a restart, and that differs between any
 * two invocations. Pass it to services that accept an idempotency key.
 * @throws TypeError for an actor that is not part of an actor system.
 */
export function idempotencyKey(self: AnyActorRef): string {
  return gateOf(self).childKey(self);
}

/** Returns a reference to the actor that a machine belongs to, which can be sent to others. @throws TypeError as {@link idempotencyKey}. */
export function referenceOf(self: AnyActorRef): RemoteActor {
  return gateOf(self).addressOf(rootOf(self));
}

function rootOf(actor: AnyActorRef): AnyActorRef {
  return actor._parent === undefined ? actor : rootOf(actor._parent);
}

/** @throws TypeError for an actor that is not part of an actor system. */
export function gateOf({ system }: AnyActorRef): EventGate {
  const gate = gates.get(system);
  if (gate === undefined) throw new TypeError('it runs outside of an actor system');
  return gate;
}

/** Shared by all copies of this module: a TypeScript loader gives the machines a copy of their own. */
const GATES = Symbol.for('synod.gates');
const shared = globalThis as { [GATES]?: WeakMap<object, EventGate> };

/** The gate of each XState system. A system without one processes every event immediately. */
export const gates = shared[GATES] ?? new WeakMap<object, EventGate>();
shared[GATES] = gates;

const gated = new WeakSet<AnyStateMachine>();

/**
 * Installs the gate in a machine, and in each machine that it invokes or spawns, so that an asynchronous event (from a promise, a
 * callback or a timer) can be stored before the machine processes it. Outside of an actor system the machine behaves as
 * before.
 */
export function gateMachine(machine: AnyStateMachine): AnyStateMachine {
  if (gated.has(machine)) return machine;
  gated.add(machine);
  const { transition, getInitialSnapshot, restoreSnapshot } = machine;
  machine.getInitialSnapshot = (scope, input) => {
    noteBeginning(scope);
    return getInitialSnapshot(scope, input);
  };
  machine.restoreSnapshot = (snapshot, scope) => {
    noteBeginning(scope);
    return restoreSnapshot(snapshot, scope);
  };
  machine.transition = (snapshot, event, scope) => {
    const gate = gates.get(scope.system);
    if (gate === undefined) return transition(snapshot, event, scope);
    if (!gate.admits(scope.self, event)) return snapshot;
    watchChildren(scope);
    const next = transition(snapshot, event, scope);
    if (next.children !== snapshot.children) gateChildren(scope.self, next);
    return next;
  };
  for (const logic of Object.values(machine.implementations.actors)) if (isMachine(logic)) gateMachine(logic);
  return machine;
}

/** The gate of the actor that is being created. */
let nextGate: EventGate | undefined;

/** Creates an XState actor whose machines use this gate, beginning with their initial transitions. */
export function createGated(gate: EventGate, machine: AnyStateMachine, options: object): AnyActor {
  nextGate = gate;
  try {
    return createActor(gateMachine(machine), options as never);
  } finally {
    nextGate = undefined;
  }
}

function noteBeginning(scope: AnyActorScope): void {
  if (nextGate !== undefined) gates.set(scope.system, nextGate);
  nextGate = undefined;
  watchChildren(scope);
}

/** Installs the gate in all machines below an actor. */
export function gateChildren(parent: AnyActorRef, snapshot: AnyMachineSnapshot = parent.getSnapshot()): void {
  keepUnnamed(parent, snapshot);
  const gate = gates.get(parent.system);
  for (const child of Object.values<AnyActorRef | undefined>(snapshot.children ?? {})) {
    if (child === undefined) continue;
    gate?.noteChild(child);
    if (!('logic' in child) || !isMachine(child.logic)) continue;
    gateMachine(child.logic);
    gateChildren(child);
  }
}

function isMachine(logic: unknown): logic is AnyStateMachine {
  return typeof logic === 'object' && logic !== null && 'getStateNodeById' in logic && 'provide' in logic;
}
