import { formatId, type TransactionId } from '../../../../machines/shared/transaction-id.ts';
import type { JournalRecord } from '../../../../machines/two-phase-commit/journal.ts';
import { keysOfAll } from '../../../../machines/two-phase-commit/locks.ts';
import { unpackGroup } from '../../../../machines/two-phase-commit/transaction-bytes.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { nodeOfDisk } from '../../../tools/simulation/watch/disk-watch.ts';
import type { GroupDiskListener } from '../group-disks.ts';

const NAME = 'ready keys are locked';

type Keys = ReturnType<typeof keysOfAll>;

/**
 * The keys of a group stay locked from a follower's yes vote until the follower learns the decision. During
 * that time, the follower does not vote yes on a conflicting group and does not serve reads of keys that the
 * group writes.
 */
export class ReadyKeysAreLocked implements GroupDiskListener {
  /** The groups with a yes vote but no decision on disk, by node. */
  readonly #ready = new Map<string, Map<TransactionId, Keys>>();
  /** The groups whose decision each node knows, even if the decision is not on its disk yet. */
  readonly #known = new Map<string, Set<TransactionId>>();

  recorded(disk: string, { group, kind, transactions }: JournalRecord): void {
    if (kind === 'READY') this.#voted(nodeOfDisk(disk), group, keysOfAll(unpackGroup(transactions)));
    else this.#ready.get(nodeOfDisk(disk))?.delete(group);
  }

  removed(disk: string, { group, kind }: JournalRecord): void {
    if (kind === 'READY') this.#ready.get(nodeOfDisk(disk))?.delete(group);
  }

  lost(disk: string): void {
    this.#ready.delete(nodeOfDisk(disk));
  }

  learned(node: string, group: TransactionId): void {
    const known = this.#known.get(node) ?? new Set();
    this.#known.set(node, known.add(group));
  }

  crashed(node: string): void {
    this.#known.delete(node);
  }

  /** Called when a follower serves a read of these keys. */
  shown(node: string, keys: Iterable<string>): void {
    for (const key of keys) {
      for (const [group, { exclusive }] of this.#ready.get(node) ?? []) {
        if (exclusive.has(key) && this.#known.get(node)?.has(group) !== true)
          throw new Violation(
            NAME,
            `${node} served a read of "${key}" while prepared to write it in ${formatId(group)}`,
          );
      }
    }
  }

  #voted(node: string, group: TransactionId, keys: Keys): void {
    const ready = this.#ready.get(node) ?? new Map<TransactionId, Keys>();
    this.#ready.set(node, ready);
    for (const [other, { shared, exclusive }] of ready) {
      if (other === group) continue;
      const key = [...keys.exclusive].find((each) => shared.has(each) || exclusive.has(each));
      const read = key ?? [...keys.shared].find((each) => exclusive.has(each));
      if (read !== undefined)
        throw new Violation(
          NAME,
          `${node} prepared both ${formatId(other)} and ${formatId(group)}, which conflict on "${read}"`,
        );
    }
    ready.set(group, keys);
  }
}
