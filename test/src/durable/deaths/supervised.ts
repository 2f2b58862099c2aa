// Runs a process once under a supervisor: `node supervised.js DATA_DIR [EVENT]`. The first run sends the event
// to the victim. Each calls all actors, and prints the victim's error if it survives that.
import { createActorSystem } from 'synod';
import { moduleBeside } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';

const [dataDir, event] = process.argv.slice(2);
const system = await createActorSystem<typeof import('./machines.ts')>({
  machines: moduleBeside('./machines', import.meta.url),
  dataDir: dataDir!,
  threads: 2,
  onActorFailed() {},
});
const [victim, ...others] = await Promise.all(
  Array.from({ length: 9 }, (_, id) => system.start('patient', { id: String(id), ...PATIENT })),
);
if (event !== undefined) {
  for (const actor of others.slice(0, 4)) await actor.ask({ type: 'wait' }, PATIENT);
  await victim!.ask(JSON.parse(event), PATIENT);
  process.kill(process.pid, 'SIGKILL');
}
const failure = victim!.output(PATIENT).catch(({ cause }: Error) => cause);
await Promise.all(others.map((actor) => actor.ask({ type: 'add' }, PATIENT)));
const { code, message } = (await failure) as Error & { code: string };
console.log(`${code}: ${message}`);
await system.close();
