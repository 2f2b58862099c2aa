import type { JournalKind } from '../../../actors/storage/memory.ts';
import type { createCluster } from '../../cluster/create-cluster.ts';
import { creatorOn, type Hosting } from '../../cluster/create-on-hosts.ts';
import type { ClusterEvents } from '../../cluster/node-group.ts';
import type { ThreadOptions } from '../../cluster/start-on-threads.ts';
import type { ScriptSimulator } from './script-simulator.ts';

/** Describes where and how a script's nodes run. */
export interface Placement extends Hosting {
  /** The data folder of the nodes. It must be empty. Defaults to a temporary folder, which is removed with the cluster. */
  readonly dataDir?: string | undefined;
  /** The journal backend of the nodes. */
  readonly journal: JournalKind;
  /** The file to write a trace to. Not supported with `hosts`. */
  readonly trace?: string | undefined;
  /** If set, the nodes run in its simulated world instead. */
  readonly simulator?: ScriptSimulator | undefined;
  /** Called when a node exits unexpectedly. */
  warn(error: Error): void;
}

/** Returns a `createCluster` function that applies these placement options. */
export function creatorIn(placement: Placement): typeof createCluster {
  const { simulator, journal } = placement;
  if (simulator !== undefined)
    return (options: object) =>
      simulator.startCluster(
        { ...options, journal, ...eventsIn(placement) },
        placement.variant,
      ) as Promise<never>;
  const create = creatorOn(placement) as (options: object) => Promise<never>;
  return (options: object) => create({ ...options, ...clusterOptionsIn(placement) });
}

export function clusterOptionsIn(placement: Placement): ThreadOptions & ClusterEvents {
  const { dataDir, journal, trace } = placement;
  return {
    ...(journal === 'memory' || dataDir === undefined ? { journal } : { dataDir }),
    ...(trace === undefined ? {} : { trace }),
    ...eventsIn(placement),
  };
}

export function eventsIn({ warn }: Placement): ClusterEvents {
  return {
    onNodeEnded: (_node, error) => {
      if (error !== undefined) warn(error);
    },
  };
}
