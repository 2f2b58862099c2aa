import { eventOfOperation } from '../event-type.ts';
import { isRejection } from '../executor/resumption.ts';
import { EVENT_CAUSE, type Load } from '../executor-messages.ts';
import { SKIPPED } from '../history.ts';
import type { Reply } from '../messages.ts';
import {
  type EndOperation,
  type EventOperation,
  isEvent,
  isInput,
  type MachineOperation,
  type Operation,
} from '../operations.ts';
import { isResponse } from '../responses.ts';
import { NO_STATE } from '../summary.ts';
import { traceOf, withTrace } from '../trace-context.ts';
import { recoverFormat4Failure } from './format-4-failures.ts';
import type { Entry, Retry } from './mailbox-entries.ts';
import type { ManagedActor } from './managed-actor.ts';
import type { ShardParts } from './shard-parts.ts';

// The shard's part in `retry`, which resumes an actor that has failed permanently.

/**
 * Keeps the response for an invocation of a failed actor. Its request is never sent again, so the invocation
 * would wait forever after a retry.
 */
export function holdResponse(
  { directory }: ShardParts,
  actor: ManagedActor,
  response: EventOperation | EndOperation,
): void {
  const record = actor.record!;
  const [address] = response[4];
  const isAwaited = record.watchers.some(([, , path, isLink]) => isLink && path[0] === address);
  if (!isAwaited || record.heldResponses?.some((held) => held[4][0] === address)) return;
  record.heldResponses = [...(record.heldResponses ?? []), response];
  directory.noteChanged(actor);
}

/**
 * Clears the failure of an actor whose first mailbox entry is a `retry`, and turns that entry into the operation
 * that has failed. If there is nothing to repeat, the entry becomes a read, which completes once the actor is
 * loaded. Returns a rejection instead if the actor cannot be resumed.
 */
export function beginRetry(parts: ShardParts, actor: ManagedActor, isSkipping: boolean): Reply | undefined {
  const { directory, entries, index } = parts;
  if (actor.state === 'absent') return ['noActor'];
  if (actor.state === 'unreadable') return ['failed', actor.result];
  if (actor.state !== 'failed') return ['notFailed'];
  const record = actor.record!;
  const { failedOperation: failed, heldResponses = [] } = record;
  if (record.snapshot === undefined && (isSkipping || failed === undefined))
    return [failed === undefined ? 'noInput' : 'noSnapshot'];
  if (!recoverFormat4Failure(record)) return ['noInput'];

  const entry = actor.mailbox.at(0)!;
  // A stored rejection would fail the actor again even if the promise was fixed. The load runs the promise again.
  const isRepeated =
    failed !== undefined &&
    !isSkipping &&
    !(failed[0] === 'outcome' && isRejection(eventOfOperation(failed)));
  entry.retry = { isSkipping, error: record.error!, unrepeated: isRepeated ? undefined : failed };
  // The repetition belongs to the trace of the operator's call, or else to the trace in which the event failed.
  const trace = traceOf(entry.operation) ?? (failed && traceOf(failed));
  const repeated: Operation = isRepeated ? withoutSender(failed) : ['read', ...actor.key];
  actor.replaceHead(withTrace(repeated, trace));
  entries.update(entry);
  for (const response of heldResponses) queueResponse(parts, actor, response);
  actor.processed = entry.sequence;
  actor.crashes = undefined;
  record.error = undefined;
  record.failedOperation = undefined;
  record.heldResponses = undefined;
  record.restarts = 0;
  record.restartMs = 0;
  index.update(actor, 'active', actor.summary?.[1] ?? NO_STATE);
  directory.noteChanged(actor);
  return undefined;
}

/** Completes a retry that has no operation to repeat, once the actor is loaded. */
export function endRetry({ histories, directory }: ShardParts, actor: ManagedActor, retry: Retry): void {
  if (!retry.isSkipping || retry.unrepeated === undefined) return;
  histories.add(actor, SKIPPED, undefined);
  directory.noteChanged(actor);
}

/** Restores the failure of an actor that could not be loaded for the retry in its first mailbox entry. */
export function undoRetry({ directory, index }: ShardParts, actor: ManagedActor): void {
  const head = actor.mailbox.at(0)!;
  const record = actor.record!;
  record.error = head.retry!.error;
  record.failedOperation = failedOperationOf(head);
  index.update(actor, 'error', actor.summary?.[1] ?? NO_STATE);
  directory.noteChanged(actor);
}

/** An invocation takes its first response, so a held one takes the place of a later one that is already queued. */
function queueResponse(
  { entries }: ShardParts,
  actor: ManagedActor,
  response: EventOperation | EndOperation,
): void {
  const later = actor.mailbox
    .slice(1)
    .find(
      ({ operation }) => isEvent(operation) && isResponse(operation) && operation[4][0] === response[4][0],
    );
  if (later === undefined) {
    actor.push(entries.create(response));
    return;
  }
  later.operation = response;
  entries.update(later);
}

/** The original caller or requester has already received the failure. */
function withoutSender(operation: MachineOperation): MachineOperation {
  const [kind] = operation;
  if (kind !== 'send' && kind !== 'ask' && kind !== 'post') return operation;
  return ['post', operation[1], operation[2], operation[3] as Uint8Array, operation[4]!];
}

/** Returns the operation that a retry repeats or drops. */
export function failedOperationOf({ operation, retry }: Entry): MachineOperation | undefined {
  return operation[0] === 'read' ? retry?.unrepeated : (operation as MachineOperation);
}

/** Returns the parts of a load that depend on whether it begins a retry. */
export function retryPartsOf({
  mailbox,
  record,
}: ManagedActor): Pick<Load, 'reservations' | 'retry' | 'trace'> {
  const head = mailbox.at(0);
  const isRepeating = head?.retry !== undefined && head.operation[0] !== 'read';
  // Any other event would reuse the idempotency keys of the event that has failed.
  const reservations = record!.reservations?.filter(([cause]) => isRepeating || cause !== EVENT_CAUSE);
  if (head?.retry === undefined) return { reservations };
  const failed = isRepeating || head.retry.isSkipping ? failedOperationOf(head) : undefined;
  return {
    reservations,
    retry: [head.retry.isSkipping, failed && isInput(failed) ? failed : undefined],
    trace: traceOf(head.operation),
  };
}
