import type { Topology } from './topology.ts';

/** Whether, and where, a majority of the voters can decide. */
export class Quorum {
  readonly #topology: Topology;
  #voters: readonly string[] | undefined;
  readonly #nonVoting = new Set<string>();

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  /** Sets the nodes whose majority decides; until then all nodes do. */
  setVoters(voters: readonly string[]): void {
    this.#voters = voters;
  }

  /** A learner, or a node that has lost its journal, counts towards no majority. */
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
    this.#nonVoting.clear();
  }

  /** A node has been removed. */
  remove(node: string): void {
    this.#nonVoting.delete(node);
  }

  /** Whether some node that is up reaches a majority directly, itself included: only then can anything be decided. */
  isConnected(): boolean {
    return this.#topology.nodes.some((node) => this.#reachesMajority(node));
  }

  /** Whether a majority of the voters is up, even without these. */
  isUpWithout(nodes: readonly string[]): boolean {
    const voters = this.#allVoters;
    const voting = voters.filter((node) => this.#topology.isUp(node) && this.hasVote(node));
    return voting.filter((node) => !nodes.includes(node)).length > voters.length / 2;
  }

  /**
   * The nodes that are up and can exchange messages, over others if need be, with a node that reaches a majority. A node
   * without a vote counts only if it reaches all of these directly, since the leader, whichever it is, must admit it.
   */
  majoritySide(): string[] {
    const topology = this.#topology;
    const side = topology.reachable(topology.nodes.filter((node) => this.#reachesMajority(node)));
    const reachesAll = (node: string) =>
      side.every((other) => other === node || topology.isLinked(node, other));
    return side.filter((node) => this.hasVote(node) || reachesAll(node));
  }

  /** The voters that are up and have lost their journal, so that their votes do not count. */
  get nonVoting(): string[] {
    return this.#allVoters.filter((node) => this.#topology.isUp(node) && !this.hasVote(node));
  }

  get #allVoters(): readonly string[] {
    return this.#voters ?? this.#topology.nodes;
  }

  #reachesMajority(node: string): boolean {
    if (!this.#topology.isUp(node)) return false;
    const voters = this.#allVoters;
    const reached = [node, ...this.#topology.neighbours(node)].filter(
      (other) => voters.includes(other) && this.hasVote(other),
    );
    return reached.length > voters.length / 2;
  }
}
