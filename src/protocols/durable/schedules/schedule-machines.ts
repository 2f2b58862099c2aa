// The machines module of runs with `schedules`.
import type { EventObject } from 'xstate';
import { assign, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { cron } from '../../../durable/logic/index.ts';
import { environmentsOf } from '../simulated-machines.ts';

export * from '../simulated-machines.ts';

export const SCHEDULE_MACHINES_URL: string = import.meta.url;
export const PERIOD_MS = 1000;
export const TICKS = 4;

export interface TickerInput {
  readonly run: string;
  readonly workMs: number;
}

export interface TickerContext extends TickerInput {
  /** The wall-clock times at which the machine began to wait, and at which its schedule fired. */
  readonly entered: readonly number[];
  readonly fired: readonly number[];
}

const timeOf = ({ run }: TickerInput): number => environmentsOf(run).timeMs();

/** Works for a while at each of several full seconds. */
export const ticker: Statechart<TickerContext, EventObject, TickerInput> = setup({
  types: {} as { context: TickerContext; input: TickerInput; events: EventObject },
  delays: { second: cron('* * * * * *'), work: ({ context }) => context.workMs },
}).createMachine({
  id: 'ticker',
  context: ({ input }) => ({ ...input, entered: [], fired: [] }),
  initial: 'waiting',
  states: {
    waiting: {
      entry: assign({ entered: ({ context }) => [...context.entered, timeOf(context)] }),
      after: { second: 'working' },
    },
    working: {
      entry: assign({ fired: ({ context }) => [...context.fired, timeOf(context)] }),
      always: { guard: ({ context }) => context.fired.length === TICKS, target: 'done' },
      after: { work: 'waiting' },
    },
    done: { type: 'final' },
  },
});
