import type { AnyActorLogic, AnyEventObject, EventFromLogic, EventObject } from 'xstate';
import { RECEIVE } from '../../../actors/xstate/actors.ts';
import type { ActorKey, ChildPath } from '../messages/addresses.ts';
import { checkNotInBody } from './steps/scope.ts';

/** Delivers events to the actors of a system, or to their children. */
export interface Outgoing {
  sent(to: ActorKey, event: EventObject, path: ChildPath): void;
  /** Throws if the system cannot have an actor with this machine name and id. */
  checkKey?(key: ActorKey): void;
}

/** The events that an actor accepts, given its machine or a union of events. Any event if it is unknown. */
export type EventOf<Target> = unknown extends Target
  ? AnyEventObject
  : Target extends AnyActorLogic
    ? EventFromLogic<Target>
    : Extract<Target, EventObject>;

// biome-ignore-start lint/suspicious/noExplicitAny: the members must be compatible with those of every ActorRef
/** A method that exists only as a type. `this: never` makes calling it a compile error. */
type Unavailable = (this: never, ...args: any[]) => any;

interface ActorRefMembers {
  readonly sessionId: never;
  readonly system: never;
  readonly src: never;
  /** Unavailable. Start an actor with `startActor` or `system.start`. */
  start: Unavailable;
  /** Unavailable. Declared only so that `sendTo` accepts a reference. */
  select: Unavailable;
  /** Unavailable. Declared only so that `sendTo` accepts a reference. */
  getPersistedSnapshot: Unavailable;
  /** Unavailable. Declared only so that `sendTo` accepts a reference. */
  [Symbol.observable]: Unavailable;
  // These are declared as methods, so that the references of callers can implement them.
  /** Unavailable in a machine. Request the data with `fromRequest` instead. */
  getSnapshot(this: never, ...args: any[]): any;
  /** Unavailable in a machine. Use `watch` or `fromOutput` to learn when the actor ends. */
  subscribe(this: never, ...args: any[]): any;
  /** Unavailable in a machine. Let the other actor send its events to a reference instead. */
  on(this: never, ...args: any[]): any;
  /** Unavailable in a machine. Send an event that leads to a final state instead. */
  stop(this: never, ...args: any[]): any;
}
// biome-ignore-end lint/suspicious/noExplicitAny: see above

/**
 * The base class of references. XState's `sendTo` only sends to its target, but its type requires a complete
 * `ActorRef`. This class declares the remaining members without implementing them.
 */
export const SendTarget = class {} as new () => ActorRefMembers;

/** A loader such as tsx may give the machines their own copy of this module, whose references the executor cannot store. */
export const REFER_TO: unique symbol = Symbol.for('synod/referTo');

let current: Outgoing | undefined;

/**
 * Calls `run`, and binds any references that it unpacks to `outgoing`, through which they send their events.
 */
export function withOutgoing<Result>(outgoing: Outgoing, run: () => Result): Result {
  const previous = current;
  current = outgoing;
  try {
    return run();
  } finally {
    current = previous;
  }
}

/**
 * A reference through which a machine sends events to another actor of the system. It can be included in
 * events and contexts, and stays valid across restarts. Within a machine, two references to the same actor
 * are the same object.
 *
 * Sending does not wait for a result. The event is stored together with the sender's transition, and is then either
 * processed exactly once or reported as a dead letter.
 *
 * @typeParam Target The actor's machine, as in `RemoteActor<typeof account>`, or a union of its events. Use
 * events if two machines refer to each other, because TypeScript cannot infer their types from each other.
 * @typeParam Event Derived from `Target`, so that references are compared by their events. Do not set it.
 *
 * @example
 * export const shipment = setup({
 *   types: {} as { input: { stock: RemoteActor }; context: { stock: RemoteActor } },
 * }).createMachine({
 *   context: ({ input }) => input,
 *   entry: sendTo(({ context }) => context.stock, { type: 'reserve' }),
 *   // Calling `send` in an action is equivalent to `sendTo`.
 *   on: { cancel: { actions: ({ context }) => context.stock.send({ type: 'release' }) } },
 * });
 */
export class RemoteActor<Target = unknown, Event extends EventObject = EventOf<Target>> extends SendTarget {
  /** The name of the actor's machine. */
  readonly machine: string;
  readonly id: string;
  /** The ids that lead to a descendant of the actor. Empty if the reference points to the actor itself. */
  readonly path: readonly string[];
  readonly #outgoing: Outgoing | undefined;

  constructor(machine: string, id: string, path: readonly string[] = [], outgoing = current) {
    super();
    this.machine = machine;
    this.id = id;
    this.path = path;
    this.#outgoing = outgoing;
  }

  /**
   * Sends an event without waiting for it. If the event is not processed, it is reported as a dead letter.
   */
  send(event: Event): void {
    checkNotInBody('sending to a reference');
    this.#outgoing?.sent([this.machine, this.id], event, this.path);
  }

  /** Not for direct use. Returns a reference to another actor of the same system, if this one belongs to a system. */
  [REFER_TO](machine: string, id: string): RemoteActor | undefined {
    if (this.#outgoing === undefined) return undefined;
    this.#outgoing.checkKey?.([machine, id]);
    return referenceTo(machine, id, [], this.#outgoing);
  }

  /** Called by XState to implement `sendTo`. */
  [RECEIVE](event: EventObject): void {
    this.send(event as Event);
  }
}

/** The references that are in use, by address. */
class References {
  readonly byAddress = new Map<string, WeakRef<RemoteActor>>();
  readonly finalizers = new FinalizationRegistry<string>((address) => {
    if (this.byAddress.get(address)?.deref() === undefined) this.byAddress.delete(address);
  });
}

const references = new WeakMap<Outgoing, References>();

/**
 * Returns the same object for the same address, so that machines can compare references with `===` and keep
 * them in sets.
 */
export function referenceTo(
  machine: string,
  id: string,
  path: readonly string[] = [],
  outgoing = current,
): RemoteActor {
  if (outgoing === undefined) return new RemoteActor(machine, id, path);
  if (!references.has(outgoing)) references.set(outgoing, new References());
  const { byAddress, finalizers } = references.get(outgoing)!;
  const address = JSON.stringify([machine, id, path]);
  const existing = byAddress.get(address)?.deref();
  if (existing !== undefined) return existing;
  const reference = new RemoteActor(machine, id, path, outgoing);
  byAddress.set(address, new WeakRef(reference));
  finalizers.register(reference, address);
  return reference;
}
