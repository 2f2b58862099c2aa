import { type Batch, bytesOf, isLoaded, type Kept } from '../replication/sessions/batch.ts';
import type { Configuration } from './configuration.ts';

/**
 * The index and term of an entry. If two logs contain the same position, they are identical up to it (Log
 * Matching).
 */
export interface Position {
  readonly index: number;
  readonly term: number;
}

/** A log entry: a batch of commands, a no-op, or a configuration that takes effect at this entry. */
export interface Entry {
  readonly term: number;
  readonly batch: Batch;
  readonly configuration?: Configuration;
}

/**
 * The part of a server's log (thesis, section 3.5) that is not yet compacted (chapter 5). Mutated in place.
 * The functions below maintain `base.index <= commitIndex <= lastIndex`, and throw rather than break it.
 */
export interface Log {
  /** The last compacted entry: lastIncludedIndex and lastIncludedTerm of the snapshot. */
  base: Position;
  /** The highest index known to be committed. It is not stored, and never decreases while a server runs. */
  commitIndex: number;
  readonly entries: Kept<Entry>[];
  bytes: number;
  /**
   * The configuration at the base, followed by those in entries. The last one applies even if it is
   * uncommitted (section 4.1).
   */
  readonly configurations: { readonly index: number; readonly configuration: Configuration }[];
}

/** Returns an empty log that starts after `base`. */
export function logAfter(base: Position, configuration: Configuration): Log {
  return {
    base,
    commitIndex: base.index,
    entries: [],
    bytes: 0,
    configurations: [{ index: base.index, configuration }],
  };
}

export function lastIndex(log: Log): number {
  return log.base.index + log.entries.length;
}

export function lastPosition(log: Log): Position {
  return { index: lastIndex(log), term: log.entries.at(-1)?.term ?? log.base.term };
}

/** Returns the current configuration, which may be uncommitted. */
export function configurationOf(log: Log): Configuration {
  return log.configurations.at(-1)!.configuration;
}

/** Returns the index at which the current configuration took effect. */
export function configurationIndex(log: Log): number {
  return log.configurations.at(-1)!.index;
}

/** Returns the configuration that applies at `index`, which must not precede the base. */
export function configurationAt(log: Log, index: number): Configuration {
  return log.configurations.findLast((known) => known.index <= index)!.configuration;
}

/** Returns the term of the entry at `index`, or undefined if `index` is before the base or beyond the end. */
export function termAt(log: Log, index: number): number | undefined {
  return index === log.base.index ? log.base.term : log.entries[index - log.base.index - 1]?.term;
}

/** Appends an entry and returns its index. */
export function append(log: Log, entry: Entry): number {
  log.entries.push(entry);
  log.bytes += bytesOf(entry.batch);
  const index = lastIndex(log);
  if (entry.configuration !== undefined) {
    log.configurations.push({ index, configuration: entry.configuration });
  }
  return index;
}

/** Raises the commit index to `index`, unless it is already higher. */
export function commitTo(log: Log, index: number): void {
  if (index > lastIndex(log))
    throw new Error(`cannot commit entry ${index}: the log ends at ${lastIndex(log)}`);
  if (index > log.commitIndex) log.commitIndex = index;
}

/** Deletes the entry at `index` and all later entries. The preceding configuration applies again. */
export function truncate(log: Log, index: number): void {
  if (index <= log.commitIndex) throw new Error(`cannot overwrite entry ${index}: it is already committed`);
  for (const { batch } of log.entries.splice(index - log.base.index - 1)) log.bytes -= bytesOf(batch);
  while (configurationIndex(log) >= index) log.configurations.pop();
}

/** Removes the entries up to `index`, which must be committed and in the log, and returns them. */
export function compact(log: Log, index: number): Kept<Entry>[] {
  const term = termAt(log, index);
  if (term === undefined)
    throw new Error(`cannot compact the log up to entry ${index}: the entry is not in the log`);
  if (index > log.commitIndex)
    throw new Error(`cannot compact the log up to entry ${index}: it is not committed`);
  const configuration = configurationAt(log, index);
  const dropped = log.entries.splice(0, index - log.base.index);
  for (const { batch } of dropped) log.bytes -= bytesOf(batch);
  log.base = { index, term };
  const later = log.configurations.filter((known) => known.index > index);
  log.configurations.splice(0, log.configurations.length, { index, configuration }, ...later);
  return dropped;
}

/** Drops the batches up to `index` from memory. They remain in the journal. */
export function unload({ entries, base }: Log, index: number): void {
  for (let offset = index - base.index - 1; offset >= 0 && isLoaded(entries[offset]!); offset--) {
    const entry = entries[offset]!;
    entries[offset] = { ...entry, batch: { bytes: bytesOf(entry.batch) } };
  }
}

/** Reads an unloaded entry back from the journal. */
export type ReadEntry = (position: Position) => Entry;

/**
 * Returns the entries from `first` to at most `last`, limited to about `bytesMax` bytes. The first entry is
 * returned even if it is larger.
 */
export function entriesFrom(
  log: Log,
  first: number,
  last: number,
  bytesMax: number,
  read?: ReadEntry,
): Entry[] {
  const entries: Entry[] = [];
  let bytes = 0;
  for (let index = first; index <= last; index++) {
    const entry = log.entries[index - log.base.index - 1]!;
    bytes += bytesOf(entry.batch);
    if (entries.length > 0 && bytes > bytesMax) break;
    entries.push(isLoaded(entry) ? entry : read!({ index, term: entry.term }));
  }
  return entries;
}
