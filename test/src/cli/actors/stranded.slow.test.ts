import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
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

  it('prints the counts, and says so, if it cannot count the stranded actors', async () => {
    const counts = { total: 1, byStatus: { active: 1, done: 0, error: 0 }, groups: [] };
    const error = { code: 'SYNOD_INDEX_NOT_READY', message: 'a deploy is running' };
    await using server = createServer(({ url }, response) => {
      const [status, body] = /stranded/i.test(url!) ? [503, { error }] : [200, counts];
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const { status, stdout, stderr } = await runActors(['count', '--url', url]);
    expect(stdout).to.include('1 actor: 1 active');
    expect([status, stderr]).to.deep.equal([
      0,
      'The stranded actors could not be counted: a deploy is running\n',
    ]);
  });
});
