/** Where nodes keep their journals: on disk, or in memory, which is lost when the node stops. */
export const JOURNAL_KINDS = ['lmdb', 'memory'] as const;
/** Where a node keeps its journal: on disk (`lmdb`), or in memory, which is lost when the node stops. */
export type JournalKind = (typeof JOURNAL_KINDS)[number];

/**
 * The state that a starting node retains from its previous incarnations.
 *
 * - `new`: the node has never run in this cluster.
 * - `kept`: the journal is as the last incarnation left it.
 * - `lost`: the node has run, but its journal was missing or corrupt and is now empty, so its promises and
 *   accepted values are forgotten. The journal counts as `kept` after the first write, so a program that
 *   needs to remember the loss must persist it in its first transaction.
 */
export type Memory = 'new' | 'kept' | 'lost';

/**
 * Returns whether more than half of the members retain their state. If so, every earlier majority includes at
 * least one of them.
 */
export function majorityRemembers(members: readonly Memory[]): boolean {
  return members.filter((memory) => memory !== 'lost').length > members.length / 2;
}
