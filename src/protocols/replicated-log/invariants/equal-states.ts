import { encodeKey } from '../../../../actors/encoding/key-bytes.ts';
import { checksumOf } from '../../../../actors/hosts/simulated/seed.ts';
import type { MemoryDisk } from '../../../../actors/storage/memory-journal.ts';
import { DATA, SESSION, type StateHeader } from '../../../../machines/replication/state-records.ts';
import { difference, Violation } from '../../../tools/simulation/violation.ts';
import type { StateDiskListener } from '../state-disks.ts';

/**
 * All disks hold identical bytes for the state at a given slot, and the state on a disk never reverts to an
 * earlier slot.
 */
export class EqualStates implements StateDiskListener {
  readonly #states = new Map<number, { readonly node: string; readonly state: string }>();
  readonly #applied = new Map<string, number>();

  applied(node: string, header: StateHeader, disk: MemoryDisk): void {
    const { generation, applied, ...rest } = header;
    if (applied < (this.#applied.get(node) ?? 0)) {
      throw new Violation(
        'equal states',
        `${node} went back from slot ${this.#applied.get(node)} to ${applied}`,
      );
    }
    this.#applied.set(node, applied);
    const state = JSON.stringify({ ...rest, records: recordsOf(disk, generation) });
    const known = this.#states.get(applied);
    if (known === undefined) this.#states.set(applied, { node, state });
    else if (known.state !== state) {
      throw new Violation(
        'equal states',
        `${known.node} and ${node} differ at slot ${applied}:\n${difference(known.state, state)}`,
      );
    }
  }

  discarded(node: string): void {
    this.#applied.delete(node);
  }
}

/** Every write of a header compares all records, of which few have changed. */
const checksums = new WeakMap<object, number>();

/** Returns the checksums of the sessions and the data in one generation, by key. */
export function recordsOf({ records }: MemoryDisk, generation: number): Record<string, number> {
  const found: Record<string, number> = {};
  for (const table of [SESSION, DATA]) {
    const prefix = encodeKey([table, generation]);
    for (const record of records.from(prefix)) {
      if (!record.encoded.startsWith(prefix)) break;
      if (!checksums.has(record)) checksums.set(record, checksumOf(record.value));
      found[[table, ...record.key.slice(2)].join('/')] = checksums.get(record)!;
    }
  }
  return found;
}
