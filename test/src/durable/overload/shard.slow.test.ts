import { expect } from 'chai';
import { LeaseLostError } from '../../../../src/durable/backends/postgres/errors.ts';
import { StoredMail } from '../../../../src/durable/shard/state/stored-mail.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { patch } from '../../tools/simulation/support/actor-bugs.ts';
import { effects } from '../nodes/shard-machines.ts';
import { ShardWorld } from '../nodes/shard-world.ts';
import { Deployment } from '../postgres/deployment.ts';

const PATIENT = { timeoutMs: 600_000 };
const times = <Value>(length: number, call: (index: number) => Promise<Value>): Promise<Value[]> =>
  Promise.all(Array.from({ length }, (_, index) => call(index)));

describe('a shard with a backlog', () => {
  it('serves a small actor while the replies of a large one fill the room for its caller', async () => {
    await using world = await ShardWorld.start();
    const [large, small] = await world.until(times(2, (id) => world.system.start('list', { id: `${id}` })));
    await world.until(large!.ask({ type: 'add', item: new Uint8Array(1024 * 1024) }));
    // The client then acknowledges no reply, although it keeps calling.
    world.drops = ({ message }) => message.type === 'replies';
    for (let left = 60; left > 0; left--) large!.ask({ type: 'other' }).catch(() => {});
    let hasRun = false;
    effects.listener = () => {
      hasRun = true;
    };
    small!.ask({ type: 'act' }).catch(() => {});
    await world.pass(20);
    expect(hasRun).to.equal(true);
  });

  it('reads its stored mail in pages when it starts, and loses or repeats none of it', async () => {
    await using world = await ShardWorld.start();
    const actors = await world.until(times(5, (id) => world.system.start('list', { id: `${id}` })));
    await world.until(times(5, (id) => actors[id]!.pause()));
    await world.until(times(2500, (item) => actors[item % 5]!.send({ type: 'add', item }, PATIENT)));
    const pages: number[] = [];
    const { read } = StoredMail.prototype;
    using _ = patch(StoredMail.prototype, {
      read(this: StoredMail, ...args) {
        const before = this.count;
        pages.push(read.apply(this, args).count - before);
        return this;
      },
    });
    await world.restart();
    await world.until(times(5, (id) => actors[id]!.resume()));
    expect(pages).to.deep.equal([1024, 1024, 452, 0]);
    for (const [id, actor] of actors.entries())
      expect((await world.until(actor.getSnapshot())).context.items).to.deep.equal(
        Array.from({ length: 500 }, (_, index) => 5 * index + id),
      );
  });

  describe('on PostgreSQL', () => {
    const server = usePostgres();

    it('takes over more stored mail than one load may read', async () => {
      await using deployment = new Deployment(server(), { shards: 2 });
      const first = await deployment.open();
      const ids = Array.from({ length: 12 }, (_, id) => `${id}`);
      for (const id of ids) await (await first.start('counter', { id, ...PATIENT })).pause(PATIENT);
      await times(12_000, (index) => first.get('counter', ids[index % 12]!).send({ type: 'add' }, PATIENT));
      await first.close();
      const second = await deployment.open();
      const counts = await times(12, async (index) => {
        const counter = second.get('counter', ids[index]!);
        await counter.resume(PATIENT);
        return (await counter.ask({ type: 'add' }, PATIENT)).context.count;
      });
      expect(counts).to.deep.equal(Array(12).fill(1001));
      expect(deployment.warningCodes).to.deep.equal([]);
    });
  });

  it('is named in the warning about a lost lease only if it has kept the process busy', () => {
    expect(new LeaseLostError(6000, 5000, 80_000).message).to.include('a backlog of 80000 calls and events');
    for (const [busyMs, backlog] of [
      [100, 80_000],
      [5000, 3],
    ])
      expect(new LeaseLostError(6000, busyMs, backlog).message).to.include('look for a stalled process');
  });
});
