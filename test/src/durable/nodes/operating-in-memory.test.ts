import { expect } from 'chai';
import { rejectionOf } from '../../../errors.ts';
import { all, idsOf } from '../operating/systems.ts';
import { effects } from './shard-machines.ts';
import { ShardWorld } from './shard-world.ts';

function failEffects(): void {
  effects.listener = () => {
    throw new Error('bug');
  };
}

describe('operating an in-memory actor system', () => {
  it('lists and counts its actors', async () => {
    await using world = await ShardWorld.start({ isDurable: false, shards: 2 });
    const { system } = world;
    for (const id of ['a', 'b', 'c']) await world.until(system.start('list', { id }));
    await world.until(system.start('workflow', { id: 'w' }));
    await world.until(rejectionOf(system.get('list', 'b').ask({ type: 'throw' })));
    await world.until(system.get('list', 'c').delete());
    await world.pass(100);
    expect(await world.until(idsOf(system.list()))).to.deep.equal(['a', 'b', 'w']);
    expect(await world.until(idsOf(system.list({ status: 'error' })))).to.deep.equal(['b']);
    expect(await world.until(idsOf(system.list({ machine: 'workflow', matches: 'done' })))).to.deep.equal([
      'w',
    ]);
    expect(await world.until(system.count())).to.deep.include({
      total: 3,
      byStatus: { active: 1, done: 1, error: 1 },
    });
  });

  it('explains a failure with the latest events', async () => {
    await using world = await ShardWorld.start({
      isDurable: false,
      history: { eventsMax: 10, payloads: true },
    });
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    for (let item = 0; item < 20; item++) await world.until(actor.send({ type: 'add', item }));
    await world.until(rejectionOf(actor.ask({ type: 'throw' })));
    const history = await world.until(all(actor.history()));
    expect(history.map(({ event, error }) => event.item ?? String(error))).to.deep.equal([
      ...[11, 12, 13, 14, 15, 16, 17, 18, 19],
      'Error: planned',
    ]);
    expect(await world.until(actor.describe())).to.deep.include({
      status: 'error',
      failedEvent: { type: 'throw' },
    });
  });

  it('retries an actor with the values that its snapshot cannot hold', async () => {
    await using world = await ShardWorld.start({ isDurable: false, strictData: false });
    const actor = await world.until(world.system.start('closure', { id: 'a' }));
    failEffects();
    await world.until(rejectionOf(actor.ask({ type: 'act' })));
    await world.until(rejectionOf(actor.retry()));
    const names: string[] = [];
    effects.listener = (name) => names.push(name);
    expect(await world.until(world.system.retry({}))).to.deep.equal({ retried: 1, failed: 0 });
    expect(names).to.deep.equal(['closure']);
  });

  it('pauses an actor, acknowledges its events, and keeps the values that its snapshot cannot hold', async () => {
    await using world = await ShardWorld.start({ isDurable: false, strictData: false });
    const actor = await world.until(world.system.start('closure', { id: 'a' }));
    const names: string[] = [];
    effects.listener = (name) => names.push(name);
    await world.until(Promise.all([actor.pause(), actor.send({ type: 'act' })]));
    await world.until(actor.send({ type: 'act' }, { idempotencyKey: 'key' }));
    expect([await world.until(idsOf(world.system.list({ isPaused: true }))), names]).to.deep.equal([
      ['a'],
      [],
    ]);
    await world.until(Promise.all([actor.resume(), actor.getSnapshot()]));
    expect(names).to.deep.equal(['closure', 'closure']);
  });

  it('removes expired actors, but not one that was retried', async () => {
    await using world = await ShardWorld.start({
      isDurable: false,
      retention: { doneMs: 1000, failedMs: 3000 },
    });
    const { system } = world;
    await world.until(system.start('workflow', { id: 'done' }));
    for (const id of ['failed', 'retried'])
      await world.until(
        system.start('list', { id }).then((actor) => rejectionOf(actor.ask({ type: 'throw' }))),
      );
    await world.pass(2000);
    expect(await world.until(idsOf(system.list()))).to.deep.equal(['failed', 'retried']);
    await world.until(system.get('list', 'retried').retry({ skip: true }));
    await world.pass(2000);
    expect(await world.until(idsOf(system.list()))).to.deep.equal(['retried']);
  });
});
