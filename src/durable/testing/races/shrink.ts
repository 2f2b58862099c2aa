import { realClock } from '../../../../actors/platform/real-time.ts';
import { minimize } from '../../../support/delta-debugging.ts';
import type { Decision } from './decisions.ts';
import type { RaceRecord } from './race-run.ts';

/** Shrinking ends after this much real time, with the best result so far. Only slow runs reach the limit. */
const SHRINK_MS_MAX = 20_000;
/** How many earlier positions are tried for each late input. */
const POSITIONS_MAX = 30;

/** A run, and the decisions that repeat it. */
export interface Replayed {
  readonly decisions: readonly Decision[];
  readonly record: RaceRecord;
}

/** Returns a run with few and simple decisions that has the same kind of failure, or also passes. */
export async function shrink(
  original: Replayed,
  replay: (decisions: readonly Decision[]) => Promise<RaceRecord>,
): Promise<Replayed> {
  const deadlineMs = realClock.now() + SHRINK_MS_MAX;
  let best = original;
  const accepts = async (decisions: readonly Decision[]): Promise<boolean> => {
    if (realClock.now() > deadlineMs) return false;
    const record = await replay(decisions);
    if (record.failure?.kind !== original.record.failure?.kind) return false;
    best = { decisions, record };
    return true;
  };
  const removeSome = () =>
    minimize(best.decisions, async (decisions, first, count) => {
      const fewer = decisions.toSpliced(first, count);
      return (await accepts(fewer)) ? fewer : undefined;
    });
  const replaceEach = async (variantsOf: (decision: Decision) => Decision[]): Promise<void> => {
    for (const [index, decision] of best.decisions.entries())
      for (const variant of variantsOf(decision))
        if (await accepts(best.decisions.with(index, variant))) break;
  };
  await removeSome();
  for (let count = Number.POSITIVE_INFINITY; best.decisions.length < count;) {
    count = best.decisions.length;
    // One long delay can replace several short ones.
    await replaceEach((decision) => slowest(decision, best.record));
    await removeSome();
    await replaceEach((decision) => sooner(decision, best.record));
    await removeSome();
  }
  return best;
}

function slowest({ subject }: Decision, { steps }: RaceRecord): Decision[] {
  const input = steps.find((step) => step.input.key === subject)?.input;
  return input === undefined || input.maxMs === 0 ? [] : [{ subject, delayMs: input.maxMs }];
}

/** Returns the decisions that let the input wait only for one that has overtaken it, earliest first. */
function sooner({ subject }: Decision, { steps, held }: RaceRecord): Decision[] {
  const index = steps.findIndex((step) => step.input.key === subject);
  const input = steps[index]?.input ?? held.find(({ key }) => key === subject);
  if (input === undefined) return [];
  return steps
    .slice(steps.indexOf(input.cause!) + 1, index < 0 ? undefined : index)
    .filter((step) => step.input.kind !== 'crash')
    .slice(0, POSITIONS_MAX)
    .map((step) => ({ subject, after: step.input.key }));
}
