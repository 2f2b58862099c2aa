import { pack, unpack } from '../../actors/encoding/codec.ts';
import { isBinary } from '../../actors/encoding/plain-data.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../actors/storage/journal.ts';
import { FROM_A_COPY, SynodError } from '../../actors/support/errors.ts';
import { bytesOf, type Kept } from '../replication/sessions/batch.ts';
import { isNonNegativeInteger } from '../shared/integers.ts';
import {
  type Configuration,
  initialConfiguration,
  type Member,
  membersOf,
  nodeOfMember,
} from './configuration.ts';
import { append, type Entry, type Log, logAfter, type Position, termAt } from './log.ts';

/** Persistent state of a server (thesis, figure 3.1). */
export interface ServerRecords {
  /** The server's member id. Set only if its node has lost a journal. */
  readonly member: Member | undefined;
  /** True if an earlier incarnation lost the journal and the node has not become a new member yet. */
  readonly hasLostJournal: boolean;
  readonly term: number;
  readonly votedFor: string | undefined;
  readonly log: Log;
  /**
   * Writes to perform at startup if the state on disk is ahead of the log, or the log's term is ahead of the
   * stored term.
   */
  readonly repairs: readonly JournalWrite[];
}

/** A snapshot's lastIncludedTerm and configuration (figure 5.3). Stored with the replicated state. */
export interface Anchor {
  readonly term: number;
  readonly configuration: Configuration;
  /**
   * Nodes that were in an earlier configuration but are not in this one. Absent in data written by older
   * versions.
   */
  readonly removed?: readonly string[];
}

/** Returns the anchor that results from applying an entry with the given term and configuration. */
export function anchorAfter(
  { configuration: before, removed = [] }: Anchor,
  term: number,
  configuration = before,
): Anchor {
  const nodes = membersOf(configuration).map(nodeOfMember);
  const known = new Set([...removed, ...membersOf(before).map(nodeOfMember)]);
  const removedNodes = [...known].filter((node) => !nodes.includes(node));
  return { term, configuration, ...(removedNodes.length > 0 && { removed: removedNodes }) };
}

/**
 * Maximum number of entries in a log. Entry records form a ring, because LMDB is fastest when it overwrites
 * existing keys. The on-disk format depends on this number, so never change it.
 */
export const LOG_ENTRIES_MAX = 16_384;

/** Returns whether another entry can be stored without overwriting one that is not compacted. */
export function hasRoomInRing({ entries }: Log): boolean {
  return entries.length + 1 < LOG_ENTRIES_MAX;
}

/**
 * Compacted entries up to this size are not deleted. Their records are overwritten when the ring wraps
 * around.
 */
const REUSED_BYTES_MAX = 2 * 1024;

const VOTE: JournalKey = ['raft', 'vote'];
const MEMBER: JournalKey = ['raft', 'member'];
const BASE: JournalKey = ['raft', 'base'];
const ENTRY = 'entry';

/** Returns the write that persists currentTerm and votedFor. */
export function voteRecord(term: number, votedFor: string | undefined): JournalWrite {
  return { key: VOTE, value: pack([term, votedFor ?? null]) };
}

/**
 * Returns the write that persists the server's member id after a journal loss. Undefined records that no id
 * is assigned yet.
 */
export function memberRecord(member: Member | undefined): JournalWrite {
  return { key: MEMBER, value: pack(member ?? null) };
}

export function entryRecord(index: number, { term, batch, configuration }: Entry): JournalWrite {
  return {
    key: ringKey(index),
    value: pack([index, term, configuration ?? null, ...batch]),
    isTransient: true,
  };
}

/**
 * Reads an entry from the journal.
 * @throws SynodError `SYNOD_CORRUPT_RECORD` if the journal does not contain the entry.
 */
export function readEntry(journal: JournalView, { index, term }: Position): Entry {
  const record = journal.get(ringKey(index));
  const read = record && toEntry(unpack(record));
  if (read?.index !== index || read.entry.term !== term) throw corrupt(`lost the entry ${index}`);
  return read.entry;
}

/**
 * Returns the writes that delete the entries from `first` to `last`, which conflict with a new leader's log.
 */
export function truncationRecords(first: number, last: number): JournalWrite[] {
  const writes: JournalWrite[] = [];
  for (let index = first; index <= last; index++) writes.push({ key: ringKey(index), value: undefined });
  return writes;
}

/**
 * Returns the writes for a compaction. They store the new base, which must be written before a new entry
 * overwrites a compacted one. They also delete large compacted entries, which bounds the size of the ring.
 */
export function baseRecords(
  { index, term }: Position,
  configuration: Configuration,
  compacted: readonly Kept<Entry>[] = [],
): JournalWrite[] {
  const writes: JournalWrite[] = [{ key: BASE, value: pack([index, term, configuration]) }];
  const first = index + 1 - compacted.length;
  compacted.forEach(({ batch }, offset) => {
    if (bytesOf(batch) > REUSED_BYTES_MAX) writes.push({ key: ringKey(first + offset), value: undefined });
  });
  return writes;
}

/**
 * Returns the writes that replace the whole log with an empty one, after a snapshot that the log does not
 * match.
 */
export function resetRecords(base: Position, configuration: Configuration): JournalWrite[] {
  return [{ clear: [ENTRY] }, ...baseRecords(base, configuration)];
}

/**
 * Loads a server's persistent state. `initialVoters` are the voters of the initial configuration. If the
 * replicated state is ahead of the log, the previous incarnation stopped just after installing a snapshot,
 * and the snapshot's anchor becomes the new base.
 * @throws SynodError `SYNOD_CORRUPT_RECORD` if a record is invalid.
 */
export function loadServerRecords(
  journal: JournalView,
  state: { readonly applied: number; readonly anchor: unknown },
  initialVoters: readonly string[],
): ServerRecords {
  const vote = journal.get(VOTE);
  const [term, votedFor] = vote === undefined ? [0, null] : toArray(unpack(vote));
  if (votedFor !== null && typeof votedFor !== 'string') throw corrupt('an invalid vote');
  const known = loadMember(journal);
  const { log, repairs } = reconcileLog(loadLog(journal, initialVoters), state);
  const { term: baseTerm } = log.base;
  // The snapshot is of a newer term, in which the server has not voted.
  if (baseTerm > toCount(term)) {
    const adopted = { term: baseTerm, votedFor: undefined };
    return { ...known, ...adopted, log, repairs: [voteRecord(baseTerm, undefined), ...repairs] };
  }
  return { ...known, term: toCount(term), votedFor: votedFor ?? undefined, log, repairs };
}

/** Reads what {@link memberRecord} has stored. @throws SynodError `SYNOD_CORRUPT_RECORD`. */
export function loadMember(journal: JournalView): Pick<ServerRecords, 'member' | 'hasLostJournal'> {
  const record = journal.get(MEMBER);
  const stored = record === undefined ? undefined : unpack(record);
  const member = stored === undefined || stored === null ? undefined : toName(stored);
  return { member, hasLostJournal: stored === null };
}

/**
 * Returns the log unchanged, or an empty log that starts after the replicated state if that state is ahead of
 * the log.
 */
function reconcileLog(
  log: Log,
  { applied, anchor: storedAnchor }: { readonly applied: number; readonly anchor: unknown },
): Pick<ServerRecords, 'log' | 'repairs'> {
  if (applied <= log.base.index) return { log, repairs: [] };
  const anchor = toAnchor(storedAnchor);
  if (termAt(log, applied) === anchor.term) return { log, repairs: [] };
  const base = { index: applied, term: anchor.term };
  return {
    log: logAfter(base, anchor.configuration),
    repairs: resetRecords(base, anchor.configuration),
  };
}

/**
 * Validates an anchor that was read from disk or received from another node.
 * @throws SynodError `SYNOD_CORRUPT_RECORD` if the anchor is invalid.
 */
export function toAnchor(value: unknown): Anchor {
  if (typeof value !== 'object' || value === null) throw corrupt('an invalid anchor');
  const { term, configuration, removed } = value as Partial<Record<keyof Anchor, unknown>>;
  return {
    term: toCount(term),
    configuration: toConfiguration(configuration),
    ...(removed !== undefined && { removed: toNames(removed) }),
  };
}

function loadLog(journal: JournalView, initialVoters: readonly string[]): Log {
  const baseRecord = journal.get(BASE);
  const [index, term, configuration] =
    baseRecord === undefined ? [0, 0, initialConfiguration(initialVoters)] : toArray(unpack(baseRecord));
  const log = logAfter({ index: toCount(index), term: toCount(term) }, toConfiguration(configuration));
  const stored: { readonly index: number; readonly entry: Entry }[] = [];
  for (const [, record] of journal.range([ENTRY])) {
    const read = toEntry(unpack(record));
    if (read.index > log.base.index) stored.push(read);
  }
  stored.sort((a, b) => a.index - b.index);
  for (const { index: at, entry } of stored) {
    if (at !== log.base.index + log.entries.length + 1) throw corrupt(`a gap before entry ${at}`);
    append(log, entry);
  }
  return log;
}

function ringKey(index: number): JournalKey {
  return [ENTRY, index % LOG_ENTRIES_MAX];
}

function toEntry(value: unknown): { index: number; entry: Entry } {
  const [index, term, configuration, ...batch] = toArray(value);
  if (!batch.every((chunk): chunk is Uint8Array => isBinary(chunk))) throw corrupt('an invalid batch');
  const entry: Entry = { term: toCount(term), batch };
  return {
    index: toCount(index),
    entry: configuration === null ? entry : { ...entry, configuration: toConfiguration(configuration) },
  };
}

function toConfiguration(value: unknown): Configuration {
  if (typeof value !== 'object' || value === null) throw corrupt('an invalid configuration');
  const { voters, nextVoters, learners } = value as Partial<Record<keyof Configuration, unknown>>;
  return { voters: toNames(voters), nextVoters: toNames(nextVoters), learners: toNames(learners) };
}

function toNames(value: unknown): string[] {
  const isName = (name: unknown): name is string => typeof name === 'string';
  if (Array.isArray(value) && value.every(isName)) return value;
  throw corrupt('invalid names');
}

function toName(value: unknown): string {
  if (typeof value !== 'string') throw corrupt('an invalid name');
  return value;
}

function toArray(value: unknown): unknown[] {
  if (!Array.isArray(value)) throw corrupt('a record that is not an array');
  return value;
}

function toCount(value: unknown): number {
  if (!isNonNegativeInteger(value)) throw corrupt('an invalid number');
  return value;
}

function corrupt(problem: string): SynodError {
  return new SynodError(
    'SYNOD_CORRUPT_RECORD',
    `the server's journal has ${problem}. Restore the node's folder ${FROM_A_COPY}`,
  );
}
