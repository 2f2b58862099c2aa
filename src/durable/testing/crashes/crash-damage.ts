import { describeThrown } from '../../logic/thrown.ts';
import type { Deed } from '../activity.ts';
import type { RunRecord } from './crash-run.ts';

/** Why a run with a crash fails. */
export interface Damage {
  readonly problem: string;
  readonly cause: unknown;
}

/** Returns the failure of the test, or else harm from the crash that its assertions have not noticed. */
export function damageOf(run: RunRecord, baseline: RunRecord): Damage | undefined {
  if (run.failure !== undefined)
    return { problem: describeThrown(run.failure.error).trimEnd(), cause: run.failure.error };
  const loss = addedDeed('failed', run, baseline);
  if (loss !== undefined) {
    const problem = `${loss.actor} failed permanently, which does not happen without a crash: ${describeThrown(loss.error).trimEnd()}`;
    return { problem, cause: loss.error };
  }
  const [action] = run.lostActions;
  if (action === undefined) return undefined;
  const problem =
    `the async action ${action.name} of ${action.actor} had not finished and did not run again, so a real crash ` +
    'loses the rest of it. Invoke a promise instead, or do not return the promise if its work may be lost';
  return { problem, cause: undefined };
}

/** Compares by machine rather than by actor, because a test may choose new ids in each run. */
function addedDeed(kind: Deed['kind'], run: RunRecord, baseline: RunRecord): Deed | undefined {
  const deedsOf = ({ entries }: RunRecord): Deed[] =>
    entries.filter((entry) => entry.kind === kind) as Deed[];
  const actorsOf = (deeds: Deed[], { actor }: Deed): Set<string> =>
    new Set(deeds.map((deed) => deed.actor).filter((other) => other.split('/')[0] === actor.split('/')[0]));
  const actual = deedsOf(run);
  const expected = deedsOf(baseline);
  return actual.find((deed) => {
    const known = actorsOf(expected, deed);
    return !known.has(deed.actor) && actorsOf(actual, deed).size > known.size;
  });
}
