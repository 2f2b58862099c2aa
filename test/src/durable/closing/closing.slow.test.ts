import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { createMachine, fromPromise } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import type { Cluster } from '../../../../src/cluster/cluster.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { ClosingWorld, GRACE_MS, type Layout } from './closing-world.ts';

const ALL = [0, 1, 2];
const NEVER_MS = 60_000;
const CLOSES: readonly (readonly [title: string, Layout, nodes: readonly number[]])[] = [
  ['a durable system', {}, [0]],
  ['all nodes of a Raft cluster', { protocol: 'raft' }, ALL],
  ['all nodes of a Paxos cluster with partitions', { protocol: 'paxos', partitions: 6 }, ALL],
  ['a Paxos leader', { protocol: 'paxos' }, [0]],
  ['a Raft leader with partitions', { protocol: 'raft', partitions: 6 }, [0]],
  ['a Raft follower with partitions', { protocol: 'raft', partitions: 6 }, [1]],
];

function repeatedJobs({ starts }: ClosingWorld): string[] {
  return [...starts].filter(([, nodes]) => nodes.length > 1).map(([name]) => name);
}

/** Keeps making calls until the returned function is called, which resolves with the duration of the longest. */
function keepCalling(world: ClosingWorld, call: (number: number) => Promise<unknown>): () => Promise<number> {
  let isRunning = true;
  const longest = (async () => {
    let longestMs = 0;
    for (let number = 0; isRunning; number++) {
      const startMs = world.nowMs;
      await call(number);
      longestMs = Math.max(longestMs, world.nowMs - startMs);
      await pause(world.host.clock, 100);
    }
    return longestMs;
  })();
  return () => {
    isRunning = false;
    return world.run(longest);
  };
}

for (const [title, layout, nodes] of CLOSES)
  describe(`an orderly close of ${title}`, () => {
    it('stores the results of promises, nested promises, attempts, rejections and successors', async () => {
      await using world = await ClosingWorld.open(layout);
      const jobs = [
        ['single', { ms: 900 }, 'complete'],
        ['single', { ms: 1000, rejects: true }, 'rejected'],
        ['nested', { ms: 1100 }, 'complete'],
        ['retried', { ms: 1200 }, 'complete'],
        ['chain', { ms: 800 }, 'complete'],
      ] as const;
      const ids: string[][] = [];
      for (const [machine, job] of jobs) ids.push(await world.start(machine, job));
      expect([...world.starts.values()].flat()).to.include(String(nodes[0]));
      expect(await world.close(nodes)).to.be.within(1400, 1800);
      await world.restart(nodes);
      for (const [index, [machine, , output]] of jobs.entries())
        expect(new Set(await world.outputsOf(machine, ids[index]!))).to.deep.equal(new Set([output]));
      expect(repeatedJobs(world)).to.deep.equal([]);
    });

    for (const [ms, drainMs] of [
      [3000, 0],
      [8000, NEVER_MS],
    ] as const)
      it(`ends with its running attempts, and takes no further job, with a drainMs of ${drainMs}`, async () => {
        await using world = await ClosingWorld.open(layout);
        const ids = [
          ...(await world.start('queued', { ms })),
          ...(await world.start('queued', { ms: 2500 })),
        ];
        expect(await world.close(nodes, drainMs)).to.be.closeTo(ms, 300);
        expect(ids.slice(8).flatMap((id) => world.starts.get(id))).to.not.include(String(nodes[0]));
        expect(world.aborts.size).to.equal(0);
        // A follower that returned would abort the attempts of its partitions.
        if (nodes !== ALL && layout.protocol) await world.outputsOf('queued', ids);
        await world.restart(nodes);
        expect(new Set(await world.outputsOf('queued', ids))).to.deep.equal(new Set(['complete']));
        expect(repeatedJobs(world)).to.deep.equal([]);
      });

    for (const machine of ['acting', 'actingAtEnd'])
      it(`waits for the async actions of the machine ${machine}, and no longer`, async () => {
        await using world = await ClosingWorld.open(layout);
        const ids = await world.start(machine, { ms: 900 });
        expect(await world.close(nodes)).to.be.within(700, 1000);
        await world.advance(100);
        expect([...world.finishedActions]).to.have.members(ids);
      });

    it('gives up on an async action after half of the grace period', async () => {
      await using world = await ClosingWorld.open(layout);
      await world.start('acting', { ms: NEVER_MS });
      expect(await world.close(nodes)).to.be.closeTo(GRACE_MS / 2, 100);
    });

    it('aborts an attempt after drainMs and half of the grace period', async () => {
      await using world = await ClosingWorld.open(layout);
      await world.start('retried', { ms: NEVER_MS });
      expect(await world.close(nodes, 1000)).to.be.closeTo(1000 + GRACE_MS / 2, 100);
    });

    it('aborts a promise after half of the grace period, and discards what it then returns', async () => {
      await using world = await ClosingWorld.open(layout);
      const ids = await world.start('single', { ms: GRACE_MS / 2 + 300 });
      const id = ids.find((name) => world.starts.get(name)![0] === String(nodes[0]))!;
      const startMs = world.nowMs;
      expect(await world.close(nodes)).to.be.closeTo(GRACE_MS / 2, 100);
      expect(world.aborts.get(id)! - startMs).to.be.closeTo(GRACE_MS / 2, 50);
      await world.restart(nodes);
      expect(await world.outputsOf('single', [id])).to.deep.equal(['complete']);
      // The job may start once more, when its partition moves back to the restarted node.
      expect(world.starts.get(id)).to.have.length.within(2, layout.partitions === undefined ? 2 : 3);
    });

    it('does not wait for callbacks, delays or back-offs', async () => {
      await using world = await ClosingWorld.open(layout);
      await world.start('lamp', { ms: 0 });
      await world.start('retried', { ms: 1, rejects: true });
      expect(await world.close(nodes)).to.be.below(100);
    });

    if (nodes.length > 1 || layout.protocol === undefined) return;

    it('keeps serving the other hosts while a promise uses up its time', async () => {
      await using world = await ClosingWorld.open(layout);
      await world.start('single', { ms: NEVER_MS });
      const lamps = await world.start('lamp', { ms: 0 });
      const stop = keepCalling(world, () =>
        Promise.all(lamps.map((id) => world.system.get('lamp', id).ask({ type: 'flip' }))),
      );
      await world.close(nodes);
      expect(await stop()).to.be.below(1200);
    });

    it('repeats none of the promises that the other hosts keep starting', async () => {
      await using world = await ClosingWorld.open(layout);
      const stop = keepCalling(world, (number) =>
        world.system.start('single', { id: `${number}`, input: { name: `${number}`, ms: 700 } }),
      );
      await world.advance(1000);
      expect(await world.close(nodes)).to.be.below(1600);
      await world.advance(1000);
      await stop();
      expect(repeatedJobs(world)).to.deep.equal([]);
    });

    it('does not make the other hosts wait for the slow promises that they keep starting', async () => {
      await using world = await ClosingWorld.open(layout);
      const stop = keepCalling(world, (number) =>
        world.system.start('single', { id: `${number}`, input: { name: `${number}`, ms: 2400 } }),
      );
      await world.advance(1000);
      await world.close(nodes);
      expect(await stop()).to.be.below(1200);
    });

    it('does not wait for an executor that crashes', async () => {
      await using world = await ClosingWorld.open(layout);
      const ids = await world.start('single', { ms: 1000 });
      world.host.clock.after(100, () => world.host.crashWorker(String(nodes[0]), 0));
      expect(await world.close(nodes)).to.be.below(2500);
      expect(new Set(await world.outputsOf('single', ids))).to.deep.equal(new Set(['complete']));
    });
  });

describe('a closing leader', () => {
  for (const protocol of ['raft', 'paxos'] as const)
    it(`hands over without an election timeout while its ${protocol} node is still running`, async () => {
      await using world = await ClosingWorld.open({ protocol });
      await world.run(world.host.drain('0'));
      await world.advance(300);
      expect((await world.run((world.group as Cluster).status())).leader).to.be.oneOf([1, 2]);
    });

  for (const protocol of ['raft', 'paxos'] as const)
    it(`passes no actors to ${protocol} nodes that are closing too`, async () => {
      await using world = await ClosingWorld.open({ protocol, partitions: 6 });
      await world.start('single', { ms: NEVER_MS });
      await world.run(Promise.all(ALL.map((node) => world.host.drain(String(node)))));
      await world.advance(2000);
      expect(repeatedJobs(world)).to.deep.equal([]);
    });

  it('hands over although the executor of a follower does not respond', async () => {
    await using world = await ClosingWorld.open({ protocol: 'raft', partitions: 6 });
    world.executors.get('1')!.receive = () => {};
    expect(await world.close([0])).to.be.closeTo(GRACE_MS / 2 + 500, 100);
  });
});

describe('a deploy of a test system', () => {
  it('stores the result of a running promise', async () => {
    let runs = 0;
    const send = fromPromise(() => sleep(20, ++runs));
    const mail = createMachine({
      initial: 'sending',
      states: { sending: { invoke: { src: send, onDone: 'sent' } }, sent: { type: 'final' } },
    });
    await using system = await createTestSystem({ machines: { mail } });
    await system.start('mail', { id: 'm' });
    await system.deploy({ machines: { mail } });
    await system.get('mail', 'm').output();
    expect(runs).to.equal(1);
  });
});
