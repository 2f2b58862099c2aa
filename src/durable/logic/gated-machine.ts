import type { AnyActor, AnyActorRef, AnyStateMachine, AnyStateNode } from 'xstate';
import { freshId } from '../../../actors/platform/real-time.ts';
import { checkXStateOf, createActor } from '../../../actors/xstate/library.ts';
import { watchCreations, watchEntries } from '../../../actors/xstate/machines.ts';
import type { Outgoing, RemoteActor } from './remote-actor.ts';
import type { DurableAttemptHost } from './retry/attempt-host.ts';
import type { Schedule } from './schedule.ts';
import type { StepsHost } from './steps/host.ts';

/** Connects the XState actors of one actor to its system. */
export interface EventGate {
  /** Called when XState has created the root actor, before its initial transition or its restoration. */
  attach(root: AnyActorRef): void;
  /** Called whenever one of the machines enters a state. */
  noteEntry(actor: AnyActorRef, state: AnyStateNode, context: unknown): void;
  /** Returns the address of the actor or of one of its descendants. */
  addressOf(actor: AnyActorRef): RemoteActor;
  /** Returns an address of a child, or else of the actor, that no other has, not even in a later actor with the same id. */
  uniqueAddressOf(child?: AnyActorRef): RemoteActor;
  /** Delivers the events that the actor sends to other actors. */
  readonly outgoing: Outgoing;
  /** Returns a reference to any actor of the system. */
  referenceTo(machine: string, id: string): RemoteActor;
  /** See {@link idempotencyKey}. */
  childKey(child: AnyActorRef): string;
  /** Returns the time until the next occurrence of a schedule. */
  untilOccurrence(nextMs: Schedule['nextMs']): number;
  /** Returns the time that the actor's timers follow. */
  timeMs(): number;
  hasMachine(name: string): boolean;
  warnOnce: StepsHost['warnOnce'];
  /** Runs the attempts of `withRetry`. */
  readonly attempts: DurableAttemptHost;
  /** Runs the functions of `fromSteps`. */
  readonly functions: StepsHost;
}

/**
 * Returns a key that identifies one invocation of a promise or other child. The key stays the same when the
 * invocation runs again after a crash, a failover or a supervised restart, and differs between any two
 * invocations. Pass it to external services so that they can deduplicate repeated requests.
 *
 * If an actor is deleted, a new actor with the same id gets other keys.
 *
 * Under XState's own `createActor`, the key is random, and lasts as long as the invocation is in memory.
 *
 * @param self The `self` argument of the invoked logic.
 *
 * @example
 * const charge = fromPromise(({ self, signal }) => {
 *   const headers = { 'Idempotency-Key': idempotencyKey(self) };
 *   return fetch('https://example.com/charges', { method: 'POST', headers, signal }).then(({ ok }) => ok);
 * });
 */
export function idempotencyKey(self: AnyActorRef): string {
  const gate = gates.get(self.system);
  if (gate !== undefined) return gate.childKey(self);
  const actor: AnyActorRef & { [PLAIN_KEY]?: string } = self;
  actor[PLAIN_KEY] ??= freshId();
  return actor[PLAIN_KEY];
}

/** Holds the key of an actor outside an actor system. All copies of this module share the symbol. */
const PLAIN_KEY = Symbol.for('synod.idempotencyKey');

/** All copies of this module share the symbol, because a TypeScript loader can give user machines a separate copy. */
const GATE = Symbol.for('synod.gate');

/**
 * The gate of each XState system. A system without one processes every event immediately. The gate is a property
 * of its system: as the value of a `WeakMap`, it would keep the whole actor alive until a full garbage collection.
 */
export const gates = {
  get: (system: object): EventGate | undefined => (system as { [GATE]?: EventGate } | undefined)?.[GATE],
  has: (system: object): boolean => gates.get(system) !== undefined,
};

const gated = new WeakSet<AnyStateMachine>();

/** Makes a machine report to the gate of each actor that runs it. Outside an actor system, its behaviour is unchanged. */
export function gateMachine(machine: AnyStateMachine): AnyStateMachine {
  if (gated.has(machine)) return machine;
  checkXStateOf(machine);
  gated.add(machine);
  watchEntries(machine, (actor, state, context) => gates.get(actor.system)?.noteEntry(actor, state, context));
  watchCreations(machine, attachGate);
  return machine;
}

/** The gate for the actor that {@link createGated} is currently creating. */
let nextGate: EventGate | undefined;

/** Creates an XState actor whose machines use this gate, starting with their initial transitions. */
export function createGated(gate: EventGate, machine: AnyStateMachine, options: object): AnyActor {
  nextGate = gate;
  try {
    return createActor(gateMachine(machine), options as never);
  } finally {
    nextGate = undefined;
  }
}

function attachGate(root: AnyActorRef): undefined {
  const gate = nextGate;
  nextGate = undefined;
  if (gate === undefined) return;
  Object.defineProperty(root.system, GATE, { value: gate });
  gate.attach(root);
}
