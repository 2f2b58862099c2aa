import { isDeepStrictEqual } from 'node:util';
import type { SnapshotFrom } from 'xstate';
import type { ActorDescription } from '../../../durable/operating/types.ts';
import type { ActorInvariant } from '../invariants/invariant.ts';
import { callError, type Failure } from '../recorder/history.ts';
import { type ChainPlan, type Link, type LinkContext, linkIdOf } from './link-machine.ts';

/** A chain after its repair. A link that does not exist is undefined. */
export interface Chain {
  readonly plan: ChainPlan;
  readonly links: readonly (ActorDescription | undefined)[];
}

export const A_RETRY_REFLECTS_THE_PRESENT = 'A retry reflects the present';
const DESCRIPTIONS_MATCH_THE_ACTORS = 'Descriptions match the actors';

/** The states of a link that invoke a child. */
const INVOKING: readonly unknown[] = ['output', 'request', 'promise'];

const repairedChainsFinish: ActorInvariant<Chain> = {
  name: 'Repaired chains finish',
  *violations({ plan, links }) {
    const ids = links.map((_, depth) => linkIdOf(plan, depth));
    // The innermost link that is stuck is the cause.
    for (const [depth, link] of [...links.entries()].reverse()) {
      const { status = 'missing', value, context, output, error } = link ?? {};
      const result = value === 'replied' ? (context as LinkContext).result : output;
      if (status === 'error' || !isDeepStrictEqual(result, ids.slice(depth)))
        yield `${ids[depth]} of ${JSON.stringify(plan)} is ${status} in the state ${value}, with ${error === undefined ? `the result ${result}` : callError(error).message}`;
    }
  },
};

const aRepairRepeatsNoRequest: ActorInvariant<Chain> = {
  name: 'A repair repeats no request',
  *violations({ plan, links }) {
    for (const [depth, link] of links.entries()) {
      const requests = (link?.context as LinkContext | undefined)?.requests;
      if (plan.waits[depth - 1] === 'request' && requests !== 1)
        yield `${linkIdOf(plan, depth)} has processed its request ${requests} times`;
    }
  },
};

export const CHAIN_INVARIANTS: readonly ActorInvariant<Chain>[] = [
  repairedChainsFinish,
  aRepairRepeatsNoRequest,
];

/** Holds for a chain that has finished. */
export const descriptionsMatchTheSnapshots: ActorInvariant<
  Pick<Chain, 'links'> & { readonly snapshots: readonly SnapshotFrom<Link>[] }
> = {
  name: DESCRIPTIONS_MATCH_THE_ACTORS,
  *violations({ links, snapshots }) {
    for (const [depth, snapshot] of snapshots.entries())
      for (const field of ['status', 'value', 'output'] as const)
        if (!isDeepStrictEqual(links[depth]![field], snapshot[field]))
          yield `${links[depth]!.id} has the ${field} ${snapshot[field]}, but is described with ${links[depth]![field]}`;
  },
};

/** Holds for the description of a link at any time. */
export const descriptionsAreConsistent: ActorInvariant<ActorDescription> = {
  name: DESCRIPTIONS_MATCH_THE_ACTORS,
  *violations({ id, status, value, error, failedEvent, invocations, timers }) {
    const described = `${id} is described as ${status} in the state ${value}`;
    if ((status === 'error') !== (error !== undefined)) yield `${described}, with the error ${error}`;
    if (status !== 'error' && failedEvent !== undefined)
      yield `${described}, with the failed event ${failedEvent.type}`;
    if (
      invocations.length !== Number(INVOKING.includes(value)) ||
      timers.length !== Number(value === 'delay')
    )
      yield `${described}, with ${invocations.length} invocations and ${timers.length} timers`;
  },
};

/** Checks the reported failures of an actor whose promise always rejects. */
export const slowFailuresEnd: ActorInvariant<{
  readonly failures: readonly Failure[];
  readonly restartsMax: number;
}> = {
  name: 'Slow failures use up the restarts',
  *violations({ failures, restartsMax }) {
    const { length } = failures.filter(({ restarts }) => restarts);
    if (length !== restartsMax || failures.length !== restartsMax + 1)
      yield `an actor that never makes progress failed ${failures.length} times and restarted ${length} times; restartsMax is ${restartsMax}`;
  },
};
