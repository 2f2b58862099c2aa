// A service with three instances and no other server. One instance runs the billing, and all of them see a changed setting.
// Without arguments, this file starts three instances on this computer, and kills the one that bills.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectCluster, joinCluster, kv, lockService, openKeyValueStore, openLocks } from 'synod';

/** What each instance of your service does at its start. */
async function runInstance(node: number, addresses: readonly string[], dataDir: string): Promise<void> {
  const members = Object.fromEntries(addresses.entries());
  const member = await joinCluster({
    protocol: 'raft',
    node,
    members,
    dataDir,
    application: [kv, lockService],
    onNodeEnded() {}, // The default prints a warning.
  });
  const client = await member.client();
  const stop = new AbortController();
  process.once('SIGTERM', () => stop.abort());

  const billing = openLocks(client).whileHolding(
    'billing',
    async ({ signal }) => {
      // Do the work here, and send the lock's `token` with its writes.
      await once(signal, 'abort');
    },
    { value: node, leaseMs: 3000, signal: stop.signal },
  );

  const settings = new Map<string, unknown>();
  await using watch = openKeyValueStore(client).watch('config/');
  stop.signal.addEventListener('abort', () => void watch.return());
  for await (const event of watch) {
    if (event.type === 'snapshot') {
      settings.clear();
      for (const [key, value] of event.entries) settings.set(key, value);
    } else if (event.type === 'put') settings.set(event.key, event.value);
    else settings.delete(event.key);
    if (settings.has('config/currency')) process.send?.(settings.get('config/currency') as string);
  }

  await billing;
  await member.close();
}

async function freeAddress(): Promise<string> {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function demonstrate(): Promise<void> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'three-instances-'));
  const addresses = await Promise.all([0, 1, 2].map(freeAddress));
  const instances = [0, 1, 2].map((node) =>
    fork(import.meta.filename, [`${node}`, join(folder.path, `${node}`), ...addresses]),
  );
  const exits = instances.map((instance) => once(instance, 'exit'));
  try {
    await using cluster = await connectCluster({
      members: addresses,
      timeoutMs: 60_000,
      onWarning() {},
      onNodeEnded() {},
    });
    const client = await cluster.client();

    const seen = instances.map((instance) => once(instance, 'message'));
    await openKeyValueStore(client).put('config/currency', 'EUR');
    console.log(
      `The instances use ${(await Promise.all(seen)).flatMap(([currency]) => currency).join(', ')}`,
    );

    let first: number | undefined;
    for await (const event of openLocks<number>(client).watch('billing')) {
      const holder =
        event.type === 'snapshot' ? event.entries.get('billing') : event.type === 'put' && event.value;
      if (!holder || holder.value === first) continue;
      if (first !== undefined) {
        console.log('Another instance has taken over');
        break;
      }
      first = holder.value!;
      console.log('One instance bills, and is now killed');
      instances[first]!.kill('SIGKILL');
    }
  } finally {
    for (const instance of instances) instance.kill();
    await Promise.all(exits);
  }
}

const [node, dataDir, ...addresses] = process.argv.slice(2);
if (dataDir === undefined) await demonstrate();
else await runInstance(Number(node), addresses, dataDir).finally(() => process.disconnect?.());
