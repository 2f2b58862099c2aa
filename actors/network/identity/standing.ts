import type { ClusterView } from './member-record.ts';
import type { Mark, Run } from './runs.ts';

const STATUSES = ['checking', 'founding', 'waiting', 'serving'] as const;

/**
 * The startup phase of a node.
 *
 * - `checking`: the node has not tried all of its peers yet.
 * - `founding`: the node has never run, has discovered no cluster to join, and will bootstrap one with enough
 *   other nodes.
 * - `waiting`: the node is waiting for another reason, or is loading its program.
 * - `serving`: the node exchanges messages.
 */
export type NodeStatus = (typeof STATUSES)[number];

/**
 * The status and cluster view that a node reports in every handshake, whether or not the handshake succeeds.
 */
export interface Standing extends ClusterView {
  readonly status: NodeStatus;
  /** Whether the sender has run, or was restored from a backup. */
  readonly hasData: boolean;
  /** Whether the sender is connected to a majority of the members. */
  readonly hasQuorum: boolean;
  readonly runs: readonly Run[];
  readonly writes: number;
  /** The sender's latest mark of the receiver. */
  readonly remembered?: Mark;
  /** The id of the receiver's run that the sender is connected to. */
  readonly connectedRun?: number;
}

/** Returns whether the node has been admitted to its cluster before. */
export function isEstablished(name: string, { roster }: ClusterView): boolean {
  return Object.hasOwn(roster.nodes, name);
}

/** Validates the shape of a standing received from the network. */
export function isStanding(value: unknown): value is Standing {
  if (!isObject(value)) return false;
  const { status, roster, founders, members, removed, addresses, restoredFrom } = value;
  const { hasData, hasQuorum, runs, writes, remembered, connectedRun } = value;
  return (
    STATUSES.includes(status as NodeStatus) &&
    isRoster(roster) &&
    (restoredFrom === undefined || isRoster(restoredFrom)) &&
    [founders, members, removed].every((names) => Array.isArray(names) && names.every(isNonEmptyString)) &&
    isStringRecord(addresses) &&
    [hasData, hasQuorum].every((flag) => typeof flag === 'boolean') &&
    Array.isArray(runs) &&
    runs.every((run) => hasCounts(run, 'number', 'id', 'writesBefore')) &&
    (status !== 'serving' || runs.length > 0) &&
    Number.isSafeInteger(writes) &&
    (remembered === undefined || hasCounts(remembered, 'run', 'id', 'writes')) &&
    (connectedRun === undefined || Number.isSafeInteger(connectedRun))
  );
}

export function isNonEmptyString(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

export function isStringRecord(value: unknown): value is Readonly<Record<string, string>> {
  return isObject(value) && Object.values(value).every(isNonEmptyString);
}

function isRoster(value: unknown): boolean {
  return isObject(value) && isNonEmptyString(value.cluster) && isStringRecord(value.nodes);
}

function hasCounts(value: unknown, ...names: readonly string[]): boolean {
  return isObject(value) && names.every((name) => Number.isSafeInteger(value[name]));
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
