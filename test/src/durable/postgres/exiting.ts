// Opens a system and never closes it: `node exiting.js OPTIONS`, where OPTIONS is JSON. Prints the result of one call,
// or the code of the error.
import { createActorSystem } from 'synod';
import type { Machines } from './deployment.ts';

try {
  const options = JSON.parse(process.argv[2]!);
  // A password function needs a channel between threads, which must not keep the process alive either.
  const postgres = { ...options.postgres, password: () => 'unused' };
  const system = await createActorSystem<Machines>({ ...options, postgres });
  const counter = await system.start('counter', { id: 'a', timeoutMs: 60_000 });
  console.log(`count ${(await counter.ask({ type: 'add' }, { timeoutMs: 60_000 })).context.count}`);
} catch (error) {
  console.log((error as { code?: string }).code);
}
