import type { MachineContext, SnapshotFrom } from 'xstate';
import { setup, transition } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';

export type ProbationEvent =
  /** A process has ended without closing, for the first time since a steady run, or again. */
  | 'died'
  | 'diedAgain'
  /** No work is suspect any more. */
  | 'calm'
  /** The shard has taken the step lock, or needs a lock that another shard holds. */
  | 'locked'
  | 'blocked'
  | 'begin'
  | 'finished'
  | 'release'
  | 'durable'
  /** The shard has released the step lock after holding it for a long time. */
  | 'overstayed'
  | 'elapsed';

export type ProbationAction =
  | 'awaitCalm'
  | 'beginPeriod'
  | 'forget'
  | 'storeMarker'
  | 'startTrial'
  | 'endTrial'
  | 'releaseLock'
  | 'pause';

const DIED_AGAIN = { target: '#probation.onProbation', actions: 'beginPeriod' } as const;

/** The probation of a shard. */
const chart: Statechart<MachineContext, { readonly type: ProbationEvent }> = setup({
  types: {} as { events: { readonly type: ProbationEvent } },
  // `Probation` implements these actions and dispatches them by name.
  actions: {} as Record<ProbationAction, () => void>,
}).createMachine({
  id: 'probation',
  initial: 'steady',
  states: {
    steady: { on: { died: 'wary', diedAgain: DIED_AGAIN } },
    /** One unclean end is no reason to delay any work. */
    wary: {
      entry: 'awaitCalm',
      on: { diedAgain: DIED_AGAIN, calm: { target: 'steady', actions: 'forget' } },
    },
    onProbation: {
      initial: 'idle',
      // The shard survives the death of a process that only lends it executors.
      on: { diedAgain: { actions: 'beginPeriod' } },
      states: {
        idle: {
          on: {
            locked: 'holdingLock',
            blocked: 'yielding',
            calm: { target: '#probation.steady', actions: 'forget' },
          },
        },
        holdingLock: { on: { begin: 'marking', release: 'unmarking' } },
        /** The code must not start before its marker is durable. */
        marking: { entry: 'storeMarker', on: { durable: 'trying' } },
        trying: { entry: 'startTrial', on: { finished: { target: 'holdingLock', actions: 'endTrial' } } },
        /** The trial of another shard must not start before the last marker is durably gone. */
        unmarking: { entry: 'releaseLock', on: { durable: 'idle', overstayed: 'yielding' } },
        /** The other shards have their chance to take the locks. */
        yielding: { entry: 'pause', on: { elapsed: 'idle' } },
      },
    },
  },
});

export type ProbationState = SnapshotFrom<typeof chart>;
type Step = readonly [ProbationState, readonly { readonly type: string }[]];

export const INITIAL: ProbationState = chart.resolveState({ value: 'steady', context: {} });

/** The chart has no context, so all shards share its transitions, of which every trial needs several. */
const steps = new Map<string, Step>();

/** Returns the next state and the actions to execute. */
export function stepProbation(state: ProbationState, type: ProbationEvent): Step {
  const key = JSON.stringify([state.value, type]);
  if (!steps.has(key)) steps.set(key, transition(chart, state, { type }));
  return steps.get(key)!;
}
