import { expect } from 'chai';
import { kv } from 'synod';
import { createSimulatedCluster, type SimulatedCluster } from 'synod/simulation';
import { rejectionIfAny } from '../../errors.ts';

const LIMIT_MS = 60_000;
/** The distance between two crash points, in simulated events. A poll of all nodes takes more events than this. */
const STRIDE = 8;

/** Returns a cluster that has stopped in the joint configuration of replacing node 2 with node 3. */
async function interruptedCluster(): Promise<SimulatedCluster> {
  const disk = { flushMsMin: 5, flushMsMax: 5 };
  const simulated = createSimulatedCluster({ protocol: 'raft', nodes: 3, application: kv, seed: 1, disk });
  const { cluster, world } = simulated;
  await world.runWhile(cluster.start(), LIMIT_MS);
  const { leader } = await world.runWhile(cluster.status(), LIMIT_MS);
  const isJoint = async (): Promise<boolean> => {
    const { changing, learners } = (await world.runWhile(cluster.report(leader!), LIMIT_MS))!.leader.members!;
    return changing && learners.length === 0;
  };
  const controller = new AbortController();
  const replacing = rejectionIfAny(cluster.replaceNode(2, { signal: controller.signal }));
  while (!(await isJoint()));
  controller.abort();
  await replacing;
  // The followers store the joint configuration, but the leader cannot commit it.
  world.dropMessages({ types: ['appended'] });
  await world.run(world.timeMs + 20);
  await world.runWhile(Promise.all(cluster.nodes.map((node) => cluster.crash(node))), LIMIT_MS);
  return simulated;
}

/**
 * Starts the cluster, and crashes its leader after this many events. Returns the remaining nodes, or undefined if the
 * start was complete by then.
 * @param isBlocked Whether the change cannot complete until the start has seen it. The events count from there.
 */
async function nodesAfterCrash(events: number, isBlocked: boolean): Promise<readonly number[] | undefined> {
  const { cluster, world } = await interruptedCluster();
  const leaderNow = (): string | undefined =>
    world.running.find((node) => world.actorsOf(node).some(({ value }) => 'leader' in Object(value)));
  if (!isBlocked) world.dropMessages({ types: [] });
  let hasStarted = false;
  const starting = cluster.start().then(() => {
    hasStarted = true;
  });
  await world.runUntil(() => leaderNow() !== undefined, LIMIT_MS);
  while (isBlocked && (await world.runWhile(cluster.status(), LIMIT_MS)).changes.length === 0);
  world.dropMessages({ types: [] });
  for (let event = 0; event < events && !hasStarted; event++) await world.step();
  if (hasStarted) return undefined;
  const leader = leaderNow();
  if (leader !== undefined) await cluster.crash(Number(leader));
  await world.runWhile(starting, LIMIT_MS);
  return cluster.nodes;
}

describe('a start after an interrupted membership change', () => {
  for (const [isBlocked, when] of [
    [false, 'as the new leader completes the change'],
    [true, 'after the start has seen the old voters'],
  ] as const)
    it(`removes only the replaced node if the leader crashes ${when}`, async () => {
      let events = 0;
      for (; ; events += STRIDE) {
        const nodes = await nodesAfterCrash(events, isBlocked);
        if (nodes === undefined) break;
        expect(nodes, `after a crash at event ${events}`).to.deep.equal([0, 1, 3]);
      }
      expect(events).to.be.above(10 * STRIDE);
    });
});
