import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createActorSystem, restoreBackup } from 'synod';
import { actorOf, fromRequest, reply, startActor, withRetry } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import { assign, createMachine, raise, setup } from 'xstate';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { isLong } from '../../../long.ts';
import { seeds } from '../../../seeds.ts';
import { temporaryPaths } from '../harness.ts';
import { charging, DAY_MS, order, paidBy } from './machines.ts';
import { testCrashes } from './patient.ts';

describe('test systems', () => {
  const newPath = temporaryPaths();

  it('write a backup that a real system can open, without any time passing', async () => {
    const file = newPath();
    const dataDir = newPath();
    await using system = await createTestSystem({ machines: { order }, threads: 2 });
    const startMs = system.now();
    await system.start('order', { id: 'a' });
    await system.backUp(file);
    expect(system.now()).to.equal(startMs);
    await restoreBackup({ file, dataDir });
    await using restored = await createActorSystem({
      machines: moduleBeside('./machines', import.meta.url),
      dataDir,
    });
    expect((await restored.get('order', 'a').getSnapshot()).value).to.equal('open');
  });

  for (const protocol of ['raft', 'paxos'] as const) {
    it(`end a delay after a failover and a crash of all nodes, with ${protocol}`, async () => {
      await using system = await createTestSystem({ machines: { order }, replicate: { protocol, nodes: 3 } });
      const dueMs = system.now() + 30 * DAY_MS;
      const actor = await system.start('order', { id: 'a' });
      await system.cluster.crash((await system.status()).leader!);
      expect((await actor.getSnapshot()).value).to.equal('open');
      await system.crash();
      await actor.output({ timeoutMs: 31 * DAY_MS });
      expect(system.now()).to.be.closeTo(dueMs, 1);
    });
  }

  it('survive every crash point of a replicated payment', async () => {
    const keys = new Set<string>();
    const options = paidBy(charging((key) => `receipt ${keys.add(key).size}`));
    const replicate = { protocol: 'raft', nodes: isLong ? 3 : 1 } as const;
    await testCrashes({ ...options, replicate, runMsMax: Number.POSITIVE_INFINITY }, async (system) => {
      keys.clear();
      const actor = await system.start('order', { id: 'a' });
      await actor.send({ type: 'pay' });
      expect((await actor.getSnapshot()).context.receipt).to.equal('receipt 1');
    });
  });

  for (const seed of seeds(1, 10)) {
    it(`survive every crash point of requests and retries across threads, with seed ${seed}`, async () => {
      const till = createMachine({
        context: { count: 0 },
        on: {
          next: {
            actions: [
              assign({ count: ({ context }) => context.count + 1 }),
              ({ context, event }) => reply(event, context.count),
            ],
          },
        },
      });
      const buyer = setup({ actors: { ticket: fromRequest<number>() } }).createMachine({
        invoke: {
          src: 'ticket',
          input: ({ self }) => ({ to: actorOf(self, 'till', 'only'), event: { type: 'next' } }),
          onDone: {
            actions: ({ self, event }) =>
              startActor(self, 'order', { id: `${event.output}` }).send({ type: 'pay' }),
          },
        },
      });
      const attempts = new Map<string, number>();
      const flaky = charging((key) => {
        attempts.set(key, (attempts.get(key) ?? 0) + 1);
        return attempts.get(key) === 1 ? Promise.reject(new Error('busy')) : 'receipt';
      });
      const provide = { order: { actors: { charge: withRetry(flaky, { concurrencyMax: 1 }) } } };
      await testCrashes({ machines: { till, buyer, order }, provide, threads: 3, seed }, async (system) => {
        attempts.clear();
        const counter = await system.start('till', { id: 'only' });
        await Promise.all(['a', 'b'].map((id) => system.start('buyer', { id })));
        expect((await counter.getSnapshot()).context.count).to.equal(2);
        for (const id of ['1', '2'])
          expect(await system.get('order', id).output({ timeoutMs: 2 * DAY_MS })).to.equal('receipt');
        expect(attempts.size).to.equal(2);
      });
    });
  }

  it('reject a call if the actors never rest', async () => {
    const restless = createMachine({
      entry: raise({ type: 'again' }, { delay: 0 }),
      on: { again: { actions: raise({ type: 'again' }, { delay: 0 }) } },
    });
    await using system = await createTestSystem({ machines: { restless } });
    expect((await rejectionOf(system.start('restless', { id: 'a' }))).message).to.include('never rest');
  });

  it('name the delay of a loop that takes no time', async () => {
    const loop = createMachine({
      initial: 'a',
      states: { a: { after: { 0: 'b' } }, b: { after: { 0: 'a' } } },
    });
    await using system = await createTestSystem({ machines: { loop } });
    const { message } = await rejectionOf(system.start('loop', { id: 'a' }));
    expect(message).to.include('loop/a received xstate.after.0.(machine).a more than 1000 times');
  });

  it('work under fake timers, load no addon, and do not keep the process alive', async () => {
    const program = `
      import { mock } from 'node:test';
      mock.timers.enable();
      process.dlopen = () => console.log('addon');
      const { createTestSystem } = await import('${import.meta.resolve('synod/testing')}');
      const { order } = await import('${import.meta.resolve('./machines.js')}');
      const system = await createTestSystem({ machines: { order }, startMs: 7, onDeadLetter() {} });
      const actor = await system.start('order', { id: 'a' });
      await actor.send({ type: 'pay' });
      await system.crash();
      console.log((await actor.getSnapshot()).context.paidAtMs);
      await actor.output({ timeoutMs: Infinity });
      const unpaid = await system.start('order', { id: 'b' });
      unpaid.subscribe(() => {});
    `;
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
    expect(stdout).to.equal('7\n');
  });
});
