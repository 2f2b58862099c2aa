import type { NodeGroup } from '../../cluster/node-group.ts';
import type { ActorClientOptions } from '../client/actor-client.ts';
import type { Counted } from '../messages/client-messages.ts';
import type { EnqueueSettings } from '../queues/enqueue.ts';
import type { Actors } from '../references/actors.ts';
import type { ActorBackup, BackUpOptions } from './back-up.ts';
import type { Processes } from './processes.ts';

/** The options of a client that do not depend on where the shards run. */
export type ClientOptions = Omit<ActorClientOptions, 'gateway' | 'name' | 'nodes'> & EnqueueSettings;

/**
 * Decides where the journals of a system's shards live, and how a client reaches those shards. Everything else about
 * an `ActorSystem` is the same for all backends. Each implementation has its own folder in `../backends`.
 */
export interface Backend<Status> {
  /** The nodes that host the shards. Closing the group closes the backend and its clients. */
  readonly group: NodeGroup;
  /** Resolves with a client once the shards can serve it. */
  open<Module>(options: ClientOptions): Promise<Actors<Module>>;
  /** @param count Resolves with the counters of each shard, which are undefined if it does not respond in time. */
  status(count: () => Promise<readonly (Counted | undefined)[]>): Promise<Omit<Status, 'version'>>;
  processes(counters: readonly (Counted | undefined)[]): Promise<Processes>;
  /**
   * Writes a consistent copy of all journals. `backUpShards` does so if each shard can read a snapshot of its journal
   * synchronously. Any other backend takes its own snapshot, and passes the pages to `writeBackup`.
   */
  backUp(file: string, options: BackUpOptions | undefined): Promise<ActorBackup>;
}
