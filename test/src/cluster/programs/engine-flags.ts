import { cachedDataVersionTag } from 'node:v8';
import { createCluster, kv } from 'synod';

/** Prints whether a cluster leaves the flags of V8 unchanged. The tag is a hash of the version and the flags. */
const tag = cachedDataVersionTag();
const cluster = await createCluster({ protocol: 'raft', nodes: 1, application: kv, journal: 'memory' });
await cluster[Symbol.asyncDispose]();
console.log(cachedDataVersionTag() === tag ? 'unchanged' : 'changed');
