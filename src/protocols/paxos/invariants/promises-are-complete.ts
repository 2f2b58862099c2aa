import type { AcceptorContext } from '../../../../machines/paxos/acceptor/acceptor-context.ts';
import { type Ballot, compareBallots, nameOf, type Pvalue } from '../../../../machines/paxos/ballot.ts';
import type { ScoutOutcome } from '../../../../machines/paxos/leader/scout.ts';
import { Violation } from '../../../tools/simulation/violation.ts';

type Adopted = Extract<ScoutOutcome, { readonly kind: 'adopted' }>;

/** An acceptor's promise, with the pvalues that the acceptor held when it replied. */
interface PromiseMade {
  readonly node: string;
  readonly held: readonly Pick<Pvalue, 'slot' | 'ballot'>[];
}

/**
 * A leader adopts a ballot only if a majority has promised it during this very attempt, and the leader knows every
 * pvalue that these acceptors held, or one of a higher ballot.
 */
export class PromisesAreComplete {
  readonly #quorum: number;
  /** The latest attempt of each leader. */
  readonly #attempts = new Map<string, { readonly ballot: Ballot; readonly promises: PromiseMade[] }>();

  constructor(quorum: number) {
    this.#quorum = quorum;
  }

  started(ballot: Ballot): void {
    this.#attempts.set(ballot.leader, { ballot, promises: [] });
  }

  answered({ node, ballot, accepted }: AcceptorContext): void {
    const attempt = this.#attempts.get(ballot.leader);
    if (attempt === undefined || compareBallots(attempt.ballot, ballot) !== 0) return;
    attempt.promises.push({ node, held: [...accepted.values()] });
  }

  adopted(outcome: Adopted): void {
    const { ballot } = outcome;
    const promises = this.#attempts.get(ballot.leader)?.promises ?? [];
    this.#attempts.delete(ballot.leader);
    const whole = new Set(promises.filter((promise) => isKnown(promise, outcome)).map(({ node }) => node));
    if (whole.size >= this.#quorum) return;
    throw new Violation(
      'promises are complete',
      `${ballot.leader} adopted ballot ${nameOf(ballot)}, but has whole promises only from [${[...whole].join(', ')}]`,
    );
  }
}

function isKnown({ held }: PromiseMade, { floor, accepted }: Adopted): boolean {
  return held.every(({ slot, ballot }) => {
    if (slot < floor) return true;
    const known = accepted.get(slot);
    return known !== undefined && compareBallots(known.ballot, ballot) >= 0;
  });
}
