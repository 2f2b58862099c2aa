import type { Entry, Position } from '../../../../machines/raft/log.ts';
import type { StateHeader } from '../../../../machines/replication/state-records.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { nodeOfDisk } from '../../../tools/simulation/watch/disk-watch.ts';
import type { StateDiskListener } from '../../replicated-log/state-disks.ts';
import { type LogHistory, nameOf } from '../log-history.ts';
import type { ServerDiskListener } from '../server-disks.ts';

const NAME = 'committed entries are retained';

/**
 * Only compaction removes a committed entry from a disk, and only if the state on that disk includes the
 * entry.
 */
export class CommittedEntriesAreRetained implements ServerDiskListener, StateDiskListener {
  readonly #history: LogHistory;
  readonly #applied = new Map<string, number>();
  readonly #entries = new Map<string, Map<number, number>>();
  /** The entries removed by the current transaction, which may still write a log base that covers them. */
  readonly #removed = new Map<string, Position[]>();

  constructor(history: LogHistory) {
    this.#history = history;
  }

  stored(node: string, index: number, { term }: Entry): void {
    this.#check(node);
    this.#entriesOf(node).set(index, term);
  }

  voted(node: string): void {
    this.#check(node);
  }

  removed(node: string, index: number): void {
    const term = this.#entriesOf(node).get(index);
    if (term === undefined) return;
    this.#entriesOf(node).delete(index);
    this.#removed.set(node, [...(this.#removed.get(node) ?? []), { index, term }]);
  }

  applied(node: string, header: StateHeader): void {
    this.#applied.set(nodeOfDisk(node), header.applied);
  }

  based(node: string, base: Position): void {
    const applied = this.#applied.get(nodeOfDisk(node)) ?? 0;
    if (base.index > applied)
      throw new Violation(
        NAME,
        `${node} compacted its log up to ${nameOf(base)}, but its state on disk is at index ${applied}`,
      );
    const removed = this.#removed.get(node) ?? [];
    this.#removed.set(
      node,
      removed.filter(({ index }) => index > base.index),
    );
    for (const index of this.#entriesOf(node).keys())
      if (index <= base.index) this.#entriesOf(node).delete(index);
  }

  #entriesOf(node: string): Map<number, number> {
    const entries = this.#entries.get(node) ?? new Map<number, number>();
    this.#entries.set(node, entries);
    return entries;
  }

  #check(node: string): void {
    for (const position of this.#removed.get(node) ?? []) {
      if (this.#history.committed(position.index)?.term === position.term)
        throw new Violation(NAME, `${node} removed ${nameOf(position)}, which is committed`);
    }
    this.#removed.delete(node);
  }
}
