import { inspectable } from '../../../actors/core/inspection/inspection.ts';
import type { NodeContents } from '../../../actors/core/inspection/probe.ts';
import { decodeVote } from '../../../machines/paxos-commit/vote.ts';
import type { CoordinatorContext } from '../../../machines/two-phase-commit/coordinator/coordinator-context.ts';
import { GroupJournal } from '../../../machines/two-phase-commit/journal.ts';
import type { ParticipantContext } from '../../../machines/two-phase-commit/participant/participant-context.ts';
import { VersionedStore } from '../../../machines/two-phase-commit/participant/versioned-store.ts';
import type { Transaction } from '../../../machines/two-phase-commit/transaction.ts';
import { unpackGroup } from '../../../machines/two-phase-commit/transaction-bytes.ts';
import { type Sampler, sampleNode, valueText } from '../../tools/inspector/samples/sample-node.ts';
import type {
  NodeSample,
  TransactionSample,
  TransactionsSample,
} from '../../tools/inspector/samples/samples.ts';
import { readAcceptor, repliesOf } from '../paxos/sampler.ts';
import { contextOf, LATEST, listText } from '../shared/sampling.ts';

/** A new leader of Paxos Commit fills dozens of slots with no-ops, which must not hide the votes before them. */
const SLOTS_MAX = 128;
const KEYS_MAX = 3;

/** Transactions that are voted on together count as one, with the id of the first. */
/** Samples a node for the inspector. */
export function probe(contents: NodeContents): NodeSample {
  return sampleNode(contents, () => ({ transactions: sampleTransactions(contents) }));
}

export const sampler: Sampler = { module: import.meta.url, probe };

function sampleTransactions(contents: NodeContents): TransactionsSample {
  const participant = contextOf<ParticipantContext>(contents, 'participant');
  const found = new Map<number, TransactionSample>();
  const sampleOf = (id: number): TransactionSample => {
    if (!found.has(id)) found.set(id, { id, records: [], accepted: [] });
    return found.get(id)!;
  };

  const journal =
    participant?.state.journal ??
    contextOf<CoordinatorContext>(contents, 'coordinator')?.journal ??
    new GroupJournal(contents.journal, '');
  // Under load, a participant keeps thousands of records.
  const first = [...(participant?.kept.keys() ?? [])].sort((a, b) => a - b).at(-LATEST) ?? 0;
  for (const { group, kind, transactions } of journal.iterate(first)) {
    sampleOf(group).records.push(kind);
    if (kind === 'READY')
      Object.assign(sampleOf(group), { vote: 'yes', text: writesText(unpackGroup(transactions)) });
  }
  for (const { id, vote, count, contents: transactions } of participant?.groups.values() ?? [])
    Object.assign(sampleOf(id), { text: writesText(transactions) }, vote && { vote: voteOf(vote, count) });

  for (const { slot, batch } of readAcceptor(contents, SLOTS_MAX).pvalues) {
    const vote = decodeVote(batch);
    if (vote !== undefined)
      sampleOf(vote.group).accepted.push(
        `${vote.participants[slot - vote.firstSlot]} voted ${voteOf(vote.refused, vote.count)}`,
      );
  }

  const stored = Object.entries(
    inspectable(participant?.state.store ?? new VersionedStore(contents.store)) as object,
  );
  return {
    transactions: [...found.values()].sort((a, b) => a.id - b.id).slice(-LATEST),
    stored: stored
      .slice(0, KEYS_MAX + 1)
      .map(([key, value], index) => (index < KEYS_MAX ? valueText(`${key} = ${valueText(value)}`) : '…')),
    replies: repliesOf(contents),
  };
}

function voteOf(refused: readonly unknown[], count: number): 'yes' | 'no' {
  return refused.length === count ? 'no' : 'yes';
}

function writesText(transactions: readonly Transaction[]): string {
  return listText(
    transactions.flatMap(({ writes }) => writes),
    ([key, value]) => (value === null ? `del ${key}` : `set ${key} ${valueText(value)}`),
  );
}
