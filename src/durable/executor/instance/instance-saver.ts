import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine, AnyStateNode } from 'xstate';
import { parentOf } from '../../../../actors/xstate/actors.ts';
import type { ChildAlias, SavedInstance, SavedMachine, SavedTimer } from '../../data/saved-machine.ts';
import type { UserData } from '../../data/user-data.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { isMachineSnapshot } from '../definitions/logic-kinds.ts';
import type { LogicLocator } from '../definitions/logic-locator.ts';
import { childrenOf, markChanged } from './children.ts';
import type { Family } from './family.ts';
import type { Restored } from './restore.ts';
import { type KnownChildren, type LastSave, saveActor } from './save-actor.ts';
import { type SavedEntries, StateEntries } from './state-entries.ts';

export interface InstanceSaverOptions {
  readonly key: ActorKey;
  readonly logic: LogicLocator;
  readonly timeMs: () => number;
  readonly data?: UserData;
  /** Returns the name under which the machines module exports a child's machine. */
  exportNameOf?(machine: AnyStateMachine): string | undefined;
}

/** A part of an actor that a restart would lose, and the name of the XState actor that it belongs to. */
export interface Unsaved {
  readonly kind: 'unnamedLogic' | 'hiddenActors' | 'listener';
  readonly name: string;
}

/** Produces the saved state of an instance, and tracks the entry times of states, which XState does not. */
export class InstanceSaver implements KnownChildren {
  readonly #options: InstanceSaverOptions;
  readonly #family: Family;
  readonly #rootEntries: StateEntries;
  /** Created on demand, because most actors have no children. */
  #childEntries: WeakMap<AnyActorRef, StateEntries> | undefined;
  /** Undefined unless the root has children. */
  #lastSave: LastSave | undefined;
  #unsaved: { readonly kind: Unsaved['kind']; readonly actor: AnyActorRef } | undefined;

  constructor(options: InstanceSaverOptions, family: Family) {
    this.#options = options;
    this.#family = family;
    this.#rootEntries = new StateEntries(options.timeMs());
  }

  /** What the last saved state lacks, if anything. A restart would lose it. */
  get unsaved(): Unsaved | undefined {
    // A promise or a callback adds its listeners again when it restarts.
    const listener = this.#family.listeners.find(({ isLost }) => isLost || this.#family.isIdle);
    const unsaved = this.#unsaved ?? (listener && { kind: 'listener' as const, actor: listener.target });
    return unsaved && { kind: unsaved.kind, name: this.#nameOf(unsaved.actor) };
  }

  restore({ actor, entry }: Restored): void {
    const snapshot = actor.getSnapshot();
    if (entry.snapshot.entered !== undefined && isMachineSnapshot(snapshot))
      this.#entriesOf(actor, snapshot.machine).restore(snapshot, entry.snapshot);
  }

  save(snapshot: AnyMachineSnapshot, timers: readonly SavedTimer[], lastTimer: number): SavedInstance {
    const { addresses, numbers } = this.#family;
    const root = addresses.root!;
    this.#unsaved = undefined;
    this.#lastSave = childrenOf(root).size === 0 ? undefined : (this.#lastSave ?? {});
    const machine = saveActor(root, this, this.#lastSave ?? {}, snapshot);
    const saved = { snapshot: machine, timers, lastChild: numbers.last, lastTimer };
    return this.#lastSave === undefined ? saved : Object.assign(saved, { children: this.#family.numbered });
  }

  noteEntry(actor: AnyActorRef, state: AnyStateNode, context: unknown): void {
    this.#entriesOf(actor, state.machine).note(state, this.#options.timeMs(), context);
  }

  entriesOf(actor: AnyActorRef, snapshot: AnyMachineSnapshot): SavedEntries {
    const entries = this.#entriesOf(actor, snapshot.machine);
    if (entries.readsContext) markChanged(actor);
    return entries.save(snapshot);
  }

  numberOf(child: AnyActorRef): number {
    return this.#family.numberOf(child);
  }

  redact(error: unknown): unknown {
    return this.#options.data?.redactThrown(error) ?? error;
  }

  aliasOf(child: AnyActorRef): ChildAlias | undefined {
    return this.#family.addresses.aliasOf(child);
  }

  unsettledState(child: AnyActorRef): SavedMachine | undefined {
    return this.#family.unsettledState(child);
  }

  get logic(): LogicLocator {
    return this.#options.logic;
  }

  noteUnsaved(kind: 'unnamedLogic' | 'hiddenActors', actor: AnyActorRef): void {
    if (this.#unsaved?.kind !== 'unnamedLogic') this.#unsaved = { kind, actor };
    // Each save must find it again.
    markChanged(actor);
  }

  #nameOf(actor: AnyActorRef): string {
    return [...this.#options.key, ...this.#family.addresses.pathOf(actor)].join('/');
  }

  #entriesOf(actor: AnyActorRef, machine: AnyStateMachine): StateEntries {
    if (parentOf(actor) === undefined) return this.#rootEntries;
    this.#childEntries ??= new WeakMap();
    const entries =
      this.#childEntries.get(actor) ??
      new StateEntries(this.#options.timeMs(), {
        version: machine.version,
        exportedAs: this.#options.exportNameOf?.(machine),
      });
    this.#childEntries.set(actor, entries);
    return entries;
  }
}
