import type { AnyActorRef, InspectionEvent } from 'xstate';
import { interceptActions, logicOf } from '../../../../actors/xstate/actors.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import type { SavedInstance } from '../../data/saved-machine.ts';
import type { Reconciled } from '../reconcile/reconcile.ts';
import { Instance, type InstanceOptions } from './instance.ts';

function ignore(): void {}

/**
 * Computes the step with which a reconciled actor resumes, and returns the state that loading would store. Only
 * machines take part, and only with XState's built-in actions. Timers never fire, and nothing is sent.
 * @throws The error that the step would end with.
 */
export function dryRun(
  saved: Reconciled['saved'],
  options: Pick<InstanceOptions, 'key' | 'incarnation' | 'machine' | 'logic' | 'timeMs'>,
): SavedInstance {
  const instance = new Instance(
    {
      ...options,
      inspect: disableEffects,
      outgoing: { sent: ignore },
      alarm: () => ignore,
      arrived: ignore,
      observed: ignore,
      failed: ignore,
      emitted: ignore,
      logged: ignore,
    },
    { saved },
  );
  const { status, error } = instance.snapshot;
  if (status === 'error') throw error;
  return instance.save();
}

/** XState announces each actor before it computes the actor's initial snapshot. */
function disableEffects({ type, actorRef }: InspectionEvent): void {
  if (type !== '@xstate.actor') return;
  const actor = actorRef as AnyActorRef;
  if (!isMachine(logicOf(actor))) {
    actor.start = () => actor;
    return;
  }
  interceptActions(actor, (action, execute) => {
    if (action.type.startsWith('xstate.')) execute(action);
  });
}
