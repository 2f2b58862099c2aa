import type { Explanation } from './counterexamples/explanation.ts';
import { BRANCHING } from './nodes/draws.ts';
import type { Passes } from './search/passes.ts';
import type { SmallWorld } from './small-world.ts';

const ADDITIONS =
  'shared turns, messages during a flush, lost responses, overtaken requests and crashes within a turn';
const FIXED_DRAWS =
  `other random numbers were not explored: only the first ${BRANCHING.perTurnMax} draws of a turn from at most ` +
  `${BRANCHING.sizeMax} integers take every value`;

/** Returns what a finished exploration cannot vouch for, beyond its bounds. */
export function caveatsOf(
  { protocol: { own }, nodes: { used }, operations, names }: SmallWorld,
  passes: Passes,
  deadlock: Explanation | undefined,
): string[] {
  const { space, isWhole, found } = passes.main;
  const caveats = used.fixedDraws ? [FIXED_DRAWS] : [];
  if (found !== undefined && own?.readsTime)
    caveats.push('messages took no time, so successive steps can read the same time');
  if (found !== undefined) return caveats;
  if (deadlock !== undefined)
    caveats.push(
      [`${deadlock.violation!.message}. With deadlockFree, this is a violation`, ...deadlock.lines].join(
        '\n  ',
      ),
    );
  if (!isWhole && passes.areBasicRunsWhole)
    caveats.push(
      `only the basic runs are complete. There were too many states with other draws, repeated requests, ${ADDITIONS}`,
    );
  if (space.surprises !== undefined && space.surprises < 2)
    caveats.push(`${ADDITIONS} cost 2 surprises, and were not explored`);
  if (!isWhole) for (const name of own?.unreached ?? []) caveats.push(`no run so far reaches "${name}"`);
  caveats.push(...(own?.caveats() ?? []));
  if (
    !space.reorders &&
    operations.length > 1 &&
    new Set(operations.flatMap(({ of = names }) => of)).size > 1
  )
    caveats.push(
      'requests to different nodes can overtake each other without a fault, but only `reorders` explores that. Otherwise, explore `operations` in other orders too',
    );
  if (!space.hasOwnClocks && used.timersMax > 0)
    caveats.push(
      'the clocks advanced together, no timer was late, and messages arrived only at a timer or just before it',
    );
  if (space.hasOwnClocks && used.timersMax > 2)
    caveats.push('a node had more than two timers at once, and some of their orders may be missing');
  return caveats;
}
