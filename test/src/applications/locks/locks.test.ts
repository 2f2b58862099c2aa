import { once } from 'node:events';
import { expect } from 'chai';
import { type LockRequest, lockService } from '../../../../src/applications/locks/application.ts';
import { openLocks } from '../../../../src/applications/locks/client.ts';
import { PROTOCOL_NAMES } from '../../../../src/cluster/protocols.ts';
import { rejectionOf } from '../../../errors.ts';
import { Service } from '../../client/watches/instances.ts';

const LEASE_MS = 10_000;

for (const protocol of PROTOCOL_NAMES)
  describe(`a lock: ${protocol}`, () => {
    async function start() {
      const service = await Service.start(protocol);
      const instances = [service.add(), service.add(), service.add()] as const;
      const [anna, ben, cleo] = instances.map(({ client }) => openLocks<string>(client));
      return Object.assign(service, { anna: anna!, ben: ben!, cleo: cleo!, annas: instances[0] });
    }

    it('goes to its waiters in order, at once, with rising tokens, and skips one that has given up', async () => {
      await using test = await start();
      const first = await test.drive(test.anna.acquire('import'));
      const impatient = new AbortController();
      const order: unknown[] = [];
      const waits: Promise<unknown>[] = [];
      for (const [name, locks, signal] of [
        ['cleo', test.cleo],
        ['gone', test.ben, impatient.signal],
        ['ben', test.ben],
        ['anna', test.anna],
      ] as const) {
        const task = async () => {
          await using lock = await locks.acquire('import', { signal });
          order.push([name, lock.token]);
        };
        waits.push(task().catch(({ code }) => order.push(code)));
        await test.wait(50);
      }
      impatient.abort();
      await test.wait(3 * LEASE_MS);
      expect(first.signal.aborted).to.equal(false);
      await test.drive(Promise.all([first.release(), ...waits]), 100);
      expect(order).to.deep.equal(['SYNOD_GIVEN_UP', ['cleo', 2], ['ben', 3], ['anna', 4]]);
      expect(first.signal.reason).to.include({ code: 'SYNOD_LOCK_LOST' });
    });

    it('can be tried without waiting, and is independent of locks with similar names', async () => {
      await using test = await start();
      const lock = await test.drive(test.anna.tryAcquire('a'));
      expect(await test.drive(test.ben.tryAcquire('a'), 50)).to.equal(undefined);
      expect(await test.drive(test.ben.tryAcquire('a/b'))).to.include({ name: 'a/b' });
      await test.drive(lock!.release());
      expect(await test.drive(test.ben.holder('a'))).to.equal(undefined);
    });

    it('is free for the first try after its holder has died, even under a new leader', async () => {
      await using test = await start();
      await test.drive(test.anna.acquire('nightly'));
      await test.drive(test.annas.client.idle());
      test.annas.isCutOff = true;
      await test.wait(500);
      await test.drive(test.cluster.crash(await test.leader()));
      await test.wait(LEASE_MS + 500);
      expect(await test.drive(test.ben.tryAcquire('nightly'))).to.include({ token: 2 });
    });

    it('passes on within the lease and an election if the holder dies with the leader, during a renewal', async () => {
      for (let offsetMs = 0; offsetMs < 4; offsetMs++) {
        await using test = await start();
        const leader = await test.leader();
        await test.drive(test.anna.holder('import'));
        const renewalMs = test.nowMs + LEASE_MS / 4;
        await test.drive(test.anna.acquire('import'));
        const next = test.ben.acquire('import');
        await test.wait(renewalMs + offsetMs - test.nowMs);
        test.annas.isCutOff = true;
        await test.drive(test.cluster.crash(leader));
        await test.drive(next, LEASE_MS + 500);
      }
    });

    it('passes from a holder that is cut off within the lease, after its signal is aborted', async () => {
      await using test = await start();
      const lock = await test.drive(test.anna.acquire('import'));
      const { signal } = lock;
      const next = test.ben.acquire('import').then(() => signal.reason);
      await test.wait(LEASE_MS);
      test.annas.isCutOff = true;
      expect(await test.drive(next, LEASE_MS + 100)).to.include({ code: 'SYNOD_LOCK_LOST' });
    });

    it('stays with its holder across elections and an outage of half its lease', async () => {
      await using test = await start();
      const { cluster, drive } = test;
      const lock = await drive(test.anna.acquire('import'));
      const waiting = test.ben.acquire('import').then(
        () => 'granted',
        () => {},
      );
      for (const offsetMs of [0, 900, 2400]) {
        await test.wait(offsetMs);
        const down = [await test.leader(), ((await test.leader()) + 1) % 3];
        for (const node of down) await drive(cluster.crash(node));
        await test.wait(LEASE_MS / 2);
        await drive(Promise.all(down.map((node) => cluster.restart(node))));
        await test.wait(LEASE_MS);
      }
      expect([lock.signal.aborted, await Promise.race([waiting, 'waiting'])]).to.deep.equal([
        false,
        'waiting',
      ]);
    });

    it('runs a task on one instance, again after a loss, and passes on at once when the client closes', async () => {
      await using test = await start();
      const log: string[] = [];
      const runs = (['anna', 'ben'] as const).map((name) =>
        test[name].whileHolding('billing', async ({ signal, token }) => {
          log.push(`${name} ${token}`);
          await once(signal, 'abort');
          log.push(`${name} stops`);
          throw signal.reason;
        }),
      );
      await test.wait(1000);
      test.annas.isCutOff = true;
      await test.wait(LEASE_MS + 100);
      test.annas.isCutOff = false;
      await test.wait(LEASE_MS);
      await test.drive(test.instances[1]!.client.close());
      await test.wait(50);
      expect(log).to.deep.equal(['anna 1', 'anna stops', 'ben 2', 'ben stops', 'anna 3']);
      expect(await runs[1]).to.equal(undefined);
    });

    it('shows its holder with a value, and a watcher alone notices that the holder has died', async () => {
      await using test = await start();
      await test.drive(test.anna.acquire('instances/anna', { value: 'host0:80' }));
      await test.drive(test.ben.acquire('other'));
      const holder = { token: 1, value: 'host0:80' };
      const entries = new Map([['instances/anna', holder]]);
      expect(await test.drive(test.cleo.holders('instances/'))).to.deep.equal(entries);
      await test.drive(test.instances[1]!.client.close());
      await using watch = test.cleo.watch('instances/');
      expect((await test.drive(watch.next())).value).to.deep.include({ entries });
      test.annas.isCutOff = true;
      expect((await test.drive(watch.next(), LEASE_MS + 100)).value).to.include({
        type: 'delete',
        key: 'instances/anna',
      });
    });
  });

describe('a waiter', () => {
  /** Counts the frames that contain a text. */
  function countFrames({ world }: Service, text: string): () => number {
    let count = 0;
    world.watchFrames((frame) => {
      count += Number(Buffer.from(frame).includes(text));
    });
    return () => count;
  }

  it('gets a released lock without another operation, and keeps it beyond its first lease', async () => {
    await using service = await Service.start('raft');
    const [anna, ben] = [openLocks(service.add().client), openLocks(service.add().client)];
    const first = await service.drive(anna.acquire('import'));
    const next = ben.acquire('import');
    await service.wait(100);
    const acquires = countFrames(service, 'acquire');
    const [second] = await service.drive(Promise.all([next, first.release()]), 100);
    expect([second.token, acquires()]).to.deep.equal([2, 0]);
    await service.wait(3 * LEASE_MS);
    expect(second.signal.aborted).to.equal(false);
  });

  it('loses a lock that it got in this way before the next waiter gets it', async () => {
    await using service = await Service.start('raft');
    const bens = service.add();
    const anna = openLocks(service.add().client);
    const first = await service.drive(anna.acquire('import'));
    const next = openLocks(bens.client).acquire('import');
    await service.wait(LEASE_MS / 5);
    const [second] = await service.drive(Promise.all([next, first.release()]), 100);
    bens.isCutOff = true;
    const isAborted = anna.acquire('import').then(() => second.signal.aborted);
    expect(await service.drive(isAborted, LEASE_MS)).to.equal(true);
  });

  it('ignores the late grant of a request that has expired and was queued again', async () => {
    await using service = await Service.start('raft');
    const [annas, bens] = [service.add(), service.add()];
    const anna = openLocks(annas.client);
    const first = await service.drive(anna.acquire('import'));
    const { promise: isDelivered, resolve: deliver } = Promise.withResolvers<void>();
    const watch = bens.client.watch.bind(bens.client);
    let lateGrants = 0;
    Reflect.set(bens.client, 'watch', async function* (...args: Parameters<typeof watch>) {
      for await (const event of watch<LockRequest>(...args)) {
        if (event.type === 'put' && event.value.token !== undefined) {
          bens.isCutOff = lateGrants++ === 0;
          await isDelivered;
        }
        yield event;
      }
    });
    let token: number | undefined;
    const next = openLocks(bens.client).acquire('import');
    void next.then((lock) => ({ token } = lock));
    await service.wait(100);
    await service.drive(first.release());
    const third = await service.drive(anna.acquire('import'));
    bens.isCutOff = false;
    await service.wait(LEASE_MS);
    deliver();
    await service.wait(100);
    expect([lateGrants, third.token, token]).to.deep.equal([1, 3, undefined]);
    await service.drive(Promise.all([third.release(), next]));
    expect(token).to.equal(4);
  });

  it('ignores a grant from before a restore, after which its place in the queue repeats', async () => {
    await using service = await Service.start('raft');
    const { cluster, drive, world } = service;
    const stop = () => drive(Promise.all(cluster.nodes.map((node) => cluster.crash(node))));
    const start = () => drive(Promise.all(cluster.nodes.map((node) => cluster.restart(node))));
    await stop();
    const disks = world.nodes.flatMap((node) => [world.diskOf(node), world.storeDiskOf(node)]);
    const copies = disks.map(({ records }) => [...records.from('')]);
    await start();
    const bens = service.add();
    const first = await drive(openLocks(service.add().client).acquire('import'));
    const next = openLocks(bens.client).acquire('import');
    await service.wait(200);
    // The waiter sees its grant too late to use it, and cannot confirm it.
    bens.pause(3000);
    await drive(first.release());
    await service.wait(100);
    bens.isCutOff = true;
    await service.wait(3500);
    await stop();
    for (const [index, disk] of disks.entries()) {
      disk.erase();
      for (const record of copies[index]!) disk.records.put(record);
    }
    await start();
    const restored = await drive(openLocks(service.add().client).acquire('import'));
    const wasReleased = next.then(() => restored.signal.aborted);
    bens.isCutOff = false;
    await service.wait(2 * LEASE_MS);
    await drive(restored.release());
    expect(await drive(wasReleased)).to.equal(true);
  });

  it('cannot renew its request as a holder', async () => {
    await using service = await Service.start('raft');
    const { client } = service.add();
    const request = {
      type: 'acquire',
      name: 'a',
      value: 0,
      leaseMs: LEASE_MS,
      attempt: 1,
      waits: true,
    } as const;
    const ids = ['holder', 'waiter'];
    await service.drive(Promise.all(ids.map((id) => client.execute(lockService, { ...request, id }))));
    const renewals = ids.map((id) => client.execute(lockService, { type: 'renew', id }));
    expect(await service.drive(Promise.all(renewals))).to.deep.equal([true, false]);
  });

  it('shares one watch with the other waiters of its client, which ends soon after the last wait', async () => {
    await using service = await Service.start('raft');
    const locks = openLocks(service.add().client);
    const [ends, polls] = [countFrames(service, 'endFeed'), countFrames(service, 'pollFeed')];
    for (let round = 0; round < 5; round++)
      await service.drive(Promise.all([1, 2, 3].map(() => locks.whileHolding('import', () => {}))), 100);
    expect(ends()).to.equal(0);
    await service.wait(1100);
    const pollsBefore = polls();
    await service.wait(5000);
    expect([ends(), polls()]).to.deep.equal([3, pollsBefore]);
  });
});

describe('`tryAcquire`', () => {
  it('gets a lock that has expired behind more requests than one operation removes', async () => {
    await using service = await Service.start('raft');
    const dying = service.add();
    const locks = openLocks(dying.client);
    await service.drive(Promise.all(Array.from({ length: 600 }, (_, job) => locks.acquire(`job/${job}`))));
    await service.drive(locks.acquire('nightly'));
    dying.isCutOff = true;
    await service.wait(2 * LEASE_MS);
    expect(await service.drive(openLocks(service.add().client).tryAcquire('nightly'))).to.include({
      token: 602,
    });
  });

  it('rejects, and blocks no other client, if the round trip takes almost the whole lease', async () => {
    await using service = await Service.start('raft');
    const locks = openLocks(service.add().client);
    await service.drive(locks.holder('a'));
    for (const node of [0, 1, 2])
      await service.drive(service.cluster.degrade(node, 'clients', { delayMs: 235 }));
    const error = await rejectionOf(service.drive(locks.tryAcquire('a', { leaseMs: 500 })));
    expect(error).to.include({ code: 'SYNOD_LOCK_LOST' });
    locks.acquire('a', { leaseMs: 500 }).catch(() => {});
    await service.wait(600);
    await service.drive(locks.acquire('a'), 5000);
  });
});

describe('a lock on a computer that is suspended', () => {
  async function start() {
    const service = await Service.start('raft');
    const holder = service.add();
    holder.dateOffsetMs = 0;
    const lock = await service.drive(openLocks(holder.client).acquire('a'));
    return Object.assign(service, { holder, lock });
  }

  const derivations: Record<string, (signal: AbortSignal) => AbortSignal> = {
    'its signal': (signal) => signal,
    'a derived signal': (signal) => AbortSignal.any([new AbortController().signal, signal]),
    'a signal that is derived twice': (signal) =>
      AbortSignal.any([AbortSignal.any([signal].values() as never)]),
  };
  for (const [what, derive] of Object.entries(derivations))
    it(`is lost after its lease, as ${what} reports before any timer runs`, async () => {
      await using test = await start();
      const signal = derive(test.lock.signal);
      expect(signal.aborted).to.equal(false);
      test.holder.dateOffsetMs = LEASE_MS;
      expect(signal.aborted).to.equal(true);
      expect(signal.reason).to.include({ code: 'SYNOD_LOCK_LOST' });
    });

  it('emits the abort event soon after the computer resumes', async () => {
    await using test = await start();
    const aborted = once(test.lock.signal, 'abort');
    test.holder.dateOffsetMs = LEASE_MS;
    await test.drive(aborted, 300);
  });

  it('is renewed in time after each suspension that is shorter than its lease', async () => {
    await using test = await start();
    for (let count = 1; count <= 3; count++) {
      test.holder.dateOffsetMs = count * 0.8 * LEASE_MS;
      await test.wait(500);
    }
    await test.wait(LEASE_MS);
    expect(test.lock.signal.aborted).to.equal(false);
  });

  it('is lost in time if the wall clock is set back', async () => {
    await using test = await start();
    test.holder.isCutOff = true;
    test.holder.dateOffsetMs = -10 * LEASE_MS;
    await test.drive(once(test.lock.signal, 'abort'), LEASE_MS);
  });
});

describe('`whileHolding`', () => {
  it('settles like its task, and releases the lock', async () => {
    await using service = await Service.start('raft');
    const locks = openLocks(service.add().client);
    expect(await service.drive(locks.whileHolding('a', ({ token }) => token))).to.equal(1);
    const failure = new Error('broken');
    expect(await rejectionOf(service.drive(locks.whileHolding('a', () => Promise.reject(failure))))).to.equal(
      failure,
    );
    expect(await service.drive(locks.holder('a'))).to.equal(undefined);
  });

  it('keeps the lock until a stopped task has ended', async () => {
    await using service = await Service.start('raft');
    const locks = openLocks(service.add().client);
    const stop = new AbortController();
    const cleanup = Promise.withResolvers<void>();
    const run = locks.whileHolding('a', ({ signal }) => once(signal, 'abort').then(() => cleanup.promise), {
      signal: stop.signal,
    });
    await service.wait(100);
    stop.abort();
    await service.wait(2 * LEASE_MS);
    expect(await service.drive(locks.tryAcquire('a'))).to.equal(undefined);
    cleanup.resolve();
    expect(await service.drive(run)).to.equal(undefined);
    expect(await service.drive(locks.tryAcquire('a'))).to.include({ token: 2 });
  });

  it('rejects if a stopped task throws an error of its own', async () => {
    await using service = await Service.start('raft');
    const stop = new AbortController();
    const failure = new Error('the cleanup has failed');
    const task = (): never => {
      stop.abort();
      throw failure;
    };
    const run = openLocks(service.add().client).whileHolding('a', task, { signal: stop.signal });
    expect(await rejectionOf(service.drive(run))).to.equal(failure);
  });

  it('leaves the lock to expire if the task ignores a close', async () => {
    await using service = await Service.start('raft');
    const { client } = service.add();
    const other = openLocks(service.add().client);
    void openLocks(client).whileHolding('a', () => new Promise(() => {}));
    await service.wait(100);
    await service.drive(client.close(), 1100);
    expect(await service.drive(other.tryAcquire('a'))).to.equal(undefined);
    await service.drive(other.acquire('a'), LEASE_MS);
  });
});

describe('the arguments of a lock', () => {
  it('are checked before anything is sent', async () => {
    await using service = await Service.start('raft');
    const locks = openLocks(service.add().client);
    const calls = [
      locks.acquire(''),
      locks.acquire('x'.repeat(513)),
      locks.acquire('a', { leaseMs: 10 }),
      locks.acquire('a', { value: 'x'.repeat(20_000) }),
      locks.whileHolding('a', undefined as never),
      locks.holders('x'.repeat(2000)),
    ];
    for (const call of await Promise.allSettled(calls))
      expect(call).to.have.nested.property('reason.code', 'SYNOD_BAD_OPTION');
  });
});
