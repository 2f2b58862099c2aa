import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { codeOf } from '../../../errors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { unpackFolder } from '../../../packed-folder.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../harness.ts';
import { all, idsOf } from '../operating/systems.ts';

type Machines = typeof import('./failed-data-machines.ts');
type System = Pick<ActorSystem<Machines>, 'get' | 'list' | 'count' | 'deadLetters'> & AsyncDisposable;

const FAILED = ['child', 'delay', 'event', 'init', 'outcome', 'timer'];

for (const format of [4, 6])
  for (const kind of ['durable', 'raft'])
    describe(`a ${kind} data folder of format ${format} with failed actors`, () => {
      const newPath = temporaryPaths();

      function open(retention = {}): Promise<System> {
        const dataDir = newPath();
        unpackFolder(
          new URL(`test/src/durable/upgrades/released-data/failed-${format}-${kind}.br`, ROOT),
          dataDir,
        );
        const machines = moduleBeside('./failed-data-machines', import.meta.url);
        const options = { machines, dataDir, retention, onActorFailed: () => {}, onDeadLetter: () => {} };
        return kind === 'raft'
          ? createActorSystem<Machines>({ ...options, replicate: { protocol: 'raft', nodes: 3 } })
          : createActorSystem<Machines>(options);
      }

      it('can be listed, explained and retried', async () => {
        await using system = await open();
        const order = (id: string) => system.get('order', id);
        expect(await idsOf(system.list({ status: 'error' }))).to.deep.equal(FAILED);
        expect(await idsOf(system.list({ matches: 'waiting' }))).to.deep.equal(['active', 'timer']);
        expect((await system.count()).byStatus).to.deep.equal({ active: 1, done: 1, error: 6 });
        expect((await order('active').describe()).timers).to.have.length(1);
        expect((await order('delay').describe()).error).to.have.property('message', 'bug');
        expect(await all(order('event').history())).to.deep.equal([]);
        expect(await idsOf(system.deadLetters())).to.deep.equal(
          format === 4 ? [] : FAILED.filter((id) => id !== 'init'),
        );

        await order('event').retry({ ...PATIENT, skip: true });
        await order('event').send({ type: 'pay' }, PATIENT);
        const { context } = await order('event').waitFor((s) => s.context.keys.length === 2, PATIENT);
        expect(context.keys[1]).not.to.equal(context.keys[0]);
        expect((await all(order('event').history())).map(({ event }) => event.type)).to.include('pay');

        await order('timer').retry(PATIENT);
        expect((await order('timer').describe()).timers).to.have.length(1);

        // Format 4 stored neither the input nor the idempotency keys of children.
        const rejected = format === 4 ? ['child', 'init', 'outcome'] : [];
        for (const id of ['child', 'delay', 'init', 'outcome'])
          if (rejected.includes(id)) {
            expect(await codeOf(order(id).retry(PATIENT))).to.equal('SYNOD_CANNOT_RETRY');
          } else {
            await order(id).retry(PATIENT);
            await order(id).waitFor((s) => s.matches(id === 'init' ? 'open' : 'ended'), PATIENT);
          }
        expect(await idsOf(system.list({ status: 'error' }))).to.deep.equal(rejected);
      });

      it('loses its ended actors to retention', async () => {
        await using system = await open({ doneMs: 0, failedMs: 0 });
        await until(async () => (await system.count()).total === 1);
        expect(await idsOf(system.list())).to.deep.equal(['active']);
      });
    });
