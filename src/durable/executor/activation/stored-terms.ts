import type { AnyStateMachine } from 'xstate';
import type { SavedInstance, SavedMachine } from '../../data/saved-machine.ts';
import { type ActorKey, machineOf } from '../../messages/addresses.ts';
import { type IndexedValues, NO_ATTRIBUTES } from '../../messages/terms.ts';
import type { AttributeFunctions } from '../module/attributes.ts';
import { machineIn } from '../module/machines-module.ts';
import { type SnapshotServices, Snapshots } from './snapshots.ts';

/**
 * Computes the terms of a stored actor after its migration. It starts nothing and runs no action, so it also serves
 * actors that have failed. Returns undefined if the snapshot does not fit the code.
 */
export function storedTermsOf(
  key: ActorKey,
  bytes: Uint8Array,
  attributes: AttributeFunctions,
  services: SnapshotServices,
): IndexedValues | undefined {
  try {
    const snapshots = new Snapshots(key, services);
    const { saved } = snapshots.reconcile(snapshots.unpack(bytes));
    const machine = machineIn(services.code, machineOf(key))!;
    const { values = NO_ATTRIBUTES, readsChildren } = attributesOfSaved(key, machine, saved, attributes);
    if (readsChildren) attributes.noteMissingChildren(key);
    return values;
  } catch (error) {
    if (attributes.has(machineOf(key))) attributes.noteUnreadable(key, error);
    return undefined;
  }
}

/** Computes attributes without an XState actor, and therefore without its children. */
export function attributesOfSaved(
  key: ActorKey,
  machine: AnyStateMachine,
  saved: SavedInstance,
  attributes: AttributeFunctions,
): { readonly values: IndexedValues | undefined; readonly readsChildren: boolean } {
  const { value, context, status, output } = saved.snapshot as SavedMachine;
  let readsChildren = false;
  const get = (): object => {
    readsChildren = true;
    return {};
  };
  const values = attributes.trackerOf(key)?.(
    Object.defineProperty(machine.resolveState({ value, context, status, output } as never), 'children', {
      get,
    }),
  );
  return { values, readsChildren };
}
