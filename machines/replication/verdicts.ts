import { pack, unpack } from '../../actors/encoding/codec.ts';
import type { JournalKey, JournalView, JournalWrite } from '../../actors/storage/journal.ts';
import { isNonNegativeInteger } from '../shared/integers.ts';

/**
 * The key of a node's verdicts. The record describes this node's copy of the data, so snapshots and backups omit it. It
 * exists from the first difference that the node has seen.
 */
const VERDICTS_KEY: JournalKey = ['agreement'];

/** The slots in which two replicas began to differ: those after `after`, up to and including `index`. */
export interface Divergence {
  readonly after: number;
  readonly index: number;
}

/** The reason why a replica does not serve an application. */
export interface Verdict extends Divergence {
  readonly application: string;
  /** `outvoted`: a majority agrees on other data. `disputed`: replicas differ, and no majority is known to agree. */
  readonly kind: 'outvoted' | 'disputed';
  /** A node whose data differs from this node's. */
  readonly other: string;
}

export function verdictsRecord(verdicts: Iterable<Verdict>): JournalWrite {
  const rows = Array.from(verdicts, ({ application, kind, other, after, index }) => [
    application,
    kind,
    other,
    after,
    index,
  ]);
  return { key: VERDICTS_KEY, value: pack(rows) };
}

/**
 * Returns the stored verdicts, or undefined if the node has never seen a difference.
 * @throws TypeError if the record is corrupt.
 */
export function loadVerdicts(store: JournalView): Verdict[] | undefined {
  const record = store.get(VERDICTS_KEY);
  if (record === undefined) return undefined;
  const rows = unpack(record);
  if (!Array.isArray(rows) || !rows.every(isRow))
    throw new TypeError('the record of the differences between replicas is corrupt');
  return rows.map(([application, kind, other, after, index]) => ({ application, kind, other, after, index }));
}

function isRow(row: unknown): row is [string, Verdict['kind'], string, number, number] {
  if (!Array.isArray(row)) return false;
  const [application, kind, other, after, index] = row as unknown[];
  if (kind !== 'outvoted' && kind !== 'disputed') return false;
  return (
    [application, other].every((name) => typeof name === 'string') &&
    [after, index].every(isNonNegativeInteger)
  );
}
