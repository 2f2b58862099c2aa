import type { FlushTimes } from '../../../actors/storage/disk/flush-times.ts';
import type { MetricsServer } from './metrics-server.ts';

interface MemberState {
  readonly leads?: boolean;
  readonly term?: number;
  /** Why the node is not serving, for example because it knows no leader. */
  readonly problem?: string | undefined;
}

/** The part that this process has in a system whose shards move between processes. */
export interface Sharing {
  /** Returns why this process cannot do its part. The failure of another process is no such reason. */
  problem(): string | undefined;
  /** Returns whether this process reports the metrics of a shard, so that a sum over all processes is correct. */
  measures(shard: string): boolean;
  /** Resolves with the number of rows in the inboxes of those shards. */
  inboxDepth(): Promise<number>;
}

/** The sources and the consumers of a cluster's metrics in this process. Closes with the cluster. */
export class Monitoring implements AsyncDisposable {
  /** Returns the flush times of the journals in this process, or undefined if there are none on disk. */
  flushTimes: () => FlushTimes | undefined = () => undefined;
  /** Returns the state of this process's node. Set only if the other nodes run in other processes. */
  memberState: (() => Promise<MemberState>) | undefined;
  sharing: Sharing | undefined;
  server: MetricsServer | undefined;
  readonly #closers = new Set<() => void>();

  /** Calls `close` when the cluster has closed. Returns a function that calls it earlier instead. */
  onClose(close: () => void): () => void {
    const closeOnce = (): void => {
      if (this.#closers.delete(closeOnce)) close();
    };
    this.#closers.add(closeOnce);
    return closeOnce;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const close of this.#closers) close();
    await this.server?.[Symbol.asyncDispose]();
  }
}
