import type { StoredEntry } from '../../data/stored-entry.ts';
import { type KeyAddress, keyAddressAt } from '../../messages/addresses.ts';
import { eventKeyPathOf, type Operation } from '../../messages/operations.ts';

/** The idempotency keys whose events are in a mailbox, even if those entries are only on disk. */
export class QueuedKeys {
  /** Called when the event of a key has left its mailbox. */
  onDelete: (operation: Operation, acceptedMs: number) => void = () => {};
  /** The sequence number of each key's entry, by the hash of the key. */
  readonly #sequences = new Map<string, number>();

  has(hash: string): boolean {
    return this.#sequences.has(hash);
  }

  add(entry: StoredEntry, sequence: number): void {
    const address = addressOf(entry);
    if (address !== undefined) this.#sequences.set(address.hash, sequence);
  }

  delete(entry: StoredEntry, sequence: number): void {
    const address = addressOf(entry);
    if (address === undefined || this.#sequences.get(address.hash) !== sequence) return;
    this.#sequences.delete(address.hash);
    this.onDelete(entry.operation, address.acceptedMs);
  }
}

function addressOf({ operation }: StoredEntry): KeyAddress | undefined {
  const path = eventKeyPathOf(operation);
  return path && keyAddressAt(path);
}
