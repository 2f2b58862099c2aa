import { originOf, resultOf } from '../recorder/recorder-machine.ts';
import type { ActorInvariant } from './invariant.ts';

/**
 * All runs of an invocation have the same idempotency key, which no other invocation shares. Every invocation
 * runs and completes.
 */
export const idempotencyKeys: ActorInvariant = {
  name: 'Idempotency keys',
  *violations({ history, positions, invocations }) {
    for (const [entry, ofEntry] of invocations) {
      const keys = new Set(ofEntry.map(({ key }) => key));
      if (keys.size > 1) yield `the promise of ${entry} ran with the keys ${[...keys].join(' and ')}`;
    }
    for (const [key, ofKey] of Map.groupBy([...invocations.values()].flat(), ({ key }) => String(key))) {
      const entries = new Set(ofKey.map(({ entry }) => entry));
      if (entries.size > 1) yield `the promises of ${[...entries].join(' and ')} share the key ${key}`;
    }
    for (const entry of positions.keys())
      if (entry === resultOf(originOf(entry)) && !invocations.has(originOf(entry)))
        yield `${entry} was processed, but its promise did not run`;
    for (const [actor, final] of history.finals) {
      if (final?.status !== 'active') continue;
      const { charge, log } = final.context;
      if (charge !== undefined && !log.includes(resultOf(charge.id)))
        yield `${actor} is still waiting for the promise of ${charge.id}`;
    }
  },
};
