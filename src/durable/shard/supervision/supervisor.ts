import { doubledMs } from '../../../../actors/support/back-off.ts';
import { type ActorRecord, nextKeyGeneration } from '../../data/actor-record.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import { eventTypeOf, isCancel } from '../../data/event-type.ts';
import { withStepEvent } from '../../data/step-event.ts';
import { PoisonousEventError, type Symptom } from '../../logic/errors.ts';
import { isResponse } from '../../logic/responses.ts';
import { machineOf } from '../../messages/addresses.ts';
import { EVENT_CAUSE } from '../../messages/executor-messages.ts';
import type { InputOperation } from '../../messages/operations/input.ts';
import { isEnd, isEvent, isForMachine, type MachineOperation } from '../../messages/operations.ts';
import type { Supervision } from '../../settings.ts';
import type { Monitor } from '../lifecycle/monitor.ts';
import type { Runner } from '../lifecycle/runner.ts';
import { failedOperationOf, undoRetry } from '../mailboxes/retries.ts';
import type { Watchers } from '../mailboxes/watchers.ts';
import type { Notices } from '../responses/notices.ts';
import type { Streams } from '../responses/streams.ts';
import type { Directory } from '../state/directory.ts';
import type { Entry } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { noteFailure } from './restart-count.ts';
import type { StrandedActors } from './stranded-actors.ts';

/** Why an actor has failed. */
type FailureCause =
  /** The machine threw while it processed the first mailbox entry. */
  | { readonly kind: 'threw' }
  /** The machine threw at any other time. `input` is set if an overdue timer was firing. */
  | { readonly kind: 'failed'; readonly input: InputOperation | undefined }
  /** A child has exceeded its `interruptionsMax`. `input` stands for its result. */
  | { readonly kind: 'exhausted'; readonly input: InputOperation | undefined }
  /** The first mailbox entry is a result that cannot be stored. If `input` is set, a retry sees that instead. */
  | { readonly kind: 'unstorable'; readonly input: InputOperation | undefined }
  /** The first mailbox entry, or asynchronous code, keeps ending its thread. A restart would only repeat that. */
  | { readonly kind: 'poisonedEntry' | 'poisonedCode' };

interface SupervisorOptions {
  readonly supervision: Supervision;
  readonly directory: Directory;
  readonly runner: Runner;
  readonly watchers: Watchers;
  readonly stranded: StrandedActors;
  readonly streams: Streams;
  readonly notices: Notices;
  readonly monitor: Monitor;
  readonly timeMs: () => number;
}

/** Restarts, fails or strands the actors whose machine throws, ends its thread, or cannot read its snapshot. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  /** Unpacks data for error messages only, without the user's codecs. */
  readonly #codec = new DataCodec(undefined, { isLenient: true });

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** Restarts or permanently fails an actor, whose record still holds the last good snapshot. */
  fail(actor: ManagedActor, error: Uint8Array, cause: FailureCause): void {
    const { supervision, directory, notices, monitor, timeMs } = this.#options;
    const record = actor.record!;
    const nowMs = timeMs();
    const head = actor.mailbox.at(0);
    const kind = head?.operation.kind;
    const isRetry = head?.retry !== undefined;
    const isCausedByEntry = ['threw', 'unstorable', 'poisonedEntry'].includes(cause.kind);
    const mayRestart = cause.kind === 'threw' || cause.kind === 'failed';
    const input = 'input' in cause ? cause.input : undefined;
    // Whatever the cause, a later retry needs the input of an actor that has no snapshot.
    const endsEntry = isCausedByEntry || isRetry || (kind === 'start' && record.snapshot === undefined);
    const isReplaced = cause.kind === 'unstorable' && input !== undefined;
    const failed = endsEntry && !isReplaced ? failedOperationOf(head!) : input;
    noteFailure(record, failed, nowMs);
    // A restart would drop a retried event, which the operator may want to try again after another fix.
    const restarts = mayRestart && !isRetry && record.restarts < supervision.restartsMax;
    if (endsEntry && record.snapshot !== undefined)
      record.lastChild = Math.max(record.lastChild, head!.childFloor ?? 0);
    const isKept = endsEntry && isKeptForRestart(head!);
    if (restarts && !isKept && needsNewKeys(record, failed)) record.keyGeneration = nextKeyGeneration(record);
    directory.addMacrostep(actor, eventTypeOf(failed), failed, { error });
    if (endsEntry) this.#failEntry(actor, head!, error, restarts);
    monitor.noteFailure(machineOf(actor.key), restarts);
    notices.add({ kind: 'failed', actor: actor.key, error, restarts });
    directory.noteChanged(actor);
    if (restarts) this.#scheduleRestart(actor, nowMs);
    else this.#failPermanently(actor, error, failed);
  }

  /** Like {@link Runner.advance}, but fails the actor if a poisoned entry has reached the head of its mailbox. */
  advance(actor: ManagedActor): void {
    const { runner } = this.#options;
    if (actor.state !== 'evicted') runner.advance(actor);
    const head = actor.mailbox.at(0);
    const canFail = actor.state === 'evicted' || actor.state === 'running';
    if (canFail && head?.poison !== undefined)
      this.poison(actor, head.operation as MachineOperation, head.poison);
    else if (actor.state !== 'evicted') return;
    runner.advance(actor);
  }

  /** Permanently fails an actor whose code keeps ending its thread or its process. */
  poison(actor: ManagedActor, operation: MachineOperation | undefined, reason: Symptom): void {
    const record = actor.record!;
    // Such reservations belong to an earlier failure, unless this one has interrupted its retry.
    const head = actor.mailbox.at(0);
    if (head?.retry === undefined) {
      record.reservations = record.reservations?.filter(({ cause }) => cause !== EVENT_CAUSE);
      // The macrostep could not report its children, but the keys of its steps do not depend on them. No child has this path.
      if (operation !== undefined) {
        const floor = head?.childFloor ?? 0;
        const generation = record.keyGeneration ?? 0;
        const reservation = {
          cause: EVENT_CAUSE,
          path: '',
          number: 0,
          floor,
          generation,
          ...(isEvent(operation) && { receives: 1 }),
        };
        record.reservations = [...(record.reservations ?? []), reservation];
      }
    }
    const error = new PoisonousEventError(
      actor.key.join('/'),
      operation && this.#describe(withStepEvent(operation, record.snapshot)),
      reason,
    );
    this.#options.monitor.noteCrashed(actor, error);
    this.fail(actor, this.#codec.pack(error), {
      kind: operation === undefined ? 'poisonedCode' : 'poisonedEntry',
    });
  }

  /** Handles an actor that its executor could not load, or whose function has left the path of its stored steps. */
  strand(actor: ManagedActor, error: Uint8Array): void {
    const { directory, runner, streams, stranded } = this.#options;
    if (actor.mailbox.at(0)?.retry !== undefined && actor.state === 'loading') {
      undoRetry(directory, actor);
      runner.complete(actor, { kind: 'failed', error });
      runner.change(actor, 'fail');
      return;
    }
    const { isLoadedForCancel } = actor.active!;
    runner.strand(actor, error);
    // An actor that only lacks its queue can still be cancelled, but its load must know of the cancellation.
    if (actor.isCancelQueued && !isLoadedForCancel) {
      runner.change(actor, 'evict');
      return;
    }
    streams.publish(actor.name, { kind: 'failed', error });
    runner.rejectWaiting(actor);
    stranded.add(actor.key, error);
  }

  /** Removes the first mailbox entry and reports its failure, unless the restart needs that entry. */
  #failEntry(actor: ManagedActor, head: Entry, error: Uint8Array, restarts: boolean): void {
    if (restarts && isKeptForRestart(head)) return;
    const { runner, watchers, notices } = this.#options;
    const { kind } = head.operation;
    const isRetry = head.retry !== undefined;
    const { operation } = runner.complete(
      actor,
      kind === 'ask' || isRetry ? { kind: 'failed', error } : null,
    );
    // A restart reruns timers and invocations, so their events are not dead letters.
    const isRerun = restarts && (kind === 'timer' || kind === 'outcome');
    if (!isRerun) {
      const letter = isForMachine(operation) ? withStepEvent(operation, actor.record!.snapshot) : operation;
      notices.deadLetter(letter, 'threw');
      // Without a restart, the actor keeps the event for its retry.
      if (restarts) watchers.freeKeyOfThrown(operation);
    }
    // A retried request was rejected when it first failed.
    if (!isRetry) watchers.rejectRequest(operation, restarts ? 'failed' : undefined, error);
  }

  #scheduleRestart(actor: ManagedActor, nowMs: number): void {
    const { backOffMs } = this.#options.supervision;
    const record = actor.record!;
    const waitMs = doubledMs(backOffMs, record.restarts, Number.POSITIVE_INFINITY);
    record.restartMs = Math.min(Math.ceil(nowMs + waitMs), Number.MAX_SAFE_INTEGER);
    record.dueMs = record.restartMs;
    record.restarts += 1;
    this.#options.runner.change(actor, 'backOff');
  }

  #failPermanently(actor: ManagedActor, error: Uint8Array, failed: MachineOperation | undefined): void {
    const { directory, runner, watchers, streams } = this.#options;
    const record = actor.record!;
    record.error = error;
    record.failedOperation = failed;
    if (failed !== undefined) watchers.renewKey(failed);
    directory.setStatus(actor, 'error');
    record.dueMs = undefined;
    streams.publish(actor.name, { kind: 'failed', error });
    runner.change(actor, 'fail');
  }

  #describe(operation: MachineOperation): string {
    const { kind } = operation;
    if (kind === 'start') return 'its initial transition';
    if (kind === 'timer') return 'a timer';
    if (kind === 'done' || kind === 'error') return 'a notification from a watched actor';
    return `the event '${eventTypeOf(operation).slice(0, 200)}'`;
  }
}

/** Returns whether the inputs that follow a restart must avoid the keys of the steps that a failed one has started. */
function needsNewKeys({ reservations = [] }: ActorRecord, failed: MachineOperation | undefined): boolean {
  if (failed === undefined) return false;
  if (failed.kind !== 'timer' && failed.kind !== 'outcome') return true;
  // Another input may overtake the repetition, which finds its old generation only in a reservation.
  return reservations.some(({ cause }) => cause !== EVENT_CAUSE);
}

function isKeptForRestart({ operation, caller }: Entry): boolean {
  // A machine that never initialized can only restart from its input.
  if (operation.kind === 'start') return true;
  // A response, the end of a watched actor and a cancellation are not sent again.
  if (isResponse(operation) || isEnd(operation)) return true;
  const isImpatient = operation.kind === 'ask' && operation.isImpatient === true;
  return (caller === undefined || isImpatient) && isCancel(operation);
}
