import { HOST_RULES, type HostOptions } from '../../core/host.ts';
import type { At, NodeEvent } from '../../core/inspection/trace.ts';
import type { NetworkSettings } from '../../network/node-network.ts';
import type { ClusterIdentity } from '../../storage/folder/data-folder.ts';
import { JOURNAL_KINDS, type JournalKind } from '../../storage/memory.ts';
import {
  callback,
  flag,
  milliseconds,
  number,
  object,
  oneOf,
  optionsOf,
  required,
  text,
  whole,
} from '../../support/options.ts';

/** The default maximum size of a journal. The file occupies only the space that it uses. */
export const JOURNAL_BYTES_MAX = 64 * 1024 ** 3;

/** The default time limit for a node's thread to load its program. */
export const LOADING_MS_MAX = 6000;

/** Options of a `ThreadHost`. */
export interface ThreadHostOptions extends HostOptions {
  /**
   * Where nodes keep their journals and stores. `lmdb`, the default, keeps them in `dataDir`. With `memory`,
   * nothing is written to disk, and a node's data is lost when its thread exits.
   */
  readonly journal?: JournalKind;
  /**
   * The data folder, which is created if missing. Required unless `journal` is `memory`. Only one host can
   * use it at a time.
   */
  readonly dataDir?: string;
  /** The cluster identity that the data folder must match, in addition to the node names. */
  readonly identity: Omit<ClusterIdentity, 'nodes'>;
  /** The maximum size on disk of each node's journal, and of its store, in bytes. */
  readonly journalBytesMax?: number;
  /**
   * The heap limit of each node in megabytes. A node that exceeds it crashes. Defaults to the Node.js limit
   * for a thread.
   */
  readonly memoryMbMax?: number;
  /** Set to false if the program never writes to its store, which saves a disk thread. Defaults to true. */
  readonly usesStore?: boolean;
  /** Collects garbage earlier. This saves memory, and costs little if few objects outlive their turn. */
  readonly hasSmallHeaps?: boolean;
  /**
   * The time limit for a node's thread to load its modules; the start fails after that. Counts idle and CPU
   * time, but not time spent waiting for a CPU. Defaults to 6,000.
   */
  readonly loadingMsMax?: number;
  /**
   * Whether each node flushes its journal on its own thread. This saves two thread hops per flush, but a disk
   * stall then blocks the node. By default, a node flushes on its own thread until its disk stalls.
   */
  readonly flushesItself?: boolean | undefined;
  /**
   * Starts a spare thread with the program preloaded once no node has started for this long. A restarted or
   * added node then runs 0.2 s sooner. The delay leaves the CPUs to nodes that are still starting. By default
   * there is no spare thread.
   */
  readonly spareThreadAfterMs?: number;
  /**
   * For a program that runs a worker: the URL of the worker's module. The threads of a node and of its first
   * worker then start while the node's files are opened, and load the program's module and this one in
   * advance. Importing the two modules must have no effects.
   */
  readonly preloadedWorker?: string;
  /** The name of this host's clients, if other processes also have clients. Defaults to {@link CLIENTS}. */
  readonly clients?: string;
  /** How to reach nodes and clients in other processes. Applies to a host with a single node. */
  readonly network?: NetworkSettings;
  /**
   * Called after the nodes have loaded. They run when the promise resolves, which lets them start together
   * with nodes in other processes.
   */
  readonly mayRun?: () => Promise<void>;
  /** Seeds the nodes' random number generators. Runs are still not reproducible, because threads race. */
  readonly seed?: number;
  /** A listener that is passed to {@link Host.trace} at construction. */
  readonly trace?: (record: At<NodeEvent>) => void;
}

/** Validates all options of a `ThreadHost`. */
export const THREAD_HOST_RULES = required(
  optionsOf<ThreadHostOptions>({
    ...HOST_RULES,
    journal: oneOf(JOURNAL_KINDS),
    dataDir: text,
    identity: required(object),
    journalBytesMax: number(1),
    memoryMbMax: number(1),
    loadingMsMax: number(1),
    usesStore: flag,
    hasSmallHeaps: flag,
    flushesItself: flag,
    spareThreadAfterMs: milliseconds(0),
    preloadedWorker: text,
    clients: text,
    network: object,
    mayRun: callback,
    seed: whole(Number.MIN_SAFE_INTEGER),
    trace: callback,
  }),
);
