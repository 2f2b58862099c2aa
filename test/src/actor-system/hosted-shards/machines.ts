import { threadId } from 'node:worker_threads';
import { assign, createMachine, sendTo } from 'xstate';
import { actorOf } from '../../../../machines/actor-system/index.ts';

export const PLAYERS = 12;

/** Records each ball, and passes it to the next player until it has made its last hop. */
export const player = createMachine({
  types: {} as {
    context: { number: number; hops: number[]; thread: number };
    input: number;
    events: { type: 'ball'; hop: number; last: number } | { type: 'exit' | 'throwLater' };
  },
  context: ({ input }) => ({ number: input, hops: [], thread: threadId }),
  on: {
    ball: {
      guard: ({ event }) => event.hop < event.last,
      actions: [
        assign({ hops: ({ context, event }) => [...context.hops, event.hop] }),
        sendTo(
          ({ context, self }) => actorOf(self, 'player', `p${(context.number + 1) % PLAYERS}`),
          ({ event }) => ({ ...event, hop: event.hop + 1 }),
        ),
      ],
    },
    exit: { actions: () => process.exit(1) },
    throwLater: { actions: () => void Promise.reject(new Error('planned failure')) },
  },
});
