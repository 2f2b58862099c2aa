import { expect } from 'chai';
import { SimulationLimitError } from '../../../../actors/hosts/simulated/index.ts';
import type { ProtocolName } from '../../../../src/cluster/protocols.ts';
import { type Scene, sceneOf } from './support/scene.ts';
import { STORE_RARE_BUGS } from './support/store-rare-bugs.ts';

/** Far more puts than the logs can hold. */
const PUTS = 300;
const VALUE = 'x'.repeat(100);

/**
 * Runs the puts in sequence. Rejects if a put stalls, as it would while waiting for the delayed store write.
 */
async function putMany(scene: Scene): Promise<void> {
  for (let put = 0; put < PUTS; put++) await scene.put('key', VALUE);
}

for (const protocol of ['paxos', 'raft'] as const satisfies readonly ProtocolName[]) {
  const { instrument, settings } = STORE_RARE_BUGS.find((bug) => bug.protocol === protocol)!;
  const sceneWith = (changes: Parameters<typeof sceneOf>[0] | object) =>
    sceneOf({ protocol, seed: 1, nodes: 3, settings: settings!, ...changes });

  describe(`a nearly full ${protocol} log`, () => {
    it('triggers an early store write, so that no put stalls', async () => {
      await using scene = await sceneWith({});
      await putMany(scene);
    });

    it('triggers an early store write while one node is down', async () => {
      await using scene = await sceneWith({});
      await scene.simulated.cluster.crash(2);
      await putMany(scene);
    });

    it('stalls puts when a planted bug disables the early store write', async () => {
      await using scene = await sceneWith({ instruments: [instrument] });
      const error = await putMany(scene).catch((reason: unknown) => reason);
      expect(error).to.be.instanceOf(SimulationLimitError);
    });

    it('lets a reconnected node catch up without waiting for the write-behind timer', async () => {
      await using scene = await sceneWith({ settings: { ...settings, decisionBytesMax: 2000 } });
      await scene.isolate(2, true);
      await putMany(scene);
      await scene.isolate(2, false);
      await scene.settle(1500);
    });
  });
}
