import type { Address } from '../../../../actors/core/address.ts';
import { termAt } from '../../../../machines/raft/log.ts';
import { hasQuorum, type ServerContext } from '../../../../machines/raft/server-context.ts';
import type { ReadConfirmed } from '../../../../machines/replication/replica-messages.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import type { LogHistory } from '../log-history.ts';

const NAME = 'confirmed reads are current';

/** How far the cluster has come. */
interface Frontier {
  /** The highest term that has had a leader. */
  readonly term: number;
  /** The highest committed index that any server has known as committed. */
  readonly commitIndex: number;
}

/**
 * A leader confirms a read only if no later leader was elected before the read arrived, and with an index that covers
 * every commit that was known by then (Raft thesis, section 6.4). A client would notice a violation only if it happened
 * to read a key that had just changed.
 */
export class ConfirmedReadsAreCurrent {
  readonly #history: LogHistory;
  #frontier: Frontier = { term: 0, commitIndex: 0 };
  /** The frontier at the first arrival of each read at each leader. */
  readonly #arrivals = new Map<string, Frontier>();

  constructor(history: LogHistory) {
    this.#history = history;
  }

  becameLeader(server: ServerContext): void {
    // A sole voter leads before its vote is on disk, so a crash may undo its election.
    if (hasQuorum(server, (member) => member === server.member)) return;
    this.#frontier = { ...this.#frontier, term: Math.max(this.#frontier.term, server.term) };
  }

  acted({ log }: ServerContext): void {
    const { commitIndex } = log;
    if (commitIndex <= this.#frontier.commitIndex) return;
    // A leader counts entries that it is still writing, and a crash may undo that commit.
    if (this.#history.isCommitted({ index: commitIndex, term: termAt(log, commitIndex)! }))
      this.#frontier = { ...this.#frontier, commitIndex };
  }

  readArrives({ term }: ServerContext, replica: Address, ticket: ReadConfirmed['ticket']): void {
    const read = `${term} ${replica} ${ticket}`;
    if (!this.#arrivals.has(read)) this.#arrivals.set(read, this.#frontier);
  }

  confirms({ node, term }: ServerContext, replica: Address, { ticket, index }: ReadConfirmed): void {
    const frontier = this.#arrivals.get(`${term} ${replica} ${ticket}`);
    const claim = `${node} confirms a read at index ${index} in term ${term}`;
    if (frontier === undefined) throw new Violation(NAME, `${claim}, but did not receive it in that term`);
    if (frontier.term > term)
      throw new Violation(NAME, `${claim}, but term ${frontier.term} had a leader before the read arrived`);
    if (frontier.commitIndex > index)
      throw new Violation(
        NAME,
        `${claim}, but entry ${frontier.commitIndex} was committed before the read arrived`,
      );
  }
}
