import {
  counterOf,
  covers,
  type VectorClock,
  withCounter,
} from '../../../../machines/eventual/versions/vector-clock.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { ServerDiskListener } from '../server-disks.ts';
import { clockOf, follows, nameOf, type Write, type WriteHistory } from '../write-history.ts';

const NAME = 'causal order is transitive';

/**
 * Checks that a write that is ordered after another, or supersedes it, covers the corresponding clock of that write.
 * Otherwise the surviving versions would depend on the order in which writes arrive. Also checks that every write that a
 * clock refers to was persisted.
 */
export class CausalOrderIsTransitive implements ServerDiskListener {
  readonly #history: WriteHistory;

  constructor(history: WriteHistory) {
    this.#history = history;
  }

  logged(node: string, writes: readonly Write[]): void {
    const [first] = writes;
    if (first === undefined) return;
    let before = this.#history.find(first.origin, first.counter - 1);
    for (const [index, write] of writes.entries()) {
      if (before !== undefined) check(node, write, write.order, before, before.order);
      this.#checkOrder(node, write);
      const earlier = [
        ...this.#history.ofKey(write.key),
        ...writes.slice(0, index).filter(({ key }) => key === write.key),
      ];
      const superseded = withCounter(write.superseded, write.origin, write.counter);
      for (const known of earlier)
        if (follows(write, known)) check(node, write, superseded, known, known.superseded);
      check(node, write, write.order, write, write.superseded);
      before = write;
    }
  }

  #checkOrder(node: string, write: Write): void {
    const clock = write.order;
    for (let at = 0; at < clock.length; at += 2) {
      const known = this.#history.find(clock[at]!, clock[at + 1]!);
      if (known === undefined)
        throw new Violation(
          NAME,
          `${node}: ${nameOf(write)} follows ${clock[at]}:${clock[at + 1]}, which was never persisted`,
        );
      check(node, write, clockOf(write), known, known.order);
    }
  }
}

function check(node: string, write: Write, clock: VectorClock, known: Write, knownClock: VectorClock): void {
  if (covers(clock, knownClock)) return;
  const missing = knownClock.findIndex(
    (origin, at) => at % 2 === 0 && counterOf(clock, origin) < knownClock[at + 1]!,
  );
  const details = `${knownClock[missing]}:${knownClock[missing + 1]}, a predecessor of ${nameOf(known)}`;
  throw new Violation(NAME, `${node}: ${nameOf(write)} does not follow ${details}`);
}
