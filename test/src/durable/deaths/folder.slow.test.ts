import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';
import { release, temporaryPaths } from '../harness.ts';

const SUPERVISED = nodeArguments(moduleBeside('./supervised', import.meta.url));
const CAUSES = [
  { type: 'kill', deaths: { min: 6, max: 6 }, says: "while processing the event 'kill'" },
  // On a busy host, the time of the death varies, which can restart the series of repeats.
  {
    type: 'killLater',
    deaths: { min: 5, max: 20 },
    says: 'in its migration, a codec, its attributes, a promise or a callback',
  },
  {
    type: 'layMine',
    deaths: { min: 6, max: 6 },
    says: 'in its migration, a codec, its attributes, a promise or a callback',
  },
];

/** Restarts the process until it exits normally. */
async function supervise(dataDir: string, event: object): Promise<{ deaths: number; output: string }> {
  for (let deaths = 0; deaths <= 20; deaths++) {
    const args = [...SUPERVISED, dataDir, ...(deaths === 0 ? [JSON.stringify(event)] : [])];
    const { signal, stdout, stderr } = await promisify(execFile)(process.execPath, args).catch(
      (error) => error,
    );
    if (signal !== 'SIGKILL') return { deaths, output: stdout + stderr };
  }
  throw new Error('the process keeps dying');
}

describe('a data folder whose process is killed by an actor', () => {
  const newPath = temporaryPaths();

  for (const { type, deaths: expected, says } of CAUSES)
    it(`fails only the actor that has received ${type}, which retry can repair`, async () => {
      const [dataDir, file] = [newPath(), newPath()];
      const { deaths, output } = await supervise(dataDir, { type, file });
      expect(output).to.contain(`SYNOD_POISONOUS_EVENT: patient/0 killed its process repeatedly ${says}`);
      expect(deaths).to.be.within(expected.min, expected.max);
      release(file);
      const machines = moduleBeside('./machines', import.meta.url);
      await using system = await createActorSystem<typeof import('./machines.ts')>({ machines, dataDir });
      expect((await system.count({ status: 'error' }, PATIENT)).total).to.equal(1);
      const victim = system.get('patient', '0');
      await victim.retry(PATIENT);
      await victim.send({ type: 'add' }, PATIENT);
      await victim.waitFor(({ context }) => context.count === (type === 'layMine' ? 1 : 2), PATIENT);
    });
});
