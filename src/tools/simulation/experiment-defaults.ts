import { type Clock, pause } from '../../../actors/core/world.ts';
import { FAULT_NAMES, type FaultName, type Strengths } from './faults/index.ts';
import type { SimulatedProtocol } from './system.ts';

/** The maximum number of clients in an experiment. */
export const CLIENTS_MAX = 4;

/** A client timeout so long that it never expires during an experiment. */
export const LONG_TIMEOUT_MS = 600_000;

/**
 * The recovery time limit, in ms of virtual time. It is generous because election timeouts and retries add
 * up.
 */
export const RECOVERY_MS_MAX = 10_000;

/** The faults that only the built-in protocols of clusters get. */
export const CONSENSUS_FAULTS: readonly FaultName[] = [
  'echo',
  'bandwidth',
  'long-pause',
  'disconnect',
  'repeated-amnesia',
  'restore',
  'slow-world',
];

/** The faults from which the other protocols choose. */
export const COMMON_FAULTS: readonly FaultName[] = FAULT_NAMES.filter(
  (name) => !CONSENSUS_FAULTS.includes(name),
);

/** The faults from which a node recovers with the help of an intact majority. */
const MINORITY_LOSSES: readonly FaultName[] = ['amnesia', 'repeated-amnesia', 'torn', 'rot', 'volatile'];

/** The faults that make nodes lose all or part of their journals and stores. */
export const FILE_LOSSES: readonly FaultName[] = [...MINORITY_LOSSES, 'restore'];

/** Returns whether a node may need the other nodes to recover its files. */
export function mayFilesBeLost(faults: Strengths): boolean {
  return MINORITY_LOSSES.some((name) => faults[name] !== undefined);
}

/** The polling interval for conditions. */
export const POLL_MS = 10;

export async function until(clock: Clock, condition: () => boolean): Promise<void> {
  while (!condition()) await pause(clock, POLL_MS);
}

/** The number of clients of a user's protocol that does not set `clients`. */
export const CLIENTS_DEFAULT = 3;

/** What the built-in protocols have in common. Their clusters cannot finish starting if a node crashes. */
export const BUILT_IN: Pick<SimulatedProtocol, 'faultsAtStart' | 'hasShortRuns'> = {
  faultsAtStart: [
    'loss',
    'client-loss',
    'delay',
    'duplication',
    'reordering',
    'late',
    'cut',
    'client-cut',
    'partition',
  ],
  hasShortRuns: true,
};
