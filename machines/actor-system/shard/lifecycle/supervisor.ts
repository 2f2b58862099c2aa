import type { WorkerEnd } from '../../../../actors/core/worker.ts';
import { SynodError } from '../../../../actors/support/errors.ts';
import { ExecutorEndedError, PoisonousEventError, UncaughtError } from '../../api/errors.ts';
import { isResponse } from '../../api/responses.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import { eventTypeOf } from '../../data/event-type.ts';
import { summaryOfStored } from '../../data/stored-snapshot.ts';
import type { Notification } from '../../messages/client-messages.ts';
import { ADAPTING, EVENT_CAUSE, type Report, type State } from '../../messages/executor-messages.ts';
import {
  detached,
  type InputOperation,
  isEnd,
  keyOf,
  type MachineOperation,
} from '../../messages/operations.ts';
import { NO_STATE } from '../../messages/summary.ts';
import { traceOf, withTrace } from '../../messages/trace-context.ts';
import type { ExecutorLink, Partition } from '../executors/executors.ts';
import type { ShardParts } from '../shard-parts.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { ActorViews } from './actor-views.ts';
import { failedOperationOf, undoRetry } from './repairs.ts';
import { endWatch, rejectRequest, releaseLink, updateLinks, watchForRequester } from './requests.ts';
import { noteFailure } from './restart-count.ts';
import type { Runner } from './runner.ts';
import type { StrandedActors } from './stranded-actors.ts';

/**
 * Code that crashes its thread this many times is not run again. For hangs the limit is one, because each
 * hang delays the other actors.
 */
const CRASHES_MAX = 3;
/**
 * Crashes in asynchronous code are not tied to a mailbox entry that could complete, so their count expires
 * after this long instead.
 */
const CRASHES_EXPIRE_MS = 600_000;

/** Applies executor reports to actors, and handles machines that throw or crash their thread. */
export class Supervisor {
  readonly #parts: ShardParts;
  readonly #runner: Runner;
  readonly #views: ActorViews;
  readonly #stranded: StrandedActors;
  /** Unpacks data for error messages only, without the user's codecs. */
  readonly #codec = new DataCodec(undefined, { isLenient: true });

  constructor(parts: ShardParts, runner: Runner, views: ActorViews, stranded: StrandedActors) {
    this.#parts = parts;
    this.#runner = runner;
    this.#views = views;
    this.#stranded = stranded;
  }

  handle(
    report: Exclude<
      Report,
      { readonly 0: 'settled' | 'drained' | 'machines' | 'earlierVersion' | 'released' }
    >,
    link: ExecutorLink,
  ): void {
    const { outgoing, notices, transaction, executors, warn } = this.#parts;
    switch (report[0]) {
      case 'sent':
        updateLinks(this.#parts, report[1]);
        outgoing.push(detached(report[1]));
        return;
      case 'unsent':
        notices.deadLetter(report[1], 'rejected');
        return;
      case 'waiting':
        link.awaited = report[1];
        if (report[1] > executors.durable) transaction.hurry();
        return;
      case 'warning':
        warn(new SynodError(report[1], report[2]));
        return;
      case 'totals':
        this.#parts.metrics.add(report[1]);
        return;
      case 'arrived':
        this.#addInput(report[3], report[1], report[2]);
        return;
      default:
    }
    const actor = this.#runner.actorOf(report[1] as number);
    const isActive = actor?.state === 'loading' || actor?.state === 'running';
    if (report[0] === 'stopped' && actor?.state === 'stopping') this.#stop(actor, 'stopped');
    else if (isActive) this.#handleResult(actor, report);
    else if (report[0] === 'failed') warn(new UncaughtError(this.#codec.unpack(report[2])));
  }

  /**
   * Handles the loss of an executor and attributes it to the actor that was running. Returns the other actors
   * that must be reloaded because they have children or timers.
   */
  executorEnded(end: WorkerEnd, link: ExecutorLink): ManagedActor[] {
    const { executors, warn } = this.#parts;
    warn(new ExecutorEndedError(this.#runner.actorOf(end.owner)?.key.join('/'), end.reason));
    return this.interrupt(new Set(executors.partitions.filter((partition) => partition.link === link)), end);
  }

  /** Like {@link executorEnded}, for the actors of some partitions. Without `end`, no actor is to blame. */
  interrupt(partitions: ReadonlySet<Partition>, end?: WorkerEnd): ManagedActor[] {
    const { directory, executors } = this.#parts;
    const suspect = end && this.#runner.actorOf(end.owner);
    const affected = [...directory.all].filter(
      ({ state, key }) =>
        (state === 'loading' || state === 'running' || state === 'stopping') &&
        partitions.has(executors.partitionOf(key)),
    );
    const others: ManagedActor[] = [];
    // Reload the suspect first. While it is alone on the new thread, it cannot be blamed for memory that
    // other actors use.
    for (const actor of affected.sort((a, b) => Number(b === suspect) - Number(a === suspect))) {
      if (actor.state === 'stopping') {
        this.#stop(actor, 'executorEnded');
        continue;
      }
      this.#runner.change(actor, 'executorEnded');
      if (actor === suspect) this.#blame(actor, end!.reason, end!.step);
      if (actor.mailbox.length > 0 || (actor === suspect && end!.step === ADAPTING)) this.#advance(actor);
      else if (actor.record!.dueMs !== undefined) others.push(actor);
    }
    return others;
  }

  #handleResult(actor: ManagedActor, report: Report): void {
    const runner = this.#runner;
    const { outgoing } = this.#parts;
    const cause = report[0] === 'stepped' || report[0] === 'threw' ? actor.mailbox.at(0) : undefined;
    const trace = cause && traceOf(cause.operation);
    const firstOutgoing = outgoing.length;
    if (report[0] !== 'loaded') this.#parts.transaction.hurry();
    if (report[0] === 'loaded' || report[0] === 'stepped' || report[0] === 'fired') {
      this.#applyState(actor, report[2], report[0]);
    } else if (report[0] === 'pinned') {
      actor.record!.dueMs = 0;
      this.#parts.directory.noteChanged(actor);
    } else if (report[0] === 'skipped') {
      releaseLink(this.#parts, actor, actor.mailbox.at(0)!.operation);
      runner.discard(actor, 'noActor');
    } else if (report[0] === 'threw' || report[0] === 'failed') {
      const record = actor.record!;
      // Only a repetition of the failed step may reuse the idempotency keys of the children that it started.
      if (record.snapshot !== undefined) record.lastChild = Math.max(record.lastChild, report[3]);
      else record.failedStart = report[6] && new Uint8Array(report[6]);
      if (report[4] !== undefined) record.reservations = report[4].length > 0 ? report[4] : undefined;
      this.#fail(
        actor,
        new Uint8Array(report[2]),
        report[0] === 'threw',
        true,
        report[5] && detached(report[5]),
      );
    } else if (report[0] === 'unreadable' && actor.mailbox.at(0)?.retry !== undefined) {
      undoRetry(this.#parts, actor);
      runner.complete(actor, ['failed', new Uint8Array(report[2])]);
      runner.change(actor, 'fail');
    } else if (report[0] === 'unreadable') {
      actor.result = new Uint8Array(report[2]);
      runner.change(actor, 'unreadable');
      this.#parts.streams.publish(actor.name, ['failed', actor.result]);
      runner.rejectWaiting(actor);
      this.#stranded.add(actor);
    }
    // The notifications that the actor has finished or failed continue the trace of its last event.
    for (let index = firstOutgoing; trace !== undefined && index < outgoing.length; index++)
      outgoing.set(index, withTrace(outgoing.at(index)!, trace));
    this.#advance(actor);
  }

  #applyState(
    actor: ManagedActor,
    [snapshot, nextMs, output, notifications, type, value, claims, hasLosses = false]: State,
    kind: 'loaded' | 'stepped' | 'fired',
  ): void {
    const { directory, streams, index, histories } = this.#parts;
    const record = actor.record!;
    const before = record.snapshot;
    const isStep = kind !== 'loaded';
    const dueMs = this.#parts.permits.update(actor, claims, nextMs);
    if (snapshot !== undefined || dueMs !== record.dueMs) directory.noteChanged(actor);
    record.dueMs = dueMs;
    actor.hasLosses = hasLosses;
    if (snapshot !== undefined) record.snapshot = new Uint8Array(snapshot);
    const status = output === undefined ? 'active' : 'done';
    // A migration that renames a state keeps its entry time, so the actor still shows up as stuck.
    const isAdapted = !isStep && value !== actor.summary?.[1] && status === actor.summary?.[0];
    index.update(
      actor,
      status,
      value,
      isAdapted ? summaryOfStored(record, this.#parts.timeMs())[2] : undefined,
    );
    const operation = kind === 'stepped' ? (actor.mailbox.at(0)!.operation as MachineOperation) : undefined;
    if (isStep) histories.add(actor, type, operation);
    if (isStep) this.#parts.metrics.noteEvent(actor.key[0]);
    this.#views.noteState(actor, type, isStep ? before : undefined);
    if (isStep || notifications.length > 0) {
      record.steps += 1;
      if (streams.isObserved(actor.name)) {
        const copies = notifications.map(
          ([what, data]): Notification => [what, data ? new Uint8Array(data) : record.snapshot!],
        );
        streams.publish(actor.name, ['step', [record.incarnation, record.steps], copies]);
      }
    }
    if (output !== undefined)
      streams.publishFinal(actor.name, [record.incarnation, record.steps], record.snapshot!);
    if (operation !== undefined) {
      const isAsk = operation[0] === 'ask';
      watchForRequester(this.#parts, actor, operation);
      endWatch(actor, operation);
      actor.processed = this.#runner.complete(
        actor,
        isAsk ? ['snapshot', record.snapshot, undefined] : null,
      ).sequence;
    }
    if (output !== undefined) {
      actor.result = new Uint8Array(output);
      this.#runner.change(actor, 'finished');
    } else if (actor.state === 'loading') {
      this.#runner.change(actor, 'loaded');
    }
  }

  /**
   * Restarts or permanently fails an actor, whose record still holds the last good snapshot.
   * `isCausedByEntry` is true if the first mailbox entry caused the error, and `timer` is set if an overdue timer
   * did.
   */
  #fail(
    actor: ManagedActor,
    error: Uint8Array,
    isCausedByEntry: boolean,
    mayRestart: boolean,
    timer?: InputOperation,
  ): void {
    const { settings, timeMs, notices, streams, directory, index, histories } = this.#parts;
    const { restartsMax, backOffMs } = settings.supervision;
    const record = actor.record!;
    const nowMs = timeMs();
    const head = actor.mailbox.at(0);
    const kind = head?.operation[0];
    const isRetry = head?.retry !== undefined;
    // Whatever the cause, a later retry needs the input of an actor that has no snapshot.
    const endsEntry = isCausedByEntry || isRetry || (kind === 'start' && record.snapshot === undefined);
    const failed = endsEntry ? failedOperationOf(head!) : timer;
    noteFailure(record, failed, nowMs);
    // A restart would drop a retried event, which the operator may want to try again after another fix.
    const restarts = mayRestart && !isRetry && record.restarts < restartsMax;
    if (endsEntry && record.snapshot !== undefined)
      record.lastChild = Math.max(record.lastChild, head!.childFloor ?? 0);
    histories.add(actor, eventTypeOf(failed), failed, error);
    // Keep the `start` entry for a restart, because a machine that never initialized can only restart from
    // its input. Keep a response and the end of a watched actor too, because they are not sent again.
    if (
      endsEntry &&
      !(restarts && (kind === 'start' || isResponse(head!.operation) || isEnd(head!.operation)))
    ) {
      const { operation } = this.#runner.complete(
        actor,
        kind === 'ask' || isRetry ? ['failed', error] : null,
      );
      // A restart reruns timers and invocations, so their events are not dead letters.
      if (!(restarts && (kind === 'timer' || kind === 'outcome'))) notices.deadLetter(operation, 'threw');
      // A retried request was rejected when it first failed.
      if (!isRetry) rejectRequest(this.#parts, operation, 'failed', error);
    }
    this.#parts.metrics.noteFailure(actor.key[0], restarts);
    notices.add(['failed', actor.key, error, restarts]);
    directory.noteChanged(actor);
    if (restarts) {
      const waitMs = backOffMs === 0 ? 0 : backOffMs * 2 ** record.restarts;
      record.restartMs = Math.min(Math.ceil(nowMs + waitMs), Number.MAX_SAFE_INTEGER);
      record.dueMs = record.restartMs;
      record.restarts += 1;
    } else {
      record.error = error;
      record.failedOperation = failed;
      index.update(actor, 'error', actor.summary?.[1] ?? NO_STATE);
      record.dueMs = undefined;
      streams.publish(actor.name, ['failed', error]);
    }
    this.#runner.change(actor, restarts ? 'backOff' : 'fail');
  }

  #blame(actor: ManagedActor, reason: WorkerEnd['reason'], step: number): void {
    const crashesMax = reason === 'hung' ? 1 : CRASHES_MAX;
    if (step > 0) {
      const entry = actor.mailbox.slice(0).find(({ sequence }) => sequence === step);
      if (entry === undefined) return;
      entry.crashes = (entry.crashes ?? 0) + 1;
      // Fail the actor only when the entry reaches the head, because the results of earlier entries may have
      // been lost with the thread.
      if (entry.crashes >= crashesMax) entry.poison = reason;
      return;
    }
    const nowMs = this.#parts.timeMs();
    const { count = 0, lastMs = nowMs } = actor.crashes ?? {};
    actor.crashes = { count: nowMs - lastMs > CRASHES_EXPIRE_MS ? 1 : count + 1, lastMs: nowMs };
    const isRepeated = actor.crashes.count >= crashesMax;
    if (step !== ADAPTING) {
      if (isRepeated) this.#poison(actor, undefined, reason);
    } else if (isRepeated || reason !== 'outOfMemory') {
      // Stranding loses nothing, so only a lack of memory, which other actors can cause, needs to recur.
      this.#runner.hazards.add(actor, reason);
    }
  }

  #advance(actor: ManagedActor): void {
    if (actor.state !== 'evicted') this.#runner.advance(actor);
    const head = actor.mailbox.at(0);
    const canFail = actor.state === 'evicted' || actor.state === 'running';
    if (canFail && head?.poison !== undefined)
      this.#poison(actor, head.operation as MachineOperation, head.poison);
    else if (actor.state !== 'evicted') return;
    this.#runner.advance(actor);
  }

  #poison(actor: ManagedActor, operation: MachineOperation | undefined, reason: WorkerEnd['reason']): void {
    const record = actor.record!;
    // Such reservations belong to an earlier failure, unless this one has interrupted its retry.
    if (actor.mailbox.at(0)?.retry === undefined)
      record.reservations = record.reservations?.filter(([cause]) => cause !== EVENT_CAUSE);
    const error = new PoisonousEventError(
      actor.key.join('/'),
      operation && this.#describe(operation),
      reason,
    );
    this.#parts.inspectedEnds.failed(actor, error);
    this.#fail(actor, this.#codec.pack(error), operation !== undefined, false);
  }

  #describe(operation: MachineOperation): string {
    const [kind] = operation;
    if (kind === 'start') return 'its initial transition';
    if (kind === 'timer') return 'a timer';
    if (kind === 'done' || kind === 'error') return 'a notification from a watched actor';
    return `the event '${eventTypeOf(operation).slice(0, 200)}'`;
  }

  #stop(actor: ManagedActor, event: 'stopped' | 'executorEnded'): void {
    this.#parts.transaction.hurry();
    this.#runner.change(actor, event);
    this.#runner.advance(actor);
  }

  /**
   * Queues an input that originated inside an actor in its mailbox, so that the journal determines the order
   * of all inputs.
   */
  #addInput(operation: InputOperation, activation: number, incarnation: string): void {
    const { directory, entries, transaction } = this.#parts;
    // The actor may have been evicted while the input was in flight.
    const actor = this.#runner.actorOf(activation) ?? directory.find(keyOf(operation));
    if (actor === undefined) return;
    if (actor.record?.incarnation === incarnation && actor.stops === 0) {
      actor.push(Object.assign(entries.create(detached(operation), actor.record), { producer: activation }));
      transaction.require();
    }
    this.#runner.advance(actor);
  }
}
