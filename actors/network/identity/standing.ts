import type { ClusterView } from './member-record.ts';
import type { History, IncarnationIds, Mark } from './runs.ts';

const STATUSES = ['checking', 'founding', 'waiting', 'serving'] as const;

/**
 * The startup phase of a node.
 *
 * - `checking`: the node has not tried all of its peers yet, or is loading its program, which may know newer members.
 * - `founding`: the node has never run, has discovered no cluster to join, and will bootstrap one with enough
 *   other nodes.
 * - `waiting`: the node is waiting for another reason.
 * - `serving`: the node exchanges messages.
 */
export type NodeStatus = (typeof STATUSES)[number];

/**
 * The status and cluster view that a node reports in every handshake, whether or not the handshake succeeds.
 */
export interface Standing extends ClusterView, History {
  readonly status: NodeStatus;
  /** The id that the sender will have. Set only until its first admission. */
  readonly proposedId?: string;
  /** Whether the sender has run, or was restored from a backup. */
  readonly hasData: boolean;
  /** Whether the sender is connected to a majority of the voters. */
  readonly hasQuorum: boolean;
  /** Whether the sender has lost its journal, and does not vote again yet. */
  readonly isRepairing?: boolean;
  readonly endedLives?: IncarnationIds;
  readonly writes: number;
  /** The sender's latest mark of the receiver. */
  readonly remembered?: Mark;
  /** Whether the sender's own disk may have been rolled back since it last saw the receiver, so that its mark may be too low. */
  readonly doubtsMark?: boolean;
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
  const { hasData, hasQuorum, runs, writes, remembered, connectedRun, proposedId } = value;
  const { voterSets = [], life = 0, endedLives = {}, knownLives = {} } = value;
  const { isRepairing = false, doubtsMark = false } = value;
  return (
    STATUSES.includes(status as NodeStatus) &&
    (proposedId === undefined || isNonEmptyString(proposedId)) &&
    isRoster(roster) &&
    (restoredFrom === undefined || isRoster(restoredFrom)) &&
    Array.isArray(voterSets) &&
    [founders, members, removed, ...voterSets].every((names) => isListOf(names, isNonEmptyString)) &&
    isStringRecord(addresses) &&
    [hasData, hasQuorum, isRepairing, doubtsMark].every((flag) => typeof flag === 'boolean') &&
    Array.isArray(runs) &&
    runs.every((run) => hasCounts(run, 'number', 'id', 'writesBefore')) &&
    (status !== 'serving' || runs.length > 0) &&
    [writes, life].every(Number.isSafeInteger) &&
    [endedLives, knownLives].every(areIncarnationIds) &&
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

function isListOf(value: unknown, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.every(isItem);
}

function areIncarnationIds(value: unknown): boolean {
  return isObject(value) && Object.values(value).every((ids) => isListOf(ids, Number.isSafeInteger));
}

function isRoster(value: unknown): boolean {
  return (
    isObject(value) &&
    isNonEmptyString(value.cluster) &&
    [value.nodes, value.partners ?? {}].every(isStringRecord)
  );
}

function hasCounts(value: unknown, ...names: readonly string[]): boolean {
  return isObject(value) && names.every((name) => Number.isSafeInteger(value[name]));
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
