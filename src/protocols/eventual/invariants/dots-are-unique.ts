import { Violation } from '../../../tools/simulation/violation.ts';
import type { ServerDiskListener } from '../server-disks.ts';
import { follows, nameOf, type Write, type WriteHistory } from '../write-history.ts';

const NAME = 'dots are unique';

/**
 * Checks that each dot (origin and counter) identifies one write on all servers. A server must number its
 * writes without gaps or repeats, even across restarts. A server that has lost its journal starts counting
 * again under a new origin. A put may arrive as a tombstone, but only together with a write that supersedes it.
 */
export class DotsAreUnique implements ServerDiskListener {
  readonly #history: WriteHistory;

  constructor(history: WriteHistory) {
    this.#history = history;
  }

  logged(node: string, writes: readonly Write[]): void {
    for (const [index, write] of writes.entries()) {
      const before = this.#history.upTo(write.origin) + index;
      if (write.counter !== before + 1)
        throw new Violation(NAME, `${node} wrote ${nameOf(write)}, but the previous counter was ${before}`);
    }
  }

  took(node: string, writes: readonly Write[]): void {
    for (const write of writes) {
      const known = this.#history.find(write.origin, write.counter);
      if (known === undefined || serialize(known) === serialize(write)) continue;
      const isCleared = serialize({ ...known, value: undefined }) === serialize(write);
      if (isCleared && writes.some((other) => other.key === write.key && follows(other, write))) continue;
      throw new Violation(NAME, `${node} has ${nameOf(write)}, but its origin wrote ${nameOf(known)}`);
    }
  }
}

function serialize({ key, value, order, superseded }: Write): string {
  return JSON.stringify([key, value, order, superseded]);
}
