import type { AnyActorRef, EventObject } from 'xstate';
import type { ActorKey } from '../operations.ts';
import { addressOfActor, withActors } from '../references.ts';
import { type Outgoing, RemoteActor, referenceTo } from '../remote-actor.ts';
import { childOf, childrenOf } from './children.ts';

/** XState names a child without an id by a counter that restarts with each thread. */
const GENERATED = /^x:\d+$/;
const NUMBERED = '.n';

/** The addresses of an actor and its descendants. They stay the same after a restart. */
export class Addresses {
  readonly #key: ActorKey;
  readonly #outgoing: Outgoing;
  readonly #numberOf: (child: AnyActorRef) => number;
  /** The actor itself, once it is created. */
  root: AnyActorRef | undefined;

  /** `numberOf` returns a number for a child that is the same whenever the child is created again. */
  constructor(key: ActorKey, outgoing: Outgoing, numberOf: (child: AnyActorRef) => number) {
    this.#key = key;
    this.#outgoing = outgoing;
    this.#numberOf = numberOf;
  }

  nameOf(child: AnyActorRef): string {
    return GENERATED.test(child.id) ? `x:${this.#numberOf(child)}${NUMBERED}` : child.id;
  }

  childNamed(actor: AnyActorRef, name: string): AnyActorRef | undefined {
    const child = childOf(actor, name);
    if (child !== undefined || !name.endsWith(NUMBERED)) return child;
    return Object.values(childrenOf(actor)).find((one) => this.nameOf(one) === name);
  }

  /** Returns the names that lead from the root to an actor. */
  pathOf(actor: AnyActorRef): string[] {
    const path: string[] = [];
    for (let at = actor; at._parent !== undefined; at = at._parent) path.unshift(this.nameOf(at));
    return path;
  }

  find(path: readonly string[]): AnyActorRef | undefined {
    let actor = this.root;
    for (const name of path) actor = actor && this.childNamed(actor, name);
    return actor;
  }

  addressOf(actor: AnyActorRef): RemoteActor {
    return referenceTo(...this.#key, this.pathOf(actor), this.#outgoing);
  }

  /** Resolves a reference to this actor or one of its descendants. Returns any other as an address. */
  actorOf(reference: AnyActorRef | RemoteActor): AnyActorRef | RemoteActor {
    const address = reference instanceof RemoteActor ? reference : addressOfActor(reference);
    const [machine, id] = this.#key;
    if (address?.machine !== machine || address.id !== id) return address ?? reference;
    return this.find(address.path) ?? address;
  }

  /** Returns the event with the references to this actor and its descendants resolved. */
  withActors(event: EventObject): EventObject {
    return withActors(event, (reference) => this.actorOf(reference)) as EventObject;
  }
}
