import type {
  FromNodeProcess,
  NodeProcessTask,
  ToNodeProcess,
} from '../../../actors/hosts/processes/process-messages.ts';
import type { PackedError } from '../../../actors/platform/thread-errors.ts';
import type { FileDigests } from './file-digests.ts';

/** A watchdog's first line has this text, and then its version. Unlike the messages, it must never change. */
export const GREETING = 'synod watchdog version ';

/** What a watchdog needs for all of its nodes. */
export interface WatchdogSetup {
  /** The code of the nodes, as the master has it. */
  readonly files: FileDigests;
  /** The options of Node.js for the nodes' processes, which may register a loader for TypeScript. */
  readonly execArgv: readonly string[];
  readonly nodeOptions: string | undefined;
  /** Each machine reads its own certificates, so that no private key travels. */
  readonly tlsFolder: string | undefined;
  /** Authenticates the nodes and the master of one run, unless that has certificates or is insecure. */
  readonly secret: string | undefined;
  /** A data folder that the master owns. Without it, the watchdog creates a temporary one in `disk`. */
  readonly dataDir: string | undefined;
  readonly disk: string | undefined;
}

/** An `id` names one process of a node, so that a late message never reaches the next one. */
export type ToWatchdog =
  | { readonly type: 'setUp'; readonly setup: WatchdogSetup }
  | { readonly type: 'launch'; readonly id: number; readonly task: NodeProcessTask }
  | { readonly type: 'relay'; readonly id: number; readonly message: ToNodeProcess }
  | { readonly type: 'kill'; readonly id: number }
  | { readonly type: 'remove'; readonly node: string }
  | { readonly type: 'close' };

export type FromWatchdog =
  /** Responds to `setUp` and to `remove`, in their order. */
  | { readonly type: 'done'; readonly error?: PackedError }
  | { readonly type: 'relay'; readonly id: number; readonly message: FromNodeProcess }
  | { readonly type: 'exited'; readonly id: number; readonly how: string }
  | { readonly type: 'output'; readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array }
  /** The last message: the watchdog has cleaned up, as the master has requested. */
  | { readonly type: 'closed' };
