import type { Dependency } from './dependency-graph.ts';
import { type KeyHistory, seenBy, type Transaction } from './transactions.ts';

/**
 * Finds two committed transactions that read the same version of a key, and then both write that key. Whichever
 * wrote first, they form a cycle with one anti-dependency.
 */
export function lostUpdateIn(
  keys: Iterable<KeyHistory>,
  numbers: ReadonlyMap<Transaction, number>,
): readonly Dependency[] | undefined {
  for (const { name, kind, visits } of keys) {
    const updaters = new Map<string | undefined, number>();
    for (const { transaction, steps } of visits) {
      if (transaction.operation.outcome !== 'ok' || steps[0]?.f !== 'r' || steps.every(({ f }) => f === 'r'))
        continue;
      const version = seenBy(steps[0], kind).at(-1);
      const [first, second] = [updaters.get(version), numbers.get(transaction)!];
      updaters.set(version, second);
      if (first === undefined) continue;
      const overwrote = (a: string, b: string) =>
        `${b} wrote ${name} after ${a} did; the opposite order also forms a cycle`;
      const missed = (a: string, b: string) =>
        `${a} read the same version of ${name} as ${b}, and missed the write of ${b}`;
      return [
        { from: first, to: second, kind: 'ww', realTime: false, explain: overwrote },
        { from: second, to: first, kind: 'rw', realTime: false, explain: missed },
      ];
    }
  }
  return undefined;
}
