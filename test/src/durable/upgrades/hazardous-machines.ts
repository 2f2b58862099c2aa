import { assign, createMachine } from 'xstate';

const release = process.env.SYNOD_TEST_RELEASE ?? 'first';

export const counter = createMachine({
  version: release === 'first' ? '1' : '2',
  context: ({ input }) => ({ isOdd: input === 'odd', count: 0 }),
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  type: 'parallel',
  states: { main: {}, ...(release === 'exiting entry' && { added: { entry: () => process.exit(1) } }) },
});

export const migrations = {
  counter(snapshot: { readonly context: { readonly isOdd: boolean } }): unknown {
    if (release === 'exiting migration') process.exit(1);
    while (release === 'hanging migration' && snapshot.context.isOdd);
    return snapshot;
  },
};

export const attributes = release.endsWith('attributes')
  ? {
      counter({ context }: { readonly context: { readonly isOdd: boolean; readonly count: number } }) {
        if (release === 'exiting attributes' && context.isOdd) process.exit(1);
        return { count: context.count };
      },
    }
  : undefined;
