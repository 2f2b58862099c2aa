import { once } from 'node:events';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { rejectionOf } from '../../errors.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';
import { MACHINES, type Machines } from './harness.ts';

describe('the onOpen option', () => {
  const folder = useTemporaryFolder();

  it('is awaited, and its result is called after the system has closed', async () => {
    const failure = new Error('the cleanup failed');
    const system = await createActorSystem<Machines>({
      machines: MACHINES,
      threads: 1,
      async onOpen(opened) {
        await opened.start('ledger', { id: 'l' });
        return () => Promise.reject(failure);
      },
    });
    expect((await system.count()).total).to.equal(1);
    const warned = once(process, 'warning');
    await system.close();
    expect(await warned).to.deep.equal([failure]);
  });

  it('releases the data folder if it throws', async () => {
    const options = { machines: MACHINES, dataDir: folder(), threads: 1 };
    const failure = new Error('not ready');
    const opening = createActorSystem({ ...options, onOpen: () => Promise.reject(failure) });
    expect(await rejectionOf(opening)).to.equal(failure);
    await (await createActorSystem(options)).close();
  });
});
