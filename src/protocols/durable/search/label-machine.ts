import { assign, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';

export interface LabelContext {
  readonly colors: readonly string[];
}

export type LabelEvent = ({ readonly type: 'paint' } & LabelContext) | { readonly type: 'finish' | 'toggle' };

type Snapshot = { readonly context: LabelContext };
type Indexed = { readonly color: readonly string[] };

export const inLowerCase = ({ context }: Snapshot): Indexed => ({ color: context.colors });
export const inUpperCase = ({ context }: Snapshot): Indexed => ({
  color: context.colors.map((color) => color.toUpperCase()),
});

/** Changes its attributes and its state independently. */
export const label: Statechart<LabelContext, LabelEvent, LabelContext> = setup({
  types: {} as { context: LabelContext; events: LabelEvent; input: LabelContext },
}).createMachine({
  id: 'label',
  context: ({ input }) => input,
  initial: 'even',
  on: { paint: { actions: assign({ colors: ({ event }) => event.colors }) }, finish: '.done' },
  states: { even: { on: { toggle: 'odd' } }, odd: { on: { toggle: 'even' } }, done: { type: 'final' } },
});
