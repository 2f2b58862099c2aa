import type { MachineContext, NonReducibleUnknown, SnapshotFrom } from 'xstate';
import { setup, transition } from '../../../../actors/xstate/library.ts';
import type { Statechart } from '../../../../machines/shared/statechart.ts';

export type LifecycleEvent =
  /** The actor has no record. */
  | 'missing'
  | 'load'
  | 'loaded'
  /** A job has joined its queue without an XState actor. */
  | 'queued'
  | 'unreadable'
  | 'finished'
  /** The machine threw, and the actor will be restarted. */
  | 'backOff'
  | 'fail'
  | 'foundFailed'
  | 'retry'
  /** The actor is paused, and has no running promise. */
  | 'pause'
  | 'stop'
  | 'stopped'
  | 'executorEnded'
  | 'evict';

export type LifecycleAction =
  | 'activate'
  | 'deactivate'
  | 'acknowledgeLoaded'
  | 'acknowledgeSends'
  | 'confirmEntries'
  | 'keepMailbox'
  | 'settlePause'
  | 'scheduleRestart'
  | 'cancelRestart'
  | 'stopInstance'
  | 'announceEnd'
  | 'remove';

const FAIL = { target: 'failed', actions: ['keepMailbox', 'announceEnd'] } as const;
const REMOVE = { target: 'absent', actions: 'remove' } as const;

/**
 * The lifecycle of an actor within its shard. The state changes when the actor is loaded, fails, finishes or
 * is evicted, not on every event.
 */
export const actorLifecycle: Statechart<
  MachineContext,
  { readonly type: LifecycleEvent },
  NonReducibleUnknown,
  NonReducibleUnknown,
  LifecycleState
> = setup({
  types: {} as { events: { readonly type: LifecycleEvent } },
  // The shard implements these actions and dispatches them by name.
  actions: {} as Record<LifecycleAction, () => void>,
}).createMachine({
  id: 'actor',
  initial: 'evicted',
  states: {
    /** The actor is not loaded on any executor. */
    evicted: {
      entry: 'deactivate',
      on: {
        missing: 'absent',
        load: 'loading',
        backOff: 'backingOff',
        foundFailed: 'failed',
        pause: 'paused',
        fail: FAIL,
        stop: REMOVE,
      },
    },
    /** An executor is resuming the actor from its snapshot, or initializing it. */
    loading: {
      entry: 'activate',
      on: {
        loaded: 'running',
        queued: 'evicted',
        unreadable: 'unreadable',
        finished: 'done',
        backOff: 'backingOff',
        fail: FAIL,
        executorEnded: 'evicted',
      },
    },
    running: {
      entry: 'acknowledgeLoaded',
      on: {
        unreadable: { target: 'unreadable', actions: 'confirmEntries' },
        finished: 'done',
        backOff: 'backingOff',
        fail: FAIL,
        stop: 'stopping',
        executorEnded: 'evicted',
        evict: 'evicted',
        pause: 'paused',
      },
    },
    /** The actor is waiting for a supervised restart. Its mailbox is kept. */
    backingOff: {
      entry: ['acknowledgeSends', 'scheduleRestart'],
      exit: 'cancelRestart',
      on: { load: 'loading', pause: 'paused', stop: REMOVE },
    },
    /** The actor is not loaded until it is resumed. Its mailbox is kept. */
    paused: {
      entry: ['deactivate', 'settlePause'],
      on: { load: 'loading', backOff: 'backingOff', stop: REMOVE },
    },
    /** The executor is aborting the actor's promises and running its cleanups. */
    stopping: { entry: 'stopInstance', on: { stopped: REMOVE, executorEnded: REMOVE } },
    done: { entry: ['deactivate', 'announceEnd'], on: { stop: REMOVE } },
    /** The actor is not loaded until it is retried. Its mailbox is kept. */
    failed: { entry: 'deactivate', on: { retry: 'loading', stop: REMOVE } },
    /**
     * The snapshot is incompatible with the machine. Stored events are kept until a compatible version is
     * deployed.
     */
    unreadable: {
      entry: 'deactivate',
      on: { load: 'loading', evict: 'evicted', pause: 'paused', stop: REMOVE },
    },
    absent: { entry: 'deactivate', on: { load: 'loading', queued: 'evicted' } },
  },
});

export type LifecycleState =
  | 'absent'
  | 'backingOff'
  | 'done'
  | 'evicted'
  | 'failed'
  | 'loading'
  | 'paused'
  | 'running'
  | 'stopping'
  | 'unreadable';

interface LifecycleStep {
  readonly state: LifecycleState;
  readonly actions: readonly LifecycleAction[];
}

/**
 * Caches transitions. The lifecycle machine has no context, so all actors share the cache and each stores
 * only a state name.
 */
const steps = new Map<string, LifecycleStep>();

/**
 * Returns the next lifecycle state and the actions to execute.
 * @throws Error if the event is not valid in this state.
 */
export function stepLifecycle(state: LifecycleState, type: LifecycleEvent): LifecycleStep {
  const cached = steps.get(`${state} ${type}`);
  if (cached !== undefined) return cached;
  const before: SnapshotFrom<typeof actorLifecycle> = actorLifecycle.resolveState({
    value: state,
    context: {},
  });
  if (!before.can({ type }))
    throw new Error(`an actor in the lifecycle state ${state} cannot handle the event ${type}`);
  const [after, actions] = transition(actorLifecycle, before, { type });
  const step = { state: after.value, actions: actions.map((action) => action.type as LifecycleAction) };
  steps.set(`${state} ${type}`, step);
  return step;
}
