import { scheduleTimer } from '../../../../actors/xstate/actors.ts';
import { assign, setup } from '../../../../actors/xstate/library.ts';
import { actorOf, fromOutput, fromRequest, reply, startActor } from '../../../durable/logic/index.ts';

export interface TellerRequest {
  readonly type: 'request';
  readonly id: string;
  readonly replyAfterMs: number;
}

/** Logs each request, and replies with its id, immediately or after a delay. */
export const teller = setup({
  types: {} as {
    context: { log: readonly string[] };
    events: TellerRequest | { type: 'due'; request: TellerRequest };
  },
  actions: { append: assign({ log: ({ context, event }) => [...context.log, (event as TellerRequest).id] }) },
}).createMachine({
  id: 'teller',
  context: { log: [] },
  on: {
    request: [
      {
        guard: ({ event }) => event.replyAfterMs === 0,
        actions: ['append', ({ event }) => reply(event, event.id)],
      },
      {
        actions: [
          'append',
          // The id keeps XState from drawing a random one.
          ({ self, event }) => {
            const due = { type: 'due', request: event };
            scheduleTimer(self, self, due, event.replyAfterMs, event.id);
          },
        ],
      },
    ],
    due: { actions: ({ event: { request } }) => reply(request, request.id) },
  },
});

/** Finishes some time after its first `greet` event. Its output is its input, followed by those events. */
export const helper = setup({
  types: {} as {
    context: { log: readonly string[] };
    events: { type: 'greet' };
    input: string;
    output: readonly string[];
  },
}).createMachine({
  id: 'helper',
  context: ({ input }) => ({ log: [input] }),
  output: ({ context }) => context.log,
  initial: 'waiting',
  states: {
    waiting: {
      on: {
        greet: { target: 'working', actions: assign({ log: ({ context }) => [...context.log, 'greet'] }) },
      },
    },
    working: {
      on: { greet: { actions: assign({ log: ({ context }) => [...context.log, 'greet'] }) } },
      after: { 150: 'finished' },
    },
    finished: { type: 'final' },
  },
});

/** Describes what a `job` does. Its helper has the same id as the job. */
export interface JobPlan {
  readonly id: string;
  readonly teller: string;
  /** Whether the transition that starts the helper throws afterwards. */
  readonly isThrowing: boolean;
  /** How long the teller takes for each request. */
  readonly repliesAfterMs: readonly number[];
  /** How long the job waits for each reply except the last, before it sends the next request. */
  readonly patienceMs: number;
}

export interface JobContext {
  readonly plan: JobPlan;
  /** For each request, the reply or the error. Null if the job did not wait for it. */
  readonly replies: readonly unknown[];
  /** The helper's output or error. */
  readonly output?: unknown;
}

export const requestIdOf = ({ id }: JobPlan, index: number): string => `${id}:${index}`;

const isLastRequest = ({ plan, replies }: JobContext): boolean =>
  replies.length === plan.repliesAfterMs.length - 1;

/** Starts a helper, sends a teller several requests from one state, and then waits for the helper's output. */
export const job = setup({
  types: {} as { context: JobContext; events: { type: 'run' }; input: JobPlan },
  actors: { ask: fromRequest<string, TellerRequest>(), output: fromOutput<typeof helper>() },
  actions: {
    keep: assign({ replies: ({ context }, value: { reply: unknown }) => [...context.replies, value.reply] }),
  },
  delays: {
    patience: ({ context }) => (isLastRequest(context) ? Number.POSITIVE_INFINITY : context.plan.patienceMs),
  },
}).createMachine({
  id: 'job',
  context: ({ input }) => ({ plan: input, replies: [] }),
  initial: 'idle',
  states: {
    idle: {
      on: {
        run: {
          target: 'asking',
          actions: ({ self, context: { plan } }) => {
            startActor<typeof helper>(self, 'helper', { id: plan.id, input: plan.id }).send({
              type: 'greet',
            });
            if (plan.isThrowing) throw new Error(`planned failure of ${plan.id}`);
          },
        },
      },
    },
    asking: {
      invoke: {
        src: 'ask',
        input: ({ self, context: { plan, replies } }) => ({
          to: actorOf(self, 'teller', plan.teller),
          event: {
            type: 'request',
            id: requestIdOf(plan, replies.length),
            replyAfterMs: plan.repliesAfterMs[replies.length]!,
          },
        }),
        onDone: {
          target: 'asked',
          actions: { type: 'keep', params: ({ event }) => ({ reply: event.output }) },
        },
        onError: {
          target: 'asked',
          actions: { type: 'keep', params: ({ event }) => ({ reply: String(event.error) }) },
        },
      },
      after: { patience: { target: 'asked', actions: { type: 'keep', params: { reply: null } } } },
    },
    asked: {
      always: [
        {
          guard: ({ context }) => context.replies.length < context.plan.repliesAfterMs.length,
          target: 'asking',
        },
        { target: 'collecting' },
      ],
    },
    collecting: {
      invoke: {
        src: 'output',
        input: ({ self, context }) => ({ to: actorOf(self, 'helper', context.plan.id) }),
        onDone: { target: 'complete', actions: assign({ output: ({ event }) => event.output }) },
        onError: { target: 'complete', actions: assign({ output: ({ event }) => String(event.error) }) },
      },
    },
    // Not a final state, so that the actor is loaded again after a restart and could repeat its effects.
    complete: {},
  },
});

export interface AddressingModule {
  readonly teller: typeof teller;
  readonly helper: typeof helper;
  readonly job: typeof job;
}
