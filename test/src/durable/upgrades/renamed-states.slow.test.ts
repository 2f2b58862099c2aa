import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';
import { temporaryPaths } from '../harness.ts';

type Machines = typeof import('./renamed-states-1.ts');
const DELAYED = ['renamedState', 'changedDelay', 'twoDelays'] as const;

describe('a new version of a machine', () => {
  const newPath = temporaryPaths();
  let dataDir = '';
  let system: ActorSystem<Machines>;
  const open = (version: number) =>
    createActorSystem<Machines>({
      machines: moduleBeside(`./renamed-states-${version}`, import.meta.url),
      dataDir,
      threads: 1,
    });

  before(async () => {
    dataDir = newPath();
    {
      await using first = await open(1);
      const names = [...DELAYED, 'invoking', 'invokingWithId', 'forgetful'] as const;
      await Promise.all(
        names.map(async (name) => (await first.start(name, { id: 'a', input: 5 })).getSnapshot()),
      );
    }
    system = await open(2);
  });
  after(() => system[Symbol.asyncDispose]());

  for (const name of DELAYED)
    it(`fires a pending delay after its state or duration has changed: ${name}`, async () => {
      const { value } = await system.get(name, 'a').waitFor(({ value }) => value === 'over', PATIENT);
      expect(value).to.equal('over');
    });

  for (const name of ['invoking', 'invokingWithId'] as const)
    it(`resumes an invocation whose state was renamed: ${name}`, async () => {
      const { value } = await system.get(name, 'a').waitFor(({ value }) => value === 'over', PATIENT);
      expect(value).to.equal('over');
    });

  it('keeps the data of an actor whose migration returns nothing', async () => {
    const { message } = await rejectionOf(system.get('forgetful', 'a').getSnapshot());
    expect(message).to.include('its migration returned undefined instead of a snapshot');
    await system[Symbol.asyncDispose]();
    system = await open(1);
    expect((await system.get('forgetful', 'a').getSnapshot()).context).to.deep.equal({ input: 5 });
  });
});
