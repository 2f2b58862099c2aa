import { inspect, isDeepStrictEqual } from 'node:util';
import { describeCall } from '../recorder/evidence.ts';
import type { Observed } from '../recorder/history.ts';
import type { ActorInvariant } from './invariant.ts';

/** Every snapshot equals the one that plain `createActor` reaches with the same events, timers and results. */
export const snapshotsMatchXState: ActorInvariant = {
  name: 'Snapshots match XState',
  *violations(evidence) {
    for (const { call, snapshot } of evidence.snapshots) {
      const expected = evidence.expected(snapshot);
      // A failed actor keeps the state that it had before the failure.
      const actual = snapshot.status === 'error' ? { ...snapshot, status: 'active' } : snapshot;
      const [seen, wanted] = [comparable(actual), expected && comparable(expected)];
      if (!isDeepStrictEqual(seen, wanted))
        yield `${describeCall(call)} saw ${show(seen)}, but XState produces ${show(wanted)}`;
    }
  },
};

/** Omits the payload, which a separate invariant checks. */
function comparable({ context: { payload: _, ...context }, ...rest }: Observed): object {
  return { ...rest, context };
}

function show(value: unknown): string {
  return inspect(value, { depth: 4, breakLength: Number.POSITIVE_INFINITY, compact: true });
}
