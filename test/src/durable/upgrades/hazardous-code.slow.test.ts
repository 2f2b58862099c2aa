import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { type CodedError, rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';
import { temporaryPaths } from '../harness.ts';

type Machines = typeof import('./hazardous-machines.ts');
const IDS = ['odd', ...'abcdefgh'];

describe('code that ends its thread while actors are adapted to it', () => {
  const newPath = temporaryPaths();
  let dataDir = '';
  let threadEnds = 0;

  function open(release: string) {
    process.env.SYNOD_TEST_RELEASE = release;
    threadEnds = 0;
    return createActorSystem<Machines>({
      machines: moduleBeside('./hazardous-machines', import.meta.url),
      dataDir,
      threads: 1,
      ...(release === 'hanging migration' && { hungMs: 1500 }),
      onWarning(warning) {
        if ((warning as CodedError).code === 'SYNOD_EXECUTOR_ENDED') threadEnds += 1;
      },
    });
  }

  before(async () => {
    dataDir = newPath();
    await using system = await open('first');
    for (const id of IDS)
      await (await system.start('counter', { id, input: id })).ask({ type: 'add' }, PATIENT);
  });
  after(() => {
    delete process.env.SYNOD_TEST_RELEASE;
  });

  for (const release of ['exiting migration', 'exiting entry'])
    it(`strands all stored actors after three replaced threads: ${release}`, async () => {
      await using system = await open(release);
      for (const id of IDS) {
        const { code, message } = await rejectionOf(system.get('counter', id).getSnapshot(PATIENT));
        expect([code, message.includes('terminated its thread')]).to.deep.equal([
          'SYNOD_ACTOR_UNREADABLE',
          true,
        ]);
      }
      if (release === 'exiting migration')
        await (await system.start('counter', { id: 'new', input: 'new' })).delete(PATIENT);
      expect(threadEnds).to.equal(3);
    });

  it('strands only the actor whose migration hangs', async () => {
    await using system = await open('hanging migration');
    const { code } = await rejectionOf(system.get('counter', 'odd').getSnapshot(PATIENT));
    for (const id of IDS.slice(1)) await system.get('counter', id).getSnapshot(PATIENT);
    expect([code, threadEnds]).to.deep.equal(['SYNOD_ACTOR_UNREADABLE', 1]);
  });

  it('loses no actor, so that corrected code continues', async () => {
    await using system = await open('corrected');
    for (const id of IDS)
      expect((await system.get('counter', id).ask({ type: 'add' }, PATIENT)).context.count).to.equal(2);
  });

  it('reindexes the other actors if the attributes function ends the thread for one', async () => {
    await using system = await open('exiting attributes');
    const filter = { machine: 'counter', attributes: { count: 2 } } as never;
    expect((await rejectionOf(system.count(filter, PATIENT))).message).to.include("such as 'odd'");
    expect([threadEnds, (await system.count({ status: 'error' })).total]).to.deep.equal([1, 0]);
    await system.get('counter', 'odd').delete(PATIENT);
    expect((await system.count(filter, PATIENT)).total).to.equal(IDS.length - 1);
  });
});
