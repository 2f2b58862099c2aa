import { compareKeys } from '../../../../../actors/storage/cache/key-order.ts';
import { FEATURE_LEVEL, OLDEST_PEER } from '../../../messages/features.ts';
import type { MemberRow, View } from '../database.ts';

/** Returns the id of a release from a name for its code, without dots. Up to data format 7, the id was only that name. */
export function releaseIdOf(code: string): string {
  return `${code}.${FEATURE_LEVEL}`;
}

/** Returns the id of a member that runs no actors. It has no release with which to announce its level. */
export const clientIdOf: (unique: string) => string = releaseIdOf;

function levelOf({ id, release }: MemberRow): number {
  return Number((release ?? id).split('.')[1] ?? 0);
}

/** Returns whether a member runs actors with a release that could misread the frames of this one. */
export function isOldWorker(member: MemberRow): boolean {
  return member.release !== null && levelOf(member) < OLDEST_PEER.level;
}

/** Returns the members that shards may move to: those that stay, and that run the latest release among such members. */
export function receiversOf({ members }: View): MemberRow[] {
  const staying = members.filter(isStaying);
  const [latest] = staying.toSorted((a, b) => b.rank! - a.rank! || compareKeys(a.release!, b.release!));
  return staying.filter(({ release }) => release === latest!.release);
}

/**
 * Returns the member that should own each shard, or undefined if none can. All members compute the same plan from the
 * same view. It moves as few shards as an even distribution allows, and only towards {@link receiversOf}.
 */
export function planOf(view: View): (string | undefined)[] {
  const owned = new Map(view.members.filter(isStaying).map(({ id }): [string, number[]] => [id, []]));
  for (const [shard, { owner }] of view.shards.entries()) owned.get(owner!)?.push(shard);
  const countOf = (id: string): number => owned.get(id)!.length;
  // An uneven remainder stays with the members that have the most.
  const ranked = [...owned.keys()].sort((a, b) => countOf(b) - countOf(a) || compareKeys(a, b));
  const receivers = new Set(receiversOf(view).map(({ id }) => id));
  const outdated = ranked.filter((id) => !receivers.has(id));
  const latest = ranked.filter((id) => receivers.has(id));
  // An outdated member keeps at most an even share, and the receivers divide the rest.
  const quotas = sharesOf(view.shards.length, [...outdated, ...latest]);
  let left = view.shards.length;
  for (const id of outdated) {
    quotas.set(id, Math.min(quotas.get(id)!, countOf(id)));
    left -= quotas.get(id)!;
  }
  for (const [id, share] of sharesOf(left, latest)) quotas.set(id, share);

  const plan: (string | undefined)[] = view.shards.map(() => undefined);
  const vacancies: string[] = [];
  for (const id of [...ranked].sort(compareKeys)) {
    for (const shard of owned.get(id)!.slice(0, quotas.get(id))) plan[shard] = id;
    for (let count = countOf(id); count < quotas.get(id)!; count++) vacancies.push(id);
  }
  return plan.map((id) => id ?? vacancies.shift());
}

export function isStaying({ release, isLeaving }: MemberRow): boolean {
  return release !== null && !isLeaving;
}

/** Divides a count evenly. The first members get the remainder. */
function sharesOf(count: number, members: readonly string[]): Map<string, number> {
  return new Map(members.map((id, index) => [id, Math.ceil((count - index) / members.length)]));
}
