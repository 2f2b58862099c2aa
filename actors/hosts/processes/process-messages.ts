import type { NetworkSettings } from '../../network/node-network.ts';
import type { PackedError } from '../../platform/thread-errors.ts';
import type { ThreadHost } from '../threads/thread-host.ts';
import type { ThreadHostOptions } from '../threads/thread-host-options.ts';

/** What a node runs, as plain data. Its machine adds the data folder, the certificates and the address to listen on. */
export interface NodeProcessTask extends Pick<ThreadHostOptions, 'program' | 'flushesItself'> {
  readonly node: string;
  readonly clients: string;
  readonly network: Omit<NetworkSettings, 'listen' | 'transport'>;
}

/** The methods that the host can call in a node's process. */
export type NodeCalls = Pick<
  ThreadHost,
  'start' | 'fail' | 'traffic' | 'probe' | 'changeLink' | 'killAfter' | 'tally' | 'charts' | 'actors'
>;

/** Messages from the host to a node's process. */
export type ToNodeProcess =
  | { readonly type: 'task'; readonly task: Omit<ThreadHostOptions, 'trace' | 'mayRun'> }
  /** All nodes that start together have loaded, so the node may run. */
  | { readonly type: 'go' }
  | {
      readonly type: 'call';
      readonly request: number;
      readonly method: keyof NodeCalls;
      readonly args: readonly unknown[];
    };

/** Messages from a node's process to the host. */
export type FromNodeProcess =
  | { readonly type: 'loaded' }
  | { readonly type: 'done'; readonly request: number; readonly result: unknown }
  | { readonly type: 'failed'; readonly request: number; readonly error: PackedError }
  | { readonly type: 'warning'; readonly error: PackedError }
  /** The node has stopped on its own, and its process is about to exit. */
  | { readonly type: 'ended'; readonly error: PackedError | undefined };
