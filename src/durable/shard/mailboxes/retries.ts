import { type ActorRecord, nextKeyGeneration } from '../../data/actor-record.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import { eventOfOperation, isCancel } from '../../data/event-type.ts';
import { recoverFormat4Failure } from '../../data/migrations/format-4-actors.ts';
import type { Retry } from '../../data/stored-entry.ts';
import { isResponse, requesterOf } from '../../logic/responses.ts';
import { isRejection } from '../../logic/retry/attempt.ts';
import { isInvocationPath, isKeptPath, keyOf, namesOf, uniqueName } from '../../messages/addresses.ts';
import type { Reply } from '../../messages/client-messages.ts';
import { EVENT_CAUSE, type Load, type State } from '../../messages/executor-messages.ts';
import { SKIPPED } from '../../messages/history.ts';
import type { EndOperation, EventOperation } from '../../messages/operations/event.ts';
import {
  isEnd,
  isInput,
  keyPathOf,
  type MachineOperation,
  type Operation,
  withTrace,
} from '../../messages/operations.ts';
import type { Directory } from '../state/directory.ts';
import type { Entry } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Mailboxes } from './mailboxes.ts';
import { linkOf, type Watchers } from './watchers.ts';

// The shard's part in `retry`, which resumes an actor that has failed permanently.

interface RetryServices {
  readonly directory: Directory;
  readonly mailboxes: Mailboxes;
  readonly watchers: Watchers;
}

type Response = EventOperation | EndOperation;

/** Returns whether an entry stays in the mailbox of a failed actor. The sender of any other entry receives the failure. */
export function isKeptForRetry({ operation, caller }: Pick<Entry, 'operation' | 'caller'>): boolean {
  if (caller !== undefined || operation.kind === 'start') return false;
  // The retry runs a rejected promise again, as it does with the one that has failed the actor.
  if (operation.kind === 'outcome') return !isRejection(eventOfOperation(operation));
  // An actor whose request is rejected sends it again when it is retried itself. A cancellation is sent only once.
  return operation.kind !== 'post' || operation.requester === undefined || isCancel(operation);
}

/** Returns whether an operation repeats a request that a failed actor has processed, or keeps for its retry. */
export function hasOriginalOf(actor: ManagedActor, operation: Operation): boolean {
  const requester = requesterOf(operation);
  if (requester === undefined) return false;
  if (actor.hasWatcher(requester)) return true;
  const { failedOperation } = actor.record!;
  const kept = failedOperation && requesterOf(failedOperation);
  if (kept === undefined || kept.path[0] !== requester.path[0]) return false;
  return uniqueName(keyOf(kept)) === uniqueName(keyOf(requester));
}

function isAwaitedResponse(operation: Operation): operation is Response {
  return isResponse(operation) || isEnd(operation);
}

/** Selects the responses that count. An invocation takes its first one, unless that is provisional. */
function selectResponses(actor: ManagedActor, responses: readonly Response[]): Set<Response> {
  const selected = new Set<Response>();
  const byInvocation = new Map<string | undefined, Response>();
  for (const response of responses) {
    if (isResponse(response)) {
      if (linkOf(actor, response.path) === undefined) continue;
      const earlier = byInvocation.get(response.path[0]);
      if (earlier !== undefined && !isProvisional(actor, earlier)) continue;
      selected.delete(earlier!);
      byInvocation.set(response.path[0], response);
    }
    selected.add(response);
  }
  return selected;
}

function isForSameInvocation(one: Operation, other: Operation): boolean {
  return isResponse(one) && isResponse(other) && (one as Response).path[0] === (other as Response).path[0];
}

/**
 * Returns whether an operation reports a state of another actor that may have changed since. A retry asks again
 * instead of delivering such a report.
 */
function isProvisional(actor: ManagedActor, operation: Operation): operation is EndOperation {
  if (!isEnd(operation)) return false;
  const { kind, data, path, reason = 'failed', request } = operation;
  // Asking again would yield the result of the other input.
  if (reason === 'conflict') return false;
  // An actor that is started again under the same id has an output, but does not know an earlier request.
  const isForOutput = isInvocationPath(path) && linkOf(actor, path)?.isForOutput === true;
  if (kind === 'done') return isForOutput && data === undefined;
  return isForOutput || reason === 'failed' || request !== undefined;
}

/**
 * Clears the failure of an actor whose first mailbox entry is a `retry`, and turns that entry into the operation
 * that has failed. If there is nothing to repeat, the entry becomes a read, which completes once the actor is
 * loaded. Returns a rejection instead if the actor cannot be resumed.
 */
export function beginRetry(
  services: RetryServices,
  actor: ManagedActor,
  { isSkipping, listsCallees, goneCallees, repairedCallees }: Operation<'retry'>,
): Reply | undefined {
  const { directory, mailboxes, watchers } = services;
  if (actor.state !== 'failed') return rejectionOfRetry(actor);
  if (listsCallees && actor.callees.length > 0)
    return { kind: 'response', data: new DataCodec().pack(actor.callees.map(keyOf)) };
  const record = actor.record!;
  const { failedOperation, heldResponses = [] } = record;
  const entry = actor.mailbox.at(0)!;
  const kept = actor.mailbox.slice(1).filter(({ sequence }) => sequence < entry.sequence);
  const keptResponses = kept.map(({ operation }) => operation).filter(isAwaitedResponse);
  const responses = [...selectResponses(actor, [...heldResponses, ...keptResponses])];
  const isReplaceable = failedOperation !== undefined && isProvisional(actor, failedOperation);
  const later = responses.find((held) => isReplaceable && isForSameInvocation(held, failedOperation));
  // The awaited work may have succeeded. Without all its results, an overdue deadline could compensate for that work.
  const needsResults = !isSkipping && isReplaceable && reportsUnstored(failedOperation);
  if (needsResults && (!isResult(later) || responses.some(reportsUnstored)))
    return { kind: 'failed', error: record.error };
  const failed = later ?? failedOperation;
  if (record.snapshot === undefined && failed === undefined) return { kind: 'noInput' };
  if (record.snapshot === undefined && isSkipping) return { kind: 'noSnapshot' };
  if (!recoverFormat4Failure(record)) return { kind: 'noInput' };

  const isRepeated = failed !== undefined && !isSkipping && isRepeatable(actor, failed);
  const failedCallees = responses
    .filter((held) => isProvisional(actor, held))
    .map(({ watched }) => uniqueName(watched));
  const callees = goneCallees && { failedCallees, goneCallees, repairedCallees };
  entry.retry = { isSkipping, error: record.error!, unrepeated: isRepeated ? undefined : failed, ...callees };
  // The repetition belongs to the trace of the operator's call, or else to the trace in which the event failed.
  const trace = entry.operation.trace ?? failed?.trace;
  const repeated: Operation = isRepeated ? withoutCaller(failed) : { kind: 'read', ...namesOf(actor.key) };
  actor.mailbox.replaceHead(withTrace(repeated, trace));
  // The failed macrostep has moved its floor into the record, so that the repetition produces the same keys.
  entry.childFloor = undefined;
  mailboxes.update(entry);
  watchers.reopenKeys(actor, [repeated, ...kept.map(({ operation }) => operation)]);
  // The failure has added this link, but older data lacks it.
  if (record.caller !== undefined) watchers.kept.keep(actor, record.caller);
  const others = responses.filter((response) => response !== later);
  releaseResponses(
    services,
    actor,
    keptResponses,
    replaceUnstored(mailboxes, actor, kept, others),
    isSkipping,
  );
  actor.mailbox.noteProcessed(entry);
  clearFailure(directory, actor);
  return undefined;
}

/** Returns whether an operation tells an invocation that its target has failed because it could not store a value. */
function reportsUnstored(operation: Operation): operation is EndOperation {
  return operation.kind === 'error' && Object(eventOfOperation(operation)).isUnstored === true;
}

/** Returns whether a response is a reply, or the end of an actor that has neither failed nor been deleted. */
function isResult(response: Response | undefined): boolean {
  if (response === undefined) return false;
  if (!isEnd(response) || response.isCancelled) return true;
  return response.kind === 'done' && response.data !== undefined;
}

/**
 * Moves each result into the entry that has reported it as unstored, so that it precedes the timers that have become
 * due since. Returns the other responses.
 */
function replaceUnstored(
  mailboxes: Mailboxes,
  actor: ManagedActor,
  kept: readonly Entry[],
  responses: readonly Response[],
): Response[] {
  const others = new Set(responses);
  const results = new Map(responses.filter(isResult).map((result) => [result.path[0], result]));
  for (const entry of kept) {
    const result = reportsUnstored(entry.operation) ? results.get(entry.operation.path[0]) : undefined;
    if (result === undefined || !others.delete(result)) continue;
    // The original is about to be removed from the mailbox.
    actor.mailbox.replace(entry, { ...result });
    mailboxes.update(entry);
  }
  return [...others];
}

/** Returns the reply to the retry of an actor that has not failed. */
function rejectionOfRetry({ state, error }: ManagedActor): Reply {
  if (state === 'absent') return { kind: 'noActor' };
  if (state === 'unreadable') return { kind: 'failed', error };
  return { kind: 'notFailed' };
}

function isRepeatable(actor: ManagedActor, failed: MachineOperation): boolean {
  // A stored rejection would fail the actor again even if the promise was fixed. The load runs the promise again.
  if (failed.kind === 'outcome') return !isRejection(eventOfOperation(failed));
  return !isProvisional(actor, failed);
}

/**
 * Leaves the selected responses in the mailbox, and removes the other kept ones. Asks again for a selected response that
 * may be outdated.
 */
function releaseResponses(
  { mailboxes, watchers }: RetryServices,
  actor: ManagedActor,
  kept: readonly Response[],
  selected: readonly Response[],
  isSkipping: boolean,
): void {
  const obsolete = new Set<Operation>(kept);
  for (const response of selected) {
    // The receiver may have been skipped too, and must not get its request again.
    const isFinal =
      isSkipping && isEnd(response) && response.request !== undefined && response.reason === undefined;
    if (!isFinal && isProvisional(actor, response)) watchers.waitAgain(response);
    // Older data holds its responses in the record.
    else if (!obsolete.delete(response)) mailboxes.append(actor, response);
  }
  const isObsolete = ({ operation, retry }: Entry): boolean => retry === undefined && obsolete.has(operation);
  for (const entry of actor.extract(() => false, isObsolete)) mailboxes.finish(entry, null);
}

function clearFailure(directory: Directory, actor: ManagedActor): void {
  const record = actor.record!;
  actor.execution.forgetCrashes();
  record.error = undefined;
  record.failedOperation = undefined;
  record.heldResponses = undefined;
  record.restarts = 0;
  record.restartMs = 0;
  directory.setStatus(actor, 'active');
  directory.noteChanged(actor);
}

/**
 * Forgets who has handled an actor's failure once a retry has succeeded, which is when the actor has no pending work.
 * Until then, the work that the retry has resumed can fail again, and a bulk retry must still leave the actor out.
 */
export function noteRecovery(directory: Directory, actor: ManagedActor, { dueMs, claims }: State): void {
  const record = actor.record!;
  if (record.handledBy === undefined || dueMs !== undefined || claims?.length) return;
  if (record.watchers.some(({ isLink, path }) => isLink && isInvocationPath(path) && !isKeptPath(path)))
    return;
  record.handledBy = undefined;
  directory.noteChanged(actor);
}

/** Completes a retry that has no operation to repeat, once the actor is loaded. */
export function endRetry(
  { directory, watchers }: RetryServices,
  actor: ManagedActor,
  { isSkipping, unrepeated }: Retry,
): void {
  if (unrepeated === undefined) return;
  if (isSkipping) {
    const record = actor.record!;
    if (dropsInput(record, unrepeated)) record.keyGeneration = nextKeyGeneration(record);
    watchers.releaseLink(actor, unrepeated);
    watchers.freeKeyOfThrown(unrepeated);
    directory.addMacrostep(actor, SKIPPED);
    directory.noteChanged(actor);
  } else if (isEnd(unrepeated)) {
    watchers.waitAgain(unrepeated);
  }
}

/** Returns whether a skip drops the failed operation for good. A function starts a skipped timer again. */
function dropsInput({ capacity }: ActorRecord, skipped: MachineOperation): boolean {
  const isFunction = capacity !== undefined;
  return !isFunction || skipped.kind !== 'timer';
}

/** Restores the failure of an actor that could not be loaded for the retry in its first mailbox entry. */
export function undoRetry(directory: Directory, actor: ManagedActor): void {
  const head = actor.mailbox.at(0)!;
  const record = actor.record!;
  record.error = head.retry!.error;
  record.failedOperation = failedOperationOf(head);
  directory.setStatus(actor, 'error');
  directory.noteChanged(actor);
}

/**
 * The original caller has already received the failure. So have a requester and an idempotency key, but a retry can make
 * them wait again.
 */
function withoutCaller(operation: MachineOperation): MachineOperation {
  if (operation.kind !== 'send' && operation.kind !== 'ask' && operation.kind !== 'post') return operation;
  // With `wantsResponse`, the reply would go to the caller of the retry.
  if (keyPathOf(operation) !== undefined) return { ...operation, wantsResponse: undefined, trace: undefined };
  const { machine, id, data, path, receiptPath } = operation;
  return { kind: 'post', machine, id, data, path, receiptPath, requester: requesterOf(operation) };
}

/** Returns the operation that a retry repeats or drops. */
export function failedOperationOf({ operation, retry }: Entry): MachineOperation | undefined {
  return operation.kind === 'read' ? retry?.unrepeated : (operation as MachineOperation);
}

/** Returns the parts of a load that depend on whether it begins a retry. */
export function retryPartsOf({
  mailbox,
  record,
}: ManagedActor): Pick<Load, 'reservations' | 'keyGeneration' | 'retry' | 'trace'> {
  const head = mailbox.at(0);
  const isRepeating = head?.retry !== undefined && head.operation.kind !== 'read';
  // Any other event would reuse the idempotency keys of the event that has failed.
  const reservations = record!.reservations?.filter(({ cause }) => isRepeating || cause !== EVENT_CAUSE);
  const { keyGeneration } = record!;
  if (head?.retry === undefined) return { reservations, keyGeneration };
  const failed = isRepeating || head.retry.isSkipping ? failedOperationOf(head) : undefined;
  const { error, unrepeated, ...retry } = head.retry;
  const isForExecutor = failed && (isInput(failed) || (retry.isSkipping && isResponse(failed)));
  // The record changes only once the skip has succeeded, because the operator may otherwise still repeat the input.
  const isDropping = retry.isSkipping && failed !== undefined && dropsInput(record!, failed);
  return {
    reservations,
    keyGeneration: isDropping ? nextKeyGeneration(record!) : keyGeneration,
    retry: { ...retry, input: isForExecutor ? failed : undefined },
    trace: head.operation.trace,
  };
}
