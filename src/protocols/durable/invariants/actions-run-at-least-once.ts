import { wasRejected } from '../recorder/evidence.ts';
import { isPure, isThrowing } from '../recorder/recorder-machine.ts';
import type { ActorInvariant } from './invariant.ts';

/**
 * The action of a processed event runs at least once, and exactly once if there is no crash or failover. No
 * action or promise runs for an event that is not stored: the event is eventually processed or reported as
 * having thrown.
 */
export const actionsRunAtLeastOnce: ActorInvariant = {
  name: 'Actions run at least once',
  *violations(evidence) {
    const { history, positions, actions, invocations, calls } = evidence;
    for (const entry of positions.keys())
      if (!actions.has(entry) && !isPure(calls.get(entry)?.event))
        yield `${entry} was processed, but its action did not run`;
    for (const [entry, runs] of [...actions, ...invocations]) {
      const [first, second] = runs;
      // A supervised restart invokes a promise again.
      if (second?.kind === 'action' && !history.wasDisruptedBy(second.atMs))
        yield `the action of ${entry} ran twice, although nothing had crashed or failed over`;
      const call = calls.get(entry);
      if (call?.event !== undefined && isThrowing(call.event)) {
        if (!evidence.hasThrown(entry)) yield `the action of ${entry} threw, but the error was not reported`;
        continue;
      }
      if (call !== undefined && wasRejected(call))
        yield `the action of ${entry} ran, but its event was rejected`;
      const final = history.finals.get(calls.get(first!.incarnation)?.actor ?? '');
      if (final?.context.incarnation === first!.incarnation && !final.context.log.includes(entry))
        yield `the action of ${entry} ran, but the actor has not processed its event`;
    }
  },
};
