import { getEventListeners } from 'node:events';
import { expect } from 'chai';
import { createMachine } from 'xstate';
import { rejectionOf } from '../../../errors.ts';
import { all, describeEachSystem, idsOf } from './systems.ts';

const order = createMachine({
  initial: 'open',
  on: {
    throw: {
      actions: () => {
        throw new Error('bug');
      },
    },
  },
  states: {
    open: { on: { pay: 'paying', touch: {} } },
    paying: {
      initial: 'card',
      states: { card: { on: { switch: 'bank' } }, bank: { on: { switch: 'card' } } },
      on: { paid: 'paid' },
    },
    paid: { type: 'final' },
  },
});
const lamp = createMachine({
  type: 'parallel',
  states: { power: { initial: 'off', states: { off: {}, on: {} } }, plug: {} },
});
const machines = { order, lamp };

describeEachSystem('list and count', (open) => {
  async function withOrders() {
    const system = await open({ machines, idleMs: 100 });
    const paths = {
      'a-1': [],
      'a-2': ['pay'],
      'b-1': ['pay', 'switch'],
      'b-2': ['pay', 'paid'],
      c: ['pay', 'throw'],
    };
    for (const [id, types] of Object.entries(paths)) {
      const actor = await system.start('order', { id });
      for (const type of types) await actor.send({ type });
      await system.advance(1000);
    }
    await system.start('lamp', { id: 'a-1' });
    return system;
  }

  it('listen to a signal only once, however many shards they ask', async () => {
    await using system = await open({ machines });
    const controller = new AbortController();
    const { signal } = controller;
    const errors = Array.from({ length: 2 }, () => rejectionOf(system.count({}, { signal })));
    // The calls validate their filters in a few microtasks, before the simulation can respond.
    for (let tick = 0; tick < 5; tick++) await undefined;
    expect(getEventListeners(signal, 'abort')).to.have.length(1);
    controller.abort();
    for (const error of await Promise.all(errors)) expect(error.message).to.include('its signal was aborted');
  });

  it('find actors by each condition without loading them, also after a crash', async () => {
    await using system = await withOrders();
    const startMs = system.now() - 5000;
    await system.crash();
    const ids = (filter: object) => idsOf(system.list({ machine: 'order', ...filter }));
    expect(await all(system.list({ idPrefix: 'b-1' }))).to.deep.equal([
      {
        machine: 'order',
        id: 'b-1',
        value: { paying: 'bank' },
        status: 'active',
        isPaused: false,
        enteredAt: startMs + 2000,
      },
    ]);
    expect(await ids({ matches: 'paying' })).to.deep.equal(['a-2', 'b-1', 'c']);
    expect(await ids({ matches: 'paying.card', status: 'active' })).to.deep.equal(['a-2']);
    expect(await ids({ matches: { paying: 'bank' } })).to.deep.equal(['b-1']);
    expect(await ids({ status: 'done' })).to.deep.equal(['b-2']);
    expect(await ids({ status: 'error' })).to.deep.equal(['c']);
    expect(await ids({ enteredBefore: new Date(startMs + 2000) })).to.deep.equal(['a-1', 'a-2']);
    expect(await ids({ idPrefix: 'a', matches: 'paying' })).to.deep.equal(['a-2']);
    expect(await ids({ limit: 4 })).to.have.length(4);
    expect(await ids({ limit: 0 })).to.deep.equal([]);
    expect(await idsOf(system.list({ idPrefix: 'a-1' }))).to.deep.equal(['a-1', 'a-1']);
    const status = await system.status();
    const threads = 'threads' in status ? status.threads : [status];
    expect(threads.map(({ inMemory }) => inMemory)).to.deep.equal(threads.map(() => 0));
  });

  it('count by leaf state and by status', async () => {
    await using system = await withOrders();
    expect(await system.count({ machine: 'order' })).to.deep.equal({
      total: 5,
      byState: { open: 1, paid: 1, 'paying.bank': 1, 'paying.card': 2 },
      byStatus: { active: 3, done: 1, error: 1 },
    });
    expect((await system.count({ machine: 'lamp' })).byState).to.deep.equal({ 'power.off': 1, plug: 1 });
    expect((await system.count({ idPrefix: 'b' })).byState).to.deep.equal({ paid: 1, 'paying.bank': 1 });
    await system.get('order', 'c').delete();
    await system.crash();
    expect((await system.count()).byStatus).to.deep.equal({ active: 4, done: 1, error: 0 });
  });

  it('keep the entry time while the state does not change', async () => {
    await using system = await open({ machines });
    const actor = await system.start('order', { id: 'o' });
    const enteredAt = system.now();
    await system.advance(5000);
    await actor.send({ type: 'touch' });
    expect((await all(system.list()))[0]).to.include({ enteredAt });
  });

  it('yield each actor once while actors move between matching states', async () => {
    await using system = await open({ machines, threads: 1 });
    const ids = Array.from({ length: 1100 }, (_, index) => `o-${index}`).sort();
    await Promise.all(ids.map(async (id) => (await system.start('order', { id })).send({ type: 'pay' })));
    const seen: string[] = [];
    for await (const { id } of system.list({ matches: 'paying' })) {
      if (seen.push(id) > 1) continue;
      await system.advance(1);
      const moving = [...ids.slice(0, 50), ...ids.slice(-50)];
      await Promise.all(moving.map((other) => system.get('order', other).send({ type: 'switch' })));
    }
    expect(seen.sort()).to.deep.equal(ids);
    expect(await idsOf(system.list())).to.deep.equal(ids);
  });

  it('list actors in the order of their entry times if each has another state value', async () => {
    const states = Object.fromEntries(Array.from({ length: 150 }, (_, index) => [`s${index}`, {}]));
    const on = Object.fromEntries(Object.keys(states).map((name) => [name, `.${name}`]));
    await using system = await open({
      machines: { dial: createMachine({ initial: 's0', states, on }) },
      threads: 1,
    });
    const ids = Object.keys(states).sort();
    await Promise.all(ids.map(async (id) => (await system.start('dial', { id })).send({ type: id })));
    await system.advance(1);
    await system.get('dial', 's0').send({ type: 's1' });
    const listed = await all(system.list({ status: 'active' }));
    expect(listed.map(({ id }) => id)).to.deep.equal([...ids.slice(1), 's0']);
  });

  it('handle the longest ids and control characters', async () => {
    await using system = await open({ machines });
    const ids = ['\0'.repeat(360), 'x'.repeat(512), '😀'.repeat(128)].sort();
    for (const id of ids) await system.start('order', { id });
    expect(await idsOf(system.list({ matches: 'open' }))).to.deep.equal(ids);
    expect(await idsOf(system.list({ idPrefix: '\0'.repeat(512) }))).to.deep.equal([]);
    expect(await idsOf(system.list({ idPrefix: '😀' }))).to.deep.equal(['😀'.repeat(128)]);
  });

  it('match the paths that count reports, also of states with dots in their names', async () => {
    const dotted = createMachine({
      initial: 'a.b',
      states: { 'a.b': { initial: 'c.d', states: { 'c.d': {} } } },
    });
    await using system = await open({ machines: { dotted } });
    await system.start('dotted', { id: 'd' });
    const [path] = Object.keys((await system.count()).byState);
    for (const matches of [path!, 'a.b', { 'a.b': 'c.d' }])
      expect(await idsOf(system.list({ matches }))).to.deep.equal(['d']);
  });

  it('keep the entry time of a state that a migration renames', async () => {
    const named = (version: string) =>
      createMachine({ version, initial: version, states: { [version]: {} } });
    await using system = await open({ machines: { m: named('old') } });
    await system.start('m', { id: 'm' });
    const enteredAt = system.now();
    await system.advance(60_000);
    const migrations = { m: (snapshot: object) => ({ ...snapshot, value: 'new' }) };
    await system.deploy({ machines: { m: named('new'), migrations } as never });
    expect((await all(system.list()))[0]).to.include({ value: 'new', enteredAt });
  });

  it('reject a wrong argument by its name', async () => {
    await using system = await open({ machines });
    const wrong = {
      filter: 'order',
      machine: { machine: 'ordre' },
      matches: { matches: 'paying.cash' },
      status: { status: 'failed' },
      enteredBefore: { enteredBefore: new Date('x') },
      idPrefix: { idPrefix: 1 },
      limit: { limit: -1 },
      state: { state: 'open' },
    };
    for (const [name, filter] of Object.entries(wrong))
      for (const call of [() => all(system.list(filter as never)), () => system.count(filter as never)]) {
        const { code, message } = await rejectionOf(call());
        expect([code, message.split(':')[0]]).to.deep.equal(['SYNOD_BAD_OPTION', name]);
      }
  });

  it('accept a machine or a state that only stored actors still have', async () => {
    await using system = await open({ machines, onWarning: () => {} });
    await system.start('lamp', { id: 'l' });
    await system.start('order', { id: 'o' });
    await system.deploy({ machines: { order: createMachine({ initial: 'new', states: { new: {} } }) } });
    expect(await idsOf(system.list({ machine: 'lamp' }))).to.deep.equal(['l']);
    expect(await idsOf(system.list({ matches: 'open' }))).to.deep.equal(['o']);
    expect(await system.get('order', 'o').describe()).to.include({ isStranded: true, value: 'open' });
  });
});

describeEachSystem('retention', (open) => {
  it('removes finished and failed actors after their own times, also across a crash', async () => {
    await using system = await open({ machines, retention: { doneMs: 60_000, failedMs: 120_000 } });
    const paths = { active: [], done: ['pay', 'paid'], failed: ['throw'], retried: ['throw'] };
    for (const [id, types] of Object.entries(paths)) {
      const actor = await system.start('order', { id });
      for (const type of types) await actor.send({ type });
    }
    const startMs = system.now();
    const idsAt = async (ms: number) => {
      await system.advance(startMs + ms - system.now());
      return idsOf(system.list());
    };
    expect(await idsAt(59_999)).to.deep.equal(['active', 'done', 'failed', 'retried']);
    expect(await idsAt(60_000)).to.deep.equal(['active', 'failed', 'retried']);
    await system.get('order', 'retried').retry({ skip: true });
    await system.crash();
    expect(await idsAt(119_999)).to.deep.equal(['active', 'failed', 'retried']);
    expect(await idsAt(120_000)).to.deep.equal(['active', 'retried']);
  });

  it('is off by default', async () => {
    await using system = await open({ machines });
    const actor = await system.start('order', { id: 'o' });
    await actor.send({ type: 'pay' });
    await actor.send({ type: 'paid' });
    await system.advance(1000 * 24 * 3_600_000);
    expect(await idsOf(system.list())).to.deep.equal(['o']);
  });
});
