import { expect } from 'chai';
import { kv, openKeyValueStore } from 'synod';
import { createSimulatedCluster, type SimulatedHost } from 'synod/simulation';
import { driverOf } from '../../drive.ts';
import { useSeed } from '../../seeds.ts';

const NODES = [0, 1, 2];
const KEYS = Array.from({ length: 60 }, (_, index) => `key-${index}`);
const VALUE = 'x'.repeat(100);

/** With a short log, a node cannot be rebuilt from entries, and needs a snapshot. */
const SHORT_LOGS = { paxos: { decisionBytesMax: 1000 }, raft: { logBytesMax: 1000 } };
const DAMAGES: Readonly<Record<string, (world: SimulatedHost, node: string) => void>> = {
  'a corrupt journal': (world, node) => expect(world.rot(node, 'journal', 0)).to.equal(true),
  'a corrupt store': (world, node) => expect(world.rot(node, 'store', 0)).to.equal(true),
  'no files': (world, node) => world.forget(node),
};

for (const protocol of ['paxos', 'raft'] as const)
  for (const [log, limits] of [
    ['whole', {}],
    ['compacted', SHORT_LOGS[protocol]],
  ] as const)
    describe(`a simulated ${protocol} cluster with a ${log} log`, () => {
      for (const [what, damage] of Object.entries(DAMAGES))
        for (const stopsAll of [false, true])
          it(`repairs each node that has ${what} after a crash of ${stopsAll ? 'all nodes' : 'that node'}`, async () => {
            const warnings: Error[] = [];
            const { cluster, world } = createSimulatedCluster({
              protocol,
              nodes: NODES.length,
              application: kv,
              seed: useSeed(),
              settings: { writeBehindMs: 0, ...limits },
              onWarning: (warning) => warnings.push(warning),
            });
            await using _ = world;
            const drive = driverOf(world);
            await drive(cluster.start());
            const store = openKeyValueStore(await drive(cluster.client()));
            for (const key of KEYS) await drive(store.put(key, VALUE));

            for (const node of NODES) {
              await drive(store.put('last', String(node)));
              await drive(cluster.settled());
              const stopped = stopsAll ? NODES : [node];
              await drive(Promise.all(stopped.map((each) => cluster.crash(each))));
              damage(world, String(node));
              await drive(Promise.all(stopped.map((each) => cluster.restart(each))));
              expect(await drive(store.get('last'))).to.equal(String(node));
              await drive(cluster.settled());
              const own = KEYS.map((key) => store.get(key, { consistency: 'stale', node }));
              expect(await drive(Promise.all(own))).to.deep.equal(KEYS.map(() => VALUE));
              expect(warnings.splice(0), `the warnings about node ${node}`).not.to.be.empty;
              // A running node counts as one without data until its next start.
              await drive(cluster.crash(node).then(() => cluster.restart(node)));
            }
          });
    });
