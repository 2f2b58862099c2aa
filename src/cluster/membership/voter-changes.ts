import { NoSuchNodeError } from '../../../actors/support/errors.ts';
import { areSame } from '../../../machines/raft/configuration.ts';
import type { Members } from '../../../machines/replication/sessions/client-messages.ts';
import { BadOptionError, GivenUpError, NoNewNodeError } from '../../errors.ts';
import type { VoterChange } from './membership.ts';

/** What a change needs to know about the nodes, besides the members that the leader reports. */
export interface Nodes {
  /**
   * Whether the nodes run in other processes. An operator then starts each new node, a removed node cannot start again,
   * and other connections can change the members too.
   */
  readonly areRemote: boolean;
  /** Returns the nodes that are up, except those that this connection knows to be removed. */
  up(): readonly string[];
  /** Returns whether a remote node is known to be down. A node is neither up nor down while the connection is being made. */
  isDown(node: string): boolean;
  /** Returns whether the node has just responded, and can vote. A node that hangs counts as up for some seconds. */
  canVote(node: string): boolean;
}

/** Makes a new node a voter, either in addition to the others or in place of one. */
export class Admission implements VoterChange {
  node: string | undefined;
  obstacle: string | undefined;
  readonly #old: string | undefined;
  readonly #nodes: Nodes;
  /** A learner leaves before its replacement votes, whereas a voter leaves in the same step. */
  #isOldLearner = false;
  /** True while `node` is a learner that was chosen although it is not up, because no other node is waiting. */
  #isProvisional = false;

  /** If `node` is undefined, the change chooses one of the nodes that are waiting to join. */
  constructor(node: string | undefined, old: string | undefined, nodes: Nodes) {
    this.node = node;
    this.#old = old;
    this.#nodes = nodes;
  }

  get what(): string {
    const newNode = this.node === undefined ? 'a new node' : `node ${this.node}`;
    return this.#old === undefined ? `adding ${newNode}` : `replacing node ${this.#old} with ${newNode}`;
  }

  get isNew(): boolean {
    return this.node !== undefined;
  }

  goalFor(members: Members): readonly string[] {
    const { voters } = members;
    if (this.node === undefined || !areSame(voters, this.#goalWith(this.node, voters))) {
      this.#checkOld(members);
      if (this.#nodes.areRemote) this.node = this.#choose(members);
    }
    const goal = this.#goalWith(this.node!, voters);
    this.obstacle = otherAdmission(members, goal, this.#old, this.#nodes);
    return goal;
  }

  keeps(learner: string): boolean {
    return mustKeep(learner, this.#old, this.#nodes);
  }

  #goalWith(node: string, voters: readonly string[]): readonly string[] {
    return [...voters.filter((voter) => voter !== this.#old && voter !== node), node];
  }

  /** Rejects the replacement of a node that is not a member, which would increase the number of voters. */
  #checkOld({ voters, learners }: Members): void {
    const old = this.#old;
    if (old === undefined || voters.includes(old)) return;
    this.#isOldLearner ||= learners.includes(old);
    if (this.#isOldLearner) return;
    throw notAMember(old, voters, 'An earlier change may have replaced it already');
  }

  /**
   * Keeps the node that was chosen before, unless another change has taken it. Prefers a learner to a waiting node, so
   * that a repeated call completes an interrupted change. If no such node is up, waits for a learner that may be
   * restarting, or for another node.
   */
  #choose(members: Members): string {
    const { voters, learners, target, removed = [] } = members;
    const isFree = (node: string): boolean => {
      if (voters.includes(node) || removed.includes(node) || node === this.#old) return false;
      return target === undefined || !target.includes(node) || areSame(target, this.#goalWith(node, voters));
    };
    if (this.node !== undefined) {
      if (removed.includes(this.node))
        throw new GivenUpError(this.what, `node ${this.node} has been removed`);
      if (isFree(this.node) && !this.#isProvisional) return this.node;
    }
    const free = this.#nodes.up().filter(isFree);
    const node = free.find((name) => learners.includes(name)) ?? free[0] ?? learners.find(isFree);
    if (node === undefined) throw new NoNewNodeError();
    this.#isProvisional = free.length === 0;
    return node;
  }
}

/** Removes a voter or a learner. */
export class Removal implements VoterChange {
  readonly what: string;
  readonly node = undefined;
  obstacle: string | undefined;
  readonly #old: string;
  readonly #nodes: Nodes;
  #hasBegun = false;

  constructor(old: string, nodes: Nodes) {
    this.what = `removing node ${old}`;
    this.#old = old;
    this.#nodes = nodes;
  }

  goalFor(members: Members): readonly string[] {
    const old = this.#old;
    if (!this.#hasBegun && this.#isWaitingToJoin(members))
      throw notAMember(old, members.voters, 'It is only waiting to join, so stop its process instead');
    this.#hasBegun = true;
    const goal = members.voters.filter((voter) => voter !== old);
    // The other nodes may be about to be removed, or may not be voters yet.
    if (goal.length === 0) throw lastNode(old);
    this.obstacle = otherAdmission(members, goal, old, this.#nodes) ?? this.#missingMajority(members, goal);
    return goal;
  }

  keeps(learner: string): boolean {
    return mustKeep(learner, this.#old, this.#nodes);
  }

  #isWaitingToJoin({ voters, learners, target = [], removed = [] }: Members): boolean {
    return this.#nodes.areRemote && ![...voters, ...learners, ...target, ...removed].includes(this.#old);
  }

  /**
   * Describes the nodes without which the remaining voters have no majority. The leader could neither complete nor undo
   * such a change, and would commit nothing until one of those nodes is back.
   */
  #missingMajority({ voters }: Members, goal: readonly string[]): string | undefined {
    if (!voters.includes(this.#old)) return undefined;
    const missing = goal.filter((voter) => !this.#nodes.canVote(voter));
    if (missing.length < goal.length / 2) return undefined;
    return `node ${missing.join(' or ')}, without which the remaining voters would have no majority`;
  }
}

/** Creates the error for a removal that would leave no voter. */
export function lastNode(node: string): BadOptionError {
  return new BadOptionError('node', Number(node), 'a node other than the last one');
}

function notAMember(node: string, voters: readonly string[], hint: string): NoSuchNodeError {
  const message = `node ${node} is not a member; the voters are ${voters.join(', ')}. ${hint}`;
  return new NoSuchNodeError(Number(node), voters, message);
}

/**
 * Returns whether a change that removes `old` must leave the new node of another change alone. A remote node that is
 * displaced stops permanently, so the other change can be completed as long as its node is up.
 */
function mustKeep(node: string, old: string | undefined, nodes: Nodes): boolean {
  return nodes.areRemote && node !== old && !nodes.isDown(node);
}

/** Describes a change in progress whose new node `goal` would displace, but must keep. */
function otherAdmission(
  { voters, target = [] }: Members,
  goal: readonly string[],
  old: string | undefined,
  nodes: Nodes,
): string | undefined {
  const displaced = target.filter((node) => !voters.includes(node) && !goal.includes(node));
  const node = displaced.find((name) => mustKeep(name, old, nodes));
  return node === undefined ? undefined : `another change, which is adding node ${node}`;
}
