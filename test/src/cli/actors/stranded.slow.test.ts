import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { openInspector } from 'synod/inspector';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { PATIENT } from '../../../timeouts.ts';
import { runActors } from './shop.ts';

describe('synod actors count', () => {
  const folder = useTemporaryFolder();

  /** Deploys a machine whose only state has this name, starts an actor, and returns the command's notes. */
  async function notesWith(state: string): Promise<string> {
    const machines = join(folder(), `${state}.mjs`);
    writeFileSync(
      machines,
      `import { createMachine } from '${import.meta.resolve('xstate')}';
      export const door = createMachine({ initial: '${state}', states: { ${state}: {} } });`,
    );
    await using system = await createActorSystem({
      machines,
      dataDir: join(folder(), 'data'),
      threads: 1,
      onWarning() {},
    });
    await (await system.start('door', { id: state })).getSnapshot();
    await system.count({ isStranded: true }, PATIENT); // Waits for the end of the deploy.
    await using inspector = await openInspector(system);
    return (await runActors(['count', '--url', inspector.url])).stderr;
  }

  it('says how many of the counted actors are stranded', async () => {
    expect(await notesWith('shut')).to.equal('');
    expect(await notesWith('closed')).to.equal('Stranded: 1 actor. See `synod actors list --stranded`.\n');
  });
});
