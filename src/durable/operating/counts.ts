import type { StateValue } from 'xstate';
import { actorStatusOf, type GroupCount, stateValueOf } from '../messages/summary.ts';
import type { ActorCounts } from './types.ts';

/** Adds up the counts of groups. */
export function countsOf(groups: Iterable<GroupCount>): ActorCounts {
  const byState = new Map<string, number>();
  const byStatus = { active: 0, done: 0, error: 0 };
  for (const { status, state, count } of groups) {
    byStatus[actorStatusOf(status)] += count;
    for (const path of leafPathsOf(stateValueOf(state) ?? {}))
      byState.set(path, (byState.get(path) ?? 0) + count);
  }
  return {
    total: byStatus.active + byStatus.done + byStatus.error,
    byState: Object.fromEntries([...byState].sort(([a], [b]) => (a < b ? -1 : 1))),
    byStatus,
  };
}

/** Returns the path of each active leaf state, in a form that `matches` accepts. */
export function leafPathsOf(value: StateValue): string[] {
  if (typeof value === 'string') return [escaped(value)];
  return Object.entries(value).flatMap(([name, inner]) => {
    const paths = leafPathsOf(inner!);
    return paths.length === 0 ? [escaped(name)] : paths.map((path) => `${escaped(name)}.${path}`);
  });
}

function escaped(name: string): string {
  return name.replace(/[.\\]/g, '\\$&');
}
