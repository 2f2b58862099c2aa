import { expect } from 'chai';
import { codeOf } from '../../../errors.ts';
import { isLong } from '../../../long.ts';
import { seeds } from '../../../seeds.ts';
import { useMachines } from '../combinations/worlds.ts';
import { TestSdk } from '../monitoring/sdk.ts';
import { FAULTS, Fleet, LEASE_MS, NODES, type Tick, WAIT } from './fleet.ts';
import { inbox, manager, waiter, worker } from './move-machines.ts';

const LONG = { ms: 4 * LEASE_MS };
const ALONE = { ...LONG, options: { concurrencyMax: 1 } };
const SOON_MS = 100;

async function interruptionsOf(fleet: Fleet, id: string): Promise<unknown> {
  return (await fleet.system.get('worker', id).describe()).steps![0]!.interruptions;
}

/** Scales to three processes and back, and replaces the first, all under one attempt. Checks what holds despite any fault. */
async function scaleAndReplace(fleet: Fleet): Promise<void> {
  const work = { ms: 1000, ticks: 3, options: { concurrencyMax: 3 } };
  const starting = Promise.all(
    [...'abcd'].map((id) => fleet.start(id, work, id === 'a' ? 'manager' : 'worker')),
  );
  // If a fault kills the only process, the starts can finish only after another has joined.
  await Promise.race([starting, fleet.wait(4 * LEASE_MS)]);
  await fleet.join('1');
  await fleet.join('2');
  const actors = await starting;
  await Promise.all([fleet.close('1'), fleet.close('2')]);
  await fleet.wait(100);
  await (await fleet.replace()).closed;
  await fleet.wait(LEASE_MS);
  await fleet.join('2');
  for (const actor of actors) {
    const output = (await actor.output(WAIT)) as number;
    const starts = fleet.startsOf(`${actor.id} work`);
    expect(starts).to.include(fleet.starts[output]);
    expect(new Set(starts.flatMap(({ key }) => key ?? [])).size).to.equal(1);
    const emitted = (await Array.fromAsync(actor.events())).map(({ event }) => event);
    const sent = (await fleet.system.get('inbox', 'inbox').getSnapshot(WAIT)).context.ticks;
    for (const ticks of [emitted, sent] as Tick[][])
      expect(ticks.filter(({ start }) => start === output).map(({ tick }) => tick)).to.deep.equal([0, 1, 2]);
  }
  expect(await Array.fromAsync(fleet.system.deadLetters({}, WAIT))).to.deep.equal([]);
}

/** Returns a list that receives the time of each commit, claim and surrender. */
function watchChanges(fleet: Fleet): number[] {
  const [{ server }, times] = [fleet.world, [] as number[]];
  for (const method of ['commit', 'renew'] as const) {
    const original = server[method];
    server[method] = (...values: unknown[]) => {
      const before = JSON.stringify(server.tables.shards);
      Reflect.apply(original, server, values);
      if (JSON.stringify(server.tables.shards) !== before) times.push(fleet.nowMs);
    };
  }
  return times;
}

describe('running steps on simulated PostgreSQL', () => {
  useMachines({ worker, manager, waiter, inbox });

  it('count against the process that runs them, so that the next owner of their shard adds capacity', () =>
    Fleet.run(async (fleet) => {
      for (const id of 'abcdef') await fleet.start(id, { ms: 20_000, options: { queue: 'a' } });
      await fleet.replace();
      await fleet.wait(LEASE_MS);
      expect(fleet.starts.map(({ node }) => node)).to.deep.equal(['0', '1']);
      expect(await fleet.system.queue('a').describe()).to.include({ running: 2, waiting: 4 });
      expect((await fleet.system.get('worker', 'a').describe()).steps![0]!.phase).to.equal('running');
    }));

  it('obey the numbers of the latest code in every process, and those of the earlier code once that has left', () =>
    Fleet.run(async (fleet) => {
      const counts = () => ['0', '1'].map((own) => fleet.starts.filter(({ node }) => node === own).length);
      const jobs = Array.from({ length: 60 }, (_, id) => ({
        id: `${id}`,
        input: { ms: 60_000, options: { queue: 'abcd'[Math.floor(id / 15)] } },
      }));
      await fleet.system.enqueue('worker', jobs);
      await fleet.wait(LEASE_MS);
      expect(counts()).to.deep.equal([4, 0]);
      fleet.release = 4;
      await fleet.join('1');
      await fleet.wait(LEASE_MS);
      expect(counts()).to.deep.equal([8, 8]);
      await fleet.close('1', 0);
      await fleet.wait(LEASE_MS);
      for (const { limits } of await fleet.system.queues())
        expect(limits.perProcess!.concurrencyMax).to.equal(1);
    }));

  it('start once and keep their limit while their shards move away, move again and return', async () => {
    for (const seed of seeds(10, 200))
      await Fleet.run(async (fleet) => {
        await scaleAndReplace(fleet);
        const work = fleet.starts.filter(({ name }) => name.endsWith('work'));
        expect(work.map(({ node }) => node)).to.deep.equal(['0', '0', '0', '1']);
        expect(work[3]!.startMs).to.be.at.least(work[0]!.endMs!);
        expect(fleet.starts).to.have.length(8);
        expect(fleet.starts.filter(({ abortMs }) => abortMs)).to.deep.equal([]);
      }, seed);
  });

  it('have one result if any process is killed, stalled or cut off around any commit', async () => {
    const faults = NODES.flatMap((node) => Object.keys(FAULTS).map((name) => ({ name, node })));
    for (const seed of seeds(1, 2)) {
      const times = await Fleet.run(async (fleet) => {
        const changes = watchChanges(fleet);
        await scaleAndReplace(fleet);
        return changes.filter((atMs) => atMs < fleet.starts.at(-1)!.startMs);
      }, seed);
      expect(times.length).to.be.above(40);
      for (const [point, atMs] of times.entries())
        for (const { name, node } of isLong ? faults : [faults[(seed + 5 * point) % faults.length]!])
          await Fleet.run((fleet) => {
            void fleet
              .wait(atMs - fleet.nowMs)
              .then(() => fleet.world.host.running.includes(node) && FAULTS[name]!(fleet, node));
            return scaleAndReplace(fleet);
          }, seed).catch((cause) => {
            throw new Error(`seed ${seed}: ${name} process ${node} at ${atMs} ms: ${cause.message}`, {
              cause,
            });
          });
    }
  });

  for (const [name, fault] of Object.entries(FAULTS))
    it(`have one result if you ${name} the only process while their actors start`, () =>
      Fleet.run(async (fleet) => {
        await Promise.all([scaleAndReplace(fleet), fault(fleet, '0')]);
      }));

  it('cause one write for their start, and no other before or after a move', () =>
    Fleet.run(async (fleet) => {
      await fleet.start('a', { ...ALONE, ms: 10 * LEASE_MS });
      const changes = watchChanges(fleet);
      await fleet.wait(2 * LEASE_MS);
      expect(changes.splice(0)).to.have.length(1);
      await fleet.replace();
      await fleet.wait(LEASE_MS);
      expect(changes.splice(0)).to.not.deep.equal([]);
      await fleet.wait(2 * LEASE_MS);
      expect(changes).to.deep.equal([]);
    }));

  it('end the drain when they finish, and are followed by a step elsewhere', () =>
    Fleet.run(async (fleet) => {
      const actor = await fleet.start('a', LONG);
      const closedMs = await (await fleet.replace()).closed;
      await actor.output();
      expect(closedMs - fleet.starts[0]!.endMs!).to.be.within(0, SOON_MS);
      expect(fleet.places).to.deep.equal(['a work on 0', 'a next on 1']);
      expect(await interruptionsOf(fleet, 'a')).to.equal(undefined);
    }));

  for (const successor of ['never starts', 'closes too', 'dies'])
    it(`have their results stored if the successor ${successor}`, () =>
      Fleet.run(async (fleet) => {
        const [actor, queued] = [await fleet.start('a', ALONE), await fleet.start('b', ALONE)];
        const { closed } =
          successor === 'never starts' ? { closed: fleet.close('0') } : await fleet.replace();
        await (successor === 'dies' ? fleet.world.group.crash(1) : fleet.close('1'));
        expect((await queued.getSnapshot()).value).to.equal('work');
        expect((await closed) - fleet.starts[0]!.endMs!).to.be.within(0, SOON_MS);
        await fleet.join('2');
        expect(await actor.output()).to.equal(0);
        expect(fleet.places).to.have.members(['a work on 0', 'a next on 2', 'b work on 2']);
        expect(JSON.stringify([await actor.describe(), await queued.describe()])).to.not.include(
          'interruptions',
        );
      }));

  it('stay in their trace, as does the next step', () =>
    Fleet.run(async (fleet) => {
      using sdk = new TestSdk();
      const actor = await sdk.inSpan('call', () => fleet.start('a', LONG));
      await fleet.replace();
      await actor.output();
      expect(sdk.paths.filter((path) => /^call > .*attempt step$/.test(path))).to.have.length(2);
    }));

  it('send their result once to a slow owner, and again if it is lost', () =>
    Fleet.run(async (fleet) => {
      const { server, host } = fleet.world;
      const actor = await fleet.start('a', { ms: 500 });
      await fleet.replace();
      const exchange = server.exchange.bind(server);
      let copies = 0;
      server.exchange = (request) => {
        const hasResult = [...request.parcels.values()].some((parcel) =>
          Buffer.from(parcel).includes('retry.ended'),
        );
        if (hasResult && ++copies === 2) host.pause('1', 0.6 * LEASE_MS);
        return exchange(hasResult && copies === 1 ? { ...request, parcels: new Map() } : request);
      };
      expect([await actor.output(), copies]).to.deep.equal([0, 2]);
    }));

  it('are not counted again by a rate', () =>
    Fleet.run(async (fleet) => {
      const work = { ...LONG, options: { rate: { count: 4, perMs: 60_000 } } };
      for (const id of 'abc') await fleet.start(id, work);
      await fleet.replace();
      for (const id of 'de') await fleet.start(id, work);
      await fleet.wait(LEASE_MS);
      expect(fleet.places.slice(3)).to.deep.equal(['d work on 1']);
    }));

  it('keep their timeout, and have their next attempt at the new owner', () =>
    Fleet.run(async (fleet) => {
      const actor = await fleet.start('a', { ...LONG, options: { timeoutMs: 2000, attemptsMax: 2 } });
      await fleet.replace();
      expect(await codeOf(actor.output())).to.equal('SYNOD_ACTOR_FAILED');
      expect(fleet.places).to.deep.equal(['a work on 0', 'a work on 1']);
      for (const { startMs, abortMs } of fleet.starts) expect(abortMs! - startMs).to.be.closeTo(2000, 5);
    }));

  for (const [when, outcome] of [
    ['before', 'succeeded'],
    ['after', 'succeeded'],
    ['after', 'unknown'],
  ])
    it(`are aborted by a cancellation ${when} the move, whose cleanup waits for the outcome ${outcome}`, () =>
      Fleet.run(async (fleet) => {
        const actor = await fleet.start('a', LONG);
        if (when === 'after') await fleet.replace();
        await actor.cancel();
        const cancelledMs = fleet.nowMs;
        await (when === 'before' ? fleet.replace() : fleet.wait(SOON_MS));
        if (outcome === 'unknown') await fleet.world.group.crash(0);
        expect(await codeOf(actor.output())).to.equal('SYNOD_CANCELLED');
        expect(fleet.places).to.deep.equal(['a work on 0', 'a undo on 1']);
        expect(fleet.starts[0]!.abortMs).to.be.closeTo(cancelledMs, 20);
        expect((await actor.describe()).steps![0]!.outcome).to.equal(outcome);
      }));

  for (const type of ['delete', 'leave', 'fail'])
    it(`are aborted by '${type}', free their permit, and leave no dead letter`, () =>
      Fleet.run(async (fleet) => {
        const actor = await fleet.start('a', ALONE, 'manager');
        await fleet.start('b', ALONE);
        const { closed } = await fleet.replace();
        await (type === 'delete' ? actor.delete() : actor.send({ type }));
        const { nowMs } = fleet;
        await fleet.wait(LONG.ms);
        for (const atMs of [await closed, fleet.starts[0]!.abortMs])
          expect(atMs).to.be.closeTo(nowMs, SOON_MS);
        expect(fleet.starts[1]!.startMs).to.be.within(nowMs - 20, nowMs + 500);
        expect(await Array.fromAsync(fleet.system.deadLetters())).to.have.length(type === 'fail' ? 1 : 0);
      }));

  it('keep their permit until a slow process has learned of their abort', () =>
    Fleet.run(async (fleet) => {
      const actor = await fleet.start('a', ALONE);
      await fleet.start('b', ALONE);
      await fleet.replace();
      fleet.world.host.pause('0', LEASE_MS / 3);
      await actor.delete();
      await fleet.wait(LEASE_MS);
      const [aborted, next] = fleet.starts;
      expect(next!.startMs - aborted!.abortMs!).to.be.within(0, SOON_MS);
    }));

  for (const state of ['paused before the move', 'paused after the move', 'behind an added step', 'stranded'])
    it(`finish for an actor that is ${state}`, () =>
      Fleet.run(async (fleet) => {
        const actor = await fleet.start('a', { ...ALONE, ms: 500 });
        fleet.release = { 'behind an added step': 2, stranded: 3 }[state] ?? 1;
        if (state.includes('before')) await actor.pause();
        const { closed } = await fleet.replace();
        if (state.includes('after')) await actor.pause();
        await closed;
        expect((await actor.describe()).isStranded).to.equal(state === 'stranded');
        await fleet.close('1');
        fleet.release = Math.min(fleet.release, 2);
        await fleet.join('2');
        await actor.resume();
        expect([await actor.output(), fleet.startsOf('a work').length]).to.deep.equal([0, 1]);
      }));

  for (const [name, fault] of Object.entries(FAULTS)) {
    it(`run again ahead of their queue if you ${name} their process`, () =>
      Fleet.run(async (fleet) => {
        const actor = await fleet.start('a', { ...ALONE, ms: 1000 });
        await fleet.start('b', ALONE);
        await fleet.replace();
        const { nowMs } = fleet;
        await fault(fleet, '0');
        expect([await actor.output(), await interruptionsOf(fleet, 'a')]).to.deep.equal([1, 1]);
        expect(fleet.starts[1]!.startMs - nowMs).to.be.closeTo(name.includes('executor') ? 0 : LEASE_MS, 300);
      }));

    it(`continue if you ${name} the new owner`, () =>
      Fleet.run(async (fleet) => {
        const actor = await fleet.start('a', { ...ALONE, ms: 1000 });
        await fleet.replace();
        await fault(fleet, '1');
        await fleet.join('2');
        expect([await actor.output(), fleet.startsOf('a work').length]).to.deep.equal([0, 1]);
      }));
  }

  for (const hasSuccessor of [true, false])
    it(`run again without a delay after a close that aborts them ${hasSuccessor ? 'with' : 'without'} a successor`, () =>
      Fleet.run(async (fleet) => {
        for (const id of 'ab') await fleet.start(id, ALONE);
        if (hasSuccessor) await fleet.join('1');
        const { nowMs } = fleet;
        await fleet.close('0', 500);
        await fleet.join('1');
        await fleet.wait(500);
        expect(fleet.starts[0]!.abortMs! - nowMs).to.be.closeTo(500 + 1000, 20);
        expect(fleet.places).to.deep.equal(['a work on 0', 'a work on 1']);
        expect([await interruptionsOf(fleet, 'a'), await interruptionsOf(fleet, 'b')]).to.deep.equal([
          1,
          undefined,
        ]);
      }));

  it('do not count against a bound if the close of their process aborts them', () =>
    Fleet.run(async (fleet) => {
      const actor = await fleet.start('a', { ...LONG, options: { interruptionsMax: 1 } });
      for (const node of [0, 1]) {
        await fleet.join(String(node + 1));
        await fleet.close(String(node), 500);
        await fleet.wait(SOON_MS);
      }
      expect([await actor.output(), await interruptionsOf(fleet, 'a')]).to.deep.equal([2, 2]);
    }));

  it('are aborted and run again if the database goes back in time', () =>
    Fleet.run(async (fleet) => {
      const actor = await fleet.start('a', LONG);
      await fleet.replace();
      const backup = await fleet.world.backUp();
      await fleet.system.start('inbox', { id: 'later' });
      await fleet.wait(LEASE_MS / 3);
      await fleet.world.restore(backup, () => {});
      await fleet.wait(LEASE_MS);
      expect(await actor.output()).to.equal(1);
      expect(fleet.starts[0]!.abortMs).to.be.at.most(fleet.starts[1]!.startMs + SOON_MS);
    }));

  it("outlive a move that waits for a statechart's promise, during which calls are served", () =>
    Fleet.run(async (fleet) => {
      for (const id of 'abcdef') await fleet.start(id, LONG, 'waiter');
      const actor = await fleet.start('a', LONG);
      await fleet.replace();
      await fleet.start('held', LONG);
      for (let calls = 0; calls < 20; calls++, await fleet.wait(50))
        await actor.getSnapshot({ timeoutMs: 300 });
      expect(await actor.output()).to.equal(0);
      expect(fleet.places).to.deep.equal(['a work on 0', 'held work on 1', 'a next on 1']);
    }));
});
