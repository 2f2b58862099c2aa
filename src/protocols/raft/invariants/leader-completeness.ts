import { type Log, type Position, termAt } from '../../../../machines/raft/log.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { type LogHistory, nameOf } from '../log-history.ts';

interface Leadership {
  readonly node: string;
  readonly term: number;
  readonly base: Position;
  readonly log: Pick<Log, 'base' | 'entries'>;
}

/** The leader of a term has all entries that were committed in earlier terms (Raft thesis, figure 3.2). */
export class LeaderCompleteness {
  readonly #history: LogHistory;
  readonly #leaderships: Leadership[] = [];

  constructor(history: LogHistory) {
    this.#history = history;
    history.onCommit((commitment) => {
      for (const leadership of this.#leaderships) check(leadership, commitment);
    });
  }

  becameLeader(node: string, term: number, { base, entries }: Log): void {
    const leadership: Leadership = { node, term, base, log: { base, entries: [...entries] } };
    this.#leaderships.push(leadership);
    for (let index = 1; index <= this.#history.commits; index++) {
      check(leadership, this.#history.committed(index)!);
    }
  }
}

function check({ node, term, log }: Leadership, committed: Position & { readonly inTerm: number }): void {
  if (committed.inTerm >= term || committed.index < log.base.index) return;
  const localTerm = termAt(log as Log, committed.index);
  if (localTerm === committed.term) return;
  throw new Violation(
    'leader completeness',
    `${node} leads term ${term}, but has term ${localTerm} in place of the committed ${nameOf(committed)}`,
  );
}
