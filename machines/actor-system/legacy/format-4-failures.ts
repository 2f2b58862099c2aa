import type { ActorRecord } from '../data/records.ts';
import { isEmpty, type SavedMachine } from '../data/saved-machine.ts';
import { savedMachineOf } from '../data/stored-snapshot.ts';

/** Higher than any child number that an actor can have assigned before it failed. */
const UNUSED_CHILD_NUMBER = 1_000_000_000;

/**
 * Prepares the record of a failed actor for a retry, if it is in format 4. That format kept the last good state and
 * context, but dropped the timers and the child numbers, which are part of idempotency keys.
 * @returns False if the actor cannot be resumed safely. The record is then unchanged.
 */
export function recoverFormat4Failure(record: ActorRecord): boolean {
  const saved = record.incarnation === '' ? savedMachineOf(record.snapshot) : undefined;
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
