import { type Address, nodeOf } from '../../../actors/core/address.ts';
import { majorityOf } from '../../replication/sessions/batch.ts';

/**
 * The incarnation fields of an acceptor's reply. `incarnation` is the acceptor's own: the number of
 * times it has lost its journal. `incarnations` holds those that it knows, by node. Incarnation 0 is
 * omitted.
 */
export interface Incarnations {
  readonly incarnation?: number;
  readonly incarnations?: Readonly<Record<string, number>>;
}

/**
 * The acceptors that have replied to one request, each with its incarnation. A reply stops counting as soon
 * as another reply shows that its acceptor has started a later incarnation.
 *
 * This makes recovery safe (acceptor-lost-journal.ts), because every majority includes at least one helper.
 * If that helper replied before it helped, the recovered acceptor has learned its state. If it replied
 * afterwards, its reply invalidates the reply of the earlier incarnation.
 */
export interface AckSet {
  readonly answered: ReadonlyMap<string, number>;
  readonly incarnations: ReadonlyMap<string, number>;
}

export const NO_ACKS: AckSet = { answered: new Map(), incarnations: new Map() };

/** Returns a copy of the set with one more reply, and without replies from superseded incarnations. */
export function addAck(
  acks: AckSet,
  { from, incarnation = 0, incarnations }: Incarnations & { readonly from: Address },
): AckSet {
  const node = nodeOf(from);
  const known =
    incarnation === 0 && incarnations === undefined
      ? acks.incarnations
      : mergeIncarnations(acks.incarnations, {
          ...incarnations,
          [node]: Math.max(incarnation, incarnations?.[node] ?? 0),
        });
  const answered = new Map(acks.answered).set(node, Math.max(incarnation, acks.answered.get(node) ?? 0));
  for (const [other, answeredIn] of answered)
    if (answeredIn < (known.get(other) ?? 0)) answered.delete(other);
  return { answered, incarnations: known };
}

/**
 * Majority rule (PMMC, figure 6). Returns whether more than half of the acceptors have replied. A majority of
 * promises adopts a ballot, and a majority of acceptances decides a slot.
 */
export function isMajority({ answered }: AckSet, nodes: readonly string[]): boolean {
  return answered.size >= majorityOf(nodes.length);
}

/** Returns the latest known incarnation of each node. Nodes in their first incarnation are omitted. */
export function mergeIncarnations(
  known: ReadonlyMap<string, number>,
  reported: Readonly<Record<string, number>>,
): ReadonlyMap<string, number> {
  const later = Object.entries(reported).filter(
    ([node, incarnation]) => incarnation > (known.get(node) ?? 0),
  );
  return later.length === 0 ? known : new Map([...known, ...later]);
}
