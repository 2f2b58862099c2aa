import type { Topology } from './topology.ts';

/** Tracks whether a majority of the voters is connected, and on which side of a partition. */
export class Quorum {
  readonly #topology: Topology;
  #voters: readonly string[] | undefined;
  #nextVoters: readonly string[] | undefined;
  readonly #nonVoting = new Set<string>();

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  /** Sets the voters. Until this is called, all nodes count as voters. */
  setVoters(voters: readonly string[]): void {
    this.#voters = voters;
  }

  /** Sets the new voters of an unfinished membership change, of which a majority is needed too. */
  setNextVoters(voters: readonly string[] | undefined): void {
    this.#nextVoters = voters;
  }

  /**
   * Records whether a node can vote. Learners and nodes that lost their journals do not count towards a
   * majority.
   */
  setVoting(node: string, hasVote: boolean): void {
    if (hasVote) this.#nonVoting.delete(node);
    else this.#nonVoting.add(node);
  }

  hasVote(node: string): boolean {
    return !this.#nonVoting.has(node);
  }

  /** Forgets what the nodes have reported. */
  reset(): void {
    this.#voters = undefined;
    this.#nextVoters = undefined;
    this.#nonVoting.clear();
  }

  /** Forgets a node that has been removed. */
  remove(node: string): void {
    this.#nonVoting.delete(node);
  }

  /**
   * Returns whether some running node directly reaches a majority, counting itself. Otherwise nothing can be
   * decided.
   */
  isConnected(): boolean {
    return this.#topology.nodes.some((node) => this.#reachesMajority(node));
  }

  /** Returns whether a majority of the voters is up, not counting `nodes`. */
  isUpWithout(nodes: readonly string[]): boolean {
    const voters = this.#allVoters;
    const voting = voters.filter((node) => this.#topology.isUp(node) && this.hasVote(node));
    return voting.filter((node) => !nodes.includes(node)).length > voters.length / 2;
  }

  /**
   * Returns the running nodes that are connected, directly or indirectly, to a node that reaches a majority.
   * A non-voting node is included only if it reaches all the others directly, because any of them may be the
   * leader that must admit it.
   */
  majoritySide(): string[] {
    const topology = this.#topology;
    const side = topology.reachable(topology.nodes.filter((node) => this.#reachesMajority(node)));
    const reachesAll = (node: string) =>
      side.every((other) => other === node || topology.isLinked(node, other));
    return side.filter((node) => this.hasVote(node) || reachesAll(node));
  }

  /** The running voters that have lost their journals, and whose votes therefore do not count. */
  get nonVoting(): string[] {
    return this.#allVoters.filter((node) => this.#topology.isUp(node) && !this.hasVote(node));
  }

  get #allVoters(): readonly string[] {
    return this.#voters ?? this.#topology.nodes;
  }

  #reachesMajority(node: string): boolean {
    if (!this.#topology.isUp(node)) return false;
    const reached = [node, ...this.#topology.neighbours(node)];
    // A new voter may not know yet that it has a vote, but it responds to a candidate all the same.
    if (this.#nextVoters !== undefined && !isMajority(reached, this.#nextVoters)) return false;
    return isMajority(
      reached.filter((other) => this.hasVote(other)),
      this.#allVoters,
    );
  }
}

function isMajority(nodes: readonly string[], voters: readonly string[]): boolean {
  return nodes.filter((node) => voters.includes(node)).length > voters.length / 2;
}
