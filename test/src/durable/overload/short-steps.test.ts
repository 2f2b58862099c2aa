import { expect } from 'chai';
import { pause } from '../../../../actors/core/world.ts';
import { Streams } from '../../../../src/durable/shard/responses/streams.ts';
import type { ActorSystem } from '../../../../src/index.ts';
import type { PostgresWorld } from '../../../../src/protocols/durable/worlds/postgres-world.ts';
import { moduleBeside } from '../../../files.ts';
import { patch } from '../../tools/simulation/support/actor-bugs.ts';
import { useMachines, worldOf } from '../combinations/worlds.ts';
import { stuck, threeSteps } from './backlog-machines.ts';

interface Tools {
  readonly system: ActorSystem;
  /** The commits since the system became idle. */
  readonly commits: readonly { readonly atMs: number; readonly writes: boolean }[];
  wait(ms: number): Promise<void>;
}

async function simulate(seed: number, script: (tools: Tools) => Promise<void>): Promise<void> {
  await using world = worldOf({
    ...{ mode: 'postgres', seed, nodes: ['0'], shards: 1, leaseMs: 5000, lagMs: 0, notifications: true },
    ...{ retention: false, inMemoryMax: 20_000, idleMs: 600_000 },
    machines: String(moduleBeside('./backlog-machines', import.meta.url)),
    release: () => 1,
  }) as PostgresWorld;
  const { server, host } = world;
  const wait = (ms: number) => pause(host.clock, ms);
  const run = async (): Promise<void> => {
    await world.start();
    const system = world.owner as unknown as ActorSystem;
    await (await system.start('threeSteps', { id: 'first', input: 0 })).output();
    await wait(12_000);
    const commits: Tools['commits'][number][] = [];
    const commit = server.commit.bind(server);
    server.commit = (batches, finish) => {
      commits.push({ atMs: host.clock.now(), writes: batches.some(({ records }) => records.size > 0) });
      commit(batches, finish);
    };
    await script({ system, commits, wait });
  };
  await host.runWhile(run(), 60_000);
  world.violations.throwFirst();
}

describe('short steps on the simulated PostgreSQL', () => {
  useMachines({ stuck, threeSteps });

  it('take one commit each, besides those for the start and the end', async () => {
    for (const seed of [1, 2, 3, 4, 5])
      await simulate(seed, async ({ system, commits, wait }) => {
        let commitsBeforeRead = 0;
        const { subscribe } = Streams.prototype;
        using _ = patch(Streams.prototype, {
          subscribe(this: Streams, ...given) {
            commitsBeforeRead = commits.length;
            return subscribe.apply(this, given);
          },
        });
        expect(await (await system.start('threeSteps', { id: 'a', input: 1 })).output()).to.equal(4);
        const { length } = commits;
        await wait(200);
        expect(commits).to.have.length(length);
        // A read that arrives after the last commit has begun needs a fence of its own.
        const fences = commitsBeforeRead < 5 ? [] : [false];
        expect(commits.map(({ writes }) => writes)).to.deep.equal([...Array(5).fill(true), ...fences]);
      });
  });

  it('leave a snapshot unstored for 20 ms if no result follows', () =>
    simulate(1, async ({ system, commits, wait }) => {
      await system.start('stuck', { id: 'a' });
      await wait(200);
      expect(commits).to.have.length(3);
      // The rest is the duration of the result's commit.
      expect(commits[2]!.atMs - commits[1]!.atMs).to.be.within(20, 25);
    }));

  it('store that snapshot before a caller sees it', () =>
    simulate(1, async ({ system, commits, wait }) => {
      const actor = await system.start('stuck', { id: 'a' });
      while (commits.length < 2) await wait(1);
      await wait(5);
      expect(commits).to.have.length(2);
      await actor.getSnapshot();
      expect(commits[2]).to.include({ writes: true });
      expect(commits[2]!.atMs - commits[1]!.atMs).to.be.below(20);
    }));
});
