import { Violation } from '../../../tools/simulation/violation.ts';
import type { ServerDiskListener } from '../server-disks.ts';
import { nameOf, type Write, type WriteHistory } from '../write-history.ts';

const NAME = 'dots are unique';

/**
 * Checks that each dot (origin and counter) identifies one write on all servers. A server must number its
 * writes without gaps or repeats, even across restarts. A server that has lost its journal starts counting
 * again under a new origin.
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

  took(node: string, write: Write): void {
    const known = this.#history.find(write.origin, write.counter);
    if (known === undefined || serialize(known) === serialize(write)) return;
    throw new Violation(NAME, `${node} has ${nameOf(write)}, but its origin wrote ${nameOf(known)}`);
  }
}

function serialize({ key, value, order, superseded }: Write): string {
  return JSON.stringify([key, value, order, superseded]);
}
