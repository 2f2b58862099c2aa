import { availableParallelism, totalmem } from 'node:os';
import type { DamagePolicy, Host } from '../../actors/core/host.ts';
import { assertNotOnNodeThread } from '../../actors/hosts/threads/nodes/nested-host.ts';
import { ThreadHost } from '../../actors/hosts/threads/thread-host.ts';
import type { ThreadHostOptions } from '../../actors/hosts/threads/thread-host-options.ts';
import { JOURNAL_KINDS, type JournalKind } from '../../actors/storage/memory.ts';
import { emitWarning } from '../../actors/support/inert.ts';
import { isolatedCallback } from '../../actors/support/isolated-callback.ts';
import { flag, number, oneOf, type Rules, text, whole } from '../../actors/support/options.ts';
import { BadOptionError } from '../errors.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { receiveSpans } from '../support/tracing/span-channel.ts';
import { TraceFile } from '../traces/trace-file.ts';
import { closeBeforeExit } from './before-exit.ts';
import { NodeGroup, type NodeGroupOptions } from './node-group.ts';
import { nodeWarningCallback } from './node-warnings.ts';
import { RESTARTS_MAX } from './restarter.ts';

/** Options for nodes that run on worker threads: storage, resource limits, tracing and the random seed. */
export interface ThreadOptions {
  /**
   * Where each node keeps its journal: `lmdb` (on disk, the default) or `memory` (lost when the node stops).
   */
  readonly journal?: JournalKind;
  /**
   * The folder for the nodes' data. Defaults to a temporary folder that is deleted on close. Not allowed with
   * `journal: 'memory'`.
   */
  readonly dataDir?: string;
  /**
   * Maximum size of each node's journal on disk, in bytes. The same limit applies to each node's store.
   * Defaults to 64 GiB. A file can exceed the limit by the previous copies of recently overwritten records.
   *
   * A node keeps recent changes in its journal until it writes them to its store, and these changes could
   * fill a small journal. So below 1 GiB, the default `settings` change. `paxos` and `raft` limit their log
   * to 128 MiB. Two-phase commit, Paxos Commit and `eventual` write their stores as soon as 1 MiB is
   * unwritten, and do not postpone the write under heavy load.
   */
  readonly journalBytesMax?: number;
  /**
   * Maximum heap size of each node, in megabytes. Defaults to the limit of Node.js. Synod sets no V8 flags in your process,
   * so this does not limit your main thread.
   */
  readonly memoryMbMax?: number;
  /**
   * How long a node's thread may spend waiting or computing while it loads the application module, in
   * milliseconds. If it takes longer, the node fails to start. Defaults to 6,000. On a busy machine, more
   * wall-clock time may pass.
   */
  readonly loadingMsMax?: number;
  /**
   * A file to write a trace of the nodes and their messages to (see docs/protocols/simulation.md#traces). An existing
   * file is overwritten. The file is closed with the cluster.
   */
  readonly trace?: string;
  /**
   * The seed for the nodes' random numbers and for frame loss on degraded links. Random by default. Runs with
   * the same seed still differ, because threads race.
   */
  readonly seed?: number;
  /**
   * If false, the cluster does not keep the process alive, like `unref()` on a socket or timer. The cluster
   * closes, and the process exits, when there is no other work. A pending call counts as work. Defaults to
   * true.
   */
  readonly ref?: boolean;
}

/** A thread takes about 40 MiB when idle and 70 MiB under load, before any data. The rest is for actors and the application. */
const BYTES_PER_THREAD = 256 * 2 ** 20;
/** Each thread has a journal of its own to flush, and a folder keeps its number of threads for good. */
const DEFAULT_THREADS_MAX = 8;

/** Returns the number of threads of a new actor system. It leaves one processor to the callers, and fits into the memory. */
export function defaultThreadCount(
  processors: number = availableParallelism(),
  // Without a limit, Node.js reports undefined, 0 or a huge number.
  memoryBytes: number = Math.min(process.constrainedMemory?.() || totalmem(), totalmem()),
): number {
  return Math.max(
    1,
    Math.min(processors - 1, Math.floor(memoryBytes / BYTES_PER_THREAD), DEFAULT_THREADS_MAX),
  );
}

export const THREAD_RULES: Rules<ThreadOptions> = {
  journal: oneOf(JOURNAL_KINDS),
  dataDir: text,
  journalBytesMax: number(1),
  memoryMbMax: number(1),
  loadingMsMax: number(1),
  trace: text,
  seed: whole(Number.MIN_SAFE_INTEGER),
  ref: flag,
};

/**
 * Rejects `dataDir: undefined`. It usually comes from a variable that is not set, and would give a system that forgets its data.
 * @throws BadOptionError.
 */
export function checkDataDir(options: Pick<ThreadOptions, 'dataDir' | 'journal'>): void {
  if ('dataDir' in options && options.dataDir === undefined && options.journal !== 'memory')
    throw new BadOptionError(
      'dataDir',
      undefined,
      'a folder. To keep no data after closing, leave the option out',
    );
}

/** Describes the group of nodes to start. */
export interface GroupOptions
  extends Pick<
    ThreadHostOptions,
    | 'nodes'
    | 'program'
    | 'flushesItself'
    | 'spareThreadAfterMs'
    | 'hasSmallHeaps'
    | 'preloadedWorker'
    | 'usesStore'
  > {
  /** The protocol name. It is stored in the data folder, so that no other protocol can open the folder. */
  readonly protocol: string;
  /** How to handle a node whose files are corrupt or missing. */
  readonly damaged: DamagePolicy;
  readonly events: { readonly [Name in keyof NodeGroupOptions]: NodeGroupOptions[Name] | undefined };
  readonly threads: ThreadOptions;
}

/** The data folder, and a function that deletes it if it is temporary. */
interface DataFolder {
  readonly dataDir: string | undefined;
  clear(): Promise<void>;
}

/** Starts a group of nodes, and returns the cluster object that `makeGroup` creates for them. */
export type StartNodes = <Group extends NodeGroup>(
  options: GroupOptions,
  makeGroup: (host: Host, options: NodeGroupOptions, afterwards: () => Promise<void>) => Group,
  start: (group: Group) => Promise<void>,
) => Promise<Group>;

/**
 * Starts a group of nodes on worker threads of this process. On failure, stops the threads and deletes any
 * temporary folder.
 */
export async function startOnThreads<Group extends NodeGroup>(
  { protocol, events, threads, ...hosted }: GroupOptions,
  makeGroup: (host: Host, options: NodeGroupOptions, afterwards: () => Promise<void>) => Group,
  start: (group: Group) => Promise<void>,
): Promise<Group> {
  assertNotOnNodeThread();
  const {
    journal = 'lmdb',
    dataDir,
    journalBytesMax,
    memoryMbMax,
    loadingMsMax,
    seed,
    trace,
    ref = true,
  } = threads;
  if (journal === 'memory' && dataDir !== undefined) {
    throw new BadOptionError('dataDir', dataDir, "omitted when journal is 'memory'");
  }
  const dataFolder = await dataFolderOf(journal, dataDir);
  let file: TraceFile | undefined;
  let cancelCloseBeforeExit = () => {};
  const clear = async () => {
    cancelCloseBeforeExit();
    try {
      file?.close({ violated: false });
    } finally {
      await dataFolder.clear();
    }
  };
  try {
    file =
      trace === undefined
        ? undefined
        : new TraceFile(trace, { world: 'threads', protocol, nodes: hosted.nodes, journal });
    const host = new ThreadHost({
      ...hosted,
      journal,
      ...(dataFolder.dataDir === undefined ? {} : { dataDir: dataFolder.dataDir }),
      identity: { protocol },
      ...(journalBytesMax === undefined ? {} : { journalBytesMax }),
      ...(memoryMbMax === undefined ? {} : { memoryMbMax }),
      ...(loadingMsMax === undefined ? {} : { loadingMsMax }),
      ...(file === undefined ? {} : { trace: (record) => file?.write(record) }),
      ...(seed === undefined ? {} : { seed }),
    });
    const group = makeGroup(host, groupOptionsOf(events), clear);
    const monitoring = NodeGroup.monitoringOf(group);
    monitoring.flushTimes = () => host.flushTimes;
    monitoring.onClose(receiveSpans());
    try {
      await start(group);
    } catch (error) {
      await group[Symbol.asyncDispose]();
      throw error;
    }
    if (!ref) {
      host.unref();
      cancelCloseBeforeExit = closeBeforeExit(group);
    }
    return group;
  } catch (error) {
    await clear();
    throw error;
  }
}

export function groupOptionsOf({
  onNodeEnded,
  onNodeRestarted,
  onWarning,
  restartsMax,
}: GroupOptions['events']): NodeGroupOptions {
  return {
    restartsMax: restartsMax ?? RESTARTS_MAX,
    onNodeEnded: isolatedCallback('onNodeEnded', onNodeEnded ?? warnOfEnd),
    ...(onNodeRestarted && { onNodeRestarted: isolatedCallback('onNodeRestarted', onNodeRestarted) }),
    onWarning: nodeWarningCallback(onWarning),
  };
}

/** The default `onNodeEnded`, which emits the node's error as a process warning. */
function warnOfEnd(_node: number, error: Error | undefined): void {
  if (error !== undefined) emitWarning(error);
}

async function dataFolderOf(journal: JournalKind, dataDir: string | undefined): Promise<DataFolder> {
  if (journal === 'memory' || dataDir !== undefined) return { dataDir, clear: async () => {} };
  const folder = await temporaryFolder();
  return { dataDir: folder.path, clear: () => folder[Symbol.asyncDispose]() };
}
