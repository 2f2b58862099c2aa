/* Works out what an actor waits for. */

import type { AnyActorRef, AnyMachineSnapshot } from 'xstate';
import { logicOf, scheduledEventsOf } from '../../../../actors/xstate/actors.ts';
import { enteredStatesOf } from '../../../../actors/xstate/machines.ts';
import { shortened } from '../../../support/text.ts';
import { isMachineSnapshot, isPromise } from '../../executor/definitions/logic-kinds.ts';
import { descendantsOf, hasEnded } from '../../executor/instance/children.ts';
import { waitingAddressOf } from '../../logic/responses.ts';
import { describeCall, functionOf, isWait } from '../../logic/steps/definition.ts';
import type { StepsContext } from '../../logic/steps/types.ts';
import type { QueueOperations } from '../../queues/queue-reference.ts';
import { nameOf } from '../activity.ts';

const WAIT_LENGTH_MAX = 200;

/** Returns the actors whose replies or outputs an actor awaits, or none if a promise or a delay may end its wait. */
export function blockersOf(root: AnyActorRef): string[] {
  const running = runningIn(root);
  const isBusy =
    running.some((child) => isPromise(child) || 'retry' in child.getSnapshot()) ||
    scheduledEventsOf(root).some(({ delay }) => Number.isFinite(delay));
  return isBusy ? [] : running.flatMap((child) => targetOf(child) ?? []);
}

/** Completes a sentence that starts with the name of an actor. Returns undefined if the actor has ended. */
export function waitOf(root: AnyActorRef): string | undefined {
  if (hasEnded(root)) return undefined;
  const awaited = [...runningIn(root), root].flatMap(awaitedBy);
  const snapshot: AnyMachineSnapshot = root.getSnapshot();
  const wait = `waits for ${shortened(awaited.join(', ') || 'nothing', WAIT_LENGTH_MAX)}`;
  if (functionOf(logicOf(root)) === undefined) {
    const leaves = enteredStatesOf(snapshot).filter(
      ({ type, parent }) => type === 'atomic' && parent !== undefined,
    );
    return leaves.length === 0
      ? wait
      : `is in ${leaves.map(({ path }) => path.join('.')).join(', ')}, and ${wait}`;
  }
  const kept = new Set((snapshot.context as StepsContext).events.map(({ type }) => type));
  return kept.size === 0 ? wait : `${wait}, and has not received the event ${[...kept].join(', ')}`;
}

/** Returns a sentence for each paused queue in which jobs are waiting. */
export async function pausedQueuesOf(system: QueueOperations): Promise<string[]> {
  // The test may have left a node down.
  const queues = await system.queues().catch(() => []);
  return queues
    .filter(({ isPaused, waiting }) => isPaused && waiting > 0)
    .map(
      ({ name, waiting }) =>
        `the queue '${name}' is paused, with ${waiting} waiting ${waiting === 1 ? 'job' : 'jobs'}`,
    );
}

function awaitedBy(actor: AnyActorRef): string[] {
  const snapshot = actor.getSnapshot();
  if (!isMachineSnapshot(snapshot)) {
    const target = targetOf(actor);
    return [`${nameOf(actor)}${target === undefined ? '' : ` from ${target}`}`];
  }
  if (functionOf(logicOf(actor)) !== undefined) {
    const { steps } = snapshot.context as StepsContext;
    return steps.filter(({ kind, status }) => status === 'running' && isWait(kind)).map(describeCall);
  }
  const types = enteredStatesOf(snapshot).flatMap(({ transitions }) => [...transitions.keys()]);
  const events = [...new Set(types)].filter((type) => !type.startsWith('xstate.'));
  return events.length === 0 ? [] : [`the event ${events.join(' or ')}`];
}

function runningIn(root: AnyActorRef): AnyActorRef[] {
  return hasEnded(root) ? [] : [...descendantsOf(root)].filter((child) => !hasEnded(child));
}

function targetOf(child: AnyActorRef): string | undefined {
  return waitingAddressOf(child) && child.getSnapshot().target.join('/');
}
