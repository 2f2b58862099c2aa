import { expect } from 'chai';
import type { PatientEvent } from '../../../../src/protocols/durable/fleet/fleet-machines.ts';
import { type CodedError, rejectionOf } from '../../../errors.ts';
import { type Mode, NO_TIMEOUT, open } from './virtual-world.ts';

async function failureOf(actor: { output(options: typeof NO_TIMEOUT): Promise<unknown> }): Promise<unknown> {
  return ((await rejectionOf(actor.output(NO_TIMEOUT))).cause as CodedError).code;
}

describe('an actor that kills its process, in virtual time', () => {
  const cases: readonly [Mode, PatientEvent, deathsMax: number][] = [
    ['durable', { type: 'killInAssign' }, 6],
    ['durable', { type: 'work', killsAfterMs: 50 }, 8],
    ['durable', { type: 'work', killsAfterMs: 1100 }, 8],
    ['durable', { type: 'work', killsAfterMs: 40_000 }, 8],
    ['replicated', { type: 'killInAction' }, 6],
    ['partitioned', { type: 'killInAction' }, 7],
  ];
  for (const [mode, event, deathsMax] of cases)
    it(`fails alone in a ${mode} system after ${JSON.stringify(event)}`, async () => {
      await using world = await open(mode);
      const [victim, other] = await world.run(Promise.all([world.start('victim'), world.start('other')]));
      await world.run(other.ask({ type: 'work' }, NO_TIMEOUT));
      victim.send(event, NO_TIMEOUT).catch(() => {});
      expect(await world.run(failureOf(victim))).to.equal('SYNOD_POISONOUS_EVENT');
      expect(world.deaths).to.be.within(5, deathsMax);
      expect((await world.run(other.ask({ type: 'count' }, NO_TIMEOUT))).context.count).to.equal(1);
    });

  it('is found among 300 long promises, which all resume within seconds', async () => {
    await using world = await open('durable');
    const startWork = async (id: string) => (await world.start(id)).ask({ type: 'work' }, NO_TIMEOUT);
    const ids = Array.from({ length: 300 }, (_, index) => String(index));
    await world.run(Promise.all(ids.map(startWork)));
    const victim = await world.run(world.start('150.5'));
    victim.send({ type: 'work', killsAfterMs: 100 }, NO_TIMEOUT).catch(() => {});
    expect(await world.run(failureOf(victim))).to.equal('SYNOD_POISONOUS_EVENT');
    const failedMs = world.now();
    await world.run(Promise.all(ids.map(startWork)));
    expect(world.now() - failedMs).to.be.below(20_000);
    expect(world.deaths).to.be.at.most(10);
    expect((await world.run(world.system.count({ status: 'error' }))).total).to.equal(1);
  });

  it('does not make innocent promises wait longer after each death', async () => {
    await using world = await open('durable');
    const others = await world.run(Promise.all(['a', 'b', 'c', 'd'].map(world.start)));
    const askAll = () =>
      world.run(Promise.all(others.map((other) => other.ask({ type: 'work' }, NO_TIMEOUT))));
    await askAll();
    const victim = await world.run(world.start('victim'));
    await world.run(victim.send({ type: 'work', killsAfterMs: 100 }));
    for (let hasFailed = false; !hasFailed; await world.pass(200)) {
      const askedMs = world.now();
      await askAll();
      expect(world.now() - askedMs).to.be.below(10_000);
      hasFailed = (await world.run(world.system.count({ status: 'error' }))).total > 0;
    }
  });

  it('is found if it kills just after its watch, while innocent promises are still marked', async () => {
    await using world = await open('durable');
    const victim = await world.run(world.start('0'));
    const ids = Array.from({ length: 200 }, (_, index) => `other-${index}`);
    await world.run(Promise.all(ids.map(async (id) => (await world.start(id)).ask({ type: 'work' }))));
    await world.run(victim.send({ type: 'work', killsAfterMs: 1300 }));
    expect(await world.run(failureOf(victim))).to.equal('SYNOD_POISONOUS_EVENT');
    expect(world.deaths).to.be.at.most(15);
    expect((await world.run(world.system.count({ status: 'error' }))).total).to.equal(1);
  });

  it('is found deep in a backlog, whose other events are not tried one by one', async () => {
    await using world = await open('durable');
    const victim = await world.run(world.start('victim'));
    await world.run(victim.ask({ type: 'count' }));
    for (let round = 0; round < 2; round++) await world.run(world.kill());
    const startMs = world.now();
    const send = (type: 'count' | 'killInAction') => victim.send({ type }, NO_TIMEOUT).catch(() => {});
    for (let count = 1; count < 5000; count++) void send('count');
    void send('killInAction');
    expect(await world.run(failureOf(victim))).to.equal('SYNOD_POISONOUS_EVENT');
    expect(
      (await world.run(victim.retry({ skip: true }).then(() => victim.getSnapshot()))).context.count,
    ).to.equal(5000);
    expect(world.deaths).to.be.at.most(2 + 6);
    expect(world.now() - startMs).to.be.below(8000);
  });

  it('is narrowed down among 100 actors that are loaded in one batch', async () => {
    await using world = await open('durable');
    const ids = Array.from({ length: 100 }, (_, id) => String(id));
    const start = (id: string) => world.system.start('job', { id, input: { ...world.input(), id } });
    const [victim] = await world.run(Promise.all(ids.map(start)));
    await world.pass(1000);
    world.onStep = (id) => {
      if (id === '0') void world.kill();
    };
    await world.run(world.kill());
    expect(await world.run(failureOf(victim!))).to.equal('SYNOD_POISONOUS_EVENT');
    expect(world.deaths).to.equal(7);
    await world.pass(20_000);
    expect((await world.run(world.system.count({ status: 'active' }))).total).to.equal(99);
  });

  it('is one of several, which all fail', async () => {
    await using world = await open('durable');
    const victims = await world.run(Promise.all(['a', 'b', 'c', 'd', 'e', 'f'].map(world.start)));
    for (const [index, victim] of victims.entries())
      victim
        .send(index % 2 ? { type: 'killInAction' } : { type: 'work', killsAfterMs: 100 }, NO_TIMEOUT)
        .catch(() => {});
    const codes = await world.run(Promise.all(victims.map((victim) => failureOf(victim))));
    expect(codes).to.deep.equal(victims.map(() => 'SYNOD_POISONOUS_EVENT'));
  });

  it('is found beside many promises if it kills after 20 s', async () => {
    await using world = await open('durable');
    const ids = Array.from({ length: 10 }, (_, index) => String(index));
    const [victim, ...others] = await world.run(Promise.all(ids.map(world.start)));
    await world.run(Promise.all(others.map((other) => other.ask({ type: 'work' }))));
    await world.run(victim!.send({ type: 'work', killsAfterMs: 20_000 }));
    expect(await world.run(failureOf(victim!))).to.equal('SYNOD_POISONOUS_EVENT');
    expect(world.deaths).to.be.at.most(25);
    expect((await world.run(world.system.count({ status: 'error' }))).total).to.equal(1);
  });

  for (const lifetimeMs of [1500, 5000])
    it(`is not sought for long among 100 promises after eight kills from outside, ${lifetimeMs} ms apart`, async () => {
      await using world = await open('durable');
      const actors = await world.run(
        Promise.all(Array.from({ length: 100 }, (_, id) => world.start(String(id)))),
      );
      const askAll = () =>
        world.run(Promise.all(actors.map((actor) => actor.ask({ type: 'work' }, NO_TIMEOUT))));
      await askAll();
      for (let round = 0; round < 8; round++) {
        await world.pass(lifetimeMs);
        await world.run(world.kill());
      }
      const startMs = world.now();
      await askAll();
      expect(world.now() - startMs).to.be.below(20_000);
    });

  for (const lifetimesMs of [[300], [2000], [500, 2500, 1200], [20_000]])
    it(`is not confused with a supervisor that kills the process after ${lifetimesMs} ms`, async () => {
      await using world = await open('durable');
      const actor = await world.run(world.start('a'));
      await world.run(actor.ask({ type: 'work' }));
      for (let round = 0; round < 20; round++) {
        await world.pass(lifetimesMs[round % lifetimesMs.length]!);
        await world.run(world.kill());
      }
      expect((await world.run(actor.ask({ type: 'count' }, NO_TIMEOUT))).value).to.equal('working');
    });
});
