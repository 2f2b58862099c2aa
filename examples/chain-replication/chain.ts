import { type Address, decode, encode, type LoadProgram, persist, type Received, send } from 'synod/runtime';
import { assertEvent, assign, setup } from 'xstate';

type Entry = { client: Address; value: number };
type Input = { previous: Address | undefined; next: Address | undefined; log: Entry[] };
/** `committed` is the number of entries that are known to have reached the tail. */
export type Replica = Input & { committed: number };

type ChainMessage =
  | { type: 'write'; value: number }
  | { type: 'read' }
  | { type: 'update'; start: number; entries: Entry[] }
  | { type: 'ack'; committed: number };

const replica = setup({
  types: {} as { input: Input; context: Replica; events: Received<ChainMessage> },
  guards: {
    isTail: ({ context }) => context.next === undefined,
    hasPending: ({ context }) => context.committed < context.log.length,
    isNewWrite: ({ context, event }) => context.log.every(({ client }) => client !== event.from),
    isNewAck: ({ context, event }) => event.type === 'ack' && event.committed > context.committed,
  },
  actions: {
    append: assign(({ context: { log }, event }) => {
      assertEvent(event, 'write');
      return { log: [...log, { client: event.from, value: event.value }] };
    }),
    merge: assign(({ context: { log }, event }) => {
      assertEvent(event, 'update');
      return { log: [...log, ...event.entries.slice(log.length - event.start)] };
    }),
    commit: assign(({ context, event }) => ({
      committed: event.type === 'ack' ? event.committed : context.log.length,
    })),
    // The remaining actions return effects. A message leaves the node only after earlier writes are on disk.
    save: ({ context: { log, committed } }) =>
      log.slice(committed).map((entry, i) => persist({ key: ['log', committed + i], value: encode(entry) })),
    forward: ({ context: { next, log, committed } }) =>
      next && send(next, { type: 'update', start: committed, entries: log.slice(committed) }),
    acknowledge: ({ context: { previous, committed } }) =>
      previous && send(previous, { type: 'ack', committed }),
    confirm: ({ context: { previous, log, committed }, event }) => {
      if (previous !== undefined) return undefined;
      const entries =
        event.type === 'ack'
          ? log.slice(committed, event.committed)
          : log.slice(0, committed).filter(({ client }) => client === event.from);
      return entries.map(({ client }) => send(client, { type: 'written' }));
    },
    respond: ({ context, event }) =>
      send(event.from, { type: 'value', value: context.log.at(-1)?.value ?? null }),
  },
}).createMachine({
  id: 'replica',
  context: ({ input }) => ({ ...input, committed: 0 }),
  initial: 'idle',
  on: {
    write: [{ guard: 'isNewWrite', actions: ['append', 'save'] }, { actions: 'confirm' }],
    update: { actions: ['merge', 'save', 'acknowledge'] },
  },
  states: {
    idle: {
      always: [
        { guard: 'isTail', target: 'tail' },
        { guard: 'hasPending', target: 'forwarding' },
      ],
    },
    forwarding: {
      entry: 'forward',
      after: { 50: { target: 'forwarding', reenter: true } },
      on: { ack: { guard: 'isNewAck', target: 'idle', actions: ['confirm', 'commit', 'acknowledge'] } },
    },
    tail: {
      on: { update: { actions: ['merge', 'save', 'commit', 'acknowledge'] }, read: { actions: 'respond' } },
    },
  },
});

/** Runs each time a node starts, and restores the log from the node's journal. */
export const program: LoadProgram = ({ node, nodes, journal }) => {
  const chain = nodes.map((name): Address => `${name}/replica`);
  const index = nodes.indexOf(node);
  const log = [...journal.range(['log'])].map(([, bytes]) => decode<Entry>(bytes));
  const input: Input = { previous: chain[index - 1], next: chain[index + 1], log };
  return { roles: { replica }, start: [{ role: 'replica', input }] };
};
