// The machines module of runs with `fleet`.
import type { EventObject } from 'xstate';
import { assign, fromPromise, setup } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';
import { environmentsOf, type FleetEnvironment } from '../simulated-machines.ts';

export * from '../simulated-machines.ts';

export const FLEET_MACHINES_URL: string = import.meta.url;
export const BEAT_MS = 400;

export type PatientEvent =
  | { readonly type: 'count' | 'killInAction' | 'killInAssign' }
  /** Starts a promise that never ends. */
  | { readonly type: 'work'; readonly killsAfterMs?: number };

export interface Input {
  readonly run: string;
}

export interface PatientContext extends Input {
  readonly count: number;
}

const fleetOf = ({ run }: Input): FleetEnvironment => environmentsOf(run).fleet();

export const patient: Statechart<PatientContext, PatientEvent, Input> = setup({
  types: {} as { context: PatientContext; input: Input; events: PatientEvent },
  actors: {
    work: fromPromise<never, Input & { readonly killsAfterMs?: number }>(({ input, signal }) => {
      if (input.killsAfterMs !== undefined) fleetOf(input).kill(input.killsAfterMs, signal);
      return new Promise(() => {});
    }),
  },
}).createMachine({
  id: 'patient',
  context: ({ input }) => ({ ...input, count: 0 }),
  initial: 'idle',
  states: {
    idle: { on: { work: 'working' } },
    working: { invoke: { src: 'work', input: ({ context, event }) => ({ ...event, run: context.run }) } },
  },
  on: {
    count: { actions: assign({ count: ({ context }) => context.count + 1 }) },
    killInAction: { actions: ({ context }) => fleetOf(context).kill() },
    // This transition runs before its event is stored.
    killInAssign: {
      actions: assign(({ context }) => {
        fleetOf(context).kill();
        return {};
      }),
    },
  },
});

export const pulse: Statechart<Input, EventObject, Input> = setup({
  types: {} as { context: Input; input: Input; events: EventObject },
}).createMachine({
  id: 'pulse',
  context: ({ input }) => input,
  initial: 'waiting',
  states: {
    waiting: {
      after: {
        [BEAT_MS]: { target: 'waiting', reenter: true, actions: ({ context }) => fleetOf(context).beat() },
      },
    },
  },
});
