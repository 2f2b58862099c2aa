import { openKeyValueStore } from '../../../../../src/applications/key-value-store/client.ts';
import type { Client } from '../../../../../src/client/client.ts';
import type { ProtocolName } from '../../../../../src/cluster/protocols.ts';
import { paxosLog } from '../../../../../src/protocols/paxos/simulation.ts';
import { raftLog } from '../../../../../src/protocols/raft/simulation.ts';
import type { LogRoles } from '../../../../../src/protocols/replicated-log/log-protocol.ts';
import {
  WatchedCluster,
  type WatchedClusterOptions,
} from '../../../../../src/protocols/replicated-log/watched-cluster.ts';

/** A running simulated cluster with a client, for tests of specific scenarios. */
export interface Scene extends AsyncDisposable {
  readonly simulated: WatchedCluster;
  readonly roles: LogRoles;
  readonly client: Client;
  put(key: string, value?: string): Promise<void>;
  get(key: string): Promise<unknown>;
  /** Returns the number of the current leader. */
  leader(): Promise<number>;
  /** Cuts or restores all links between a node and the other nodes. */
  isolate(node: number, cut: boolean): Promise<void>;
  /** Resolves when all running nodes have applied the same entries. Rejects after `limitMs`. */
  settle(limitMs?: number): Promise<void>;
}

export interface SceneOptions extends Omit<WatchedClusterOptions, 'protocol'> {
  readonly protocol: ProtocolName;
}

const LOGS = { paxos: paxosLog, raft: raftLog };

export async function sceneOf(options: SceneOptions): Promise<Scene> {
  const protocol = LOGS[options.protocol];
  const roles = protocol.roles();
  const instruments = [...(options.instruments ?? []), roles.instrument];
  const simulated = new WatchedCluster({ ...options, protocol, instruments });
  const { cluster } = simulated;
  await simulated.runWhile(cluster.start(), 2000);
  const client = await simulated.runWhile(cluster.client(), 2000);
  const store = openKeyValueStore(client);
  return {
    simulated,
    roles,
    client,
    put: (key, value = 'value') => simulated.runWhile(store.put(key, value), 3000),
    get: (key) => simulated.runWhile(store.get(key), 3000),
    async leader() {
      const { leader } = await simulated.runWhile(cluster.status(), 2000);
      if (leader === undefined) throw new Error('the cluster has no leader');
      return leader;
    },
    async isolate(node, cut) {
      for (const other of cluster.nodes) {
        if (other === node) continue;
        await (cut ? cluster.disconnect(node, other) : cluster.connect(node, other));
      }
    },
    settle: (limitMs = 1500) => simulated.runWhile(cluster.settled(), limitMs),
    [Symbol.asyncDispose]: () => simulated[Symbol.asyncDispose](),
  };
}
