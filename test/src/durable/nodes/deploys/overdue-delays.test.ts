import { expect } from 'chai';
import { DeployWorld } from './deploy-world.ts';
import { releaseOf } from './releases.ts';

const FITTING = releaseOf({ delayMs: 60_000 });

describe('a delay that became due while its actor was not running', () => {
  for (const isReplicated of [false, true])
    it(`keeps its place among the events of a stranded actor: ${isReplicated ? 'replicated' : 'durable'}`, async () => {
      await using world = await DeployWorld.start(FITTING, { isReplicated, idleMs: 10_000 });
      await world.startAccounts(1);
      const teller = await world.until(world.system.start('teller', { id: 't' }));
      const pay = (item: string) =>
        world.until(teller.ask({ type: 'pay', to: world.system.get('account', '0'), item }));
      await world.deploy(releaseOf({ state: 'active' }));
      await pay('early');
      await world.pass(61_000);
      await pay('late');
      await world.pass(100);
      await world.deploy(FITTING);
      await world.pass(1000);
      expect((await world.contextOf('0')).items).to.deep.equal(['early', 'due', 'late']);
      expect(world.deadLetters).to.deep.equal([]);
    });

  for (const [title, first] of [
    ['downtime', FITTING],
    ['a deploy that adds the delay', releaseOf()],
  ] as const)
    it(`fires once, before the events that follow ${title}`, async () => {
      await using world = await DeployWorld.start(first);
      const ids = await world.startAccounts(100);
      await world.until(world.group.crash(0));
      await world.pass(61_000);
      const restarted = world.deploy(FITTING);
      const sends = ids.map((id) => world.system.get('account', id).send({ type: 'credit', item: 'late' }));
      await restarted;
      await world.until(Promise.all(sends));
      await world.pass(1000);
      for (const id of ids) expect((await world.contextOf(id)).items).to.deep.equal(['due', 'late']);
    });
});
