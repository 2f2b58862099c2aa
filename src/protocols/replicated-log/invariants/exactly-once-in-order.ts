import { Violation } from '../../../tools/simulation/violation.ts';
import type { LedgerEntry } from '../ledger.ts';

const NAME = 'exactly once, in order';

/**
 * A client's entries, numbered from 1: how many the client has submitted, and which of them were
 * acknowledged.
 */
export interface Author {
  readonly name: string;
  readonly asked: number;
  readonly acknowledged: ReadonlySet<number>;
  /** The entries whose calls have timed out. The ledger may lack them. */
  readonly givenUp?: ReadonlySet<number>;
  /** The entries whose calls were rejected. The ledger must lack them. */
  readonly refused?: ReadonlySet<number>;
  /** The result of each acknowledged entry, if that is its position in the ledger, counted from 1. */
  readonly positions?: ReadonlyMap<number, unknown>;
  /** Whether the client has outlived a restore, which may lose any entry that is not in `acknowledged`. */
  readonly mayHaveGaps?: boolean;
}

/**
 * Checks that a ledger contains each client's entries exactly once, in call order, including every acknowledged entry,
 * and that each result belongs to its entry. Only an entry that was given up or rejected may be skipped.
 */
export function checkExactlyOnceInOrder(entries: readonly LedgerEntry[], authors: readonly Author[]): void {
  const byName = new Map(authors.map((author) => [author.name, author]));
  const last = new Map<string, number>();
  const positionOf = new Map<string, number>();
  for (const [index, [author, number]] of entries.entries()) {
    const before = last.get(author) ?? 0;
    if (byName.get(author)?.refused?.has(number))
      throw new Violation(NAME, `${author}: entry ${number} was applied, although its call was rejected`);
    if (!mayFollow(byName.get(author), before, number))
      throw new Violation(NAME, `${author}: entry ${number} was applied after entry ${before}`);
    last.set(author, number);
    positionOf.set(`${author} ${number}`, index + 1);
  }
  for (const { name, asked, acknowledged, positions } of authors) {
    const applied = last.get(name) ?? 0;
    if (applied > asked)
      throw new Violation(NAME, `${name}: ${applied} entries were applied, but only ${asked} were submitted`);
    for (const number of acknowledged) {
      const position = positionOf.get(`${name} ${number}`);
      if (position === undefined)
        throw new Violation(NAME, `${name}: entry ${number} was acknowledged, but is lost`);
      if (positions === undefined || positions.get(number) === position) continue;
      const result = JSON.stringify(positions.get(number));
      throw new Violation(
        NAME,
        `${name}: entry ${number} has position ${position}, but its result was ${result}`,
      );
    }
  }
}

function mayFollow(author: Author | undefined, before: number, number: number): boolean {
  if (author?.mayHaveGaps) return number > before;
  let next = before + 1;
  while (next < number && (author?.givenUp?.has(next) || author?.refused?.has(next))) next += 1;
  return next === number;
}
