import { pause } from '../../../../actors/core/world.ts';
import { openKeyValueStore } from '../../../../src/applications/key-value-store/client.ts';
import { until } from '../../../../src/tools/simulation/experiment-defaults.ts';
import { type Scene, sceneOf } from './support/scene.ts';

const VALUE = 'x'.repeat(100);
const PUTS = 300;
const SETTINGS = { decisionBytesMax: 40_000, logKeptBytes: 40_000, catchUpBytesMax: 100_000 };
/** Allows about twenty round trips over the slowest links. */
const RETURN_MS_MAX = 20_000;

/** Issues puts continuously until `stop()` is called. */
function loadOn({ simulated, client }: Scene): { stop(): Promise<void> } {
  const { clock } = simulated.host;
  const store = openKeyValueStore(client);
  let isStopped = false;
  const work = async () => {
    for (let put = 0; !isStopped; put++) {
      await store.put(`key-${put % PUTS}`, VALUE);
      await pause(clock, 20);
    }
  };
  const working = work();
  return {
    async stop() {
      isStopped = true;
      await simulated.runWhile(working, 3000);
    },
  };
}

for (const protocol of ['paxos', 'raft'] as const) {
  describe(`a ${protocol} node behind slow links`, () => {
    for (const delayMs of [60, 250, 500]) {
      for (const losesFiles of [false, true]) {
        const what = losesFiles ? 'regains its vote after losing its files' : 'catches up after a restart';
        it(`${what}, under write load and with a one-way delay of ${delayMs} ms`, async () => {
          await using scene = await sceneOf({ protocol, seed: 1, nodes: 3, settings: SETTINGS });
          const { simulated, roles } = scene;
          const { cluster, host } = simulated;
          await simulated.runWhile(cluster.crash(2), 1000);
          for (let put = 0; put < PUTS; put++) await scene.put(`key-${put}`, VALUE);
          if (losesFiles) host.forget('2');
          for (const other of ['0', '1']) {
            await host.changeLink(other, '2', { delayMs });
            await host.changeLink('2', other, { delayMs });
          }
          const load = loadOn(scene);
          await simulated.runWhile(cluster.restart(2), 1000);
          const isBack = () => roles.hasVote('2') && (roles.replicas.get('2')?.state.applied ?? 0) > PUTS;
          await simulated.runWhile(until(host.clock, isBack), RETURN_MS_MAX);
          await load.stop();
          await scene.settle(5000);
        });
      }
    }
  });
}
