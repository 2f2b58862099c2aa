import type { UIMessage } from 'ai';
import { assign, forwardTo, setup } from 'xstate';
import type { Decision, Progress, Token } from './ai-sdk.ts';
import { answer } from './answer.ts';

interface Context {
  tenant: string;
  messages: UIMessage[];
  /** The customer's messages that have arrived during an answer. */
  unread: UIMessage[];
  progress: Progress | undefined;
}

/** Keeps the history. Each answer is a function of its own, so stopping one does not end the conversation. */
export const conversation = setup({
  types: {
    input: {} as { tenant: string },
    context: {} as Context,
    events: {} as { type: 'message'; id: string; text: string } | Decision | { type: 'synod.cancel' },
    emitted: {} as Token,
  },
  actors: { answer },
}).createMachine({
  context: ({ input }) => ({ tenant: input.tenant, messages: [], unread: [], progress: undefined }),
  on: {
    message: {
      actions: assign({
        unread: ({ context, event: { id, text } }) => [
          ...context.unread,
          { id, role: 'user', parts: [{ type: 'text', text }] },
        ],
      }),
    },
  },
  initial: 'idle',
  states: {
    idle: {
      always: {
        guard: ({ context }) => context.unread.length > 0,
        target: 'answering',
        actions: assign(({ context: { messages, unread } }) => ({
          messages: [...messages, ...unread],
          unread: [],
          progress: { id: `answer-${messages.length}`, chunks: [], calls: 0, approvals: [] },
        })),
      },
      // The answer has ended by itself just before.
      on: { 'synod.cancel': 'idle' },
    },
    answering: {
      invoke: {
        id: 'answer',
        src: 'answer',
        input: ({ context: { tenant, messages, progress } }) => ({ id: progress!.id, tenant, messages }),
        onSnapshot: {
          actions: assign({
            progress: ({ context, event }) => event.snapshot.context.state ?? context.progress,
          }),
        },
        onDone: {
          target: 'idle',
          actions: assign(({ context, event }) => ({
            messages: [...context.messages, event.output],
            progress: undefined,
          })),
        },
      },
      on: { decision: { actions: forwardTo('answer') }, 'synod.cancel': { actions: forwardTo('answer') } },
    },
  },
});
