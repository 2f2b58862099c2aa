import { expect } from 'chai';
import { type AnyStateMachine, assign, emit, enqueueActions, setup } from 'xstate';
import { reply } from '../../../../src/durable/logic/index.ts';
import { type TestSystem, testCrashes } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { openWithDisk, tableSizesOf } from './disks.ts';
import { all, describeEachSystem, idsOf } from './systems.ts';

type System = TestSystem<Record<string, AnyStateMachine>>;

const job = setup({}).createMachine({
  context: { log: [] as string[] },
  initial: 'open',
  on: {
    note: { actions: assign({ log: ({ context, event }) => [...context.log, event.note] }) },
    echo: { actions: ({ event }) => reply(event, event.note) },
    defer: { actions() {} },
    flood: {
      actions: enqueueActions(({ event, enqueue }) => {
        for (let count = 0; count < event.count; count++) enqueue(emit({ type: 'news' }));
      }),
    },
    bug: {
      actions: () => {
        throw new Error('bug');
      },
    },
    end: '.ended',
  },
  states: { open: {}, ended: { type: 'final' } },
});
const machines = { job };
const [NOTE, ECHO] = [
  { type: 'note', note: 'private' },
  { type: 'echo', note: 'private' },
];
const key = (idempotencyKey: string) => ({ idempotencyKey });

/** Starts an actor that has a keyed event, a keyed reply, and a dead letter from before its start. */
async function startUsed(system: System, id: string) {
  await rejectionOf(system.get('job', id).send(NOTE));
  const actor = await system.start('job', { id });
  await actor.send(NOTE, key('send'));
  await actor.request(ECHO, key('request'));
  return actor;
}

async function expectErased(system: System, id: string): Promise<void> {
  const actor = system.get('job', id);
  await actor.send(NOTE, key('send'));
  expect(await rejectionOf(actor.request(ECHO, key('request')))).to.include({ code: 'SYNOD_ACTOR_ENDED' });
  expect(await rejectionOf(actor.describe())).to.include({ code: 'SYNOD_NO_SUCH_ACTOR' });
  expect(await idsOf(system.list())).not.to.include(id);
  expect(await idsOf(system.deadLetters())).not.to.include(id);
}

describeEachSystem('erase', (open) => {
  type Actor = Awaited<ReturnType<typeof startUsed>>;
  const CONDITIONS: Record<string, readonly [(actor: Actor, system: System) => Promise<unknown>, object?]> = {
    running: [async () => {}],
    evicted: [(_, system) => system.advance(60_000)],
    failed: [(actor) => rejectionOf(actor.ask({ type: 'bug' }))],
    done: [(actor) => actor.ask({ type: 'end' })],
    deleted: [(actor) => actor.delete()],
    paused: [
      (actor, system) =>
        actor
          .pause()
          .then(() => actor.send(NOTE))
          .then(() => system.advance(60_000)),
    ],
    'backing off': [
      (actor) => rejectionOf(actor.ask({ type: 'bug' })).then(() => actor.send(NOTE)),
      { supervision: { restartsMax: 3, backOffMs: 1_000_000 } },
    ],
  };
  for (const [condition, [reach, options]] of Object.entries(CONDITIONS))
    it(`erases an actor that is ${condition}`, async () => {
      await using system = await open({ machines, ...options });
      const actor = await startUsed(system, 'a');
      await reach(actor, system);
      await actor.erase();
      await expectErased(system, 'a');
      await system.crash();
      await expectErased(system, 'a');
    });

  const renamed = setup({}).createMachine({ initial: 'other', states: { other: {} } });
  for (const [cause, next] of Object.entries({
    'machine is missing': { renamed },
    'snapshot is unreadable': { job: renamed },
  }))
    it(`erases a stranded actor whose ${cause}`, async () => {
      await using system = await open({ machines, onWarning() {} });
      await startUsed(system, 'a');
      await system.deploy({ machines: next });
      expect(await idsOf(system.list({ isStranded: true }))).to.deep.equal(['a']);
      await system.erase('job', 'a');
      expect(await idsOf(system.list({ isStranded: true }))).to.deep.equal([]);
      await system.deploy({ machines });
      await expectErased(system, 'a');
    });

  it('is the remedy for a reference to a removed machine, and checks its arguments', async () => {
    await using system = await open({ machines });
    expect(() => system.get('removed', 'a')).to.throw('system.erase(machine, id)');
    expect(await rejectionOf(system.erase('', 'a'))).to.include({ code: 'SYNOD_BAD_OPTION' });
    expect(await rejectionOf(system.erase('removed', ''))).to.include({ code: 'SYNOD_BAD_OPTION' });
  });

  it('rejects a machine that the system has never had', async () => {
    await using system = await open({ machines });
    expect(await rejectionOf(system.erase('removed', 'a'))).to.include({ code: 'SYNOD_BAD_OPTION' });
    expect((await rejectionOf(system.erase('jobs', 'a'))).message).to.match(
      /nothing was erased.*Did you mean 'job'/,
    );
  });

  it('accepts a removed machine that has no actors left', async () => {
    await using system = await open({ machines });
    await system.start('job', { id: 'a' });
    await system.erase('job', 'a');
    await system.deploy({ machines: { jobs: machines.job } });
    await system.erase('job', 'a');
  });

  it('erases the dead letters of an actor that has never existed, and can be repeated', async () => {
    await using system = await open({ machines });
    const actor = system.get('job', 'a');
    await rejectionOf(actor.send(NOTE));
    await Promise.all([actor.erase(), actor.erase()]);
    expect([await all(system.deadLetters()), (await system.count()).total]).to.deep.equal([[], 0]);
    await rejectionOf(actor.send(NOTE));
    expect(await idsOf(system.deadLetters())).to.deep.equal(['a']);
  });

  it('ignores redelivered calls after the id has been started again', async () => {
    await using system = await open({ machines });
    await (await startUsed(system, 'a')).erase();
    const actor = await system.start('job', { id: 'a' });
    await actor.send(NOTE, key('send'));
    expect(await rejectionOf(actor.request(ECHO, key('request')))).to.include({ code: 'SYNOD_ACTOR_ENDED' });
    await actor.send({ type: 'note', note: 'new' }, key('new'));
    expect((await actor.getSnapshot()).context.log).to.deep.equal(['new']);
  });

  it('rejects a keyed request that is still waiting for its reply, and its redelivery', async () => {
    await using system = await open({ machines });
    const actor = await system.start('job', { id: 'a' });
    const request = () => rejectionOf(actor.request({ type: 'defer' }, key('deferred')));
    const [first] = await Promise.all([request(), actor.erase()]);
    expect([first.code, (await request()).code]).to.deep.equal(['SYNOD_ACTOR_ENDED', 'SYNOD_ACTOR_ENDED']);
  });

  it('keeps the reply and the keys of a new actor whose start is queued behind the erasure', async () => {
    await using system = await open({ machines });
    const actor = await startUsed(system, 'a');
    const request = () => actor.request({ type: 'echo', note: 'new' }, key('next request'));
    const send = (note: string) => actor.send({ type: 'note', note }, key('next send'));
    const results = await Promise.all([
      actor.erase(),
      system.start('job', { id: 'a' }),
      send('new'),
      request(),
    ]);
    await system.crash();
    expect([results[3], await request()]).to.deep.equal(['new', 'new']);
    await send('new');
    expect((await actor.getSnapshot()).context.log).to.deep.equal(['new']);
  });

  it('erases many actors concurrently, and leaves the dead letters, replies and keys of the others', async () => {
    await using system = await open({ machines });
    const ids = Array.from({ length: 30 }, (_, index) => `a${index}`);
    const actors = await Promise.all(ids.map((id) => startUsed(system, id)));
    await Promise.all(actors.slice(5).map((actor) => actor.erase()));
    await system.crash();
    await Promise.all(ids.slice(5).map((id) => expectErased(system, id)));
    expect(await idsOf(system.deadLetters())).to.deep.equal(ids.slice(0, 5));
    for (const actor of actors.slice(0, 5)) {
      expect(await actor.request(ECHO, key('request'))).to.equal('private');
      const conflict = await rejectionOf(actor.send({ type: 'note', note: 'other' }, key('send')));
      expect(conflict).to.include({ code: 'SYNOD_IDEMPOTENCY_CONFLICT' });
    }
  });
});

describe('erase', () => {
  const ID = 'private-id';

  async function open(options: object = {}) {
    const { system, disk } = await openWithDisk({ machines, ...options });
    const tablesWithId = () =>
      [...disk.records.from('')]
        .filter(({ key, value }) => key.includes(ID) || Buffer.from(value).includes(ID))
        .map(({ key }) => key[0]);
    return { system, disk, tablesWithId, [Symbol.asyncDispose]: () => system.close() };
  }

  it('reduces more idempotency keys than one page holds', async () => {
    await using t = await open();
    const actor = await t.system.start('job', { id: ID });
    await Promise.all(
      Array.from({ length: 1100 }, (_, index) => actor.send({ type: 'defer' }, key(`${index}`))),
    );
    await actor.erase();
    expect([t.tablesWithId(), tableSizesOf(t.disk).key]).to.deep.equal([[], 1100]);
  });

  it('erases more concurrent actors than fit into one pass', async () => {
    await using t = await open();
    const ids = Array.from({ length: 300 }, (_, index) => `a${index}`);
    await Promise.all(ids.map((id) => rejectionOf(t.system.get('job', id).send(NOTE))));
    await Promise.all(ids.map((id) => t.system.get('job', id).erase()));
    expect(await all(t.system.deadLetters())).to.deep.equal([]);
  });

  it('removes more emitted events than one commit deletes', async () => {
    await using t = await open({ emitted: { eventsMax: 100_000 } });
    const actor = await t.system.start('job', { id: ID });
    for (let round = 0; round < 2; round++) await actor.ask({ type: 'flood', count: 5500 });
    expect(tableSizesOf(t.disk).out).to.be.above(11_000);
    await actor.erase();
    expect(t.tablesWithId()).to.deep.equal([]);
  });

  it('completes after a crash at any commit', async () => {
    const { crashes } = await testCrashes({ machines, emitted: { eventsMax: 10 } }, async (system) => {
      const actor = await startUsed(system as never, 'a');
      await actor.ask({ type: 'flood', count: 3 });
      await actor.erase();
      await expectErased(system as never, 'a');
    });
    expect(crashes).to.be.above(10);
  });
});
