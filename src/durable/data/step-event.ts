import type { EventObject } from 'xstate';
import { CANCEL } from '../../../actors/xstate/machines.ts';
import { storedWaitOf } from '../logic/responses.ts';
import { DUE, type DueEvent, FAILURE, labelOf } from '../logic/steps/definition.ts';
import { thrownReceiveOf } from '../logic/steps/step-log.ts';
import type { StepsContext, StoredStep } from '../logic/steps/types.ts';
import { asSent, keyAddressOf } from '../logic/steps/work/event-keys.ts';
import { type ActorKey, isInvocationPath, namesOf } from '../messages/addresses.ts';
import { isOutcome } from '../messages/child-events.ts';
import type { EventOperation } from '../messages/operations/event.ts';
import { isInput, type MachineOperation } from '../messages/operations.ts';
import { DataCodec } from './codec/data-codec.ts';
import { OpaqueCodecs } from './codec/opaque-codecs.ts';
import { eventOfOperation } from './event-type.ts';
import { runningChildrenOf, type SavedMachine } from './saved-machine.ts';
import type { SnapshotLog } from './snapshot-log.ts';
import { savedMachineOf } from './stored-snapshot.ts';

const codec = new DataCodec(new OpaqueCodecs());

/**
 * Returns an operation as users should see it. The events that drive the steps of a durable function are internal, so each
 * is replaced by one that names its step, as in `{ type: 'step charge', step: 'charge' }`, or by the received event that has made the function throw.
 */
export function withStepEvent(
  operation: MachineOperation,
  snapshot: SnapshotLog | undefined,
): MachineOperation {
  if (operation.kind === 'start' || !(isInput(operation) || isInvocationPath(operation.path)))
    return operation;
  const root = savedMachineOf(snapshot?.bytes, codec);
  if (root === undefined) return operation;
  const event = eventOfOperation(operation);
  for (const { path, saved } of functionsIn(root)) {
    const step = stepOf(saved, path, operation.path, event);
    if (step === undefined) continue;
    const isThrown = step === thrownReceiveOf(saved.context as StepsContext);
    const data = codec.pack(
      isThrown ? step.output : { type: `${step.kind} ${labelOf(step)}`, step: step.name },
    );
    return { kind: 'post', machine: operation.machine, id: operation.id, data, path };
  }
  return operation;
}

/** An event that a function keeps in its snapshot. The `receiptPath` of the operation is that of its idempotency key. */
interface KeptEvent {
  readonly operation: EventOperation;
  /** Whether the function has received the event, and has thrown on it. */
  readonly isThrown: boolean;
}

/** Yields the events that the functions of an actor have not processed, oldest first. */
export function* keptEventsOf(actor: ActorKey, snapshot: SnapshotLog | undefined): Iterable<KeptEvent> {
  if (snapshot === undefined) return;
  const { bytes } = snapshot;
  // Most statecharts need no decoding.
  if (!Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).includes('isFunction')) return;
  const root = savedMachineOf(bytes, codec);
  if (root === undefined) return;
  for (const { path, saved } of functionsIn(root)) {
    const operationOf = (event: unknown, keyAddress: string | undefined): EventOperation => ({
      kind: 'post',
      ...namesOf(actor),
      data: codec.pack(event),
      path,
      receiptPath: keyAddress === undefined ? undefined : [keyAddress],
    });
    const context = saved.context as StepsContext;
    const thrown = thrownReceiveOf(context);
    if (thrown !== undefined)
      yield { operation: operationOf(thrown.output, context.thrownEvent?.keyAddress), isThrown: true };
    for (const event of context.events.filter(({ type }) => type !== CANCEL))
      yield { operation: operationOf(asSent(event), keyAddressOf(event)), isThrown: false };
  }
}

export function* functionsIn(root: SavedMachine): Iterable<{ path: string[]; saved: SavedMachine }> {
  if (root.isFunction) yield { path: [], saved: root };
  for (const { path, child } of runningChildrenOf(root))
    if (child.snapshot.isFunction) yield { path, saved: child.snapshot };
}

/** Returns the step of the function at `path` that an event for `target` concerns. */
function stepOf(
  saved: SavedMachine,
  path: readonly string[],
  target: readonly string[],
  event: EventObject | undefined,
): StoredStep | undefined {
  const { steps } = saved.context as StepsContext;
  const withChild = (id: unknown): StoredStep | undefined =>
    steps.find(({ child }) => child !== undefined && child === id);
  for (const { key, child, path: childPath } of runningChildrenOf(saved, path))
    if (
      isSame(childPath, target) ||
      (isInvocationPath(target) && storedWaitOf(child.snapshot)?.[0] === target[0])
    )
      return withChild(key);
  if (event === undefined || !isSame(path, target)) return undefined;
  if (isOutcome(event)) return withChild(event.actorId);
  if (event.type !== DUE) return undefined;
  // An older event lacks `after`, the step that a failure has followed.
  const { child, after = -1 } = event as DueEvent;
  if (child !== FAILURE) return withChild(child);
  return thrownReceiveOf(saved.context as StepsContext) ?? steps.at(after);
}

function isSame(path: readonly string[], other: readonly string[]): boolean {
  return path.length === other.length && path.every((name, index) => name === other[index]);
}
