import { assign, fromPromise, setup } from 'xstate';

export type Data = Readonly<Record<string, unknown>>;
type Event = { type: 'set'; data: Data } | { type: 'pay' | 'finish' | 'throw' };

/** The actions and promises that have run. */
export const effects: string[] = [];

/** Returns a machine that keeps its input as `context.data`. */
export function accountOf(version = '1', paid = 'paid') {
  return setup({
    types: {} as { context: { data: Data }; input: Data | undefined; events: Event },
    actors: { charge: fromPromise(async () => void effects.push('charge')) },
  }).createMachine({
    version,
    context: ({ input }) => ({ data: input ?? {} }),
    entry: () => void effects.push('entry'),
    initial: 'open',
    states: { open: { on: { pay: paid } }, [paid]: { invoke: { src: 'charge' } }, closed: { type: 'final' } },
    on: {
      set: { actions: assign({ data: ({ event }) => event.data }) },
      finish: '.closed',
      throw: {
        actions: assign(() => {
          throw new Error('no such step');
        }),
      },
    },
  });
}

export type Snapshot = { readonly context: { readonly data: Data } };

export const allData = ({ context }: Snapshot): Data => context.data;
export const asOwner = ({ context }: Snapshot): Data => ({ owner: context.data.customer });

export async function idsOf(actors: AsyncIterable<{ readonly id: string }>): Promise<string[]> {
  const ids: string[] = [];
  for await (const { id } of actors) ids.push(id);
  return ids.sort();
}
