// Prints the addresses of the metrics and the inspector in each of two workers of node:cluster.
import cluster from 'node:cluster';
import { once } from 'node:events';
import { moduleBeside } from '../../../files.ts';

if (cluster.isPrimary) {
  const workers = [cluster.fork(), cluster.fork()];
  const messages = await Promise.all(workers.map((worker) => once(worker, 'message')));
  console.log(JSON.stringify(messages.flatMap(([addresses]) => addresses)));
  for (const worker of workers) worker.kill();
} else {
  const [{ createActorSystem }, { openInspector }] = await Promise.all([
    import('synod'),
    import('synod/inspector'),
  ]);
  const machines = moduleBeside('./machines', import.meta.url);
  const system = await createActorSystem({ machines, threads: 1, listenMetrics: '0' });
  process.send!([system.metricsAddress, new URL((await openInspector(system)).url).host]);
}
