import { expect } from 'chai';
import { SimulatedHost } from '../../../../../actors/hosts/simulated/index.ts';
import { LocalBackend } from '../../../../../src/durable/backends/local/local-backend.ts';
import { machinesOf } from '../../../../../src/durable/executor/module/machines-module.ts';
import { actorSystemProgram } from '../../../../../src/durable/programs/local.ts';
import type { ActorSettings } from '../../../../../src/durable/settings.ts';
import { Limiter } from '../../../../../src/durable/shard/limiter/limiter.ts';
import { ActorSystem } from '../../../../../src/durable/system/actor-system.ts';
import { driverOf } from '../../../../drive.ts';
import { moduleBeside } from '../../../../files.ts';
import { patch } from '../../../tools/simulation/support/actor-bugs.ts';
import * as machines from './retry-machines.ts';

const { service, HOUR_MS } = machines;
const EVICTED_MS = 30_000;

type Name = 'patient' | 'timed' | 'limited' | 'keyed' | 'hasty' | 'redeployed' | 'renewal' | 'family';

/** Starts an actor system in virtual time. */
async function open({
  shards = 1,
  isDurable = true,
  ...settings
}: ActorSettings & { shards?: number; isDurable?: boolean } = {}) {
  const calls: machines.Call[] = [];
  Object.assign(service, { calls, isWrapped: true, throws: 0 });
  const host = new SimulatedHost({
    seed: 1,
    nodes: Array.from({ length: shards }, (_, node) => String(node)),
    journal: isDurable ? 'lmdb' : 'memory',
    program: actorSystemProgram({
      ...settings,
      machines: moduleBeside('./retry-machines', import.meta.url).href,
      isDurable,
    }),
  });
  const quiet = { onActorFailed: () => {}, onWarning: () => {} };
  const options = { machines: machinesOf(machines), clientId: 'test', ...quiet };
  const drive = driverOf(host, 600_000);
  const pass = (ms = 1000) => host.run(host.clock.now() + ms);
  const system: ActorSystem<typeof machines> = await drive(
    ActorSystem.open(new LocalBackend(host, quiet), options),
  );
  return {
    host,
    calls,
    drive,
    pass,
    inputs: () => calls.map(({ input }) => input),
    async start<Machine extends Name>(name: Machine, id: string) {
      const actor = await drive(system.start(name, { id, input: id } as never));
      await pass(100);
      return actor;
    },
    async restart(shard = 0) {
      await drive(system.crash(shard));
      await drive(system.restart(shard));
      await pass();
    },
    async inMemory() {
      const { threads } = await drive(system.status());
      return threads.reduce((sum, { inMemory = 0 }) => sum + inMemory, 0);
    },
    [Symbol.asyncDispose]: () => drive(system[Symbol.asyncDispose]()),
  };
}

describe('withRetry in an actor system', () => {
  it('keeps the key and the attempt count across eviction and restarts, and reports the last error', async () => {
    await using world = await open();
    const { calls } = world;
    const actor = await world.start('patient', 'a');
    for (const attempt of [1, 2]) {
      calls.at(-1)!.reject(new Error(`failure ${attempt}`));
      await world.pass(EVICTED_MS);
      expect(await world.inMemory()).to.equal(0);
      await world.restart();
      expect(calls).to.have.length(attempt);
      await world.pass(HOUR_MS);
    }
    await world.restart();
    calls.at(-1)!.reject(new RangeError('last'));
    await world.pass();
    const { value, context } = await world.drive(actor.getSnapshot());
    expect(value).to.equal('declined');
    expect(context.result).to.be.instanceOf(RangeError).with.property('message', 'last');
    expect(calls.map(({ attempt }) => attempt)).to.deep.equal([1, 2, 3, 3]);
    expect(new Set(calls.map(({ key }) => key)).size).to.equal(1);
  });

  it('retries an error that cannot be stored, even with strictData', async () => {
    await using world = await open({ strictData: true });
    await world.start('patient', 'a');
    world.calls[0]!.reject(Object.assign(new Error('down'), { retry: () => {} }));
    await world.pass(HOUR_MS + 1000);
    expect(world.calls).to.have.length(2);
  });

  it('starts again with a new key when the state is entered again', async () => {
    await using world = await open();
    const actor = await world.start('patient', 'a');
    world.calls[0]!.reject(new Error('down'));
    await world.pass();
    await world.drive(actor.ask({ type: 'again' }));
    await world.pass(2 * HOUR_MS);
    expect(world.calls.map(({ attempt }) => attempt)).to.deep.equal([1, 1]);
    expect(world.calls[1]!.key).to.not.equal(world.calls[0]!.key);
  });

  it('keeps the key and the input when deploys add and remove the wrapper', async () => {
    await using world = await open();
    const deploy = async (isWrapped: boolean) => {
      service.isWrapped = isWrapped;
      await world.restart();
    };
    service.isWrapped = false;
    const actor = await world.start('redeployed', 'a');
    await deploy(true);
    world.calls[1]!.reject(new Error('down'));
    await world.pass();
    await deploy(false);
    // The bare promise starts when the timer of the back-off loads the actor, and ignores that timer.
    await world.pass(HOUR_MS);
    await deploy(true);
    expect(world.inputs()).to.deep.equal(['a', 'a', 'a', 'a']);
    expect(new Set(world.calls.map(({ key }) => key)).size).to.equal(1);
    world.calls[3]!.resolve('receipt');
    await world.pass();
    expect((await world.drive(actor.getSnapshot())).context.result).to.equal('receipt');
  });

  it('times out an attempt from when it gets its permit, and ignores its late result', async () => {
    await using world = await open();
    const { calls } = world;
    const first = await world.start('timed', 'a');
    await world.start('timed', 'b');
    await world.pass(90_000);
    expect(calls.map(({ signal }) => signal.aborted)).to.deep.equal([true, false]);
    calls[0]!.resolve('late');
    await world.pass(100_000);
    const { context } = await world.drive(first.getSnapshot());
    expect(context.result).to.have.property('code', 'SYNOD_ATTEMPT_TIMEOUT');
    expect(world.inputs()).to.deep.equal(['a', 'b', 'a', 'b']);
  });
});

describe('idempotency keys of a transition that is rolled back', () => {
  const supervision = { restartsMax: 5, backOffMs: 10_000 };
  type World = Awaited<ReturnType<typeof open>>;
  const keysOf = ({ calls }: World, input: string) =>
    calls.filter((call) => call.input === input).map(({ key }) => key);

  for (const trigger of ['delay', 'promise', 'retried', 'reply'] as const)
    it(`are reused only by the repeated transition, for the trigger: ${trigger}`, async () => {
      await using world = await open({ supervision });
      const actor = await world.start('renewal', trigger);
      const advance = async (ms: number) => {
        await world.pass(ms);
        for (const call of world.calls) if (call.input === 'trigger') call.resolve('');
        await world.pass();
      };
      service.throws = 2;
      await advance(2000);
      expect(keysOf(world, trigger)).to.have.length(1);
      // This event waits for the restart, and starts the same logic before the delay or the promise is repeated.
      await world.drive(actor.send({ type: 'extra' }));
      await world.restart();
      for (const ms of [15_000, 30_000]) await advance(ms);
      const [key] = keysOf(world, trigger);
      expect(keysOf(world, trigger)).to.deep.equal([key, key, key]);
      expect(keysOf(world, 'extra')).to.not.be.empty.and.not.include(key);
    });

  it('are not reused when a caller sends its event again', async () => {
    await using world = await open({ supervision });
    const actor = await world.start('renewal', 'caller');
    service.throws = 1;
    for (const _ of [1, 2]) await world.drive(actor.send({ type: 'renew' }));
    await world.pass(15_000);
    expect(new Set(keysOf(world, 'caller')).size).to.equal(2);
  });
});

describe('children that XState no longer tracks', () => {
  for (const phase of ['running', 'backing off', 'waiting for a permit'] as const)
    it(`stops the invocation of a failed child machine while it is ${phase}`, async () => {
      await using world = await open({ isDurable: false });
      if (phase === 'waiting for a permit') await world.start('limited', 'holder');
      const parent = await world.start('family', 'a');
      const first = world.calls[0]!;
      if (phase === 'backing off') first.reject(new Error('down'));
      await world.pass();
      await world.drive(parent.ask({ type: 'throw' }));
      expect(first.signal.aborted).to.equal(phase === 'running');
      if (phase === 'waiting for a permit') first.resolve('receipt');
      await world.start('limited', 'next');
      await world.pass();
      world.calls.at(-1)!.resolve('receipt');
      await world.pass(2 * HOUR_MS);
      expect(world.inputs()).to.deep.equal([first.input, 'next']);
    });

  it('keeps a child whose id was reused in memory, and aborts it when the actor stops', async () => {
    await using world = await open();
    const parent = await world.start('family', 'a');
    for (const type of ['cancel', 'spawn', 'spawn']) await world.drive(parent.ask({ type }));
    await world.pass(EVICTED_MS);
    expect(world.inputs()).to.deep.equal(['child', 'spawned']);
    expect(world.calls[1]!.signal.aborted).to.equal(false);
    await world.drive(parent.delete());
    expect(world.calls[1]!.signal.aborted).to.equal(true);
  });
});

describe('concurrencyMax in an actor system', () => {
  for (const isDurable of [true, false])
    it(`is shared in order by all threads and machines of ${isDurable ? 'a durable' : 'an in-memory'} system`, async () => {
      await using world = await open({ shards: 3, isDurable });
      const ids = [...'abcdefgh'];
      for (const [index, id] of ids.entries()) await world.start(index % 2 ? 'limited' : 'hasty', id);
      for (const index of ids.keys()) {
        expect(world.calls).to.have.length(index + 1);
        world.calls[index]!.resolve('receipt');
        await world.pass();
      }
      expect(world.inputs()).to.deep.equal(ids);
    });

  it('is not shared between systems', async () => {
    await using one = await open();
    await using other = await open();
    await one.start('limited', 'a');
    await other.start('limited', 'b');
    expect(other.inputs()).to.deep.equal(['a', 'b']);
  });

  it('evicts waiting actors, and serves them in order, also after a restart', async () => {
    await using world = await open();
    for (const id of 'zdcba') await world.start('limited', id);
    await world.pass(EVICTED_MS);
    expect(await world.inMemory()).to.equal(1);
    world.calls[0]!.resolve('receipt');
    await world.pass();
    await world.restart();
    for (let count = 0; count < 3; count++) {
      world.calls.at(-1)!.resolve('receipt');
      await world.pass(EVICTED_MS);
    }
    expect(world.inputs().join('')).to.equal('zddcba');
  });

  it('serves waiters in order if their due times were stored without a claims note', async () => {
    await using world = await open();
    {
      const { update } = Limiter.prototype;
      using _withoutNotes = patch(Limiter.prototype, {
        update(this: Limiter, actor, claims, dueMs) {
          const overdueMs = update.call(this, actor, claims, dueMs);
          actor.claimsNote = undefined;
          return overdueMs;
        },
      });
      for (const id of 'zdcba') await world.start('limited', id);
    }
    await world.restart();
    for (const count of [2, 3, 4, 5]) {
      expect(world.calls).to.have.length(count);
      world.calls.at(-1)!.resolve('receipt');
      await world.pass();
    }
    expect(world.inputs().join('')).to.equal('zzdcba');
  });

  it('fires the timer of an evicted actor that is waiting for a permit', async () => {
    await using world = await open();
    await world.start('limited', 'a');
    const waiter = await world.start('hasty', 'b');
    const values: unknown[] = [];
    waiter.subscribe(({ value }) => values.push(value));
    await world.pass(EVICTED_MS);
    expect(await world.inMemory()).to.equal(1);
    await world.pass(60_000);
    expect(values).to.deep.equal(['paying', 'cancelled']);
    world.calls[0]!.resolve('receipt');
    await world.pass();
    expect(world.inputs()).to.deep.equal(['a']);
  });

  for (const how of ['cancel', 'finish', 'throw', 'stop', 'back-off'] as const)
    it(`passes the permit on after: ${how}`, async () => {
      await using world = await open({ shards: 2 });
      const holder = await world.start('limited', 'a');
      await world.start('limited', 'b');
      if (how === 'back-off') world.calls[0]!.reject(new Error('down'));
      else await world.drive(how === 'stop' ? holder.delete() : holder.send({ type: how }));
      await world.pass();
      expect(world.inputs()).to.deep.equal(['a', 'b']);
      expect(world.calls[0]!.signal.aborted).to.equal(how !== 'back-off');
    });

  it('frees the permits of an executor that crashed, and keeps the places of its attempts', async () => {
    await using world = await open();
    for (const id of 'ab') await world.start('limited', id);
    world.host.crashWorker('0', 0);
    await world.pass();
    world.calls[1]!.resolve('receipt');
    await world.pass();
    expect(world.inputs()).to.deep.equal(['a', 'a', 'b']);
  });

  for (const [shard, name] of [
    [0, 'limited'],
    [1, 'limited'],
    [0, 'keyed'],
    [1, 'keyed'],
  ] as const)
    it(`neither leaks nor duplicates a permit of ${name} logic when thread ${shard} of an in-memory system restarts`, async () => {
      await using world = await open({ shards: 2, isDurable: false });
      const holder = await world.start(name, 'a');
      await world.restart(shard);
      const hasSurvived = await world.drive(holder.getSnapshot().then(Boolean, () => false));
      for (const id of ['ab', 'ac']) await world.start(name, id);
      await world.pass();
      expect(world.calls).to.have.length(hasSurvived ? 1 : 2);
    });
});
