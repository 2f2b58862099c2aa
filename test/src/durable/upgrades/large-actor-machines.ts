import { assign, setup } from 'xstate';

/** Set only while write-large-actor.ts runs. */
const IS_WRITING = process.env.SYNOD_FORMER_DATA_FOLDER !== undefined;

interface Author {
  readonly name: string;
}

interface Message {
  readonly author: Author;
  readonly text: string;
}

export interface Conversation {
  readonly authors: Map<string, Author>;
  readonly messages: Message[];
  readonly latest: Message | undefined;
}

const empty = (): Conversation => ({ authors: new Map(), messages: [], latest: undefined });

/** Appends about 100 bytes. All messages of an author share one object. */
function withMessage({ authors, messages }: Conversation, number: number): Conversation {
  const name = `author ${number % 7}`;
  const author = authors.get(name) ?? { name };
  const latest = { author, text: `message ${number} `.padEnd(100, '.') };
  return { authors: new Map(authors).set(name, author), messages: [...messages, latest], latest };
}

/** Returns the context after the messages from 0 to `count - 1`. */
export function conversationOf(count: number): Conversation {
  return Array.from({ length: count }, (_, number) => number).reduce(withMessage, empty());
}

export const attributes = {
  conversation: ({ context }: { readonly context: Conversation }) => ({
    author: [...context.authors.keys()],
  }),
};

export const conversation = setup({
  types: { context: {} as Conversation, events: {} as { type: 'say'; number: number } | { type: 'block' } },
}).createMachine({
  context: empty,
  on: {
    say: { actions: assign(({ context, event }) => withMessage(context, event.number)) },
    // Blocks the writer's executor, so that later events stay unprocessed.
    block: { actions: () => IS_WRITING && Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0) },
  },
});
