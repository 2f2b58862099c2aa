import type { ActorLogic, AnyActorRef, AnyStateMachine, EventObject } from 'xstate';
import { callback, checkOption, required } from '../../../actors/support/options.ts';
import { RECEIVE } from '../../../actors/xstate/actors.ts';
import { UNKNOWN_SNAPSHOT } from '../client/snapshots.ts';
import type { EventFromLogic, SnapshotFrom, Subscription } from '../client/types.ts';
import type { ActorReference } from './actor-reference.ts';

const CHANGED = 'synod.changed';
const FAILED = 'synod.failed';
const COMPLETED = 'synod.completed';

/**
 * Wraps a reference as XState actor logic. A machine in this thread can invoke or spawn the logic, and
 * `createActor` turns it into an `ActorRef` for use with `waitFor`, `toPromise`, selectors and hooks.
 *
 * The local actor forwards events to the remote actor and mirrors its snapshots. Until the first snapshot
 * arrives, no state matches and the context is empty. An event that is not processed is reported as a dead
 * letter.
 *
 * If the remote actor fails or does not exist, the local actor gets the status `error`. If the remote actor
 * is deleted or its system closes, the local actor is done, without output. Stopping the local actor only
 * unsubscribes it.
 *
 * The events cannot contain a reference to an XState actor that runs outside Synod. An event that the `schemas` reject is
 * passed to `onDeadLetter`, or causes the warning `SYNOD_EVENT_DROPPED`. That dead letter is not stored.
 *
 * @example
 * const actor = createActor(fromReference(order)).start();
 * actor.send({ type: 'pay', card: '4242' });
 * await waitFor(actor, (snapshot) => snapshot.matches('shipped'));
 * actor.stop(); // the order keeps running
 */
export function fromReference<Machine extends AnyStateMachine>(
  reference: ActorReference<Machine>,
): ActorLogic<SnapshotFrom<Machine>, EventFromLogic<Machine>> {
  checkOption(
    required({ ...callback, expected: 'a reference to an actor' }),
    reference?.subscribe,
    'reference',
  );
  const subscriptions = new WeakMap<AnyActorRef, Subscription>();
  const unsubscribe = (self: AnyActorRef) => subscriptions.get(self)?.unsubscribe();
  return {
    getInitialSnapshot: () => UNKNOWN_SNAPSHOT as unknown as SnapshotFrom<Machine>,
    start: (_, { self }) => {
      const notify = (event: EventObject) => self.send(event as never);
      subscriptions.set(
        self,
        reference.subscribe({
          next: (snapshot) => notify({ type: CHANGED, snapshot } as EventObject),
          error: (error) => notify({ type: FAILED, error } as EventObject),
          complete: () => {
            if ((self as AnyActorRef).getSnapshot().status === 'active') notify({ type: COMPLETED });
          },
        }),
      );
    },
    transition: (snapshot, event, { self }) => {
      const { type, ...data } = event as EventObject & { snapshot?: typeof snapshot; error?: unknown };
      if (type === CHANGED) return data.snapshot!;
      if (type === FAILED)
        return { ...(snapshot as object), status: 'error', error: data.error } as typeof snapshot;
      // The remote actor was deleted or its system was closed. Like `watch`, treat this as done without
      // output.
      if (type === COMPLETED) return { ...(snapshot as object), status: 'done' } as typeof snapshot;
      if (type === 'xstate.stop') {
        unsubscribe(self);
        return { ...(snapshot as object), status: 'stopped' } as typeof snapshot;
      }
      reference[RECEIVE](event);
      return snapshot;
    },
    // Nothing needs to be persisted: a restored actor subscribes again and receives the current snapshot.
    getPersistedSnapshot: () => ({ status: 'active', output: undefined, error: undefined }),
    restoreSnapshot: () => UNKNOWN_SNAPSHOT as unknown as SnapshotFrom<Machine>,
  };
}
