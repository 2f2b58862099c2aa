import { expect } from 'chai';
import {
  bytesOfReply,
  NUMBERED_REPLY,
  type Replies,
} from '../../../../src/durable/messages/client-messages.ts';
import { ShardWorld } from './shard-world.ts';

const MIB = 2 ** 20;
const PATIENT = { timeoutMs: Number.POSITIVE_INFINITY };

/** Starts an actor with a 2 MiB context, and measures the total size of subsequent replies in MiB. */
async function largeActor(world: ShardWorld, isDropped: () => boolean) {
  const actor = await world.until(world.system.start('list', { id: 'a' }));
  await world.until(actor.ask({ type: 'add', item: 'x'.repeat(2 * MIB) }));
  await world.pass(1000);
  const replies = { mib: 0 };
  world.drops = ({ message }) => {
    if (message.type !== 'replies') return false;
    for (const { reply } of (message as Replies).replies.map(NUMBERED_REPLY.decode))
      replies.mib += bytesOfReply(reply) / MIB;
    return isDropped();
  };
  return { actor, replies };
}

describe('flow control for large replies', () => {
  it('produces and sends replies no faster than the client receives them', async () => {
    await using world = await ShardWorld.start();
    let isDropped = true;
    const { actor, replies } = await largeActor(world, () => isDropped);
    const asks = Array.from({ length: 40 }, (_, item) => actor.ask({ type: 'add', item }, PATIENT));
    await world.pass(150);
    expect(replies.mib).to.be.below(20);
    expect(world.recordsIn('reply')).to.be.within(8, 26);
    isDropped = false;
    const snapshots = await world.until(Promise.all(asks));
    expect(snapshots.map(({ context }) => context.items.at(-1))).to.deep.equal([...asks.keys()]);
    expect(replies.mib).to.be.below(110);
  });

  it('delays later events behind a throttled read, so that each read returns its own snapshot', async () => {
    await using world = await ShardWorld.start();
    let isDropped = true;
    const { actor } = await largeActor(world, () => isDropped);
    const reads = Array.from({ length: 30 }, (_, item) => {
      void actor.send({ type: 'add', item }, PATIENT);
      return actor.getSnapshot(PATIENT);
    });
    await world.pass(150);
    expect(world.recordsIn('mailbox')).to.be.above(0);
    isDropped = false;
    const snapshots = await world.until(Promise.all(reads));
    expect(snapshots.map(({ context }) => context.items.at(-1))).to.deep.equal([...reads.keys()]);
  });

  it('keeps throttling a client that has not reached the shard since the shard restarted', async () => {
    await using world = await ShardWorld.start();
    const { actor } = await largeActor(world, () => true);
    for (let item = 0; item < 50; item++) actor.ask({ type: 'add', item }, PATIENT).catch(() => {});
    await world.pass(50);
    world.drops = ({ message }) => message.type === 'submit';
    await world.restart();
    await world.pass(1000);
    expect(world.recordsIn('mailbox')).to.be.above(0);
  });

  it('stops throttling an actor for a client that has gone silent', async () => {
    await using world = await ShardWorld.start();
    const { actor } = await largeActor(world, () => true);
    for (let item = 0; item < 30; item++) actor.ask({ type: 'add', item }, PATIENT).catch(() => {});
    await world.pass(50);
    world.drops = () => true;
    expect(world.recordsIn('mailbox')).to.be.above(0);
    await world.pass(6000);
    expect(world.recordsIn('mailbox')).to.equal(0);
  });

  it('does not write large replies to reads to the journal', async () => {
    await using world = await ShardWorld.start();
    const { actor } = await largeActor(world, () => true);
    for (let count = 0; count < 5; count++) actor.getSnapshot(PATIENT).catch(() => {});
    await world.until(actor.send({ type: 'add', item: 1 }));
    await world.pass(50);
    expect(world.recordsIn('reply')).to.equal(0);
  });
});
