import { expect } from 'chai';
import { createMachine } from 'xstate';
import { actorOf, fromJob, startActor } from '../../../../src/durable/logic/index.ts';
import { createTestSystem, testRaces } from '../../../../src/durable/testing/index.ts';
import { codeOf } from '../../../errors.ts';

let started: string[] = [];
const job = fromJob(({ self }) => void started.push(self.id), { queue: 'work' });
const starter = createMachine({
  entry: ({ self }) => {
    for (const id of self.id) startActor(self, 'job', { id });
  },
});
const moduleOf = (concurrencyMax: number) => ({ job, starter, queues: { work: { concurrencyMax } } });

describe('the order in an idle queue', () => {
  beforeEach(() => {
    started = [];
  });

  it('is that of a batch which is larger than the calls in flight, without any time passing', async () => {
    await using system = await createTestSystem({ machines: moduleOf(1), threads: 4 });
    const ids = Array.from({ length: 150 }, (_, number) => String(number));
    await system.enqueue(
      'job',
      ids.map((id) => ({ id })),
    );
    expect(started).to.deep.equal(ids);
  });

  it('does not wait for the jobs of an aborted batch', async () => {
    await using system = await createTestSystem({ machines: moduleOf(1), threads: 2 });
    await codeOf(system.enqueue('job', [{ id: 'a' }, { id: 'b' }], { signal: AbortSignal.abort() }));
    await system.start('job', { id: 'c' });
    expect(started).to.deep.equal(['c']);
  });

  for (const way of ['enqueue', 'startActor'])
    for (const [limit, expected] of [
      [1, ['ab']],
      [2, ['ab', 'ba']],
    ] as const)
      it(`is ${expected.join(' or ')} in a race test of ${way} with a limit of ${limit}`, async () => {
        const orders = new Set<string>();
        await testRaces({ machines: moduleOf(limit) }, async (system) => {
          started = [];
          if (way === 'enqueue') await system.enqueue('job', [{ id: 'a' }, { id: 'b' }]);
          else await system.start('starter', { id: 'ab' });
          await system.advance(60_000);
          orders.add(started.join(''));
        });
        expect([...orders]).to.have.members(expected);
      });
});

describe('a start by an actor', () => {
  it("can follow another caller's event, but precedes the events of its starter", async () => {
    const receiver = createMachine({
      on: { '*': { actions: ({ event }) => void started.push(event.type) } },
    });
    const parent = createMachine({
      entry: ({ self }) => void startActor(self, 'receiver', { id: 'r' }),
      on: { relay: { actions: ({ self }) => actorOf(self, 'receiver', 'r').send({ type: 'relayed' }) } },
    });
    const outcomes = new Set<string>();
    await testRaces({ machines: { parent, receiver } }, async (system) => {
      started = [];
      await (await system.start('parent', { id: 'p' })).ask({ type: 'relay' });
      const sent = system.get('receiver', 'r').send({ type: 'direct' });
      outcomes.add(
        await sent.then(
          () => 'sent',
          ({ code }) => code,
        ),
      );
      await system.advance(60_000);
      expect(started).to.include('relayed');
    });
    expect([...outcomes]).to.have.members(['sent', 'SYNOD_NO_SUCH_ACTOR']);
  });
});
