import { expect } from 'chai';
import type { Submitted } from '../../../../src/durable/messages/client-messages.ts';
import { placeAmong } from '../../../../src/durable/messages/placement.ts';
import { rejectionOf } from '../../../errors.ts';
import { ShardWorld } from './shard-world.ts';

const EVICTED_MS = 30_000;

describe('a burst of starts', () => {
  it('defers the replies to starts while a shard loads more than its share of 2,048 actors', async () => {
    await using world = await ShardWorld.start({ shards: 16 });
    const results: unknown[] = [];
    world.drops = ({ message }) => {
      if (message.type === 'submitted') results.push(...(message as Submitted).results);
      return false;
    };
    const ids = Array.from({ length: 16_000 }, (_, id) => String(id)).filter(
      (id) => placeAmong(['list', id], 16) === 0,
    );
    await world.until(Promise.all(ids.map((id) => world.system.start('list', { id }))));
    expect(results[0]).to.equal(null);
    expect(results).to.include('pending');
  });
});

describe('an idle durable actor', () => {
  for (const [when, waitMs] of [
    ['in memory', 0],
    ['after eviction', EVICTED_MS],
  ] as const)
    it(`preserves the identity of a stored reference ${when}`, async () => {
      await using world = await ShardWorld.start();
      const actor = await world.until(world.system.start('members', { id: 'a' }));
      const [first, second] = ['b', 'c'].map((id) => world.system.get('list', id));
      for (const member of [first, second]) await world.until(actor.send({ type: 'join', member }));
      await world.pass(waitMs);
      const { context } = await world.until(actor.ask({ type: 'leave', member: first }));
      expect(context.members.map((member) => (member as { id: string }).id)).to.deep.equal(['c']);
    });

  it('restores deeply nested, circular data with a reference to the actor after eviction', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    type Link = { next?: Link; first?: Link; actor?: unknown };
    const first: Link = { actor };
    let last = first;
    for (let depth = 0; depth < 30_000; depth++) last = last.next = { first };
    await world.until(actor.send({ type: 'add', item: first }));
    await world.pass(EVICTED_MS);
    const [item] = (await world.until(actor.ask({ type: 'add', item: 1 }))).context.items as Link[];
    expect(item!.next!.first === item).to.equal(true);
  });

  it('reports the codec as the cause if the context cannot be decoded', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('fragile', { id: 'a' }));
    const asked = await world.until(rejectionOf(actor.ask({ type: 'keep', failsIn: 'decode' })));
    expect(asked.code).to.equal('SYNOD_UNDECODABLE');
    await world.pass(EVICTED_MS);
    const { code, message } = await world.until(rejectionOf(actor.getSnapshot()));
    expect(code).to.equal('SYNOD_ACTOR_UNREADABLE');
    expect(message).to.include('fragile/a cannot be loaded: a value cannot be decoded: planned');
  });

  it('fails the actor with the context path if a codec cannot encode a value', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('fragile', { id: 'a' }));
    const { message } = await world.until(rejectionOf(actor.ask({ type: 'keep', failsIn: 'encode' })));
    expect(message).to.include('context.value cannot be saved: planned');
  });
});
