import { isDeepStrictEqual } from 'node:util';
import { expect } from 'chai';
import { pause, seededRandom } from '../../../../actors/core/world.ts';
import { FeedMerge } from '../../../../src/client/watches/feed-merge.ts';
import type { WatchEvent } from '../../../../src/client/watches/watch-events.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../../../src/cluster/protocols.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import { batches, FAULTY_NETWORK, Service, type Writes } from './instances.ts';

const KEYS = ['a', 'a/1', 'a/2', 'a/ü', 'ab', 'b/1', 'c'];
const RANGES = [
  ['', false],
  ['a', true],
  ['a', false],
  ['a/', false],
  ['b/', false],
] as const;
const SHORT_LOG = { raft: { logKeptBytes: 0 }, paxos: { decisionBytesMax: 1 } };

interface Watched {
  readonly contains: (key: string) => boolean;
  readonly events: WatchEvent[];
}

interface Reached {
  changes: number;
  skips: number;
}

/** Returns the first way in which a watcher's events differ from the operations, which are listed in order from position 1. */
function problemOf({ contains, events }: Watched, operations: readonly Writes[]): string | undefined {
  const changes = operations.flatMap((writes, index) =>
    writes
      .filter(([key]) => contains(key))
      .map(([key, value]) => ({
        key,
        position: index + 1,
        ...(value === undefined ? { type: 'delete' } : { type: 'put', value }),
      })),
  );
  let next = 0;
  for (const [index, event] of events.entries()) {
    let expected: unknown = changes[next];
    if (event.type === 'snapshot') {
      const earlier = changes.filter(({ position }) => position <= event.position);
      if (earlier.length < next) return `event ${index} goes back`;
      const latest = new Map(
        earlier.map((change) => [change.key, 'value' in change ? change.value : undefined]),
      );
      const entries = new Map([...latest].filter(([, value]) => value !== undefined));
      expected = { type: 'snapshot', entries, position: event.position, hasSkipped: index > 0 };
      next = earlier.length;
    } else next += 1;
    if (!isDeepStrictEqual(event, expected))
      return `event ${index} is ${JSON.stringify(event)}, not ${JSON.stringify(expected)}`;
  }
  return events[0]?.type === 'snapshot' && next === changes.length
    ? undefined
    : 'the last changes are missing';
}

async function problemsOf(protocol: ProtocolName, seed: number, reached: Reached): Promise<string[]> {
  const random = seededRandom(seed);
  const settings = seed % 2 === 0 ? SHORT_LOG[protocol] : {};
  const nodes = [3, 3, 1, 5][seed % 4]!;
  await using service = await Service.start(protocol, { seed, nodes, network: FAULTY_NETWORK, settings });
  const writer = await service.drive(service.cluster.client({ timeoutMs: Number.POSITIVE_INFINITY }));
  const instances = [service.add(), service.add()];
  const operations: Writes[] = [];
  let isWriting = true;
  const writing = (async () => {
    while (isWriting) {
      const keys = KEYS.filter(() => random.next() < 0.25);
      operations.push(
        keys.map((key) => [key, random.next() < 0.3 ? undefined : { count: operations.length }]),
      );
      await writer.execute(batches, operations.at(-1)!);
      await pause(service.world.clock, random.integer(0, 100));
    }
  })();
  const watchers: Watched[] = [];
  for (let step = 0; step < 10; step++) {
    const [prefix, exact] = RANGES[random.integer(0, RANGES.length - 1)]!;
    const events: WatchEvent[] = [];
    watchers.push({ contains: (key) => (exact ? key === prefix : key.startsWith(prefix)), events });
    const follow = async (): Promise<void> => {
      for await (const event of instances[step % 2]!.client.watch(batches, prefix, { exact }))
        events.push(event);
    };
    void follow();
    await service.disturb(random, 2000, 2000);
  }
  isWriting = false;
  await service.drive(writing);
  await service.wait(8000);
  for (const event of watchers.flatMap(({ events }) => events))
    if (event.type !== 'snapshot') reached.changes += 1;
    else if (event.hasSkipped) reached.skips += 1;
  return watchers.flatMap((watched) => problemOf(watched, operations) ?? []);
}

for (const protocol of PROTOCOL_NAMES)
  describe(`the watches of a ${protocol} cluster under faults`, () => {
    it('yield exactly the committed changes, or a snapshot in place of some', async () => {
      const reached = { changes: 0, skips: 0 };
      for (const seed of seeds(6, 300)) expect(await problemsOf(protocol, seed, reached)).to.deep.equal([]);
      if (hasTypicalSeeds) expect(Math.min(reached.changes, reached.skips)).to.be.above(0);
    });

    it('miss changes when they ignore the position at which a feed has begun', async () => {
      const { addFeed } = FeedMerge.prototype;
      FeedMerge.prototype.addFeed = function (feed) {
        addFeed.call(this, feed, 0);
      };
      try {
        let problems: string[] = [];
        for (let seed = 1; seed <= 20 && problems.length === 0; seed++)
          problems = await problemsOf(protocol, seed, { changes: 0, skips: 0 });
        expect(problems).to.not.have.length(0);
      } finally {
        FeedMerge.prototype.addFeed = addFeed;
      }
    });
  });
