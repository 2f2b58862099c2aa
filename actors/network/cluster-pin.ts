import { differenceOf, isSameCluster, mergeRosters, type Roster } from './identity/roster.ts';
import type { Standing } from './identity/standing.ts';

/**
 * Pins the cluster that the clients of a process belong to. They never use another cluster, even at the same
 * addresses.
 */
export class ClusterPin {
  #roster: Roster | undefined;
  /** The clusters from whose backups the pinned one was restored, directly or indirectly. */
  readonly #ancestors: Roster[] = [];

  /** Undefined until a node has identified itself. */
  get roster(): Roster | undefined {
    return this.#roster;
  }

  /** The ids of the nodes of the pinned cluster and of its ancestors. */
  get nodeIds(): string[] {
    return [...this.#ancestors, this.#roster].flatMap((roster) => Object.values(roster?.nodes ?? {}));
  }

  /** Pins the cluster, or merges new information into the pinned roster. */
  pin({ roster, restoredFrom }: Pick<Standing, 'roster' | 'restoredFrom'>): void {
    if (this.#roster === undefined && restoredFrom !== undefined) this.#ancestors.push(restoredFrom);
    this.#roster = mergeRosters(this.#roster ?? roster, roster);
  }

  /** Returns how the node's cluster differs from the pinned one; undefined if it is the same. */
  differenceTo({ roster }: Standing): string | undefined {
    if (this.#roster === undefined || isSameCluster(this.#roster, roster)) return undefined;
    return differenceOf(this.#roster, roster);
  }

  /**
   * Returns whether the node's cluster was restored from a backup of the pinned one, or of one of its
   * ancestors.
   */
  isSuccessor({ restoredFrom }: Standing): boolean {
    const sources = [...this.#ancestors, ...(this.#roster === undefined ? [] : [this.#roster])];
    return restoredFrom !== undefined && sources.some((source) => isSameCluster(source, restoredFrom));
  }

  /** Pins a successor in place of the current cluster. */
  follow(standing: Standing): void {
    if (this.#roster !== undefined) this.#ancestors.push(this.#roster);
    this.#roster = standing.roster;
  }
}
