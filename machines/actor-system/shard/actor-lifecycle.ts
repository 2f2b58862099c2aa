import { type SnapshotFrom, type StateValueFrom, setup, transition } from 'xstate';

export type LifecycleEvent =
  /** The actor has no record. */
  | 'missing'
  | 'load'
  | 'loaded'
  | 'unreadable'
  | 'finished'
  /** The machine has thrown, and is to restart. */
  | 'backOff'
  | 'fail'
  | 'stop'
  | 'stopped'
  | 'executorEnded'
  | 'evict';

export type LifecycleAction =
  | 'activate'
  | 'deactivate'
  | 'acknowledgeLoaded'
  | 'acknowledgeSends'
  | 'scheduleRestart'
  | 'cancelRestart'
  | 'stopInstance'
  | 'announceEnd'
  | 'remove';

const REMOVE = { target: 'absent', actions: 'remove' } as const;

/** The lifecycle of an actor in its shard. It changes when the actor is loaded, fails, ends or leaves memory, not at each event. */
export const actorLifecycle = setup({
  types: {} as { events: { readonly type: LifecycleEvent } },
  // The shard executes the actions, by their names.
  actions: {} as Record<LifecycleAction, () => void>,
}).createMachine({
  id: 'actor',
  initial: 'evicted',
  states: {
    /** No executor has the actor. */
    evicted: {
      entry: 'deactivate',
      on: { missing: 'absent', load: 'loading', backOff: 'backingOff', fail: 'failed', stop: REMOVE },
    },
    /** An executor is resuming the actor from its snapshot, or initializing it. */
    loading: {
      entry: 'activate',
      on: {
        loaded: 'running',
        unreadable: 'unreadable',
        finished: 'done',
        backOff: 'backingOff',
        fail: 'failed',
        executorEnded: 'evicted',
      },
    },
    running: {
      entry: 'acknowledgeLoaded',
      on: {
        finished: 'done',
        backOff: 'backingOff',
        fail: 'failed',
        stop: 'stopping',
        executorEnded: 'evicted',
        evict: 'evicted',
      },
    },
    /** Waits for a supervised restart. Its mailbox is kept. */
    backingOff: {
      entry: ['acknowledgeSends', 'scheduleRestart'],
      exit: 'cancelRestart',
      on: { load: 'loading', stop: REMOVE },
    },
    /** The executor aborts its promises and runs its cleanups. */
    stopping: { entry: 'stopInstance', on: { stopped: REMOVE, executorEnded: REMOVE } },
    done: { entry: ['deactivate', 'announceEnd'], on: { stop: REMOVE } },
    failed: { entry: ['deactivate', 'announceEnd'], on: { stop: REMOVE } },
    /** Its snapshot does not fit its machine. Stored events are kept for a machine that can continue. */
    unreadable: { entry: 'deactivate', on: { stop: REMOVE } },
    absent: { entry: 'deactivate', on: { load: 'loading' } },
  },
});

export type LifecycleState = StateValueFrom<typeof actorLifecycle>;

export interface LifecycleStep {
  readonly state: LifecycleState;
  readonly actions: readonly LifecycleAction[];
}

/** The machine has no context, so all actors share its steps, and each actor stores only the name of its state. */
const steps = new Map<string, LifecycleStep>();

/** @throws Error for an event that cannot occur in this state. */
export function stepLifecycle(state: LifecycleState, type: LifecycleEvent): LifecycleStep {
  const known = steps.get(`${state} ${type}`);
  if (known !== undefined) return known;
  const before: SnapshotFrom<typeof actorLifecycle> = actorLifecycle.resolveState({
    value: state,
    context: {},
  });
  if (!before.can({ type })) throw new Error(`an actor that is ${state} cannot handle ${type}`);
  const [after, actions] = transition(actorLifecycle, before, { type });
  const step = { state: after.value, actions: actions.map((action) => action.type as LifecycleAction) };
  steps.set(`${state} ${type}`, step);
  return step;
}
