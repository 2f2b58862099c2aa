import { expect } from 'chai';
import { kv, openKeyValueStore } from '../../../../src/index.ts';
import { createSimulatedCluster } from '../../../../src/simulation.ts';

type Link = readonly [from: number, to: number];

const NODES = [0, 1, 2];
const LINKS: readonly Link[] = NODES.flatMap((from) =>
  NODES.filter((to) => to !== from).map((to): Link => [from, to]),
);
const PROGRESS_TIMEOUT_MS = 5000;
const LIMIT_MS = 60_000;

/** Every way to cut one or two directed links between three nodes. */
const CUTS: readonly (readonly Link[])[] = LINKS.flatMap((one, index) => [
  [one],
  ...LINKS.slice(index + 1).map((other) => [one, other]),
]);

/** Issues a client write. Resolves with whether the write succeeded. */
type Write = () => Promise<boolean>;

interface Protocol {
  readonly name: string;
  /**
   * Returns whether a node could lead if it has two-way links to the nodes in `reached`, which includes
   * itself.
   */
  readonly mayLead: (reached: readonly number[]) => boolean;
  /** Starts a cluster with node 0 as the leader. */
  readonly start: () => Promise<{ readonly world: World; readonly write: Write }>;
}
type World = ReturnType<typeof createSimulatedCluster>['world'];

const PROTOCOLS: readonly Protocol[] = [
  {
    name: 'Multi-Paxos',
    mayLead: (reached) => reached.length > NODES.length / 2,
    start: async () => {
      const { cluster, world } = createSimulatedCluster({
        protocol: 'paxos',
        nodes: 3,
        application: kv,
        seed: 1,
      });
      await world.runWhile(cluster.start(), LIMIT_MS);
      const store = openKeyValueStore(await world.runWhile(cluster.client(), LIMIT_MS));
      return { world, write: () => store.put('key', 'value').then(() => true) };
    },
  },
  {
    name: 'Paxos Commit',
    mayLead: (reached) => [1, 2].every((follower) => reached.includes(follower)),
    start: async () => {
      const { cluster, world } = createSimulatedCluster({
        protocol: '2pc',
        coordinator: 'replicated',
        nodes: 3,
        seed: 1,
      });
      await world.runWhile(cluster.start(), LIMIT_MS);
      const client = await world.runWhile(cluster.client(), LIMIT_MS);
      return { world, write: async () => (await client.put('key', 'value')) === 'committed' };
    },
  },
];

for (const { name, mayLead, start } of PROTOCOLS) {
  describe(`${name} with links that are permanently cut in one or both directions`, () => {
    it('completes a write whenever some node has the links that a leader needs', async () => {
      for (const cut of CUTS) {
        const isConnected = (from: number, to: number) => !cut.some(([a, b]) => a === from && b === to);
        const reachedBy = (node: number) =>
          NODES.filter((other) => other === node || (isConnected(node, other) && isConnected(other, node)));
        if (!NODES.some((node) => mayLead(reachedBy(node)))) continue;
        const { world, write } = await start();
        await world.runWhile(write(), LIMIT_MS);
        for (const [from, to] of cut) world.linkOneWay(String(from), String(to), false);
        const untilMs = world.clock.now() + PROGRESS_TIMEOUT_MS;
        let isDone = false;
        while (!isDone && world.clock.now() < untilMs)
          isDone = await world.runWhile(
            write().catch(() => false),
            LIMIT_MS,
          );
        await world[Symbol.asyncDispose]();
        expect(isDone, `without ${cut.map((link) => link.join(' → ')).join(', ')}`).to.equal(true);
      }
    });
  });
}
