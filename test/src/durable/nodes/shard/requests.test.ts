import { expect } from 'chai';
import { codeOf, rejectionOf } from '../../../../errors.ts';
import { ShardWorld, type ShardWorldOptions } from '../shard-world.ts';

const PATIENT = { timeoutMs: Number.POSITIVE_INFINITY };

async function withDesk(options?: ShardWorldOptions) {
  const world = await ShardWorld.start(options);
  const desk = await world.until(world.system.start('desk', { id: 'a' }));
  return { world, desk, [Symbol.asyncDispose]: () => world[Symbol.asyncDispose]() };
}

describe('actor.request', () => {
  for (const isDurable of [true, false])
    describe(isDurable ? 'in a durable system' : 'in an in-memory system', () => {
      it('resolves each call with its own first reply', async () => {
        await using test = await withDesk({ isDurable });
        const calls = ['count', 'twice', 'count'].map((type) => test.desk.request({ type }));
        expect(await test.world.until(Promise.all(calls))).to.deep.equal([1, 'first', 2]);
      });

      it('resolves with a reply from a later transition, or from an actor on another thread', async () => {
        await using test = await withDesk({ isDurable, shards: 2 });
        const { world, desk } = test;
        const calls = [desk.request({ type: 'wait' }), desk.request({ type: 'wait' })];
        for (const to of ['b', 'c']) {
          await world.until(world.system.start('desk', { id: to }));
          expect(await world.until(desk.request({ type: 'pass', to }))).to.equal('first');
        }
        void desk.send({ type: 'release' });
        expect(await world.until(Promise.all(calls))).to.deep.equal([0, 1]);
      });

      it('rejects as fromRequest does', async () => {
        await using test = await withDesk({ isDurable, onWarning() {} });
        const { world, desk } = test;
        expect(await world.until(rejectionOf(desk.request({ type: 'refuse' })))).to.be.instanceOf(RangeError);
        const codes = [
          world.system.get('desk', 'absent').request({ type: 'count' }),
          ...['unknown', 'wait', 'replyAndThrow', 'count'].map((type) => desk.request({ type })),
        ].map(codeOf);
        expect(await world.until(Promise.all(codes))).to.deep.equal([
          'SYNOD_NO_SUCH_ACTOR',
          'SYNOD_UNHANDLED_REQUEST',
          ...Array(3).fill('SYNOD_ACTOR_FAILED'),
        ]);
      });

      it('delivers the reply of the last transition, and rejects the requests that still wait', async () => {
        await using test = await withDesk({ isDurable });
        const { world, desk } = test;
        const calls = [codeOf(desk.request({ type: 'wait' })), desk.request({ type: 'close' })];
        expect(await world.until(Promise.all(calls))).to.deep.equal(['SYNOD_ACTOR_ENDED', 'last']);
      });

      it('rejects when the actor is deleted', async () => {
        await using test = await withDesk({ isDurable });
        const code = codeOf(test.desk.request({ type: 'wait' }));
        void test.desk.delete();
        expect(await test.world.until(code)).to.equal('SYNOD_ACTOR_ENDED');
      });
    });

  it('keeps waiting across an eviction, a crash and hours of other calls', async () => {
    await using test = await withDesk({ idleMs: 100 });
    const { world, desk } = test;
    const call = desk.request({ type: 'wait' }, PATIENT);
    await world.pass(1000);
    await world.restart();
    await world.pass(2 * 3_600_000);
    await world.until(desk.request({ type: 'count' }));
    await world.until(desk.send({ type: 'release' }));
    expect(await world.until(call)).to.equal(0);
  });

  it('resends a reply that a crash has lost, without repeating the event', async () => {
    await using test = await withDesk();
    const { world, desk } = test;
    world.drops = ({ message }) => message.type === 'replies';
    const call = desk.request({ type: 'count' });
    await world.pass(100);
    await world.restart();
    world.drops = () => false;
    expect(await world.until(Promise.all([call, desk.request({ type: 'count' })]))).to.deep.equal([1, 2]);
  });

  it('forgets a request that has timed out or was aborted', async () => {
    await using test = await withDesk();
    const { world, desk } = test;
    const controller = new AbortController();
    const codes = [{ timeoutMs: 500 }, { ...PATIENT, signal: controller.signal }].map((options) =>
      codeOf(desk.request({ type: 'wait' }, options)),
    );
    await world.pass(100);
    expect(world.recordsIn('reply')).to.equal(2);
    controller.abort();
    await world.pass(1000);
    expect(await Promise.all(codes)).to.deep.equal(['SYNOD_TIMEOUT', 'SYNOD_GIVEN_UP']);
    await world.until(desk.send({ type: 'release' }));
    await world.pass(100);
    expect(world.recordsIn('reply')).to.equal(0);
  });

  it('names the missing reply in a timeout, and fails an actor whose reply cannot be stored', async () => {
    await using test = await withDesk({});
    const errorOf = (type: string) =>
      test.world.until(rejectionOf(test.desk.request({ type }, { timeoutMs: 500 })));
    expect((await errorOf('wait')).message).to.contain('has not replied');
    expect((await errorOf('symbol')).message).to.contain('reply is a symbol');
    expect((await test.world.until(test.desk.describe())).status).to.equal('error');
  });
});
