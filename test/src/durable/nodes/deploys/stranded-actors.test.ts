import { expect } from 'chai';
import { rejectionOf } from '../../../../errors.ts';
import { DeployWorld } from './deploy-world.ts';
import { releaseOf } from './releases.ts';

const UNREADABLE = 'SYNOD_ACTOR_UNREADABLE';
const EVICTED_MS = 30_000;
const GOOD = releaseOf({ version: '1' });
const BAD = releaseOf({ version: '2', state: 'active' });

async function inMemory(world: DeployWorld): Promise<number | undefined> {
  const status = await world.until<object>(world.system.status());
  return (status as { threads: { inMemory?: number }[] }).threads[0]!.inMemory;
}

describe('a stranded actor', () => {
  it('is reported once with its state and versions, without being called', async () => {
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(1);
    await world.deploy(BAD);
    await world.pass(EVICTED_MS);
    expect(world.messagesOf(UNREADABLE)).to.have.length(1);
    expect(world.messagesOf(UNREADABLE)[0]).to.match(/account\/0 .* state "open" by version 1 .* version 2/);
    const { code } = await world.until(rejectionOf(world.system.get('account', '0').waitFor(() => true)));
    expect([code, world.messagesOf(UNREADABLE).length, world.failures]).to.deep.equal([UNREADABLE, 1, []]);
  });

  it('is reported again by the next start with the same code', async () => {
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(1);
    for (const count of [1, 2]) {
      await world.deploy(BAD);
      await world.pass(100);
      expect(world.messagesOf(UNREADABLE)).to.have.length(count);
    }
  });

  it('is only counted beyond the tenth, and leaves memory although its delay is due', async () => {
    await using world = await DeployWorld.start(releaseOf({ delayMs: 5000 }));
    await world.startAccounts(300);
    await world.deploy(releaseOf({ state: 'active' }));
    await world.pass(EVICTED_MS);
    expect(world.messagesOf(UNREADABLE)).to.have.length(11);
    expect(world.messagesOf(UNREADABLE)[10]).to.include("300 actors of the machine 'account'");
    expect(await inMemory(world)).to.equal(0);
    await world.deploy(releaseOf({ delayMs: 5000 }));
    await world.pass(500);
    expect((await world.contextOf('299')).items).to.deep.equal(['due']);
  });

  it('keeps events and watches in order on disk, and never applies a rejected call', async () => {
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(1);
    const to = world.system.get('account', '0');
    const teller = await world.until(world.system.start('teller', { id: 't' }));
    await world.deploy(BAD);
    await world.until(teller.ask({ type: 'watch', to }));
    for (const item of [1, 2, 3]) {
      await world.until(teller.ask({ type: 'pay', to, item }));
      expect((await world.until(rejectionOf(to.send({ type: 'credit', item: 0 })))).code).to.equal(
        UNREADABLE,
      );
      await world.pass(EVICTED_MS);
      expect(await inMemory(world)).to.equal(0);
      if (item === 2) await world.deploy(BAD);
    }
    await world.deploy(GOOD);
    expect((await world.until(to.ask({ type: 'close' }))).context.items).to.deep.equal([1, 2, 3]);
    expect([(await world.contextOf('t', 'teller')).ended, world.deadLetters]).to.deep.equal([1, []]);
  });

  it('processes its waiting events first if a later load succeeds', async () => {
    let isBroken = true;
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(1);
    const to = world.system.get('account', '0');
    await world.deploy(releaseOf({ version: '2', migrate: (snapshot) => (isBroken ? undefined : snapshot) }));
    await world.until(
      (await world.until(world.system.start('teller', { id: 't' }))).ask({ type: 'pay', to, item: 1 }),
    );
    await world.pass(EVICTED_MS);
    isBroken = false;
    expect((await world.until(to.ask({ type: 'credit', item: 2 }))).context.items).to.deep.equal([1, 2]);
  });

  it('can be stopped, which turns its waiting events into dead letters and notifies its watchers', async () => {
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(1);
    const to = world.system.get('account', '0');
    await world.deploy(BAD);
    const teller = await world.until(world.system.start('teller', { id: 't' }));
    for (const type of ['pay', 'watch']) await world.until(teller.ask({ type, to }));
    await world.pass(EVICTED_MS);
    await world.until(Promise.all([to.delete(), world.system.start('account', { id: '0' })]));
    expect((await world.contextOf('0')).items).to.deep.equal([]);
    await world.pass(1000);
    expect([(await world.contextOf('t', 'teller')).ended, world.deadLetters]).to.deep.equal([
      1,
      ['credit stopped'],
    ]);
  });

  it('does not fail if the result of its migration cannot be stored', async () => {
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(1);
    const migrate = (snapshot: unknown) => ({ ...(snapshot as object), context: { items: Symbol('bad') } });
    await world.deploy(releaseOf({ version: '2', migrate }));
    expect((await rejectionOf(world.contextOf('0'))).code).to.equal(UNREADABLE);
    await world.deploy(GOOD);
    expect([(await world.contextOf('0')).items, world.failures]).to.deep.equal([[], []]);
  });

  it('starts once its machine is deployed', async () => {
    await using world = await DeployWorld.start({ teller: GOOD.teller });
    await world.startAccounts(1);
    await world.pass(EVICTED_MS);
    await world.deploy(GOOD);
    expect((await world.contextOf('0')).items).to.deep.equal([]);
  });
});

describe('a machine that is no longer exported', () => {
  it('causes a warning with its name and the number of its actors', async () => {
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(3);
    await world.until(world.system.start('teller', { id: 't' }));
    await world.deploy({ teller: GOOD.teller });
    await world.pass(100);
    expect(world.warnings.map(({ code }) => code)).to.deep.equal(['SYNOD_MACHINE_MISSING']);
    expect(world.warnings[0]!.message).to.include("3 actors of the machine 'account'");
  });
});

describe('the reload after a deploy', () => {
  it('starts an added delay without an event', async () => {
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(1);
    await world.deploy(releaseOf({ version: '1', delayMs: 1000 }));
    await world.pass(2000);
    // The previous release has no delay, so it can only show that the delay has already fired.
    await world.deploy(GOOD);
    expect((await world.contextOf('0')).items).to.deep.equal(['due']);
  });

  it('loads no actor if no machine has changed', async () => {
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(3);
    await world.deploy(releaseOf({ version: '1' }));
    await world.pass(1000);
    expect(await inMemory(world)).to.equal(0);
  });

  it('loads a few actors at a time, and continues after a crash where it was', async () => {
    await using world = await DeployWorld.start(GOOD);
    await world.startAccounts(700);
    let migrated = 0;
    const migrate = (snapshot: unknown) => {
      if (++migrated === 450) queueMicrotask(() => void world.group.crash(0));
      return snapshot;
    };
    await world.deploy(releaseOf({ version: '2', migrate }));
    await world.pass(1000);
    expect(migrated).to.be.within(450, 550);
    await world.until(world.group.restart(0));
    await world.pass(1000);
    expect(migrated).to.be.at.least(700);
    expect(await inMemory(world)).to.be.below(700);
  });
});
