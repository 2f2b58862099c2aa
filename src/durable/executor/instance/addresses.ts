import type { AnyActorRef, EventObject } from 'xstate';
import { parentOf } from '../../../../actors/xstate/actors.ts';
import type { ChildAlias } from '../../data/saved-machine.ts';
import { addressOfActor, withActors } from '../../logic/references.ts';
import { type Outgoing, RemoteActor, referenceTo } from '../../logic/remote-actor.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { idOf, machineOf } from '../../messages/addresses.ts';
import { childrenOf, descendantsOf, hasEnded, listedIn, markChanged } from './children.ts';

/** Maps an actor and its descendants to addresses that are stable across restarts. */
export class Addresses {
  readonly #key: ActorKey;
  readonly #outgoing: Outgoing;
  /** Undefined until a child has a name other than its id. */
  #aliases: WeakMap<AnyActorRef, ChildAlias> | undefined;
  /** The names that any descendant has, or has had since {@link forgetNames}. */
  #names: Set<string> | undefined;
  /** The alias for the next child that is created. */
  #nextAlias: ChildAlias | undefined;
  /** The root actor. Undefined until it has been created. */
  root: AnyActorRef | undefined;

  constructor(key: ActorKey, outgoing: Outgoing) {
    this.#key = key;
    this.#outgoing = outgoing;
  }

  /** Returns the name of a child in addresses. */
  nameOf(child: AnyActorRef): string {
    return this.aliasOf(child)?.name ?? child.id;
  }

  aliasOf(child: AnyActorRef): ChildAlias | undefined {
    return this.#aliases?.get(child);
  }

  setAlias(child: AnyActorRef, alias: ChildAlias): void {
    this.#aliases ??= new WeakMap();
    this.#aliases.set(child, alias);
    this.#names?.add(this.nameOf(child));
    markChanged(child);
  }

  aliasNextChild(alias: ChildAlias): void {
    this.#nextAlias = alias;
  }

  /**
   * Gives a new child a name that no sibling has. A sibling that has ended gives up its name. A running one keeps it,
   * because other actors may have its address.
   */
  name(child: AnyActorRef, numberOf: (child: AnyActorRef) => number): void {
    this.#names ??= new Set(
      Array.from(descendantsOf(this.root!), (other) => (other === child ? '' : this.nameOf(other))),
    );
    const name = this.#nextAlias?.name ?? child.id;
    const isUnused = !this.#names.has(name);
    this.#names.add(name);
    if (this.#nextAlias !== undefined) this.setAlias(child, this.#nextAlias);
    this.#nextAlias = undefined;
    if (isUnused) return;
    for (const sibling of childrenOf(parentOf(child)!)) {
      if (sibling === child || this.nameOf(sibling) !== name) continue;
      const renamed = hasEnded(sibling) ? sibling : child;
      this.setAlias(renamed, { ...this.aliasOf(renamed), name: `${name}#${numberOf(renamed)}` });
    }
  }

  /** Notes that some descendants are gone. */
  forgetNames(): void {
    this.#names = undefined;
  }

  childNamed(actor: AnyActorRef, name: string): AnyActorRef | undefined {
    const listed = listedIn(actor.getSnapshot());
    const child = Object.hasOwn(listed, name) ? listed[name] : undefined;
    if (child !== undefined && this.nameOf(child) === name) return child;
    for (const other of childrenOf(actor)) if (this.nameOf(other) === name) return other;
    return undefined;
  }

  /** Returns the child names that lead from the root to an actor. */
  pathOf(actor: AnyActorRef): string[] {
    const path: string[] = [];
    for (let current = actor; parentOf(current) !== undefined; current = parentOf(current)!)
      path.unshift(this.nameOf(current));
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

  /**
   * Resolves a reference to the root actor or one of its descendants to the local XState actor. Returns any
   * other reference as an address.
   */
  actorOf(reference: AnyActorRef | RemoteActor): AnyActorRef | RemoteActor {
    const address = reference instanceof RemoteActor ? reference : addressOfActor(reference);
    if (address === undefined) return reference;
    return (this.isOwn(address) ? this.find(address.path) : undefined) ?? address;
  }

  /** Returns whether an address belongs to the root actor or one of its descendants. */
  isOwn({ machine, id }: RemoteActor): boolean {
    return machine === machineOf(this.#key) && id === idOf(this.#key);
  }

  /** Resolves the references in an event that point to the root actor or its descendants. */
  withActors(event: EventObject): EventObject {
    return withActors(event, (reference) => this.actorOf(reference)) as EventObject;
  }
}
