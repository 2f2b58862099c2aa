/**
 * A transaction id. It combines the incarnation of the coordinator that admitted the transaction with a
 * sequence number. Ids increase, and for each key their order is the commit order. 0 means no transaction.
 */
export type TransactionId = number;

/** Maximum number of ids per incarnation. */
export const NUMBERS_PER_INCARNATION = 2 ** 32;

/** The version of a key that has no value. */
export const NO_VERSION = 0;

/** Returns the id of the `number`-th transaction of an incarnation. Both arguments count from 1. */
export function transactionId(incarnation: number, number: number): TransactionId {
  return incarnation * NUMBERS_PER_INCARNATION + number;
}

export function incarnationOf(id: TransactionId): number {
  return Math.floor(id / NUMBERS_PER_INCARNATION);
}

/** Formats an id for display, as `incarnation.number`. */
export function formatId(id: TransactionId): string {
  return `${incarnationOf(id)}.${id % NUMBERS_PER_INCARNATION}`;
}
