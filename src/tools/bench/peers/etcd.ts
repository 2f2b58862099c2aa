import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freeAddress, releaseAddress } from '../../../../actors/hosts/processes/free-address.ts';
import type { MeasuredSystem, SystemPlan } from '../measured-system.ts';
import { EtcdClient } from './etcd-client.ts';

const START_MS_MAX = 30_000;
const RETRY_MS = 50;
/** The length of the log tail that is included in errors. */
const LOG_LENGTH_MAX = 2000;
/** etcd keeps old values until the compaction after each round. Large ones could exceed its default quota of 2 GiB. */
const QUOTA_BYTES = 8 * 1024 ** 3;

/** Whether `etcd` is on the PATH. */
export function hasEtcd(): boolean {
  return spawnSync('etcd', ['--version']).status === 0;
}

/**
 * Starts a local etcd cluster with one process per node, and connects a client to its leader. Apart from the quota, it has
 * the default settings.
 */
export async function openEtcd({
  nodes,
  dataDir,
  signal,
}: Pick<SystemPlan, 'nodes' | 'dataDir'> & { readonly signal: AbortSignal }): Promise<
  Omit<MeasuredSystem, 'tally'>
> {
  const members = await Promise.all(
    Array.from({ length: nodes }, async (_, node) => ({
      name: `etcd-${node}`,
      clientUrl: `http://${await freeAddress()}`,
      peerUrl: `http://${await freeAddress()}`,
    })),
  );
  const cluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  const processes = members.map(({ name, clientUrl, peerUrl }) => {
    const options = {
      name,
      'data-dir': join(dataDir, name),
      'listen-client-urls': clientUrl,
      'advertise-client-urls': clientUrl,
      'listen-peer-urls': peerUrl,
      'initial-advertise-peer-urls': peerUrl,
      'initial-cluster': cluster,
      'quota-backend-bytes': QUOTA_BYTES,
    };
    const args = Object.entries(options).map(([option, value]) => `--${option}=${value}`);
    return new EtcdProcess(args);
  });
  const close = async () => {
    await Promise.all(processes.map((process) => process.end()));
    for (const { clientUrl, peerUrl } of members)
      for (const url of [clientUrl, peerUrl]) releaseAddress(new URL(url).host);
  };
  const clients = members.map(({ clientUrl }) => new EtcdClient(clientUrl));
  try {
    const leader = await findLeader(clients, processes, signal);
    for (const client of clients) if (client !== leader) client.close();
    return {
      store: leader,
      coordination: leader,
      settled: () => leader.compact(),
      memoryBytes: undefined,
      measureFailover: undefined,
      async [Symbol.asyncDispose]() {
        leader.close();
        await close();
      },
    };
  } catch (error) {
    for (const client of clients) client.close();
    await close();
    throw error;
  }
}

async function findLeader(
  clients: readonly EtcdClient[],
  processes: readonly EtcdProcess[],
  signal: AbortSignal,
): Promise<EtcdClient> {
  for (const endMs = performance.now() + START_MS_MAX; performance.now() < endMs;) {
    const ended = processes.find(({ hasEnded }) => hasEnded);
    if (ended !== undefined) throw new Error(`etcd exited during startup:\n${ended.log}`);
    const isLeader = await Promise.all(clients.map((client) => client.leads().catch(() => false)));
    const leader = clients[isLeader.indexOf(true)];
    if (leader !== undefined) return leader;
    await sleep(RETRY_MS, undefined, { signal });
  }
  throw new Error(`etcd has no leader after ${START_MS_MAX} ms:\n${processes[0]?.log}`);
}

class EtcdProcess {
  readonly #process: ChildProcess;
  readonly #closed: Promise<unknown>;
  log = '';

  constructor(args: readonly string[]) {
    this.#process = spawn('etcd', args, { stdio: ['ignore', 'ignore', 'pipe'] });
    this.#closed = once(this.#process, 'close');
    this.#process.stderr?.on('data', (text: Buffer) => {
      this.log = (this.log + text).slice(-LOG_LENGTH_MAX);
    });
  }

  get hasEnded(): boolean {
    return this.#process.exitCode !== null || this.#process.signalCode !== null;
  }

  async end(): Promise<void> {
    // On SIGTERM, a leader waits for seconds to hand over to peers that have stopped. The data is discarded anyway.
    if (!this.hasEnded) this.#process.kill('SIGKILL');
    await this.#closed;
  }
}
