import { QueueMissingError } from '../../logic/errors.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import { dryInstance } from './dry-instance.ts';
import { type SnapshotServices, Snapshots } from './snapshots.ts';

/**
 * Returns whether a load would strand a stored actor for a missing queue. Only its code knows whether it still names the
 * queue in which it was stored. Yields whenever promise jobs have to run.
 */
export function* lacksQueue(
  key: ActorKey,
  bytes: Uint8Array,
  services: SnapshotServices,
): Generator<void, boolean> {
  try {
    const snapshots = new Snapshots(key, services);
    const stored = snapshots.unpack(bytes);
    const { queues } = services.code;
    if (!stored.places?.some(({ queue }) => queue !== undefined && !queues.has(queue))) return false;
    const instance = dryInstance(
      { key, incarnation: '', saved: snapshots.reconcile(stored).saved },
      services,
    );
    while (instance.isMacrostepOpen) {
      yield;
      instance.continueMacrostep();
    }
    return instance.attempts?.obstacle !== undefined;
  } catch (error) {
    return error instanceof QueueMissingError;
  }
}
