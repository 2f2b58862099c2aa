import { startProgram } from 'synod';

const program = new URL('./abd.ts', import.meta.url);
await using cluster = await startProgram({ name: 'abd', program, nodes: 3 });

await cluster.request('0/replica', { type: 'write', value: 7 });
await cluster.crash(0);
console.log(await cluster.request('2/replica', { type: 'read' })); // { type: 'value', value: 7 }
