import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../../actors/storage/journal.ts';
import { isNonNegativeInteger } from '../../shared/integers.ts';

/** The record describes this node's copy of the data, so snapshots and backups omit it. */
const VERDICTS_KEY: JournalKey = ['agreement'];

/** The slots in which two replicas began to differ: those after `after`, up to and including `index`. */
export interface Divergence {
  readonly after: number;
  readonly index: number;
}

/** The reason why a replica does not serve an application. */
export interface Verdict extends Divergence {
  readonly application: string;
  /**
   * - `outvoted`: a majority agrees on other data.
   * - `disputed`: replicas differ, and no majority is known to agree.
   * - `suspected`: the votes were still pending. After a restart, the replica serves, but supplies no copy.
   */
  readonly kind: 'outvoted' | 'disputed' | 'suspected';
  /** A node whose data differs from this node's. */
  readonly other: string;
}

/** What a node stores about differences. A node that has never seen one has no record. */
export interface StoredVerdicts {
  /** Whether a difference has been decided, or has had the votes of all voters. */
  readonly hasTallied: boolean;
  readonly verdicts: readonly Verdict[];
}

export function verdictsRecord({ hasTallied, verdicts }: StoredVerdicts): JournalWrite {
  const rows = verdicts.map(({ application, kind, other, after, index }) => [
    application,
    kind,
    other,
    after,
    index,
  ]);
  return { key: VERDICTS_KEY, value: pack([hasTallied, rows]) };
}

/**
 * Returns the stored verdicts, or undefined if the node has never seen a difference.
 * @throws TypeError if the record is corrupt.
 */
export function loadVerdicts(store: JournalView): StoredVerdicts | undefined {
  const record = store.get(VERDICTS_KEY);
  if (record === undefined) return undefined;
  const decoded = unpack(record);
  const [hasTallied, rows]: unknown[] = Array.isArray(decoded) ? decoded : [];
  if (typeof hasTallied !== 'boolean' || !Array.isArray(rows) || !rows.every(isRow))
    throw new TypeError('the record of the differences between replicas is corrupt');
  const verdicts = rows.map(([application, kind, other, after, index]) => ({
    application,
    kind,
    other,
    after,
    index,
  }));
  return { hasTallied, verdicts };
}

function isRow(row: unknown): row is [string, Verdict['kind'], string, number, number] {
  if (!Array.isArray(row)) return false;
  const [application, kind, other, after, index] = row as unknown[];
  if (kind !== 'outvoted' && kind !== 'disputed' && kind !== 'suspected') return false;
  return (
    [application, other].every((name) => typeof name === 'string') &&
    [after, index].every(isNonNegativeInteger)
  );
}
