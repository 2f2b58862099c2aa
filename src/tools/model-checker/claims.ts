import { Interned } from './interned.ts';

/**
 * A statement that a node makes through an action and that all nodes must agree on, for example that `leader
 * of term 3` is `1`. In every protocol, agreement means that all claims about a subject have the same value.
 */
export interface Claim {
  readonly subject: string;
  readonly value: string;
}

/** Records a {@link Claim} for the node that is currently running. */
export type MakeClaim = (subject: string, value: string) => void;

/** Collects the claims of a node while it runs. */
export class ClaimCollector {
  #claims: Claim[] = [];

  readonly claim: MakeClaim = (subject, value) => void this.#claims.push({ subject, value });

  /** Returns and clears the claims collected since the last call. */
  take(): readonly Claim[] {
    const claims = this.#claims;
    this.#claims = [];
    return claims;
  }
}

/** Interns sets of claims: equal sets have the same number, and 0 is the empty set. */
export class ClaimSets {
  readonly #sets = new Interned<ReadonlyMap<string, string>>();

  constructor() {
    this.#sets.numberOf('', () => new Map());
  }

  /**
   * Returns the number of the set extended by a claim, or the earlier claim that the new claim contradicts.
   */
  add(set: number, { subject, value }: Claim): number | Claim {
    const claims = this.#sets.at(set);
    const known = claims.get(subject);
    if (known === value) return set;
    if (known !== undefined) return { subject, value: known };
    const extended = new Map([...claims, [subject, value] as const].sort(([a], [b]) => (a < b ? -1 : 1)));
    return this.#sets.numberOf(JSON.stringify([...extended]), () => extended);
  }
}
