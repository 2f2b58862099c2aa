import { Violation } from '../../../tools/simulation/violation.ts';

const NAME = 'replies answer requests';

/** The requests that a node has received from the leader of one term. */
interface Received {
  readonly rounds: Set<number>;
  lastIndex: number;
}

/**
 * Every reply that a leader counts answers a request of the leader's current term. Rounds and log indexes are used
 * again in later terms, so a reply to an earlier request would prove nothing.
 */
export class RepliesAnswerRequests {
  readonly #received = new Map<string, Received>();

  heartbeatArrives(node: string, term: number, round: number): void {
    this.#receivedBy(node, term).rounds.add(round);
  }

  entriesArrive(node: string, term: number, lastIndex: number): void {
    const received = this.#receivedBy(node, term);
    received.lastIndex = Math.max(received.lastIndex, lastIndex);
  }

  roundIsCounted(node: string, term: number, round: number): void {
    if (this.#receivedBy(node, term).rounds.has(round)) return;
    throw new Violation(
      NAME,
      `the leader of term ${term} counts ${node} for round ${round}, but ${node} never received that heartbeat`,
    );
  }

  matchIsCounted(node: string, term: number, match: number): void {
    const { lastIndex } = this.#receivedBy(node, term);
    if (match <= lastIndex) return;
    throw new Violation(
      NAME,
      `the leader of term ${term} counts ${node} for entry ${match}, but ${node} received its log only up to ${lastIndex}`,
    );
  }

  #receivedBy(node: string, term: number): Received {
    const key = `${node} ${term}`;
    const received = this.#received.get(key) ?? { rounds: new Set(), lastIndex: 0 };
    this.#received.set(key, received);
    return received;
  }
}
