import type { ExecutorStatus } from '../../../durable/messages/client-messages.ts';
import type { Strengths } from '../../../tools/simulation/faults/index.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { Stamp } from './probe-machine.ts';

/** One run of the shard on a leader. */
export interface ShardRun {
  readonly node: string;
  isRunning: boolean;
  /** For each partition, the epochs that this run has committed for it, oldest first. */
  readonly committed: Map<number, number[]>;
}

/** A lease as its leader sees it. */
export interface Lease {
  readonly shardRun: ShardRun;
  readonly node: string;
  readonly thread: number;
  readonly epoch: number;
  /** `handedOver`: the shard has released the executor. `lost`: the lease has ended in any other way. */
  state: 'open' | 'handedOver' | 'lost';
  /** How often the executor has crashed during the lease. */
  crashes: number;
  /** Whether its node has closed gracefully, and no other fault has interfered. */
  isClosed: boolean;
}

/** A run of an action or of an invocation. */
export interface Execution {
  readonly lease: Lease;
  readonly startMs: number;
  /** The crashes of the executor before this run. */
  readonly crashes: number;
}

/** What can keep a node from stopping its actors in time. */
export interface Delays {
  readonly faults: Strengths;
  readonly clockRates: Readonly<Record<string, number>>;
  /** The time at which the latest pause of each node ends. */
  readonly pausedUntilMs: ReadonlyMap<string, number>;
}

/** A leader waits an eighth longer for a lease than its node does, which covers this ratio of their clock rates. */
const DRIFT_MAX = 1.1;
/** A slow node needs a turn to end a lease, and another to pass that to its executor. */
const TURNS_TO_STOP = 2;
/** The virtual clock rounds the end of a pause to a microsecond. */
const RESOLUTION_MS = 0.001;

export const FENCED = 'Only the current lease stores results';
export const ASSIGNED = 'A partition runs where the log says';
export const EXCLUSIVE = 'An actor runs in one place';
export const HANDED_OVER = 'A handover repeats no action';
export const ISOLATED = 'A failure stays with its partitions';
export const BALANCED = 'Partitions end up balanced';

/** @param assigned The epoch that the log names for the actor's partition, ahead of the result. */
export function checkStoredResult(
  actor: string,
  { epoch, isLate }: Stamp,
  assigned: number | undefined,
): void {
  if (isLate)
    throw new Violation(FENCED, `${actor} stored a transition computed after lease ${epoch} had ended`);
  if (epoch !== assigned)
    throw new Violation(
      FENCED,
      `${actor} stored a transition of lease ${epoch}, but belongs to lease ${assigned}`,
    );
}

/** An executor that has lost its lease may not know that yet, so any assignment that it once had is valid. */
export function checkAssigned(actor: string, partition: number, lease: Lease): void {
  const epochs = lease.shardRun.committed.get(partition) ?? [];
  if (lease.state === 'lost' ? epochs.includes(lease.epoch) : epochs.at(-1) === lease.epoch) return;
  const description = `${actor} ran on ${describe(lease)}, but partition ${partition} is committed to lease ${epochs.at(-1)}`;
  throw new Violation(ASSIGNED, description);
}

/** Checks an invocation that ends at `endMs`, although a later one of the same actor has already started. */
export function checkOverlap(
  actor: string,
  { lease }: Execution,
  later: Execution,
  endMs: number,
  { faults, clockRates, pausedUntilMs }: Delays,
): void {
  const { node, shardRun } = lease;
  if (shardRun !== later.lease.shardRun) return;
  const lateMs = TURNS_TO_STOP * (faults['slow-node'] ?? 0) + RESOLUTION_MS;
  const hasDrifted = (clockRates[shardRun.node] ?? 1) / (clockRates[node] ?? 1) > DRIFT_MAX;
  const stoppedByMs = Math.max(later.startMs, pausedUntilMs.get(node) ?? 0) + lateMs;
  if (lease.state === 'lost' && (hasDrifted || endMs <= stoppedByMs)) return;
  const description = `${actor} ran on ${describe(lease)} until ${endMs} ms, and on ${describe(later.lease)} from ${later.startMs} ms`;
  throw new Violation(EXCLUSIVE, description);
}

/** Under one leader, only the crash of an executor or the loss of its lease makes an action run again. */
export function checkRepetition(entry: string, { lease, crashes }: Execution, again: Lease): void {
  if (lease.shardRun !== again.shardRun || lease.crashes > crashes) return;
  if (again.state === 'lost' || (lease.state === 'lost' && !lease.isClosed)) return;
  throw new Violation(
    HANDED_OVER,
    `the action of ${entry} ran on ${describe(lease)}, and again on ${describe(again)}`,
  );
}

/** Describes what keeps the executors from being balanced, or returns undefined if they are. */
export function imbalanceOf(
  executors: readonly ExecutorStatus[],
  expected: { readonly executors: number; readonly partitions: number },
): string | undefined {
  const counts = executors.filter(({ state }) => state === 'running').map(({ partitions }) => partitions);
  const isBalanced =
    executors.length === expected.executors &&
    executors.every(({ state }) => state === 'running' || state === 'mismatched') &&
    counts.reduce((sum, count) => sum + count, 0) === expected.partitions &&
    Math.max(...counts) - Math.min(...counts) <= 1;
  if (isBalanced) return undefined;
  const found = executors.map(
    ({ node, thread, state, partitions }) => `${node}.${thread} ${state} ${partitions}`,
  );
  return `expected ${expected.partitions} partitions on ${expected.executors} executors, but found ${found.join(', ')}`;
}

export function describe({ node, thread, epoch }: Lease): string {
  return `executor ${node}.${thread} (lease ${epoch})`;
}
