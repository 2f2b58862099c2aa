import type { Renewal, View } from '../../../../durable/backends/fleet/database.ts';
import { LATE_COMMIT } from '../../../../durable/backends/postgres/member/shared-commits.ts';
import { Violation } from '../../../../tools/simulation/violation.ts';
import { DEADLINE, type OfferContext } from '../../postgres/offer-machine.ts';
import type { Tables } from '../../postgres/tables.ts';
import { callError, type DeadLetter } from '../../recorder/history.ts';
import type { ActorInvariant } from '../invariant.ts';

/** A transaction of the application. Its moments are positions in the order of the history. */
export interface AppTransaction {
  readonly began: number;
  /** Undefined if it has not committed. */
  committed?: number;
  /** Whether a read right after the commit has found no actor for the first event. */
  wasMissing?: boolean;
  readonly events: { readonly actor: string; readonly id: string }[];
}

/** An event that a transaction has committed for an offer, with wall-clock times. */
export interface OfferEvent {
  readonly id: string;
  readonly writtenMs: number;
  readonly committedMs: number;
}

/** The rows of one machine that were committed just before a row of another. */
export interface OvertakenBacklog {
  readonly size: number;
  /** The number of them that one read returns. */
  readonly pageSize: number;
  /** The number of them that were left when the shard accepted the other row. */
  readonly left: number;
}

export interface InboxEvidence {
  readonly backlogs: readonly OvertakenBacklog[];
  readonly offers: readonly (OfferContext & { readonly events: readonly OfferEvent[] })[];
  readonly transactions: readonly AppTransaction[];
  /** The ids of the events that each actor has processed. */
  readonly logs: ReadonlyMap<string, readonly string[]>;
  readonly deadLetters: readonly DeadLetter[];
}

const transactionsTakeEffectOnce: ActorInvariant<InboxEvidence> = {
  name: 'A transaction takes effect once if it commits',
  *violations({ transactions, logs, deadLetters }) {
    for (const { committed, events } of transactions)
      for (const { actor, id } of events) {
        const times = logs.get(actor)!.filter((entry) => entry === id).length;
        const reasons = deadLetters.filter(({ entry }) => entry === id).map(({ reason }) => reason);
        const outcome = committed === undefined ? 'rolled back' : 'committed';
        if (times + reasons.length !== (committed === undefined ? 0 : 1))
          yield `${id} was ${outcome}, processed ${times} times, and a dead letter ${reasons.length} times`;
        // Each transaction starts its actors first.
        if (reasons.some((reason) => reason !== 'full')) yield `${id} is a dead letter (${reasons})`;
      }
  },
};

const transactionsKeepTheirOrder: ActorInvariant<InboxEvidence> = {
  name: 'A transaction keeps its order',
  *violations({ transactions, logs }) {
    const sent = new Map(
      transactions.flatMap((transaction) =>
        transaction.events.map(({ id }, index) => [id, { transaction, index }] as const),
      ),
    );
    for (const [actor, log] of logs)
      for (const [position, id] of log.entries())
        for (const later of log.slice(position + 1)) {
          const [first, second] = [sent.get(id)!, sent.get(later)!];
          const isReversed =
            first.transaction === second.transaction
              ? second.index < first.index
              : second.transaction.committed! < first.transaction.began;
          if (isReversed) yield `${actor} processed ${id} before ${later}`;
        }
  },
};

const committedStartsAreVisible: ActorInvariant<InboxEvidence> = {
  name: 'An actor exists once its start has committed',
  *violations({ transactions }) {
    for (const { wasMissing, events } of transactions)
      if (wasMissing) yield `${events[0]!.actor} did not exist after the commit of ${events[0]!.id}`;
  },
};

/** An event that was written before the deadline, and committed after it, may be on either side. */
const deadlinesCountFromTheCommit: ActorInvariant<InboxEvidence> = {
  name: 'A committed event keeps its order with a deadline',
  *violations({ offers }) {
    for (const { dueMs, log, events } of offers) {
      if (!log.includes(DEADLINE)) yield `the timer that was due at ${dueMs} has not fired`;
      for (const { id, writtenMs, committedMs } of events.filter(({ id }) => log.includes(id))) {
        const isFirst = log.indexOf(id) < log.indexOf(DEADLINE);
        if (!isFirst && committedMs < dueMs)
          yield `${id} was committed ${dueMs - committedMs} ms before the deadline, but came after it`;
        if (isFirst && writtenMs > dueMs)
          yield `${id} was written ${writtenMs - dueMs} ms after the deadline, but came before it`;
      }
    }
  },
};

const backlogsDelayOnlyThemselves: ActorInvariant<InboxEvidence> = {
  name: 'A backlog delays only itself',
  *violations({ backlogs }) {
    for (const { size, pageSize, left } of backlogs)
      if (size - left > pageSize)
        yield `a row has waited for ${size - left} of ${size} rows of another machine`;
  },
};

export const INBOX_INVARIANTS: readonly ActorInvariant<InboxEvidence>[] = [
  transactionsTakeEffectOnce,
  transactionsKeepTheirOrder,
  committedStartsAreVisible,
  deadlinesCountFromTheCommit,
  backlogsDelayOnlyThemselves,
];

/** A member cannot know of a release that has joined since its last view, and stands in for newcomers that it distrusts. */
export const shardsMoveToTheLatestRelease: ActorInvariant<{
  readonly renewal: Renewal;
  readonly view: View | undefined;
  readonly distrusted: readonly string[];
}> = {
  name: 'Shards move only to the latest release',
  *violations({ renewal: { member, claims }, view, distrusted }) {
    for (const { shard } of claims) {
      if (view!.shards[shard]!.owner === member) continue;
      const own = view!.members.find(({ id }) => id === member)!;
      const later = view!.members.find(
        ({ id, rank, isLeaving }) => !isLeaving && !distrusted.includes(id) && (rank ?? 0) > (own.rank ?? 0),
      );
      if (later !== undefined)
        yield `${member} with ${own.release} claimed shard ${shard}, although ${later.id} runs ${later.release}`;
    }
  },
};

export const shardsEndUpBalanced: ActorInvariant<{
  /** The running members, which all have the same release. */
  readonly members: readonly string[];
  readonly tables: Tables;
}> = {
  name: 'Shards end up balanced',
  *violations({ members, tables }) {
    for (const [shard, { owner }] of tables.shards.entries())
      if (!members.includes(owner!)) yield `shard ${shard} has no running owner (${owner})`;
    for (const [id, { release }] of tables.members)
      if (release !== null && !members.includes(id)) yield `${id} has stopped, but still has a lease`;
    for (const id of members) if (!tables.members.has(id)) yield `${id} has no lease`;
    const shares = members.map((id) => tables.shards.filter(({ owner }) => owner === id).length);
    if (Math.max(...shares) - Math.min(...shares) > 1) yield `the members own ${shares.join(', ')} shards`;
  },
};

/** @throws Violation if a member has warned of something that the faults cannot cause. */
export function checkWarning(warning: Error, wasRestored: boolean): void {
  const { code, message } = callError(warning);
  // The faults include commits that time out and land, each of which ends a run.
  const isDown = code === 'SYNOD_SHARD_DOWN' && !message.includes(LATE_COMMIT);
  if (code === 'SYNOD_SHARD_FAILED' || isDown) throw new Violation('Shards do not fail', message);
  if (code === 'SYNOD_POSTGRES_REWOUND' && !wasRestored)
    throw new Violation('Only a restore rewinds the database', message);
}
