import { isDeepStrictEqual } from 'node:util';
import type { ActorInvariant } from '../invariants/invariant.ts';
import { type JobContext, requestIdOf } from './addressing-machines.ts';

/** The state of the addressing workload's actors. */
export interface AddressingEvidence {
  readonly jobs: readonly (JobContext & { readonly hasHelper: boolean })[];
  /** The ids of the requests that the tellers have processed. */
  readonly requests: readonly string[];
  readonly areHelpersStopped: boolean;
}

/** Every request is processed once, and its invocation receives the reply to that request and no other. */
const aRequestGetsItsOwnReply: ActorInvariant<AddressingEvidence> = {
  name: 'A request gets its own reply',
  *violations({ jobs, requests }) {
    for (const { plan, replies } of jobs) {
      for (const index of plan.repliesAfterMs.keys()) {
        const request = requestIdOf(plan, index);
        const times = requests.filter((other) => other === request).length;
        if (times !== (plan.isThrowing ? 0 : 1)) yield `the request ${request} was processed ${times} times`;
        if (plan.isThrowing || replies[index] === null || replies[index] === request) continue;
        yield index < replies.length
          ? `the request ${request} received the reply ${replies[index]}`
          : `the request ${request} is still waiting for its reply`;
      }
    }
  },
};

/**
 * A transition that calls `startActor` starts the actor once, before the events that follow, or not at all if the
 * transition throws. `fromOutput` receives the actor's output.
 */
const actorsAreStartedExactlyOnce: ActorInvariant<AddressingEvidence> = {
  name: 'Actors are started exactly once',
  *violations({ jobs, areHelpersStopped }) {
    for (const { plan, output, hasHelper } of jobs) {
      const helper = `the helper of ${plan.id}`;
      if (plan.isThrowing) {
        if (hasHelper) yield `${helper} was started by a transition that threw`;
        continue;
      }
      if (hasHelper && areHelpersStopped) yield `${helper} was started again after it was stopped`;
      if (!hasHelper && !areHelpersStopped) yield `${helper} was not started`;
      if (!isDeepStrictEqual(output, [plan.id, 'greet']))
        yield `${plan.id} received the output ${output} instead of its helper's input and one event`;
    }
  },
};

export const ADDRESSING_INVARIANTS: readonly ActorInvariant<AddressingEvidence>[] = [
  aRequestGetsItsOwnReply,
  actorsAreStartedExactlyOnce,
];
