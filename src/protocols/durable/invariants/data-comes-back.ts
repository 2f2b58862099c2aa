import { describeCall } from '../recorder/evidence.ts';
import { changedFields } from '../recorder/payload.ts';
import type { ActorInvariant } from './invariant.ts';

/**
 * A value in the context equals the value that the event carried, even if the actor was reloaded in between.
 */
export const dataComesBack: ActorInvariant = {
  name: 'Data comes back as it went in',
  *violations(evidence) {
    for (const { call, snapshot } of evidence.snapshots) {
      const expected = evidence.expected(snapshot);
      if (expected === undefined) continue;
      const changed = changedFields(snapshot.context.payload, expected.context.payload);
      if (changed.length > 0)
        yield `${describeCall(call)} saw changed values in these fields: ${changed.join(', ')}`;
    }
  },
};
