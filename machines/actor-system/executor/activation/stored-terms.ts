import type { AnyStateMachine } from 'xstate';
import type { SavedMachine } from '../../data/saved-machine.ts';
import { type ActorKey, machineOf } from '../../messages/addresses.ts';
import { type IndexedValues, NO_ATTRIBUTES } from '../../messages/terms.ts';
import type { AttributeFunctions } from '../module/attributes.ts';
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
    const { value, context, status, output } = snapshots.reconcile(snapshots.unpack(bytes)).saved
      .snapshot as SavedMachine;
    const machine: AnyStateMachine = services.code.machines.get(machineOf(key))!;
    return (
      attributes.trackerOf(key)?.(machine.resolveState({ value, context, status, output } as never)) ??
      NO_ATTRIBUTES
    );
  } catch (error) {
    if (attributes.has(machineOf(key))) attributes.noteUnreadable(key, error);
    return undefined;
  }
}
