import { expect } from 'chai';
import { openActors, openKeyValueStore } from 'synod';
import { seededRandom } from '../../../../actors/core/world.ts';
import { codeOf, errorCode, rejectionIfAny, rejectionOf } from '../../../errors.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import { counters } from '../../../src/actor-system/counters.ts';
import { counter } from '../counter.ts';
import { Deployments } from './deployments.ts';

const UNKNOWN = 'SYNOD_UNKNOWN_APPLICATION';
const STEPS = 25;
const ALL = [0, 1, 2];
/** Long enough for an idle node to write its store. */
const SAVE_MS = 1000;

const isAboutAbsence = (warning: string): boolean => warning.includes('does not have the application');

for (const protocol of ['raft', 'paxos'] as const)
  describe(`nodes with different applications: ${protocol}`, () => {
    async function started(seed = 1): Promise<Deployments> {
      const deployments = new Deployments(protocol, seed);
      await deployments.drive(deployments.cluster.start());
      return deployments;
    }

    async function add({ cluster, drive }: Deployments, name: string): Promise<unknown> {
      const client = await drive(cluster.client());
      return drive(client.execute(counter, [name, 1]));
    }

    it('does not start a node without an application whose operations it has not saved', async () => {
      await using deployments = await started();
      await add(deployments, 'a');
      const error = await rejectionOf(deployments.deploy(ALL, false));
      expect(error).to.include({ code: UNKNOWN });
      expect(error.message).to.include('the application "counter"');
      await deployments.deploy(ALL, true);
      expect(await deployments.counters()).to.deep.equal([{ a: 1 }, { a: 1 }, { a: 1 }]);
    });

    it('keeps the followers running that lack an application in use, and passes its data to them', async () => {
      await using deployments = await started();
      await deployments.deploy([1], false);
      await deployments.deploy([2], false);
      for (let count = 1; count <= 3; count++) {
        expect(await add(deployments, 'a')).to.equal(count);
        await deployments.wait(SAVE_MS);
      }
      expect(deployments.stops).to.deep.equal([]);
      const warned = deployments.warnings.map((message) => message.split(',')[0]);
      expect(warned).to.have.members(
        [1, 2].map((node) => `node ${node} does not have the application "counter"`),
      );
      await deployments.crash(ALL);
      deployments.world.forget('0');
      await deployments.deploy([1, 2, 0], true);
      expect(await deployments.counters()).to.deep.equal([{ a: 3 }, { a: 3 }, { a: 3 }]);
    });

    it('stops a new leader that would have to apply an operation of an application that it lacks', async () => {
      await using deployments = await started();
      await deployments.deploy([1], false);
      await deployments.deploy([2], false);
      await add(deployments, 'a');
      await deployments.crash([0]);
      await deployments.wait(SAVE_MS);
      expect(deployments.stops.map(errorCode)).to.deep.equal([UNKNOWN]);
      await deployments.deploy(ALL, true);
      expect(await deployments.counters()).to.deep.equal([{ a: 1 }, { a: 1 }, { a: 1 }]);
    });

    it('warns once that a node lacks a fromMachine application in use', async () => {
      await using deployments = new Deployments(protocol, 1, {}, true);
      const { cluster, drive } = deployments;
      await drive(cluster.start());
      await deployments.deploy([2], false);
      await drive(openActors(await drive(cluster.client()), counters).start({ id: 'a', input: { from: 0 } }));
      await deployments.wait(SAVE_MS);
      const warned = deployments.warnings.map((message) => message.split(',')[0]);
      expect(warned).to.deep.equal(['node 2 does not have the application "counters"']);
    });

    it('restarts after rejecting an operation, and does not apply it once the application is added', async () => {
      await using deployments = await started();
      await deployments.deploy(ALL, false);
      expect(await codeOf(add(deployments, 'a'))).to.equal(UNKNOWN);
      await deployments.deploy(ALL, false);
      await deployments.deploy(ALL, true);
      expect(await deployments.counters()).to.deep.equal([{}, {}, {}]);
    });

    it('names an unknown application in the error of every call', async () => {
      await using deployments = await started();
      const { cluster, drive } = deployments;
      await deployments.deploy(ALL, false);
      const client = await drive(cluster.client());
      const calls = [
        client.execute(counter, ['a', 1]),
        client.query(counter, ''),
        client.follow(counter, '', 0, 1),
      ];
      for (const error of await drive(Promise.all(calls.map((call) => rejectionOf(call))))) {
        expect(error).to.include({ code: UNKNOWN });
        expect(error.message).to.include('unknown application "counter"');
      }
    });

    it('keeps all nodes running and the actors intact, whichever nodes have a fromMachine application', async () => {
      let runsWithAbsence = 0;
      for (const seed of seeds(8, 200)) {
        const random = seededRandom(seed);
        await using deployments = new Deployments(protocol, seed, { lossProbability: 0.02 }, true);
        const { cluster, drive } = deployments;
        await drive(cluster.start());
        const actors = openActors(await drive(cluster.client()), counters);
        const actor = await drive(actors.start({ id: 'a', input: { from: 0 } }));
        const sends: Promise<unknown>[] = [];
        for (let step = 0; step < STEPS; step++) {
          sends.push(actor.send({ type: 'add' }, { timeoutMs: 60_000 }));
          await deployments.wait(random.next() < 0.3 ? 300 : random.integer(0, 20));
          await deployments.deploy(random.next() < 0.2 ? ALL : [random.integer(0, 2)], random.next() < 0.5);
        }
        await deployments.deploy(ALL, true);
        await drive(Promise.all(sends));
        await deployments.wait(SAVE_MS);
        expect((await drive(actor.getSnapshot())).context.count).to.equal(STEPS);
        expect(deployments.stops).to.deep.equal([]);
        expect((await drive(cluster.status())).differences).to.deep.equal([]);
        if (deployments.warnings.some(isAboutAbsence)) runsWithAbsence += 1;
      }
      if (hasTypicalSeeds) expect(runsWithAbsence).to.be.at.least(8);
    });

    for (const absence of ['was down', 'has lost its data'] as const)
      it(`passes the data of a removed application to a node that ${absence}`, async () => {
        for (const seed of seeds(5, 50)) {
          await using deployments = await started(seed);
          if (absence === 'was down') await deployments.crash([2]);
          await add(deployments, 'a');
          await deployments.wait(SAVE_MS);
          await deployments.crash(ALL);
          if (absence === 'has lost its data') deployments.world.forget('2');
          await deployments.deploy([0, 1], false);
          const client = await deployments.drive(deployments.cluster.client());
          await deployments.deploy([2], false);
          await deployments.drive(openKeyValueStore(client).put('key', 'value'));
          await deployments.wait(SAVE_MS);
          expect(deployments.stops).to.deep.equal([]);
          await deployments.deploy(ALL, true);
          expect(await deployments.counters()).to.deep.equal([{ a: 1 }, { a: 1 }, { a: 1 }]);
        }
      });

    it('gives each operation one outcome on all nodes, whatever applications they are started with', async () => {
      const seen = new Set<string>();
      for (const seed of seeds(20, 500)) {
        const random = seededRandom(seed);
        await using deployments = new Deployments(protocol, seed, { lossProbability: 0.02 });
        const { cluster, drive } = deployments;
        await drive(cluster.start());
        const client = await drive(cluster.client({ timeoutMs: 2000 }));
        const errors = new Map<string, ReturnType<typeof rejectionIfAny>>();
        for (let step = 0; step < STEPS; step++) {
          // Both operations travel in one chunk.
          void rejectionIfAny(openKeyValueStore(client).put('step', `${step}`));
          errors.set(`${step}`, rejectionIfAny(client.execute(counter, [`${step}`, 1])));
          await deployments.wait(random.next() < 0.3 ? 300 : random.integer(0, 20));
          const nodes = random.next() < 0.3 ? ALL : [random.integer(0, 2)];
          const refusal = await rejectionIfAny(deployments.deploy(nodes, random.next() < 0.6));
          if (refusal === undefined) continue;
          expect(refusal).to.include({ code: UNKNOWN });
          seen.add('failed start');
        }
        await deployments.deploy(ALL, true);
        await drive(Promise.all(errors.values()));
        for (const error of deployments.stops.splice(0)) {
          expect(errorCode(error)).to.equal(UNKNOWN);
          seen.add('stopped node');
        }

        // Whatever has happened, the manual's steps remove the application.
        const store = openKeyValueStore(await drive(cluster.client()));
        // A Paxos acceptor keeps an undecided operation until a later write takes its slot.
        if (protocol === 'paxos')
          for (let step = 0; step < STEPS; step++) await drive(store.put('step', 'later'));
        await deployments.untilSaved();
        await deployments.deploy(ALL, false);
        await drive(store.put('step', 'last'));
        await deployments.deploy(ALL, true);
        expect(deployments.stops).to.deep.equal([]);

        const [first, ...others] = await deployments.counters();
        expect(others).to.deep.equal([first, first]);
        for (const [name, settled] of errors) {
          const error = await settled;
          const allowed = error === undefined ? [1] : error.code === UNKNOWN ? [undefined] : [undefined, 1];
          expect(first![name], `the operation ${name}, with the error ${error}`).to.be.oneOf(allowed);
          seen.add(error?.code ?? 'applied');
        }
        expect((await drive(cluster.status())).differences).to.deep.equal([]);
        if (deployments.warnings.some(isAboutAbsence)) seen.add('blocked node');
      }
      if (hasTypicalSeeds)
        expect([...seen]).to.include.members([
          'applied',
          UNKNOWN,
          'failed start',
          'blocked node',
          'stopped node',
        ]);
    });
  });
