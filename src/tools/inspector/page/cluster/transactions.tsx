import { formatId } from '../../../../../machines/shared/transaction-id.ts';
import { introduction, timeline } from '../state.ts';
import type { StateChange } from '../timeline/timeline.ts';
import {
  ENDED,
  isBlocked,
  isDecision,
  type Phase,
  phaseOf,
  RECORD_PHASES,
} from '../timeline/transactions.ts';
import { Chip, NodeTable, type ShownNode, type TableProps } from './node-table.tsx';
import { useTransactionTexts } from './transaction-texts.ts';

const COLUMNS_MAX = 3;

/** The nodes forget a transaction when it ends, so its states come from the timeline, and only its records from the sample. */
export function Transactions({ nodes, at }: TableProps) {
  const { world, view } = introduction.value!;
  const { transactionRoles = [] } = view;
  const sampled = nodes.flatMap(({ transactions }) => transactions?.transactions ?? []);
  const ids = new Set(sampled.flatMap(({ id, records }) => (records.length > 0 ? id : [])));
  for (const { role, key, changes } of timeline.actors.values())
    if (transactionRoles.includes(role) && changes[0]!.at < at) ids.add(Number(key));
  const columns = [...ids].sort((a, b) => a - b).slice(-COLUMNS_MAX);
  const textOf = useTransactionTexts(columns, nodes, at);
  return (
    <NodeTable
      nodes={nodes}
      title="Nodes"
      legend="A transaction commits only if all followers vote yes. A follower that is READY may not decide by itself. Finished transactions leave the journals."
      empty={
        world === 'threads'
          ? 'No transaction has run while this page was open.'
          : 'No transaction has run yet.'
      }
      columns={columns}
      heading={(id) => [`transaction ${formatId(id)}`, textOf(id) ?? []].flat().join(': ')}
      summary={({ transactions }) =>
        transactions?.stored.length ? `stores ${transactions.stored.join(', ')}` : ''
      }
      cell={(shown, id) => <TransactionOn shown={shown} id={id} at={at} />}
    />
  );
}

function voteIn(changes: readonly StateChange[]): string | undefined {
  if (changes.some((change) => phaseOf(change)?.name === 'READY')) return 'yes';
  return changes.some(({ on, after }) => after === 'aborted' && on !== 'ABORT') ? 'no' : undefined;
}

function decisionOf(id: number, at: number): Phase | undefined {
  return [...timeline.nodes.keys()]
    .flatMap((node) => timeline.actors.get(`${node}/follower/${id}`)?.changes ?? [])
    .filter((change) => change.at < at)
    .map(phaseOf)
    .find(isDecision);
}

function TransactionOn({
  shown: { node, isUp, transactions },
  id,
  at,
}: {
  readonly shown: ShownNode;
  readonly id: number;
  readonly at: number;
}) {
  const { records = [], accepted = [], vote } = transactions?.transactions.find((one) => one.id === id) ?? {};
  const [leader, follower] = ['leader', 'follower'].map((role) =>
    timeline.actors.get(`${node}/${role}/${id}`),
  );
  const track = follower ?? leader;
  const changes = track?.changes.filter((change) => change.at < at) ?? [];
  const phases = changes.flatMap((change) => phaseOf(change) ?? []);
  const current = track && timeline.stateAt(track, at);
  const recorded = RECORD_PHASES[records.at(-1) ?? ''];
  const hasFinished = changes.at(-1)?.after === null;
  const last = phases.at(-1) === ENDED ? (decisionOf(id, at) ?? ENDED) : phases.at(-1);
  // A crash has undone what is not in the journal.
  const traced = current !== undefined || hasFinished ? last : undefined;
  const phase = isUp ? (traced ?? recorded) : (recorded ?? traced);
  if (phase === undefined && accepted.length === 0) return null;

  const voted = vote ?? voteIn(changes);
  const blocked = isBlocked(current?.after);
  const text = [phase?.name ?? 'no state', voted ? `voted ${voted}` : [], blocked ? 'BLOCKED' : []]
    .flat()
    .join(' · ');
  return (
    <Chip
      colour={blocked ? 'var(--lost)' : `var(--tone-${phase?.tone ?? 'calm'})`}
      isFinal={isDecision(phase)}
      text={text}
    >
      journal: {records.join(', ') || (hasFinished ? 'cleared' : 'empty')}
      {accepted.length > 0 ? ` · acceptor: ${accepted.join(', ')}` : ''}
    </Chip>
  );
}
