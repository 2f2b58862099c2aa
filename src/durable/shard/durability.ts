import type { Transaction } from './storage/transaction.ts';

/**
 * The rules that differ between a durable shard and an in-memory one. The journal of an in-memory shard stays empty,
 * so code that only reads it needs no rule.
 */
export interface Durability {
  /** Whether a call resolves only after it has been processed, because no commit could keep its promise. */
  readonly waitsForStep: boolean;
  /** Whether actors leave memory, and so can have overdue timers, and lose what their snapshots lack. */
  readonly evicts: boolean;
  /** Whether records can be read back from the journal, so that memory need not keep them. */
  readonly stores: boolean;
  /** Calls `run` once the journal reflects all changes so far. */
  afterStored(run: () => void): void;
}

export function durable(transaction: Transaction): Durability {
  return {
    waitsForStep: false,
    evicts: true,
    stores: true,
    afterStored: (run) => transaction.afterDurable(run),
  };
}

export const IN_MEMORY: Durability = {
  waitsForStep: true,
  evicts: false,
  stores: false,
  afterStored: (run) => run(),
};
