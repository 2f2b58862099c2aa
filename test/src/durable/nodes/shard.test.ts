import { expect } from 'chai';
import { unpack } from 'msgpackr/unpack';
import { getShortestPaths } from 'xstate/graph';
import { newRecord } from '../../../../src/durable/data/actor-record.ts';
import { fitsJournal } from '../../../../src/durable/data/records.ts';
import { actorLifecycle, stepLifecycle } from '../../../../src/durable/shard/state/actor-lifecycle.ts';
import { ManagedActor } from '../../../../src/durable/shard/state/managed-actor.ts';
import { codeOf } from '../../../errors.ts';
import { effects } from './shard-machines.ts';
import { ShardWorld } from './shard-world.ts';

const add = (item: unknown) => ({ type: 'add', item });
const PATIENT = { timeoutMs: Number.POSITIVE_INFINITY };

describe('flushes in a durable shard', () => {
  it('flushes once for an ask or a send without side effects, and not at all for a read', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    expect(await world.flushesOf(() => actor.ask(add(1)))).to.equal(1);
    expect(await world.flushesOf(() => actor.send(add(2)))).to.equal(1);
    expect(await world.flushesOf(() => actor.getSnapshot())).to.equal(0);
  });

  it('flushes twice for an event that runs an action', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    expect(await world.flushesOf(() => actor.ask({ type: 'act' }))).to.equal(2);
  });

  it('flushes four times for a workflow of three promises', async () => {
    await using world = await ShardWorld.start();
    const run = async () => (await world.system.start('workflow', { id: 'w' })).output();
    expect(await world.flushesOf(run)).to.equal(4);
  });

  it('adds no flush for the acknowledgements and subscriptions of consecutive calls', async () => {
    await using world = await ShardWorld.start();
    const { system } = world;
    const actor = await world.until(system.start('list', { id: 'a' }));
    const tenTimes = (call: (index: number) => Promise<unknown>) =>
      world.flushesOf(async () => {
        for (let index = 0; index < 10; index++) await call(index);
      });
    const run = async (index: number) => (await system.start('workflow', { id: `w${index}` })).output();
    expect(await tenTimes((index) => actor.ask(add(index)))).to.equal(10);
    expect(await tenTimes(run)).to.equal(40);
  });

  it('flushes an event before running any action, promise or callback that it causes', async () => {
    await using world = await ShardWorld.start();
    const { system } = world;
    const actor = await world.until(system.start('list', { id: 'a' }));
    const spawner = await world.until(system.start('spawner', { id: 's' }));
    await world.pass(100);
    const seen: unknown[] = [];
    effects.listener = (name) => seen.push([name, world.recordsIn('actor'), world.recordsIn('mailbox')]);
    await world.until(actor.ask({ type: 'act' }));
    await world.until(spawner.ask({ type: 'spawn' }));
    await world.until((await world.until(system.start('workflow', { id: 'w' }))).output());
    // For an action or a callback, the event is in the stored mailbox. For a promise, the transition that invoked
    // it is stored.
    const promise = ['promise', 3, 0];
    expect(seen).to.deep.equal([['action', 2, 1], ['callback', 2, 1], promise, promise, promise]);
  });
});

describe('ShardSession', () => {
  it('sends an ask as one message', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    world.sent.length = 0;
    await world.until(actor.ask(add(1)));
    expect(world.sent).to.deep.equal(['submit']);
  });

  it('receives the stored snapshot of an ask whose reply was lost before a crash', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    world.drops = ({ message }) => message.type === 'replies';
    const asks = Promise.all([1, 2, 3].map((item) => actor.ask(add(item))));
    await world.pass(50);
    await world.restart();
    world.drops = () => false;
    expect((await world.until(asks)).map(({ context }) => context.items)).to.deep.equal([
      [1],
      [1, 2],
      [1, 2, 3],
    ]);
  });

  it('recovers a lost reply while later ones keep arriving', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    world.drops = ({ message }) => message.type === 'replies';
    let isAnswered = false;
    const first = actor.ask(add(0)).finally(() => {
      isAnswered = true;
    });
    await world.pass(10);
    world.drops = () => false;
    const startMs = world.host.clock.now();
    while (!isAnswered) await world.until(actor.ask({ type: 'replace', item: 1 }));
    expect((await first).context.items).to.deep.equal([0]);
    expect(world.host.clock.now() - startMs).to.be.below(1000);
  });

  it('continues the session after a crash loses the record of its most recent reads', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    for (let read = 0; read < 5; read++) await world.until(actor.getSnapshot());
    await world.restart();
    expect((await world.until(actor.ask(add(1)))).context.items).to.deep.equal([1]);
  });

  it('leaves no replies or mailbox entries in the journal after an actor is stopped', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    await world.until(Promise.all(Array.from({ length: 100 }, () => actor.ask({ type: 'act' }))));
    await world.until(actor.delete());
    await world.pass(100);
    expect(['reply', 'mailbox', 'actor', 'due'].map((table) => world.recordsIn(table))).to.deep.equal([
      0, 0, 0, 0,
    ]);
  });

  it('reopens the session after an in-memory shard restarts, and rejects only calls with an unknown outcome', async () => {
    await using world = await ShardWorld.start({ isDurable: false });
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    world.drops = ({ to }) => to.startsWith('clients');
    const unknown = codeOf(actor.ask(add(1)));
    await world.pass(10);
    await world.until(world.system.crash(0));
    world.drops = () => false;
    const started = world.system.start('list', { id: 'b' });
    await world.until(world.system.restart(0));
    expect(await world.until(unknown)).to.equal('SYNOD_SESSION_EXPIRED');
    expect((await world.until((await world.until(started)).ask(add(2)))).context.items).to.deep.equal([2]);
  });
});

describe('Shard', () => {
  it('does not deliver events sent before a stop to the next actor with that id, even after a crash', async () => {
    await using world = await ShardWorld.start();
    const { system } = world;
    const actor = system.get('list', 'a');
    const start = () => system.start('list', { id: 'a' });
    const calls = [
      start(),
      actor.send({ type: 'act' }),
      actor.send(add(1)),
      actor.delete(),
      start(),
      actor.send(add(2)),
    ];
    await world.until(Promise.all(calls));
    expect(world.recordsIn('mailbox')).to.be.above(0);
    await world.restart();
    expect((await world.until(actor.getSnapshot())).context.items).to.deep.equal([2]);
  });

  it('delivers events between in-memory shards after either has restarted', async () => {
    await using world = await ShardWorld.start({ isDurable: false, shards: 2 });
    const { system } = world;
    // These ids are on different shards.
    const ids = ['a', 'b'];
    for (const [round, restarted] of [0, 1, 0].entries()) {
      const actors = await world.until(Promise.all(ids.map((id) => system.start('list', { id }))));
      expect((await world.until(system.status())).threads.map(({ inMemory }) => inMemory)).to.deep.equal([
        1, 1,
      ]);
      for (const [index, actor] of actors.entries())
        await world.until(actor.send({ type: 'pass', to: actors[1 - index], item: round }));
      await world.pass(1000);
      for (const actor of actors) {
        const { context } = await world.until(actor.getSnapshot());
        expect(context.items.filter((item) => item === round)).to.deep.equal([round]);
      }
      await world.restart(restarted);
    }
  });

  it('reports a dead letter that was stored just before a crash', async () => {
    const reported: unknown[] = [];
    await using world = await ShardWorld.start({
      onDeadLetter: (_, event, reason) => reported.push([event, reason]),
    });
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    world.drops = ({ message }) => message.type === 'newNotices' || message.type === 'polled';
    await world.until(actor.send({ type: 'throw' }));
    await world.pass(100);
    await world.restart();
    world.drops = () => false;
    await world.pass(20_000);
    expect(reported).to.deep.equal([[{ type: 'throw' }, 'threw']]);
  });

  it('reports every dead letter of a burst that exceeds the retention limit', async () => {
    let count = 0;
    await using world = await ShardWorld.start({ onDeadLetter: () => count++ });
    const missing = world.system.get('list', 'missing');
    await world.until(
      Promise.allSettled(Array.from({ length: 12_000 }, () => missing.send(add(1), PATIENT))),
    );
    await world.pass(1000);
    expect([count, world.recordsIn('notice')]).to.deep.equal([12_000, 10_000]);
  });

  it('resynchronizes a subscriber that is more than 10,000 updates behind', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    const seen: unknown[] = [];
    actor.subscribe({
      next: ({ context }) => seen.push(context.items[0]),
      resync: () => seen.push('resync'),
    });
    await world.pass(100);
    world.drops = ({ message }) => message.type === 'updates' || message.type === 'streamLost';
    await world.until(
      Promise.all(Array.from({ length: 10_100 }, (_, item) => actor.send({ type: 'replace', item }))),
    );
    await world.pass(100);
    world.drops = () => false;
    await world.pass(3000);
    expect(seen).to.deep.equal([undefined, 'resync', 10_099]);
  });

  it('does not resynchronize a subscriber that missed no updates during a crash', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    const seen: unknown[] = [];
    actor.subscribe({
      next: ({ context }) => seen.push(context.items.length),
      resync: () => seen.push('resync'),
    });
    await world.pass(100);
    await world.restart();
    await world.until(actor.ask(add(1)));
    await world.pass(100);
    expect(seen).to.deep.equal([0, 1]);
  });

  it('reuses the idempotency key of a child with a random id when its transition reruns', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('payer', { id: 'p' }));
    const keys: string[] = [];
    effects.listener = (key) => {
      if (keys.push(key) === 1) world.host.crashWorker('0', 0);
    };
    await world.until(actor.ask({ type: 'pay' }));
    expect(keys).to.deep.equal([keys[0], keys[0]]);
  });

  it('serves many new subscriptions to a large actor without resynchronizing them', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('list', { id: 'a' }));
    await world.until(actor.ask(add('x'.repeat(1_000_000))));
    const seen = { next: 0, resync: 0 };
    for (let count = 0; count < 40; count++)
      actor.subscribe({ next: () => seen.next++, resync: () => seen.resync++ });
    await world.until(actor.ask(add(1)));
    await world.pass(100);
    expect(seen).to.deep.equal({ next: 80, resync: 0 });
  });

  it('fails an actor whose child sends a malformed event', async () => {
    await using world = await ShardWorld.start();
    const actor = await world.until(world.system.start('garbled', { id: 'g' }));
    expect(await world.until(codeOf(actor.output()))).to.equal('SYNOD_ACTOR_FAILED');
  });

  it('limits the encoded size of keys, which is larger in a replicated journal', async () => {
    await using world = await ShardWorld.start();
    const id = '\x00'.repeat(512);
    expect([fitsJournal(['list', id], false), fitsJournal(['list', id], true)]).to.deep.equal([true, false]);
    expect(fitsJournal(['m'.repeat(1000), id], false)).to.equal(false);
    expect((await world.until(world.system.start('list', { id }))).id).to.equal(id);
  });

  it('marks its journal as converted with an undecodable record in the client table of format 4', async () => {
    await using world = await ShardWorld.start();
    const records = [...world.host.diskOf('0').records.from('')].filter(({ key }) => key[0] === 'client');
    expect(records).to.have.length(1);
    expect(() => unpack(records[0]!.value)).to.throw();
  });
});

describe('actorLifecycle', () => {
  it('has no unreachable states', () => {
    const reached = getShortestPaths(actorLifecycle).map(({ state }) => state.value);
    expect(reached).to.have.members(Object.keys(actorLifecycle.states));
  });

  it('throws for an event that is not valid in the current state', () => {
    expect(() => stepLifecycle('failed', 'load')).to.throw('failed cannot handle the event load');
  });
});

describe('a managed actor', () => {
  const clock = { timeMs: () => 0 };
  function loading(): ManagedActor {
    const actor = new ManagedActor(['list', 'a'], { record: newRecord('1'), storedWatchers: 0 });
    actor.change('load', clock);
    actor.execution.open(1);
    return actor;
  }

  it('forgets a pause and a held service when its activation closes', () => {
    const { execution } = loading();
    execution.confirmPause();
    execution.noteServiceHeld();
    execution.close();
    expect(execution).to.include({ pause: undefined, hasHeldService: false });
  });

  it('passes nothing about its executions on to the next actor with its id', () => {
    const actor = loading();
    actor.execution.noteInterrupted();
    actor.execution.notePromises(true);
    actor.remove();
    expect(actor.execution).to.include({ savesEachStep: false, hasPromises: false });
  });

  it('counts as unreadable until a load succeeds, even if it is paused', () => {
    const actor = loading();
    actor.strand(new Uint8Array(0));
    for (const event of ['pause', 'load'] as const) actor.change(event, clock);
    expect(actor.wasUnreadable).to.equal(true);
    actor.change('loaded', clock);
    expect(actor.wasUnreadable).to.equal(false);
  });
});
