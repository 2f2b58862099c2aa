import { startActor } from 'synod/actor';
import { assign, emit, setup } from 'xstate';
import type { digest } from './digest.ts';
import { actors, type Message, type Token, type ToolCall } from './services.ts';

interface Context {
  tenant: string;
  messages: Message[];
  /** The customer's messages that the model has not seen yet. */
  unread: Message[];
  /** The tool calls of the last answer that have no result yet. */
  calls: ToolCall[];
}

export const conversation = setup({
  types: {
    input: {} as { tenant: string },
    context: {} as Context,
    events: {} as { type: 'message'; text: string } | { type: 'approve' | 'reject'; call: string },
    emitted: {} as
      | Token
      | { type: 'answered'; text: string }
      | { type: 'needsApproval'; call: string; text: string }
      | { type: 'unavailable' },
  },
  actors,
  delays: { patience: 3 * 24 * 60 * 60 * 1000 },
  guards: {
    // A decision names its call, so that a late or repeated one cannot apply to the next refund.
    isForThisCall: ({ context, event }) => 'call' in event && event.call === context.calls[0]!.id,
  },
  actions: {
    addResult: assign(({ context: { messages, calls } }, content: string) => ({
      messages: [...messages, { role: 'tool' as const, tool_call_id: calls[0]!.id, content }],
      calls: calls.slice(1),
    })),
    count: ({ self, context: { tenant } }) =>
      startActor<typeof digest>(self, 'digest', { id: tenant }).send({ type: 'answered' }),
  },
}).createMachine({
  context: ({ input }) => ({ tenant: input.tenant, messages: [], unread: [], calls: [] }),
  on: {
    message: {
      actions: assign({
        unread: ({ context, event }) => [...context.unread, { role: 'user', content: event.text }],
      }),
    },
  },
  initial: 'idle',
  states: {
    idle: {
      always: {
        guard: ({ context }) => context.unread.length > 0,
        target: 'answering',
        actions: assign(({ context }) => ({
          messages: [...context.messages, ...context.unread],
          unread: [],
        })),
      },
    },
    answering: {
      invoke: {
        id: 'answer',
        src: 'answer',
        input: ({ context: { tenant, messages } }) => ({ tenant, messages }),
        onDone: {
          target: 'answered',
          // Only a complete answer enters the history, however often the promise has run.
          actions: assign(({ context, event: { output } }) => ({
            messages: [...context.messages, output],
            calls: output.tool_calls ?? [],
          })),
        },
        onError: { target: 'idle', actions: emit({ type: 'unavailable' }) },
      },
    },
    answered: {
      always: [
        { guard: ({ context }) => context.calls.length > 0, target: 'nextCall' },
        {
          target: 'idle',
          actions: [
            'count',
            emit(({ context }) => ({ type: 'answered', text: context.messages.at(-1)!.content ?? '' })),
          ],
        },
      ],
    },
    nextCall: {
      always: [
        { guard: ({ context }) => context.calls.length === 0, target: 'answering' },
        { guard: ({ context }) => context.calls[0]!.function.name === 'refund', target: 'approval' },
        { target: 'calling' },
      ],
    },
    approval: {
      entry: emit(({ context: { calls } }) => ({
        type: 'needsApproval',
        call: calls[0]!.id,
        text: calls[0]!.function.arguments,
      })),
      on: {
        approve: { guard: 'isForThisCall', target: 'calling' },
        reject: {
          guard: 'isForThisCall',
          target: 'nextCall',
          actions: { type: 'addResult', params: 'The refund was rejected.' },
        },
      },
      after: {
        patience: {
          target: 'nextCall',
          actions: { type: 'addResult', params: 'Nobody approved the refund.' },
        },
      },
    },
    calling: {
      invoke: {
        src: 'callShop',
        input: ({ context: { tenant, calls } }) => ({ tenant, ...calls[0]!.function }),
        onDone: { target: 'nextCall', actions: { type: 'addResult', params: ({ event }) => event.output } },
        onError: { target: 'nextCall', actions: { type: 'addResult', params: 'The shop did not respond.' } },
      },
    },
  },
});
