import type { ClusterModel } from './cluster-model.ts';
import type { Coverage, RolePart } from './nodes/coverage.ts';
import { BRANCHING } from './nodes/draws.ts';
import type { Passes } from './search/passes.ts';
import { LONG_PASS } from './search/passes.ts';
import type { SearchResult } from './search/search.ts';

const ADDITIONS =
  'shared turns, messages during a flush, lost responses, overtaken requests and crashes within a turn';
const FIXED_DRAWS =
  `other random numbers were not explored: only the first ${BRANCHING.perTurnMax} draws of a turn from at most ` +
  `${BRANCHING.sizeMax} integers take every value`;
const CONSTRAINED =
  'the constraint has cut runs short. Nothing beyond it was checked, and such a run counts neither as a deadlock nor for eventually';

export function caveatsOfViolation({ protocol: { user } }: ClusterModel): string[] {
  return user?.readsTime ? ['messages took no time, so successive steps can read the same time'] : [];
}

/** Returns what a finished exploration cannot vouch for, beyond its bounds. */
export function caveatsOf(model: ClusterModel, passes: Passes): string[] {
  const { protocol, nodes, operations, names, liveness, checks, coverage } = model;
  const { user } = protocol;
  const { used } = nodes;
  const { space, isWhole, found } = passes.main;
  const caveats = used.fixedDraws ? [FIXED_DRAWS] : [];
  if (found !== undefined) return [...caveats, ...caveatsOfViolation(model)];
  if (!isWhole && passes.areBasicRunsWhole)
    caveats.push(
      `only the basic runs are complete. There were too many states with other draws, repeated requests, ${ADDITIONS}`,
    );
  if (space.surprises !== undefined && space.surprises < 2)
    caveats.push(`${ADDITIONS} cost 2 surprises, and were not explored`);
  if (checks?.hasCutRuns) caveats.push(CONSTRAINED);
  caveats.push(
    ...undecidedGoals([...(user?.unreached ?? [])], isWhole, used.fixedDraws),
    ...(user?.caveats(operations.filter((_, index) => !coverage.answered.has(index))) ?? []),
    ...(user?.doubts() ?? []),
    ...liveness.notes,
    ...omissionsOf(coverage, passes),
  );
  if (
    !(space.reorders && user?.faults.overtakes !== false) &&
    operations.length > 1 &&
    new Set(operations.flatMap(({ of = names }) => of)).size > 1
  )
    caveats.push(
      'requests to different nodes can overtake each other without a fault, but only `reorders` explores that, and not for `duplication` alone. Otherwise, explore `operations` in other orders too',
    );
  if (user?.assumes.crashStop && space.crashes === 0)
    caveats.push('no node crashed despite crashStop, because `faults` or the bounds allow no crash');
  if (user?.assumes.timelyMessages)
    caveats.push(
      'the protocol assumes timelyMessages, so races between messages and timers were not explored',
    );
  if (!space.hasOwnClocks && used.timersMax > 0)
    caveats.push(
      'the clocks advanced together, no timer was late, and messages arrived only at a timer or just before it',
    );
  if (space.hasOwnClocks && used.timersMax > 2)
    caveats.push('a node had more than two timers at once, and some of their orders may be missing');
  return caveats;
}

/**
 * Returns what an exploration without a violation still lacks in order to pass, with a remedy.
 * @param isOpenEnded Whether the exploration was only asked to search until its time is over.
 */
export function whyUndecided(
  { protocol: { user }, operations, coverage, liveness }: ClusterModel,
  { main, results }: Passes,
  isOpenEnded: boolean,
): string | undefined {
  if (!isOpenEnded && !main.isWhole)
    return 'some runs within the bounds were not explored before the time or the memory ran out. Allow more, or lower the bounds';
  const coversIdealRuns = ({ space, bySurprises }: SearchResult): boolean =>
    space.surprises !== undefined && space.timers >= main.space.timers && bySurprises.length > 0;
  if (!main.isWhole && !results.some(coversIdealRuns))
    return 'not even the basic runs without surprises were completed. Allow more time, or use fewer operations';
  if (user?.hasModel && operations.length > 0 && !coverage.hasSuccess)
    return 'no operation succeeded in any run, so the model has checked nothing. Check that the nodes respond to `operations` within the bounds';
  const unanswered = operations.find((_, index) => !coverage.answered.has(index));
  if (unanswered !== undefined && liveness.suspectsDeadlock)
    return `no run had a response to ${unanswered.name}, which may be a deadlock. If it needs more timeouts, raise \`timers\`. If it gets none on purpose, set deadlockFree: false`;
  return undefined;
}

function undecidedGoals(names: readonly string[], isWhole: boolean, hasFixedDraws: boolean): string[] {
  if (!isWhole) return names.map((name) => `no run so far reaches "${name}"`);
  if (!hasFixedDraws) return [];
  return names.map(
    (name) => `sometimes "${name}" is undecided: no run has reached it, but other random numbers might`,
  );
}

/** Names the parts of the roles that no run has reached. */
function omissionsOf(coverage: Coverage, { long }: Passes): string[] {
  const notesOn = (kind: RolePart['kind'], omission: string): string[] =>
    Object.entries(coverage.unreached(kind)).map(
      ([role, names]) => `${role} ${omission}: ${names.join(', ')}`,
    );
  const notes = [...notesOn('state', 'never entered'), ...notesOn('delay', 'has delays that never fired')];
  if (long !== undefined) {
    const extent = long.isWhole
      ? 'the basic runs'
      : `only ${long.states.toLocaleString('en-US')} states of the basic runs`;
    notes.push(
      `some delay had not fired within the bound on timers, so ${extent} were also explored with ${LONG_PASS.timers} timers. To explore more, set \`timers\``,
    );
  }
  return notes;
}
