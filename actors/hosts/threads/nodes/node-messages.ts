import type { MessagePort } from 'node:worker_threads';
import type { InspectionEvent } from '../../../core/inspection/inspection.ts';
import type { ProbeReference } from '../../../core/inspection/probe.ts';
import type { At, NodeEvent } from '../../../core/inspection/trace.ts';
import type { NodeQuery } from '../../../core/inspection/views.ts';
import type { ProgramReference } from '../../../core/program.ts';
import type { ClusterView } from '../../../network/identity/member-record.ts';
import type { NetworkSettings } from '../../../network/node-network.ts';
import type { PackedError } from '../../../platform/thread-errors.ts';
import type { FlushTimes } from '../../../storage/disk/flush-times.ts';
import type { Memory } from '../../../storage/memory.ts';
import type { LinkEnd } from '../links/link.ts';
import type { PeerLink } from '../links/link-table.ts';
import type { WorkerLimits } from '../workers/worker-messages.ts';

/** The folders of a node's journal and store, and the ports to the disk threads that opened them. */
export interface NodeDisks {
  readonly journalFolder: string;
  readonly journalDisk: MessagePort;
  readonly storeFolder: string;
  readonly storeDisk: MessagePort;
  /** Collects the durations of flushes. */
  readonly flushTimes: FlushTimes;
}

/** The settings of a node in a multi-process cluster. */
export interface NodeMembership extends NetworkSettings {
  /** The id of the node's data folder. */
  readonly folder: string;
  /** The folder in which the node stores its identity. Undefined if its journal is in memory. */
  readonly nodeFolder: string | undefined;
  /** Set if the node's files cannot be opened. The node then only checks whether its peers can repair it. */
  readonly damage: PackedError | undefined;
}

/** The level of tracing: none, a sample for live viewing, or everything. */
export type Tracing = 'off' | 'sampled' | 'whole';

/** The startup data of a node's thread. */
export interface NodeThreadTask {
  readonly name: string;
  /** The names of all nodes, including this one. */
  readonly nodes: readonly string[];
  readonly program: ProgramReference;
  /** Undefined if the node keeps all data in memory. */
  readonly disks: NodeDisks | undefined;
  /** Whether the node flushes its journal on its own thread. See `JournalSettings`. */
  readonly flushesItself: boolean | undefined;
  readonly journalBytesMax: number | undefined;
  readonly memory: Memory;
  readonly workerLimits: WorkerLimits;
  /** The name of this process's clients. */
  readonly clients: string;
  /** How to reach nodes and clients in other processes. Undefined if there are none. */
  readonly network: NodeMembership | undefined;
  readonly seed: number;
  /** The shared memory of the host's {@link PausableTime}. */
  readonly time: SharedArrayBuffer;
  /** The link to the host, which carries control messages and client frames. */
  readonly host: LinkEnd;
  /** The initial link states. Includes at least every disconnected or degraded link. */
  readonly links: readonly PeerLink[];
  readonly inspecting: boolean;
  readonly tracing: Tracing;
  /** The monotonic time that trace timestamps are relative to. */
  readonly tracedFromMs: number;
}

/** Messages from the host to a node's thread. */
export type HostMessage =
  /** All nodes have loaded, so the node may run. */
  | { readonly type: 'go' }
  /** A peer has a new incarnation, and `end` is the link to it. */
  | { readonly type: 'peer'; readonly peer: string; readonly end: LinkEnd }
  | { readonly type: 'link'; readonly link: PeerLink; readonly request: number }
  | { readonly type: 'ask'; readonly request: number; readonly query: NodeQuery | ProbeReference }
  | { readonly type: 'killAfter'; readonly count: number; readonly types: readonly string[] }
  | { readonly type: 'inspect'; readonly inspecting: boolean }
  | { readonly type: 'trace'; readonly tracing: Tracing }
  /** The response to `probeDebugger`. */
  | { readonly type: 'probed'; readonly threadId: number; readonly isPaused: boolean }
  /** The host is closing, so the program should start to drain. */
  | { readonly type: 'drain' }
  /** The host is going to close. The node responds with `quiesced`. */
  | { readonly type: 'quiesce' }
  /** Time was paused, or resumed, for all nodes. */
  | { readonly type: 'pause' }
  | { readonly type: 'resume' };

/** Messages from a node's thread to the host. */
export type NodeMessage =
  /** The node's files, if any, are open. The thread can now be terminated safely at any point. */
  | { readonly type: 'opened'; readonly awaitsAdmission: boolean }
  /** The node's peers have admitted it to this cluster, and it is loading its program. */
  | { readonly type: 'admitted'; readonly cluster: ClusterView }
  /** The number of workers that the node is waiting for. */
  | { readonly type: 'startingWorkers'; readonly count: number }
  /** `graceMs` is how long the host waits for a drain, or undefined if the program does not drain. */
  | { readonly type: 'loaded'; readonly graceMs: number | undefined }
  /** Asks whether a debugger has paused the thread of a worker that seems to hang. */
  | { readonly type: 'probeDebugger'; readonly threadId: number }
  /** The node blocks until the host has raised the format of the data folder, and has set and notified `flag`. */
  | { readonly type: 'raiseFormat'; readonly format: number; readonly flag: Int32Array }
  | { readonly type: 'quiesced' }
  | { readonly type: 'drained' }
  | { readonly type: 'running' }
  /** The node became idle or busy. */
  | { readonly type: 'idle'; readonly isIdle: boolean }
  | { readonly type: 'linked'; readonly request: number }
  | { readonly type: 'answer'; readonly request: number; readonly answer: unknown }
  | { readonly type: 'warning'; readonly error: PackedError }
  | { readonly type: 'inspection'; readonly event: InspectionEvent }
  | { readonly type: 'traced'; readonly records: readonly At<NodeEvent>[] }
  /** The node has failed and halted, so its thread can be terminated. */
  | { readonly type: 'failed'; readonly error: PackedError }
  /** The last envelope of a {@link Host.killAfter} was sent, and the thread is about to exit. */
  | { readonly type: 'counted' };

/** What a node's thread loads while the node's files are opened. */
export interface Preload {
  /** The URL of the program's module. */
  readonly program: string;
  /** The URL of the module of the first worker. */
  readonly worker: string;
  readonly memoryMbMax: number | undefined;
}
