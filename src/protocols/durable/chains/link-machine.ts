import type { AnyActorRef } from 'xstate';
import { assign, fromPromise, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import {
  actorOf,
  fromOutput,
  fromRequest,
  type RemoteActor,
  reply,
  startActor,
  watch,
} from '../../../durable/logic/index.ts';

export type Wait = 'output' | 'request' | 'watch';

/** Where the innermost link has its bug. If it is `missing`, the link does not exist until the operator starts it. */
export type Bug = 'initialization' | 'request' | 'delay' | 'promise' | 'missing';

export interface ChainPlan {
  readonly id: string;
  /** How each link waits for the next one. The chain has one more link than this list has elements. */
  readonly waits: readonly Wait[];
  readonly bug: Bug;
  /** How long the delay of the innermost link takes. */
  readonly ms: number;
  /** Whether a link stays active after it has replied, so that it would count a repeated request. */
  readonly staysActive: boolean;
}

export interface LinkInput {
  /** Identifies the workload run to the {@link LinkEnvironment}. */
  readonly run: string;
  readonly plan: ChainPlan;
  /** The position in the chain, where 0 is the outermost link. */
  readonly depth: number;
}

export interface LinkContext extends LinkInput {
  /** The number of requests that the link has processed. */
  readonly requests: number;
  readonly request?: LinkEvent;
  /** The ids of this link and of all links inside it. */
  readonly result?: readonly string[];
}

export type LinkEvent =
  | { readonly type: 'request' }
  | { readonly type: `xstate.done.actor.link/${string}`; readonly output: readonly string[] };

/** The world outside the actor system, which survives all crashes. */
export interface LinkEnvironment {
  hasBug(chain: string): boolean;
  /** Waits for as long as the promise of a chain's innermost link takes. */
  perform(plan: ChainPlan): Promise<void>;
}

export type Link = Statechart<LinkContext, LinkEvent, LinkInput>;

export function linkIdOf({ id }: ChainPlan, depth: number): string {
  return `${id}.${depth}`;
}

function startNext(self: AnyActorRef, { run, plan, depth }: LinkInput): RemoteActor {
  const id = linkIdOf(plan, depth + 1);
  if (plan.bug === 'missing' && depth + 1 === plan.waits.length) return actorOf(self, 'link', id);
  return startActor(self, 'link', { id, input: { run, plan, depth: depth + 1 } satisfies LinkInput });
}

/** Creates a machine that waits for the next link of its chain and handles no error, so that failures escalate. */
export function createLink(environmentOf: (run: string) => LinkEnvironment): Link {
  const check = ({ run, plan, depth }: LinkInput, place: Bug): void => {
    if (depth === plan.waits.length && plan.bug === place && environmentOf(run).hasBug(plan.id))
      throw new Error(`planned bug in ${plan.id}`);
  };
  const onDone = {
    target: 'finishing',
    actions: {
      type: 'finish',
      params: ({ event }: { readonly event: { readonly output: unknown } }) => event.output,
    },
  } as const;
  return setup({
    types: {} as { context: LinkContext; events: LinkEvent; input: LinkInput },
    actors: {
      output: fromOutput(),
      request: fromRequest(),
      promise: fromPromise<readonly string[], LinkInput>(async ({ input }) => {
        await environmentOf(input.run).perform(input.plan);
        check(input, 'promise');
        return [];
      }),
    },
    actions: {
      count: assign({ requests: ({ context }) => context.requests + 1 }),
      finish: assign({
        result: ({ context: { plan, depth } }, inner: unknown) => [
          linkIdOf(plan, depth),
          ...(inner as string[]),
        ],
      }),
    },
    guards: { waitsWith: ({ context: { plan, depth } }, wait: Wait) => plan.waits[depth] === wait },
    delays: { work: ({ context }) => context.plan.ms },
  }).createMachine({
    id: 'link',
    context: ({ input }) => {
      check(input, 'initialization');
      return { ...input, requests: 0 };
    },
    output: ({ context }) => context.result,
    initial: 'idle',
    on: { request: { actions: 'count' } },
    states: {
      idle: {
        always: {
          guard: ({ context: { plan, depth } }) => plan.waits[depth - 1] !== 'request',
          target: 'starting',
        },
        on: {
          request: {
            target: 'starting',
            actions: [
              ({ context }) => check(context, 'request'),
              'count',
              assign({ request: ({ event }) => event }),
            ],
          },
        },
      },
      starting: {
        always: [
          { guard: { type: 'waitsWith', params: 'output' }, target: 'output' },
          { guard: { type: 'waitsWith', params: 'request' }, target: 'request' },
          { guard: { type: 'waitsWith', params: 'watch' }, target: 'watch' },
          { target: 'delay' },
        ],
      },
      output: {
        invoke: { src: 'output', input: ({ self, context }) => ({ to: startNext(self, context) }), onDone },
      },
      request: {
        invoke: {
          src: 'request',
          input: ({ self, context }) => ({ to: startNext(self, context), event: { type: 'request' } }),
          onDone,
        },
      },
      watch: {
        entry: ({ self, context }) => watch(self, startNext(self, context)),
        on: { 'xstate.done.actor.*': onDone },
      },
      delay: { after: { work: { target: 'promise', actions: ({ context }) => check(context, 'delay') } } },
      promise: {
        invoke: {
          src: 'promise',
          input: ({ context: { run, plan, depth } }) => ({ run, plan, depth }),
          onDone,
        },
      },
      finishing: {
        entry: ({ context: { request, result } }) => request && reply(request, result),
        always: [
          {
            guard: ({ context }) => context.request !== undefined && context.plan.staysActive,
            target: 'replied',
          },
          { target: 'finished' },
        ],
      },
      replied: {},
      finished: { type: 'final' },
    },
  });
}
