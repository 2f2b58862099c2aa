import { expect } from 'chai';
import { seededRandom } from '../../../../actors/core/world.ts';
import { type History, HistoryRecorder } from '../../../../src/tools/checks/history.ts';
import { checkSerializability } from '../../../../src/tools/checks/serializability/serializability.ts';
import type { Value } from '../../../../src/tools/checks/values.ts';

type Level = 'read committed' | 'parallel snapshot isolation' | 'snapshot isolation';
type Write = readonly [key: string, value: number];

/**
 * Runs random transactions that each see some of the committed ones. Under the snapshot levels, a transaction
 * aborts if it has not seen an earlier writer of one of its keys.
 */
function historyOf(level: Level, isList: boolean, seed: number): History {
  const random = seededRandom(seed);
  const recorder = new HistoryRecorder();
  const committed: { readonly writes: readonly Write[]; readonly seen: ReadonlySet<number> }[] = [];
  let values = 0;
  for (let process = 0; process < 6; process++) {
    const prefix = random.integer(0, committed.length);
    const direct = [...committed.keys()].filter((index) =>
      level === 'snapshot isolation' ? index < prefix : random.next() < 0.4,
    );
    const seen = new Set(direct.flatMap((index) => [index, ...committed[index]!.seen]));
    const writes: Write[] = [];
    const steps: Value[] = [];
    for (const key of ['x', 'y']) {
      const count = random.integer(0, committed.length);
      const visible = committed.filter((_, index) =>
        level === 'read committed' ? index < count : seen.has(index),
      );
      const list = visible.flatMap((other) =>
        other.writes.filter(([name]) => name === key).map(([, value]) => value),
      );
      if (random.next() < 0.7) steps.push(['r', key, isList ? list : (list.at(-1) ?? null)]);
      if (random.next() < 0.6) continue;
      writes.push([key, ++values]);
      steps.push([isList ? 'append' : 'w', key, values]);
    }
    const conflicts = committed.some(
      (other, index) => !seen.has(index) && other.writes.some(([key]) => writes.some(([own]) => own === key)),
    );
    if (steps.length === 0 || (conflicts && level !== 'read committed')) continue;
    committed.push({ writes, seen });
    recorder.invoke({ process, f: 'txn', value: steps })('ok');
  }
  return recorder.history;
}

describe('the names of transaction anomalies', () => {
  const allowed: Record<Level, readonly string[]> = {
    'read committed': ['G-single', 'G-nonadjacent', 'G2'],
    'parallel snapshot isolation': ['G-nonadjacent', 'G2'],
    'snapshot isolation': ['G2'],
  };
  for (const level of Object.keys(allowed) as Level[]) {
    it(`are only those that ${level} allows`, () => {
      const names = new Set<string>();
      for (let seed = 1; seed <= 600; seed++)
        for (const { name } of checkSerializability(historyOf(level, seed % 2 === 0, seed * 7919)).violations)
          names.add(name);
      expect([...names]).to.include(allowed[level][0]);
      expect(allowed[level]).to.include.members([...names]);
    });
  }
});
