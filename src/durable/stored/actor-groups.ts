/** Limits the number of groups, which would otherwise be unbounded because messages may contain ids. */
const GROUPS_MAX = 100;
const EXAMPLES_MAX = 5;

export type ActorGroup<Traits> = Traits & {
  count: number;
  /** The ids of the first few actors. */
  readonly examples: string[];
};

/** Counts actors that have the same traits. */
export class ActorGroups<Traits extends object> {
  readonly #groups = new Map<string, ActorGroup<Traits>>();

  /** @param coarse The traits to use instead if there are too many groups. They must have few distinct values. */
  add(id: string, traits: Traits, coarse: Traits): void {
    const fits = this.#groups.size < GROUPS_MAX || this.#groups.has(JSON.stringify(traits));
    const used = fits ? traits : coarse;
    const key = JSON.stringify(used);
    const group = this.#groups.get(key) ?? { ...used, count: 0, examples: [] };
    this.#groups.set(key, group);
    if (++group.count <= EXAMPLES_MAX) group.examples.push(id);
  }

  /** Returns the groups, largest first. */
  list(): ActorGroup<Traits>[] {
    return [...this.#groups.values()].sort((a, b) => b.count - a.count);
  }
}
