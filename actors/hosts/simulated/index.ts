/**
 * The deterministic simulator. It runs whole clusters on one thread in virtual time, with configurable
 * network and disk faults. One seed determines the entire run.
 *
 * ```
 *  client code ── SimulatedHost ── SimulatedNetwork ── SimulatedNode ── Node (actors/core/node.ts)
 *                      └───────────── VirtualClock ───────┘ └── MemoryJournal over a MemoryDisk
 * ```
 */

export type {
  DiskName,
  DropReason,
  EndReason,
  IncarnationEvent,
  TraceEvent,
  TraceRecord,
} from '../../core/inspection/trace.ts';
export { BadSimulationError, SimulationLimitError, SimulationStuckError } from './errors.ts';
export type { DiskSettings, NetworkSettings, Pace } from './settings.ts';
export { CALM_DISK, CALM_NETWORK } from './settings.ts';
export { SimulatedHost } from './simulated-host.ts';
export type { SimulatedHostOptions } from './simulated-host-options.ts';
