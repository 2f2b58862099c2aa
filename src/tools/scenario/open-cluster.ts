import type { JournalKind } from '../../../actors/storage/memory.ts';
import { createCluster } from '../../cluster/create-cluster.ts';
import { createOnHosts } from '../../cluster/create-on-hosts.ts';
import type { ClusterEvents } from '../../cluster/node-group.ts';
import type { ThreadOptions } from '../../cluster/start-on-threads.ts';

/** Describes where and how a script's nodes run. */
export interface Placement {
  /** The data folder of the nodes. It must exist and be empty, and the caller removes it afterwards. */
  readonly dataDir: string;
  /** The journal backend of the nodes. */
  readonly journal: JournalKind;
  /**
   * Whether each node runs in its own process, as if on a separate host. Otherwise, each runs in a thread.
   */
  readonly hosts?: boolean | undefined;
  /** The file to write a trace to. Not supported with `hosts`. */
  readonly trace?: string | undefined;
  /** Called when a node exits unexpectedly. */
  warn(error: Error): void;
}

/** Returns a `createCluster` function that applies these placement options. */
export function creatorIn(placement: Placement): typeof createCluster {
  const create = (placement.hosts ? createOnHosts : createCluster) as (options: object) => Promise<never>;
  return (options: object) => create({ ...options, ...clusterOptionsIn(placement) });
}

export function clusterOptionsIn({
  dataDir,
  journal,
  trace,
  warn,
}: Placement): ThreadOptions & ClusterEvents {
  return {
    ...(journal === 'memory' ? { journal } : { dataDir }),
    ...(trace === undefined ? {} : { trace }),
    onNodeEnded: (_node, error) => {
      if (error !== undefined) warn(error);
    },
  };
}
