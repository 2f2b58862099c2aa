// The machines module of runs with `overload`.
import { assign, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';

export * from '../simulated-machines.ts';

export const OVERLOAD_MACHINES_URL: string = import.meta.url;

type Tally = { readonly numbers: readonly number[] };
type Add = { readonly type: 'add'; readonly number: number };

/** Keeps the numbers of its events. */
export const tally: Statechart<Tally, Add> = setup({
  types: {} as { context: Tally; events: Add },
}).createMachine({
  id: 'tally',
  context: { numbers: [] },
  on: { add: { actions: assign({ numbers: ({ context, event }) => [...context.numbers, event.number] }) } },
});
