/* The clusters that write-killed-clusters.ts stores. This file runs under earlier releases too, so it imports only packages. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, createCluster, joinCluster, kv, openKeyValueStore } from 'synod';

export const BINARY = Uint8Array.of(0, 1, 127, 128, 255);
/** Each has the value `value N`, except `key 7`, which was deleted. */
export const KEYS = Array.from({ length: 100 }, (_, number) => `key ${number}`);

export const PROTOCOLS = {
  raft: { protocol: 'raft', application: kv },
  paxos: { protocol: 'paxos', application: kv },
  '2pc': { protocol: '2pc', coordinator: 'single' },
  'paxos-commit': { protocol: '2pc', coordinator: 'replicated' },
  eventual: { protocol: 'eventual' },
} as const;
export type ProtocolKey = keyof typeof PROTOCOLS;
export type Members = Readonly<Record<number, string>>;

export interface Store {
  get(key: string): Promise<unknown>;
  put(key: string, value: string | Uint8Array): Promise<unknown>;
  delete(key: string): Promise<unknown>;
}

const PATIENT = { timeoutMs: 120_000 };
export const QUIET = { onNodeEnded: () => {}, onWarning: () => {} };

/** Starts the node of one host, and resolves with its cluster and a client. */
export async function startHost(key: ProtocolKey, folder: string, members: Members, node: number) {
  const options = { ...PROTOCOLS[key], ...QUIET, node, members, dataDir: join(folder, String(node)) };
  const cluster = await joinCluster(options as never as Parameters<typeof joinCluster<'raft'>>[0] & object);
  const client = await cluster.client({ ...PATIENT, ...(key === 'eventual' && { node }) });
  const store = 'application' in options ? openKeyValueStore(client) : (client as never as Store);
  return { cluster, store };
}

async function fill(store: Store, keys: readonly string[]): Promise<void> {
  for (const key of keys) await store.put(key, key.replace('key', 'value'));
  if (keys.includes('key 7')) await store.delete('key 7');
  await store.put('binary', BINARY);
}

/** Replaces test/until.ts, which this file cannot import. */
async function poll(condition: () => Promise<boolean>): Promise<void> {
  while (!(await condition())) await sleep(10);
}

const isRepaired = async (cluster: Cluster, node: number): Promise<boolean> =>
  (await cluster.status()).nodes.some((status) => status.node === node && status.ready);

/**
 * Leaves open sessions, a node that was repaired from a snapshot, a node that lags, and the operation `unknown`, which
 * only the leader has. With Raft, node 3 has replaced node 1.
 */
async function log(protocol: 'raft' | 'paxos', dataDir: string): Promise<void> {
  const cluster = await createCluster({ protocol, nodes: 3, application: kv, dataDir, ...QUIET });
  const newStore = async () => openKeyValueStore(await cluster.client(PATIENT));
  await fill(await newStore(), KEYS.slice(0, 50));
  await poll(async () => (await cluster.status()).nodes.every(({ applied, durable }) => applied === durable));
  await cluster.crash(2);
  rmSync(join(dataDir, '2'), { recursive: true });
  await cluster.restart(2);
  await poll(() => isRepaired(cluster, 2));
  if (protocol === 'raft') await cluster.replaceNode(1);
  const store = await newStore();
  await fill(store, KEYS.slice(50, 90));
  await cluster.backUp(`${dataDir}.backup`);
  const { leader } = await cluster.status();
  const [lagging, follower] = cluster.nodes.filter((node) => node !== leader);
  await cluster.crash(lagging!);
  await fill(store, KEYS.slice(90));
  await cluster.disconnect(leader!, follower!);
  await store.put('unknown', 'written', { timeoutMs: 50 }).catch(() => {});
}

/**
 * Leaves a transaction that writes `left` and `right`. It is either decided but not announced, or prepared on all followers
 * but the last. With a single coordinator, node 3 was added.
 */
async function transactions(
  coordinator: 'single' | 'replicated',
  stage: 'decided' | 'prepared',
  dataDir: string,
): Promise<void> {
  const nodes = coordinator === 'single' ? 3 : 4;
  const settings = { voteTimeoutMs: 60_000 };
  const cluster = await createCluster({ protocol: '2pc', coordinator, nodes, dataDir, settings, ...QUIET });
  await fill(await cluster.client(PATIENT), KEYS.slice(0, 50));
  if (coordinator === 'single') await cluster.addNode();
  const client = await cluster.client(PATIENT);
  await fill(client, KEYS.slice(50));
  await cluster.settled();
  const { leader } = await cluster.status();
  if (stage === 'decided') cluster.crashBefore(leader, 'COMMIT');
  else await cluster.delayVote(3, 60_000);
  const transaction = client.begin();
  for (const key of ['left', 'right']) transaction.put(key, 'written');
  transaction.commit().catch(() => {});
  if (stage === 'decided') return poll(async () => !cluster.isUp(leader));
  await poll(async () => (await cluster.journal(1))!.length > 0 && !(await cluster.canRead('left')));
}

/** Leaves writes that only server 0 or only server 2 has, among them a deletion and two values of `both`. */
async function eventual(dataDir: string): Promise<void> {
  const cluster = await createCluster({ protocol: 'eventual', nodes: 3, dataDir, ...QUIET });
  const first = await cluster.client({ node: 0 });
  const last = await cluster.client({ node: 2 });
  await fill(first, KEYS.slice(10, 90));
  await first.put('key 7', 'deleted later');
  await cluster.stabilize();
  await Promise.all([cluster.disconnect(0, 1), cluster.disconnect(0, 2), cluster.disconnect(1, 2)]);
  await fill(first, KEYS.slice(90));
  await fill(last, KEYS.slice(0, 10));
  await first.put('both', 'first');
  await last.put('both', 'last');
}

/** Leaves three hosts, of which the last has restarted. With a replicated log, it has also lost its folder. */
async function hosts(key: ProtocolKey, folder: string, members: Members): Promise<void> {
  const [first, , last] = await Promise.all([0, 1, 2].map((node) => startHost(key, folder, members, node)));
  const isLog = key === 'raft' || key === 'paxos';
  await fill(first!.store, KEYS.slice(0, 50));
  await last!.cluster.close();
  if (isLog) rmSync(join(folder, '2'), { recursive: true });
  const { cluster } = await startHost(key, folder, members, 2);
  if (isLog) await poll(() => isRepaired(cluster, 2));
  await fill(first!.store, KEYS.slice(50));
}

/** Each function leaves its cluster running, so that the process can be killed. */
export const CLUSTERS: Readonly<Record<string, (folder: string, members: Members) => Promise<void>>> = {
  raft: (folder) => log('raft', folder),
  paxos: (folder) => log('paxos', folder),
  '2pc-decided': (folder) => transactions('single', 'decided', folder),
  '2pc-prepared': (folder) => transactions('single', 'prepared', folder),
  'paxos-commit-decided': (folder) => transactions('replicated', 'decided', folder),
  'paxos-commit-prepared': (folder) => transactions('replicated', 'prepared', folder),
  eventual,
  ...Object.fromEntries(
    Object.keys(PROTOCOLS).map((key) => [
      `${key}-hosts`,
      (folder: string, members: Members) => hosts(key as ProtocolKey, folder, members),
    ]),
  ),
};
