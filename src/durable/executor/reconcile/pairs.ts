export type Rule<Old, New> = (old: Old, current: New) => boolean;

/** Pairs the items of a previous list with those of a current list, by successively weaker rules. */
export class Pairs<Old, New> {
  readonly #oldOf = new Map<New, Old>();
  /** The items that have no partner yet. */
  readonly olds: Set<Old>;
  readonly currents: Set<New>;

  constructor(olds: Iterable<Old>, currents: Iterable<New>) {
    this.olds = new Set(olds);
    this.currents = new Set(currents);
  }

  get all(): ReadonlyMap<New, Old> {
    return this.#oldOf;
  }

  /** Applies each rule in turn, and pairs the items that match each other and nothing else. */
  matchUnique(...rules: readonly Rule<Old, New>[]): void {
    for (const rule of rules) this.#match(rule, (count) => count === 1);
  }

  /** Pairs, in order, the items of which equally many previous and current ones match each other. */
  matchInOrder(rule: Rule<Old, New>): void {
    this.#match(rule, (count) => count > 0);
  }

  #match(rule: Rule<Old, New>, accepts: (count: number) => boolean): void {
    for (const old of this.olds) {
      const currents = [...this.currents].filter((current) => rule(old, current));
      if (!accepts(currents.length)) continue;
      const olds = [...this.olds].filter((other) => currents.some((current) => rule(other, current)));
      if (olds.length !== currents.length || !olds.every((other, index) => rule(other, currents[index]!)))
        continue;
      for (const [index, current] of currents.entries()) {
        this.#oldOf.set(current, olds[index]!);
        this.olds.delete(olds[index]!);
        this.currents.delete(current);
      }
    }
  }
}
