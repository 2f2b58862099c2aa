/**
 * The id of a server in configurations and votes. `2` is node 2 as it first joined the cluster, and `2#1` is
 * the same node after it lost its journal. They are different members, because the second has forgotten the
 * votes and acknowledgements of the first (thesis, section 3.8).
 */
export type Member = string;

export function nodeOfMember(member: Member): string {
  const separator = member.indexOf('#');
  return separator === -1 ? member : member.slice(0, separator);
}

/** Returns the member id that the node gets after `member` has lost its journal. */
export function nextIncarnationOf(member: Member): Member {
  return `${nodeOfMember(member)}#${incarnationOf(member) + 1}`;
}

/** Returns the latest incarnation of `node` among `members`, if any. */
export function latestOf(members: readonly Member[], node: string): Member | undefined {
  return members
    .filter((member) => nodeOfMember(member) === node)
    .sort((a, b) => incarnationOf(b) - incarnationOf(a))[0];
}

function incarnationOf(member: Member): number {
  const separator = member.indexOf('#');
  return separator === -1 ? 0 : Number(member.slice(separator + 1));
}

/**
 * The members of the cluster (thesis, chapter 4). While `nextVoters` is not empty the configuration is joint: a quorum is a
 * majority of the old voters and one of the new ones (section 4.3). Learners receive the log and do not vote.
 */
export interface Configuration {
  readonly voters: readonly Member[];
  readonly nextVoters: readonly Member[];
  readonly learners: readonly Member[];
}

/** Returns the configuration that applies until a log entry changes it. */
export function initialConfiguration(voters: readonly string[]): Configuration {
  return { voters, nextVoters: [], learners: [] };
}

/** Returns all members that receive the log: voters and learners. */
export function membersOf({ voters, nextVoters, learners }: Configuration): Member[] {
  return [...new Set([...voters, ...nextVoters, ...learners])];
}

export function isVoter({ voters, nextVoters }: Configuration, node: string): boolean {
  return voters.includes(node) || nextVoters.includes(node);
}

export function isJoint({ nextVoters }: Configuration): boolean {
  return nextVoters.length > 0;
}

/** The members that a leader works towards. */
export type Target = Pick<Configuration, 'voters' | 'learners'>;

/**
 * Returns the target of a leader that has no request. It completes the replacement of voters that lost their journals, and
 * keeps the other learners, because an administrator may yet complete their admission.
 */
export function defaultTarget(configuration: Configuration): Target {
  const { learners } = configuration;
  const current = isJoint(configuration) ? configuration.nextVoters : configuration.voters;
  const voters = current.map((voter) => latestOf([voter, ...learners], nodeOfMember(voter)) ?? voter);
  return { voters, learners: learners.filter((learner) => !voters.includes(learner)) };
}

/** Returns whether two lists have the same members or nodes, in any order. */
export function areSame(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((member) => others.includes(member));
}
