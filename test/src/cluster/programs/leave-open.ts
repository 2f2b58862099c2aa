import { createActorSystem, createCluster, kv } from 'synod';
import { moduleBeside } from '../../../files.ts';

/**
 * Uses an actor system and a cluster without closing either. The `ref` argument sets whether they keep the
 * process alive.
 */
const [, , dataDir, ref] = process.argv;
const options = { ref: ref === 'true' };

const machines = moduleBeside('../../durable/machines', import.meta.url);
const system = await createActorSystem<typeof import('../../durable/machines.ts')>({
  ...options,
  machines,
  dataDir: dataDir!,
  threads: 1,
});
const counter = await system.start('counter', { id: 'a' });
// This timer is unreferenced, so only the pending `waitFor` call keeps the process alive until it fires.
setTimeout(() => counter.send({ type: 'add' }), 500).unref();
const { context } = await counter.waitFor(({ context }) => context.count === 1, { timeoutMs: Infinity });
await createCluster({ ...options, protocol: 'paxos', nodes: 1, application: kv });
console.log(context.count);
