import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { persistedReferenceTo } from '../xstate/actors.ts';
import { type Address, roleOf } from './address.ts';
import { unsupported } from './role-support.ts';

/** The node's side of {@link RoleSelf}. */
export interface SelfOwner {
  /** Returns the snapshot after the last completed macrostep, or undefined if the actor is not running. */
  snapshotOf(self: RoleSelf): AnyMachineSnapshot | undefined;
  /** Delivers an event after the current macrostep, or in a new turn if no macrostep is running. */
  post(self: RoleSelf, event: EventObject): void;
}

/** The `self` that the functions of a role receive: the part of XState's actor reference that a node supports. */
export class RoleSelf {
  readonly id: Address;
  readonly sessionId: Address;
  readonly #system: object;
  readonly #owner: SelfOwner;

  constructor(address: Address, system: object, owner: SelfOwner) {
    this.id = address;
    this.sessionId = address;
    this.#system = system;
    this.#owner = owner;
  }

  get system(): object {
    return this.#system;
  }

  /** A getter, because XState's `send` also works when it is passed as a callback. */
  get send(): (event: EventObject) => void {
    return (event) => this.#owner.post(this, event);
  }

  getSnapshot(): AnyMachineSnapshot {
    const snapshot = this.#owner.snapshotOf(this);
    if (snapshot === undefined) throw unsupported(roleOf(this.id), this.id, 'snapshot');
    return snapshot;
  }

  toJSON(): object {
    return persistedReferenceTo(this.id);
  }

  static {
    for (const method of ['start', 'stop', 'subscribe', 'select', 'on', 'getPersistedSnapshot']) {
      Object.defineProperty(RoleSelf.prototype, method, {
        value(this: RoleSelf): never {
          throw unsupported(roleOf(this.id), this.id, 'self');
        },
      });
    }
  }
}
