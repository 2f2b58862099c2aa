// Leaves its signals to Synod, as the server of a framework does. Its step ends when stdin closes.
import { once } from 'node:events';
import { createActorSystem } from '../../../../src/durable/create-actor-system.ts';
import { closeAtShutdown } from '../../../../src/durable/opening/shutdown.ts';
import { temporaryFolder } from '../../../../src/support/temporary-folder.ts';
import { moduleBeside } from '../../../files.ts';

async function work(): Promise<void> {
  console.log('started');
  await once(
    process.stdin.on('data', () => setImmediate(() => console.log('alive'))),
    'end',
  );
  console.log('finished');
}

const system = await createActorSystem({
  machines: moduleBeside('./drain-machines', import.meta.url),
  dataDir: (await temporaryFolder()).path,
  threads: 1,
  services: { work },
  drainMs: Number.POSITIVE_INFINITY,
  onWarning() {},
});
closeAtShutdown(system);
await system.start('job', { id: 'a' });
