import { faultyRunHash } from './ping-host.ts';

console.log(await faultyRunHash(Number(process.argv[2])));
