/* Needed by the data of format 4. */
import type { RemoteActor } from '../../logic/remote-actor.ts';
import type { Watcher } from '../../messages/addresses.ts';
import { type ActorRecord, newRecord } from '../actor-record.ts';
import { DataCodec } from '../codec/data-codec.ts';
import { isEmpty, type SavedMachine } from '../saved-machine.ts';
import { SnapshotLog } from '../snapshot-log.ts';
import { fromStored, savedMachineOf } from '../stored-snapshot.ts';
import { FORMAT_4_INCARNATION } from './format-4-names.ts';

/** Higher than any child number that an actor can have assigned before it failed. */
const UNUSED_CHILD_NUMBER = 1_000_000_000;

/**
 * Converts a format 4 record, which is the snapshot itself with additional fields for the due time and the
 * watchers.
 */
export function fromFormat4(bytes: Uint8Array): ActorRecord {
  const codec = new DataCodec();
  const record = { ...newRecord(FORMAT_4_INCARNATION), snapshot: new SnapshotLog(bytes) };
  try {
    const stored = fromStored(codec.unpack(bytes));
    const { dueMs, watchedBy = [] } = stored as { dueMs?: number; watchedBy?: readonly RemoteActor[] };
    const { status, error, value } = stored.snapshot as SavedMachine;
    const watchers = watchedBy.map(({ machine, id, path }): Watcher => ({ machine, id, path }));
    if (status !== 'error') return { ...record, dueMs, watchers };
    return {
      ...record,
      snapshot: value === undefined ? undefined : record.snapshot,
      error: codec.pack(error),
    };
  } catch {
    // The executor will hit the same error and report the actor as unreadable.
    return record;
  }
}

/**
 * Prepares the record of a failed actor for a retry, if it is in format 4. That format kept the last good state and
 * context, but dropped the timers and the child numbers, which are part of idempotency keys.
 * @returns False if the actor cannot be resumed safely. The record is then unchanged.
 */
export function recoverFormat4Failure(record: ActorRecord): boolean {
  const saved =
    record.incarnation === FORMAT_4_INCARNATION ? savedMachineOf(record.snapshot?.bytes) : undefined;
  if (saved?.status !== 'error') return true;
  // A child would run again under another idempotency key, or its outcome would never arrive.
  if (!isEmpty(saved.children) || mayBeUninitialized(saved)) return false;
  record.lastChild = Math.max(record.lastChild, UNUSED_CHILD_NUMBER);
  return true;
}

/** If the function that creates the context throws, XState reports the initial state with an empty context. */
function mayBeUninitialized({ context }: SavedMachine): boolean {
  return Object.prototype.toString.call(context) === '[object Object]' && isEmpty(context);
}
