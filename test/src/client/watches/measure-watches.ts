/*
 * Measures what 10,000 idle watches cost the writes to other keys, in alternating rounds on one cluster.
 *
 *   npm run pretest && node dist/test/src/client/watches/measure-watches.js [raft|paxos]
 */
import { createCluster, kv, openKeyValueStore } from 'synod';

const WATCHES = 10_000;
const ROUNDS = 15;
const ROUND_MS = 1000;
const IN_FLIGHT = 1024;
const KEYS = Array.from({ length: 100_000 }, (_, index) => `user/${index}/name`);
const VALUE = 'x'.repeat(100);

const protocol = process.argv[2] === 'paxos' ? 'paxos' : 'raft';
await using cluster = await createCluster({ protocol, nodes: 3, application: kv });
const store = openKeyValueStore(await cluster.client());

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

/** Returns how often per second the workers have completed their work. */
async function rateOf(workers: number, work: (count: number) => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  let count = 0;
  const repeat = async (): Promise<void> => {
    while (performance.now() - startMs < ROUND_MS) await work(count++);
  };
  await Promise.all(Array.from({ length: workers }, repeat));
  return (1000 * count) / (performance.now() - startMs);
}

const writeRate = (): Promise<number> =>
  rateOf(IN_FLIGHT, (count) => store.put(KEYS[count % KEYS.length]!, VALUE));

/** Discards a first round, in which the garbage of the last change is collected. */
async function settledRate(): Promise<number> {
  await writeRate();
  return ((await writeRate()) + (await writeRate())) / 2;
}

let before = await settledRate();
const ratios: number[] = [];
const setupsMs: number[] = [];
for (let round = 0; round < ROUNDS; round++) {
  await using client = await cluster.client();
  const startMs = performance.now();
  // The prefixes share most of their characters with the written keys.
  const watches = Array.from({ length: WATCHES }, (_, index) =>
    openKeyValueStore(client).watch(`user/${index}/mail`),
  );
  await Promise.all(watches.map((watch) => watch.next()));
  setupsMs.push(performance.now() - startMs);
  const watched = await settledRate();
  await Promise.all(watches.map((watch) => watch.return()));
  const after = await settledRate();
  ratios.push((2 * watched) / (before + after));
  before = after;
}
console.log(
  `write rate with ${WATCHES} idle watches: ${median(ratios).toFixed(2)} of that without (${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)})`,
);
console.log(`opening them: ${median(setupsMs).toFixed(0)} ms`);
