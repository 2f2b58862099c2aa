import type { ReplicaContext } from './replica-context.ts';

/*
 * Writes all over a large store can come faster than its disk takes them. At full speed they would fill the log, and then
 * nothing would be answered until a transaction of many seconds has ended. So the leader admits ever less as the log fills.
 */

/** Less is written soon on any disk. */
const BEHIND_BYTES_MIN = 16 * 1024 * 1024;
/** A round, about 40 ms, may take this part of the room that is left in the log: it halves in five seconds. */
const ROOM_PER_ROUND = 1 / 180;
const ROUND_BYTES_MIN = 4096;

/** Whether this node leads, and much waits behind the transaction that its store is writing. */
export function isThrottled({ leader, node, state }: ReplicaContext): boolean {
  const { flushing } = state;
  return leader === node && flushing.length > 1 && logBytesOf(flushing.slice(1)) > BEHIND_BYTES_MIN;
}

/** The bytes of requests that a throttled leader admits in one round. */
export function roundBytes({ state, unwrittenMax }: ReplicaContext): number {
  // The leader stops appending at twice the share that may wait for the store.
  const room = 2 * unwrittenMax.bytes - logBytesOf(state.flushing) - state.untakenBytes;
  return Math.max(ROUND_BYTES_MIN, room * ROOM_PER_ROUND);
}

function logBytesOf(transactions: readonly { readonly logBytes: number }[]): number {
  return transactions.reduce((sum, { logBytes }) => sum + logBytes, 0);
}
