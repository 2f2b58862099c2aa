import type { AnyActorRef, InspectionEvent } from 'xstate';
import { interceptActions, logicOf } from '../../../../actors/xstate/actors.ts';
import { isMachine } from '../../../../actors/xstate/machines.ts';
import { preventStart } from '../../../../actors/xstate/overrides.ts';
import { type ActorKey, machineOf } from '../../messages/addresses.ts';
import { Instance } from '../instance/instance.ts';
import { machineIn } from '../module/machines-module.ts';
import type { Reconciled } from '../reconcile/reconcile.ts';
import type { SnapshotServices } from './snapshots.ts';

function ignore(): void {}

const WITHOUT_EFFECTS = {
  inspect: disableActions,
  noteChild: (child: AnyActorRef) => isMachine(logicOf(child)) || preventStart(child),
  outgoing: { sent: ignore },
  alarm: () => ignore,
  arrived: ignore,
  observed: ignore,
  failed: ignore,
  emitted: ignore,
  logged: ignore,
};

interface DryStart extends Pick<Reconciled, 'saved'> {
  readonly key: ActorKey;
  readonly incarnation: string;
  readonly beginAdapting?: () => Error | undefined;
}

/**
 * Begins the macrostep with which an actor resumes. Machines take part with only XState's built-in actions, and durable
 * functions without their steps. Timers never fire, and nothing is sent.
 * @throws Like the constructor of `Instance`.
 */
export function dryInstance({ saved, ...start }: DryStart, services: SnapshotServices): Instance {
  const { code, logic, data, versions, timeMs } = services;
  return new Instance(
    {
      ...WITHOUT_EFFECTS,
      ...start,
      data,
      logic,
      timeMs,
      machine: machineIn(code, machineOf(start.key))!,
      queues: code.queues,
      services: code.services,
      exportNameOf: (child) => versions.nameOf(child),
    },
    { saved },
  );
}

/** XState announces each actor before it computes the actor's initial snapshot. */
function disableActions({ type, actorRef }: InspectionEvent): void {
  if (type !== '@xstate.actor') return;
  const actor = actorRef as AnyActorRef;
  interceptActions(actor, (action, execute) => {
    if (action.type.startsWith('xstate.')) execute(action);
  });
}
