import { expect } from 'chai';
import { Reshard } from '../../../../../src/durable/backup/reshard.ts';
import { TABLES } from '../../../../../src/durable/data/records.ts';
import type { Numbered } from '../../../../../src/durable/messages/client-messages.ts';
import { ActorSystem } from '../../../../../src/durable/system/actor-system.ts';
import { codeOf, rejectionOf } from '../../../../errors.ts';
import { loadingOnDemand } from '../../../../on-demand-journal.ts';
import { ShardWorld, type ShardWorldOptions } from '../shard-world.ts';
import { OUTAGE } from './growth-machines.ts';

const KEYS_MS = 10_000;
const CONFLICT = 'SYNOD_IDEMPOTENCY_CONFLICT';
const JOURNALS: Readonly<Record<string, () => ShardWorldOptions>> = {
  'in memory': () => ({ isDurable: false }),
  'on disk': () => ({}),
  'on demand': () => ({ instruments: [loadingOnDemand(1, { delayMsMax: 20 })] }),
};

const keyed = (idempotencyKey: string, timeoutMs = Number.POSITIVE_INFINITY) => ({
  idempotencyKey,
  timeoutMs,
});

async function withDesk(options?: ShardWorldOptions) {
  const world = await ShardWorld.start({ idleMs: 100, retention: { keysMs: KEYS_MS }, ...options });
  const desk = await world.until(world.system.start('desk', { id: 'a' }));
  return {
    world,
    desk,
    /** Resolves with the reply to a request, or with the code of its error. */
    request: (type: string, key: string, timeoutMs?: number) =>
      world.until(
        desk.request({ type }, keyed(key, timeoutMs)).catch((error) => error.code ?? error.message),
      ),
    records: () => [TABLES.key, TABLES.keyTime, TABLES.watcher].map((table) => world.recordsIn(table)),
    [Symbol.asyncDispose]: () => world[Symbol.asyncDispose](),
  };
}

describe('calls with an idempotency key', () => {
  const setOutage = (isOn: boolean) => Reflect.set(globalThis, OUTAGE, isOn);
  afterEach(() => setOutage(false));

  for (const [name, journal] of Object.entries(JOURNALS))
    describe(name, () => {
      it('take effect once for each actor and key, also concurrently and after an eviction', async () => {
        await using test = await withDesk(journal());
        const { world, desk, request } = test;
        const other = await world.until(world.system.start('desk', { id: 'b' }));
        const calls = [desk, desk, other].flatMap((actor) => [
          actor.send({ type: 'count' }, keyed('sent')),
          actor.request({ type: 'count' }, keyed('requested')),
        ]);
        expect((await world.until(Promise.all(calls))).filter(Boolean)).to.deep.equal([2, 2, 2]);
        await world.pass(3000);
        await world.until(desk.send({ type: 'count' }, keyed('sent')));
        expect([await request('count', 'requested'), await request('count', 'new')]).to.deep.equal([2, 3]);
        await world.pass(100);
        expect(world.recordsIn(TABLES.watcher)).to.equal(0);
      });

      it('conflict for a different event, and for a request after a send, but not the reverse', async () => {
        await using test = await withDesk(journal());
        const { world, desk, request } = test;
        await world.until(desk.send({ type: 'count', a: 1, b: 2 }, keyed('sent')));
        await world.until(desk.send({ b: 2, a: 1, type: 'count' }, keyed('sent')));
        expect(await world.until(codeOf(desk.send({ type: 'count' }, keyed('sent'))))).to.equal(CONFLICT);
        const error = await world.until(
          rejectionOf(desk.request({ type: 'count', a: 1, b: 2 }, keyed('sent'))),
        );
        expect(error).to.include({ code: CONFLICT });
        expect(error.message).to.contain('there is no reply');
        expect(await request('count', 'requested')).to.equal(2);
        await world.until(desk.send({ type: 'count' }, keyed('requested')));
        expect([await request('twice', 'requested'), await request('count', 'new')]).to.deep.equal([
          CONFLICT,
          3,
        ]);
      });

      it('keep a reply that follows the timeout of all callers, and wait for it otherwise', async () => {
        await using test = await withDesk(journal());
        const { desk, request } = test;
        for (const key of ['early', 'late'])
          expect(await request('wait', key, 500)).to.equal('SYNOD_TIMEOUT');
        const repeated = request('wait', 'late');
        void desk.send({ type: 'release' });
        expect([await repeated, await request('wait', 'early')]).to.deep.equal([1, 0]);
      });

      it('repeat their first rejection, even after their event was skipped or the actor was started again', async () => {
        await using test = await withDesk(journal());
        const { world, desk, request } = test;
        const types = ['refuse', 'unknown', 'replyAndThrow'];
        const expected = ['planned', 'SYNOD_UNHANDLED_REQUEST', 'SYNOD_ACTOR_FAILED'];
        const check = async () => {
          for (const [index, type] of types.entries())
            expect(await request(type, type)).to.equal(expected[index]);
        };
        await check();
        await world.until(desk.retry({ skip: true }));
        await world.until(desk.send({ type: 'release' }));
        await check();
        expect(await request('wait', 'deleted', 500)).to.equal('SYNOD_TIMEOUT');
        await world.until(desk.delete());
        await world.until(world.system.start('desk', { id: 'a' }));
        await check();
        expect(await request('wait', 'deleted')).to.equal('SYNOD_ACTOR_ENDED');
      });

      for (const [when, reply] of [
        ['in that transition', 'now'],
        ['in a later transition', undefined],
      ])
        it(`get the reply ${when} once a retry has applied their event`, async () => {
          await using test = await withDesk(journal());
          const { world, desk } = test;
          const request = () =>
            world.until(desk.request({ type: 'flaky', reply }, keyed('key', 500)).catch(({ code }) => code));
          setOutage(true);
          expect(await request()).to.equal('SYNOD_ACTOR_FAILED');
          await world.until(rejectionOf(desk.retry()));
          expect(await request()).to.equal('SYNOD_ACTOR_FAILED');
          await world.pass(3000);
          if (name !== 'in memory') await world.restart();
          setOutage(false);
          await world.until(desk.retry());
          expect(await request()).to.equal(reply ?? 'SYNOD_TIMEOUT');
          if (name !== 'in memory') await world.restart();
          const { context } = await world.until(desk.ask({ type: 'release' }));
          expect([await request(), context.waiting.length]).to.deep.equal([reply ?? 0, 1]);
          await world.pass(100);
          expect(world.recordsIn(TABLES.watcher)).to.equal(0);
        });

      it('report that their event was processed once a retry has applied it', async () => {
        await using test = await withDesk(journal());
        const { world, desk } = test;
        const { client } = ActorSystem.actorsOf(world.system);
        const event = { type: 'flaky' };
        const data = client.pack(['desk', 'a'], 'event', event);
        const asked = { kind: 'ask', machine: 'desk', id: 'a', data, path: [] } as const;
        const call = async () =>
          (
            await world.until(
              client.submit(client.withKey(asked, event, 'key', 'processing'), { timeoutMs: 500 }),
            )
          )?.kind;
        setOutage(true);
        expect(await call()).to.equal('failed');
        await world.until(rejectionOf(desk.retry()));
        expect(await call()).to.equal('failed');
        setOutage(false);
        await world.until(desk.retry());
        expect(await call()).to.equal('response');
      });

      it('wait for their reply again after a retry, if another event has failed the actor', async () => {
        await using test = await withDesk(journal());
        const { world, desk, request, records } = test;
        await request('wait', 'expired', 500);
        await world.pass(KEYS_MS - 2000);
        await request('wait', 'wait', 500);
        await request('replyAndThrow', 'throw');
        await world.pass(3000);
        await world.until(rejectionOf(desk.retry()));
        expect(await request('wait', 'wait')).to.equal('SYNOD_ACTOR_FAILED');
        await world.until(desk.retry({ skip: true }));
        expect(await request('wait', 'wait', 500)).to.equal('SYNOD_TIMEOUT');
        await world.until(desk.send({ type: 'release' }));
        expect(await request('wait', 'wait')).to.equal(1);
        await world.pass(KEYS_MS);
        expect(records()).to.deep.equal([0, 0, 0]);
      });

      it('leave the key free if the actor is missing, finished, failed or full', async () => {
        await using test = await withDesk({ ...journal(), mailboxMax: 1 });
        const { world, desk, request } = test;
        const codes: unknown[] = [];
        const attempt = async () => {
          await world.pass(1000);
          codes.push(await request('count', 'free'));
        };
        expect(await request('close', 'close')).to.equal('last');
        await attempt();
        expect(await request('close', 'close')).to.equal('last');
        await world.until(desk.delete());
        await attempt();
        await world.until(world.system.start('desk', { id: 'a' }));
        await request('replyAndThrow', 'throw');
        await attempt();
        await world.until(desk.retry({ skip: true }));
        for (const _ of [1, 2]) desk.send({ type: 'wait' }).catch(() => {});
        codes.push(await request('count', 'free'));
        await attempt();
        const rejections = ['ACTOR_ENDED', 'NO_SUCH_ACTOR', 'ACTOR_FAILED', 'MAILBOX_FULL'];
        expect(codes).to.deep.equal([...rejections.map((code) => `SYNOD_${code}`), 1]);
      });

      it('expire after keysMs, and leave no records', async () => {
        await using test = await withDesk(journal());
        const { world, request, records } = test;
        await request('count', 'count');
        await world.pass(KEYS_MS - 1000);
        expect(await request('count', 'count')).to.equal(1);
        await world.pass(2000);
        expect(records()).to.deep.equal([0, 0, 0]);
        expect(await request('count', 'count')).to.equal(2);
      });

      /** Passes almost three periods, so that a key which the sweeps have renewed is about to expire. */
      const passPeriods = async (world: ShardWorld) => {
        await world.pass(KEYS_MS / 2);
        if (name !== 'in memory') await world.restart();
        await world.pass(2.3 * KEYS_MS);
      };

      it('do not expire while their event is in the mailbox, or soon afterwards', async () => {
        await using test = await withDesk(journal());
        const { world, desk, request, records } = test;
        const send = () => world.until(desk.send({ type: 'count' }, keyed('sent')));
        await request('count', 'processed');
        await world.until(desk.pause());
        await send();
        expect(await request('count', 'requested', 100)).to.equal('SYNOD_TIMEOUT');
        await passPeriods(world);
        if (name !== 'in memory') expect(records()).to.deep.equal([2, 2, 0]);
        await send();
        await world.until(desk.resume());
        await world.pass(KEYS_MS / 2);
        await send();
        expect([await request('count', 'requested'), await request('count', 'new')]).to.deep.equal([3, 4]);
        await world.pass(KEYS_MS + 1000);
        expect(records()).to.deep.equal([0, 0, 0]);
      });

      for (const method of ['send', 'request'] as const)
        it(`do not expire while a failed actor keeps the event of a ${method} or an unanswered request`, async () => {
          await using test = await withDesk(journal());
          const { world, desk, request, records } = test;
          const call = () =>
            world.until(desk[method]({ type: 'flaky', reply: 'now' }, keyed('flaky')).catch(() => {}));
          await request('wait', 'unanswered', 100);
          setOutage(true);
          await call();
          await passPeriods(world);
          setOutage(false);
          await world.until(desk.retry());
          await world.pass(KEYS_MS / 2);
          await call();
          await request('wait', 'unanswered', 100);
          const { context } = await world.until(desk.ask({ type: 'release' }));
          expect(context.waiting.map(({ type }) => type)).to.deep.equal(['wait', 'flaky']);
          await world.pass(KEYS_MS + 1000);
          expect(records()).to.deep.equal([0, 0, 0]);
        });

      it('do not expire while their request has no reply, or soon afterwards', async () => {
        await using test = await withDesk(journal());
        const { world, desk, request, records } = test;
        await request('wait', 'wait', 100);
        await passPeriods(world);
        expect(await request('wait', 'wait', 100)).to.equal('SYNOD_TIMEOUT');
        const { context } = await world.until(desk.ask({ type: 'release' }));
        expect(context.waiting).to.have.length(1);
        await world.pass(KEYS_MS / 2);
        expect(await request('wait', 'wait', 100)).to.equal(0);
        await world.pass(KEYS_MS);
        expect(records()).to.deep.equal([0, 0, 0]);
      });

      it('expire once the actor that has not replied is deleted', async () => {
        await using test = await withDesk(journal());
        const { world, desk, request, records } = test;
        await request('wait', 'wait', 100);
        await passPeriods(world);
        await world.until(desk.delete());
        await world.pass(KEYS_MS + 1000);
        expect(records()).to.deep.equal([0, 0, 0]);
      });

      for (const end of ['receives it', 'ends', 'is deleted'] as const)
        it(`do not expire while their event waits in a function, but after the function ${end}`, async () => {
          await using test = await withDesk({ ...journal(), onDeadLetter() {} });
          const { world, records } = test;
          const clerk = await world.until(world.system.start('clerk', { id: 'a' }));
          const send = () => world.until(clerk.send({ type: 'count' }, keyed('sent')));
          await send();
          await passPeriods(world);
          await send();
          expect((await world.until(clerk.getSnapshot())).context.events).to.have.length(1);
          if (end === 'is deleted') await world.until(clerk.delete());
          else await world.until(clerk.send({ type: end === 'ends' ? 'close' : 'release' }));
          await world.pass(2 * KEYS_MS);
          expect(records()).to.deep.equal([0, 0, 0]);
        });

      it('expire once their failed actor is deleted', async () => {
        await using test = await withDesk(journal());
        const { world, desk, request, records } = test;
        await request('replyAndThrow', 'throw');
        await passPeriods(world);
        await world.until(desk.delete());
        await world.pass(KEYS_MS);
        expect(records()).to.deep.equal([0, 0, 0]);
      });

      it('do not expire while a caller waits for the reply', async () => {
        await using test = await withDesk(journal());
        const { world, desk, request, records } = test;
        const first = desk.request({ type: 'wait' }, keyed('wait'));
        await world.pass(2.5 * KEYS_MS);
        const second = request('wait', 'wait');
        void desk.send({ type: 'release' });
        expect([await second, await world.until(first)]).to.deep.equal([0, 0]);
        await world.pass(KEYS_MS);
        expect(records()).to.deep.equal([0, 0, 0]);
      });
    });

  it('expire after a day by default in a system without storage, whose room for keys is limited', async () => {
    await using test = await withDesk({ isDurable: false, retention: {} });
    const { world, request } = test;
    expect(await request('count', 'key')).to.equal(1);
    await world.pass(23 * 3_600_000);
    expect(await request('count', 'key')).to.equal(1);
    await world.pass(2 * 3_600_000);
    expect(await request('count', 'key')).to.equal(2);
  });

  it('survive a crash with their callers, and expire in slices after it', async () => {
    await using test = await withDesk({ history: false });
    const { world, desk, request, records } = test;
    const waiting = desk.request({ type: 'wait' }, keyed('wait'));
    const sendAll = () =>
      world.until(
        Promise.all(Array.from({ length: 1200 }, (_, key) => desk.send({ type: 'count' }, keyed(`${key}`)))),
      );
    await sendAll();
    await world.restart();
    await sendAll();
    void desk.send({ type: 'release' });
    expect([await world.until(waiting), await request('count', 'last')]).to.deep.equal([0, 1201]);
    await world.restart();
    await world.pass(KEYS_MS + 1000);
    expect(records()).to.deep.equal([0, 0, 0]);
  });

  for (const [title, options, isKept] of [
    ['are kept, as is the history, by a process that omits the options', {}, true],
    [
      'are kept by a process that gives only other parts of the options',
      { retention: { doneMs: 1 }, history: true },
      true,
    ],
    [
      'expire, as does the history, under lower limits',
      { retention: { keysMs: 1000 }, history: { eventsMax: 50 } },
      false,
    ],
  ] as const)
    it(`${title}, even after a restore`, async () => {
      await using first = await withDesk({
        retention: { keysMs: Number.POSITIVE_INFINITY },
        history: { eventsMax: 100 },
      });
      for (let count = 0; count < 80; count++) await first.request('count', `${count}`);
      await first.world.pass(100);
      const reshard = new Reshard(1, { shards: 1, run: 0 });
      const records = Array.from(
        first.world.host.diskOf('0').records.from(''),
        ({ key, value }) => [key, value] as const,
      );
      await using world = await ShardWorld.start({
        ...options,
        instruments: [loadingOnDemand(1, { delayMsMax: 5 })],
      });
      await world.until(world.system.crash(0));
      for (const write of [reshard.add(0, records), reshard.finish(0)].flat(2))
        world.host.diskOf('0').write(write);
      await world.pass(8 * 86_400_000);
      await world.until(world.system.restart(0));
      const desk = world.system.get('desk', 'a');
      await world.until(desk.ask({ type: 'release' }));
      const reply = await world.until(desk.request({ type: 'count' }, keyed('0')));
      const history = await world.until(Array.fromAsync(desk.history()));
      expect([reply, history.length]).to.deep.equal(isKept ? [1, 82] : [81, 50]);
    });

  it('store a large reply once, and fetch it again after a crash, but never with a second effect', async () => {
    await using test = await withDesk();
    const { world, desk } = test;
    const text = 'x'.repeat(100_000);
    const lose = async (key: string, downMs: number) => {
      world.drops = ({ message }) => message.type === 'replies';
      const call = desk.request({ type: 'echo', text }, keyed(key)).catch(({ code }) => code);
      await world.pass(100);
      expect(world.recordsIn(TABLES.reply)).to.equal(0);
      await world.until(world.system.crash(0));
      await world.pass(downMs);
      world.drops = () => false;
      await world.until(world.system.restart(0));
      return world.until(call);
    };
    expect(await lose('kept', 0)).to.equal(text);
    expect(await lose('expired', KEYS_MS)).to.equal('SYNOD_RESULT_FORGOTTEN');
  });

  it('are rejected in the same way as an operation of an unknown kind, which blocks no other call', async () => {
    await using test = await withDesk();
    const { world, desk } = test;
    world.drops = ({ message }) => {
      if (message.type !== 'submit') return false;
      const { operations } = message as unknown as Numbered<unknown[]>;
      for (const operation of operations) if (operation[0] === 'keyed') operation[0] = 'later';
      return false;
    };
    const calls = [codeOf(desk.send({ type: 'count' }, keyed('key'))), desk.request({ type: 'count' })];
    expect(await world.until(Promise.all(calls))).to.deep.equal(['SYNOD_UNSUPPORTED', 1]);
  });

  it('reject an invalid key, and any key for ask', async () => {
    await using test = await withDesk();
    const { desk } = test;
    const calls = ['', 'é'.repeat(257), '\ud800', 17, null].flatMap((key) => [
      desk.send({ type: 'count' }, keyed(key as string)),
      desk.request({ type: 'count' }, keyed(key as string)),
    ]);
    for (const error of await Promise.all(
      [...calls, desk.ask({ type: 'count' }, keyed('key'))].map(rejectionOf),
    ))
      expect(`${error.code} ${error.message}`).to.match(/^SYNOD_BAD_OPTION idempotencyKey: /);
  });
});
