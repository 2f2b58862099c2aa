// Runs one process of a system on PostgreSQL: `node replica.js OPTIONS`, where OPTIONS is JSON. Closes the system
// when stdin closes.
import { createActorSystem } from 'synod';

const system = await createActorSystem({
  ...JSON.parse(process.argv[2]!),
  onActorFailed() {},
  onWarning: ({ code }: Error & { code?: string }) => console.log(code),
});
const { processes } = (await system.status()) as unknown as { processes: { id: string; isSelf: boolean }[] };
console.log(`joined ${processes.find(({ isSelf }) => isSelf)!.id}`);
process.stdin.once('end', () => system.close()).resume();
