import { Violation } from '../../../tools/simulation/violation.ts';
import { follows, nameOf, type Write, winsOver } from '../write-history.ts';

/**
 * Checks that after convergence each key shows the winner among its puts without a successor. `writes` are all writes
 * that were not lost.
 */
export function checkLast(writes: readonly Write[], shown: ReadonlyMap<string, unknown>): void {
  const last = new Map<string, Write[]>();
  for (const write of writes) {
    const before = last.get(write.key) ?? [];
    if (before.some((other) => follows(other, write))) continue;
    last.set(write.key, [...before.filter((other) => !follows(write, other)), write]);
  }
  for (const [key, candidates] of last) {
    const puts = candidates.filter(({ isTombstone }) => !isTombstone);
    const winner = puts.find((put) => !puts.some((other) => winsOver(other, put)));
    if (winner?.value === shown.get(key)) continue;
    const details = `${key} has the value ${String(shown.get(key))}, but its latest writes are ${candidates.map(nameOf)}`;
    throw new Violation('reads follow the arbitration order', details);
  }
  for (const key of shown.keys())
    if (!last.has(key))
      throw new Violation('reads follow the arbitration order', `${key} has a value, but was never written`);
}
