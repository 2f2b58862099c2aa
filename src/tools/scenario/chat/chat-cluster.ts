import { isBinary } from '../../../../actors/encoding/plain-data.ts';
import type { Application } from '../../../../machines/replication/application/application.ts';
import type { ChatServiceClient } from '../../../applications/chat-service/client.ts';
import { openChatroom } from '../../../applications/chatroom/client.ts';
import { type KeyValueStore, openKeyValueStore } from '../../../applications/key-value-store/client.ts';
import { openLocks } from '../../../applications/locks/client.ts';
import { Client } from '../../../client/client.ts';
import type { Cluster } from '../../../cluster/cluster.ts';
import type { LinkEndpoint, LinkOptions } from '../../../cluster/link-controls.ts';
import type { ProtocolName } from '../../../cluster/protocols.ts';
import { withBuiltIns } from '../../simulation/user-applications.ts';
import { hasCode } from '../errors.ts';
import { creatorIn } from '../open-cluster.ts';
import { type ScriptStore, unreachable } from '../shared-commands.ts';
import { outputOfCall } from './application-calls.ts';
import type { ChatMember, ChatSystem, OpenChatSystem } from './chat-system.ts';
import { TypedLocks } from './typed-locks.ts';

const UNREACHABLE = ['SYNOD_NO_QUORUM', 'SYNOD_TIMEOUT'];

/**
 * Returns a function that starts a real cluster for a script, running the built-in applications and those of the user.
 */
export function openChatCluster(
  protocol: ProtocolName,
  applications: readonly Application[] = [],
): OpenChatSystem {
  return async ({ servers, ...placement }) => {
    const application = withBuiltIns(applications);
    return new ClusterSystem(await creatorIn(placement)({ protocol, nodes: servers, application }));
  };
}

class ClusterSystem implements ChatSystem {
  readonly #cluster: Cluster;
  /**
   * All members share one session, so that their messages stay in script order even when some are retried.
   */
  #client: Promise<Client> | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async join(sender: string): Promise<ChatMember> {
    this.#client ??= this.#cluster.client().then(Client.persist);
    const client = await this.#client;
    return {
      room: openChatroom(this.#cluster, client, sender),
      store: scriptStore(openKeyValueStore(client)),
      locks: new TypedLocks(openLocks(client), `client ${sender}`),
      call: (kind, call) => orUnreachable(outputOfCall(client, kind, call)),
    };
  }

  client(): Promise<ChatServiceClient> {
    return this.#cluster.client().then(Client.persist);
  }

  crash(server: number): Promise<void> {
    return this.#cluster.crash(server);
  }

  restart(server: number): Promise<void> {
    return this.#cluster.restart(server);
  }

  disconnect(a: LinkEndpoint, b: LinkEndpoint, options?: LinkOptions): Promise<void> {
    return this.#cluster.disconnect(a, b, options);
  }

  connect(a: LinkEndpoint, b: LinkEndpoint, options?: LinkOptions): Promise<void> {
    return this.#cluster.connect(a, b, options);
  }

  async crashLeaderAfter(messages: number): Promise<void> {
    try {
      await this.#cluster.crashLeaderAfter(messages);
    } catch (error) {
      if (!hasCode(error, UNREACHABLE)) throw error;
    }
  }

  crashBefore(server: number, message: string): void {
    this.#cluster.crashBefore(server, message);
  }

  crashAfter(server: number, message: string): void {
    this.#cluster.crashAfter(server, message);
  }

  hasQuorum(): boolean {
    return this.#cluster.hasQuorum();
  }

  settled(): Promise<void> {
    return this.#cluster.settled();
  }

  async describe(): Promise<string> {
    const { leader, nodes, cut } = await this.#cluster.status();
    const up = nodes.filter((node) => node.up).map(({ node, applied }) => `${node}@${applied ?? '?'}`);
    const links = cut.map(([a, b]) => `${a}-${b}`);
    const parts = [leader === undefined ? 'no leader' : `leader ${leader}`, `up ${up.join(' ')}`];
    if (links.length > 0) parts.push(`cut ${links.join(' ')}`);
    return parts.join(', ');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster[Symbol.asyncDispose]();
  }
}

function scriptStore(store: KeyValueStore): ScriptStore {
  return {
    async get(key) {
      const value = await orUnreachable(store.get(key));
      return isBinary(value) ? Buffer.from(value).toString() : value;
    },
    put: (key, value) => orUnreachable(store.put(key, value).then(() => undefined)),
    delete: (key) => orUnreachable(store.delete(key).then(() => undefined)),
  };
}

async function orUnreachable<Value>(work: Promise<Value>): Promise<Value | typeof unreachable> {
  try {
    return await work;
  } catch (error) {
    if (hasCode(error, UNREACHABLE)) return unreachable;
    throw error;
  }
}
