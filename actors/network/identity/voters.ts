import type { ClusterView } from './member-record.ts';
import { sortedNames } from './roster.ts';

type Members = Pick<ClusterView, 'members' | 'voterSets'>;

/** Returns the members that vote, in numeric order. */
export function votersOf({ members, voterSets = [members] }: Members): string[] {
  return sortedNames(voterSets.flat());
}

/** Returns whether the nodes include a majority of each set of voters. Learners and other nodes do not count. */
export function isQuorum({ members, voterSets = [members] }: Members, nodes: readonly string[]): boolean {
  return voterSets.every(
    (voters) => voters.filter((voter) => nodes.includes(voter)).length > voters.length / 2,
  );
}
