import { eventTypeOf, isCancel } from '../../data/event-type.ts';
import type { Caller } from '../../messages/addresses.ts';
import { callerAt, isKeptPath, keyAddressAt } from '../../messages/addresses.ts';
import type { Result } from '../../messages/client-messages.ts';
import type { EndOperation, EventOperation } from '../../messages/operations/event.ts';
import { bytesOf, isEnd, isEvent } from '../../messages/operations.ts';
import { SCHEDULE_MACHINE } from '../../messages/schedules.ts';
import type { IntakeParts } from '../delivery/intake.ts';
import { isRejected } from '../delivery/stored-operations.ts';
import { isKeptForRetry } from '../mailboxes/retries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Handler } from './handler.ts';

/** A new actor may turn out to be a function, which cannot keep any amount of events. */
const UNCHECKED_BYTES_MAX = 1024 * 1024;

export const event: Handler<'send' | 'ask' | 'post' | 'done' | 'error'> = {
  needs: { actor: true, inbox: 'ifMissing', key: ({ path }) => keyAddressAt(path)?.hash },
  isPostponable: true,

  /** A response to a caller, an idempotency key or a kept callee ends here, and so does an event that could not be sent. */
  intercept(operation, { caller }, { replies, keys, runner, watchers }) {
    if (caller !== undefined) return undefined;
    const requester = callerAt(operation.path);
    const address = keyAddressAt(operation.path);
    if (requester !== undefined) replies.respond(requester, operation);
    else if (address !== undefined) keys.settle(address, operation);
    else if (isEnd(operation) && isKeptPath(operation.path)) watchers.kept.noteReleased(operation);
    else if (isRejected(operation)) runner.reject(undefined, operation, 'rejected');
    else return undefined;
    return null;
  },

  accept(operation, actor, { caller }, parts) {
    // These are Synod's own events, which would only confuse as dead letters.
    if (operation.machine === SCHEDULE_MACHINE && !actor?.exists) return 'noActor';
    const rejection = rejectEvent(operation, actor, caller, parts);
    if (rejection !== undefined) return rejection;
    prepareForCancel(operation, actor!, parts);
    const { kind } = operation;
    const { record } = actor!;
    const { stops, bytes } = actor!.mailbox;
    const state = stops === 0 ? actor!.state : undefined;
    // An actor that is not loaded yet may turn out to be unreadable or done, so the reply has to wait.
    const isUnknown =
      (state === 'evicted' || state === 'loading') &&
      (record?.snapshot !== undefined || bytes + bytesOf(operation) > UNCHECKED_BYTES_MAX);
    const waitsForStep = parts.durability.waitsForStep || actor!.exceedsCapacity(parts.mailboxMax, operation);
    const awaitsMacrostep = waitsForStep && !(stops === 0 && actor!.isBlocked);
    const needsReply = kind === 'ask' || isUnknown || awaitsMacrostep;
    const waiting = needsReply && (kind === 'send' || kind === 'ask') ? caller : undefined;
    return parts.intake.enqueue(actor!, operation, waiting, undefined, caller !== undefined);
  },
};

/**
 * Lets an unreadable actor be loaded again if the event cancels it. That succeeds if the actor only lacks its queue. Any
 * other load rejects the caller.
 */
export function prepareForCancel(
  operation: EventOperation | EndOperation,
  actor: ManagedActor,
  { runner }: IntakeParts,
): void {
  if (actor.state === 'unreadable' && actor.mailbox.stops === 0 && isCancel(operation))
    runner.change(actor, 'evict');
}

/** Rejects an event that its actor cannot accept. Returns undefined if the event may be queued. */
export function rejectEvent(
  operation: EventOperation | EndOperation,
  actor: ManagedActor | undefined,
  caller: Caller | undefined,
  { intake, executors, mailboxMax }: IntakeParts,
): Result | undefined {
  const { kind } = operation;
  const waiting = kind === 'send' || kind === 'ask' ? caller : undefined;
  if (actor?.exists !== true) return intake.reject(actor, operation, 'noActor');
  const { mailbox } = actor;
  // If a `stop` is queued, the event is for the next actor with this id, so the current state does not
  // apply.
  const state = actor.mailbox.stops === 0 ? actor.state : undefined;
  if (state === 'done') return intake.reject(actor, operation, 'ended');
  const hasError = state === 'failed' || (state === 'unreadable' && !isCancel(operation));
  if (waiting !== undefined && hasError)
    return intake.reply(waiting, actor, { kind: 'failed', error: actor.error });
  if (state === 'failed' && !isKeptForRetry({ operation, caller: undefined }))
    return intake.reject(actor, operation, 'failed');

  const head = mailbox.at(0);
  const isProcessing = state === 'running' && head !== undefined && head.sequence <= executors.durable;
  const queued = mailbox.events - (isProcessing && isEvent(head.operation) ? 1 : 0);
  const parked =
    waiting === undefined || state === 'paused' || state === 'unreadable' ? mailbox.parkedCount : 0;
  if (caller !== undefined && (queued + parked >= mailboxMax || isFullFunction(actor, operation, mailboxMax)))
    return waiting === undefined ? intake.reject(actor, operation, 'full') : 'full';
  return undefined;
}

/** A function that is waiting for such an event may receive it immediately, which only its macrostep shows. */
function isFullFunction(
  actor: ManagedActor,
  operation: EventOperation | EndOperation,
  mailboxMax: number,
): boolean {
  if (!actor.exceedsCapacity(mailboxMax, operation)) return false;
  const { awaited, awaitedBytes } = actor.record!.capacity!;
  const isNext = actor.mailbox.events === 0 && actor.mailbox.parked === undefined;
  return !(isNext && bytesOf(operation) <= awaitedBytes && awaited.includes(eventTypeOf(operation)));
}
