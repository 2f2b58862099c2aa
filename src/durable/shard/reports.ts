import { CANCEL } from '../../../actors/xstate/machines.ts';
import { ALWAYS_DUE, revisionOf } from '../data/actor-record.ts';
import { DataCodec } from '../data/codec/data-codec.ts';
import { eventOfOperation, isCancel } from '../data/event-type.ts';
import { summaryOfStored } from '../data/stored-snapshot.ts';
import { UncaughtError } from '../logic/errors.ts';
import { isFatal } from '../logic/retry/attempt.ts';
import { machineOf } from '../messages/addresses.ts';
import type { Reply } from '../messages/client-messages.ts';
import type { PauseReport, Report, State, StateReport } from '../messages/executor-messages.ts';
import { LOADED } from '../messages/history.ts';
import { detached, type MachineOperation } from '../messages/operations.ts';
import type { ActorStatus } from '../messages/summary.ts';
import type { Activations } from './activations/activations.ts';
import type { RemoteAttempts } from './activations/remote-attempts.ts';
import type { Reindex } from './deploys/reindex.ts';
import type { Durability } from './durability.ts';
import type { Monitor } from './lifecycle/monitor.ts';
import type { Runner } from './lifecycle/runner.ts';
import type { Limiter } from './limiter/limiter.ts';
import { noteRecovery } from './mailboxes/retries.ts';
import type { Watchers } from './mailboxes/watchers.ts';
import { updateSnapshot } from './responses/macrostep-notifications.ts';
import { snapshotReplyOf } from './responses/stored-replies.ts';
import type { Streams } from './responses/streams.ts';
import type { Directory } from './state/directory.ts';
import type { Entry } from './state/mailbox-entries.ts';
import type { ManagedActor } from './state/managed-actor.ts';
import type { Transaction } from './storage/transaction.ts';
import type { ScheduleWatch } from './supervision/schedule-watch.ts';
import type { StrandedActors } from './supervision/stranded-actors.ts';
import type { Supervisor } from './supervision/supervisor.ts';

type ActorReport = Extract<Report, { readonly activation: number }>;
type ReportOf<Kind> = ActorReport & { readonly kind: Kind };

export interface ReportsOptions {
  readonly directory: Directory;
  readonly activations: Activations;
  readonly runner: Runner;
  readonly reindex: Reindex;
  readonly supervisor: Supervisor;
  readonly stranded: StrandedActors;
  readonly schedules: ScheduleWatch;
  readonly watchers: Watchers;
  readonly limiter: Limiter;
  readonly remote: RemoteAttempts | undefined;
  readonly streams: Streams;
  readonly monitor: Monitor;
  readonly transaction: Transaction;
  readonly durability: Durability;
  readonly timeMs: () => number;
}

/** Applies what executors report about the activations of actors. */
export class Reports {
  readonly #options: ReportsOptions;

  constructor(options: ReportsOptions) {
    this.#options = options;
  }

  handle(report: ActorReport): void {
    const { activations, reindex, transaction } = this.#options;
    const actor = activations.actorOf(report.activation);
    // These reports matter even if their activation has ended.
    if (report.kind === 'indexed') {
      reindex.noteIndexed(report);
    } else if (report.kind === 'failed' && !isActive(actor)) {
      const error = new DataCodec(undefined, { isLenient: true }).unpack(report.error);
      transaction.warn(new UncaughtError(error));
    } else if (actor !== undefined) {
      this.#handleFor(actor, report);
    }
  }

  /** Applies the state after a `start` that has needed no executor. */
  applyStart(actor: ManagedActor, state: State): void {
    this.#applyState(actor, { kind: 'stepped', state });
  }

  #handleFor(actor: ManagedActor, report: ActorReport): void {
    switch (report.kind) {
      case 'adapting':
        actor.noteAdapting(true);
        return;
      case 'serviceHeld':
        actor.execution.noteServiceHeld();
        return;
      case 'started':
        this.#options.limiter.noteStarted(actor, report.attemptId);
        return;
      case 'attempt':
        if (isActive(actor)) this.#options.activations.starts.apply(actor, report);
        return;
      case 'emitted':
        if (isActive(actor)) this.#handleEmitted(actor, report);
        return;
      default:
        if (isActive(actor)) this.#handleProgress(actor, report);
        else if (report.kind === 'stopped' && actor.state === 'stopping') this.#handleStopped(actor);
    }
  }

  #handleEmitted(actor: ManagedActor, report: ReportOf<'emitted'>): void {
    const { directory, activations, transaction } = this.#options;
    const { activation, wantsReceipt } = report;
    directory.addEmitted(actor, report);
    if (wantsReceipt) transaction.afterDurable(() => activations.sendReceipt(actor, activation));
  }

  #handleStopped(actor: ManagedActor): void {
    const { runner, transaction } = this.#options;
    transaction.hurry();
    runner.change(actor, 'stopped');
    runner.advance(actor);
  }

  /** Applies a report that changes an active actor, decides how soon to commit it, and continues with the mailbox. */
  #handleProgress(actor: ManagedActor, report: ActorReport): void {
    const { watchers, supervisor, transaction } = this.#options;
    const cause = report.kind === 'stepped' || report.kind === 'threw' ? actor.mailbox.at(0) : undefined;
    // The notifications that the actor has finished or failed continue the trace of its last event.
    const apply = (): void => watchers.inTrace(cause?.operation.trace, () => this.#apply(actor, report));
    if (precedesResult(report, cause)) {
      transaction.lazily(apply);
    } else {
      if (report.kind !== 'loaded') transaction.hurry();
      apply();
    }
    supervisor.advance(actor);
  }

  #apply(actor: ManagedActor, report: ActorReport): void {
    const { runner, supervisor } = this.#options;
    actor.noteAdapting(false);
    switch (report.kind) {
      case 'loaded':
      case 'stepped':
      case 'fired':
        this.#applyState(actor, report);
        return;
      case 'joined':
        this.#applyJoined(actor, report);
        return;
      case 'skipped':
        this.#applySkip(actor, report);
        return;
      case 'paused':
      case 'resumed':
        this.#applyPause(actor, report);
        return;
      case 'threw':
      case 'failed':
        this.#applyFailure(actor, report);
        return;
      case 'interrupted':
        actor.execution.noteInterrupted();
        runner.change(actor, 'executorEnded');
        return;
      case 'detached':
        this.#options.remote!.add(actor, report);
        return;
      case 'unreadable':
        supervisor.strand(actor, new Uint8Array(report.error));
        return;
    }
  }

  #applyJoined(actor: ManagedActor, report: ReportOf<'joined'>): void {
    const { runner, watchers } = this.#options;
    const operation = actor.mailbox.at(0)!.operation as MachineOperation;
    this.#noteMacrostep(actor, report, 'active', operation);
    watchers.endWatch(actor, operation);
    actor.mailbox.noteProcessed(runner.complete(actor, null));
  }

  #applyFailure(actor: ManagedActor, report: ReportOf<'threw' | 'failed'>): void {
    const record = actor.record!;
    // Only a repetition of the failed macrostep may reuse the idempotency keys of the children that it started.
    if (record.snapshot !== undefined) record.lastChild = Math.max(record.lastChild, report.lastChild);
    else record.failedStart = report.failedStart && new Uint8Array(report.failedStart);
    if (report.reservations !== undefined)
      record.reservations = report.reservations.length > 0 ? report.reservations : undefined;
    if (record.caller !== undefined) record.ignoresCancel = report.ignoresCancel === true;
    const input = report.exhausted ?? report.timer;
    const head = report.kind === 'threw' ? actor.mailbox.at(0)?.operation : undefined;
    // A restart would only repeat the effect whose result cannot be stored.
    const isUnstorable =
      head?.kind === 'outcome' && (report.exhausted !== undefined || isFatal(eventOfOperation(head)));
    const kind = report.exhausted === undefined ? report.kind : 'exhausted';
    this.#options.supervisor.fail(actor, new Uint8Array(report.error), {
      kind: isUnstorable ? 'unstorable' : kind,
      input: input && detached(input),
    });
  }

  #applySkip(actor: ManagedActor, { error }: ReportOf<'skipped'>): void {
    const { runner, watchers } = this.#options;
    const { operation, caller } = actor.mailbox.at(0)!;
    if (error !== undefined) {
      runner.reject(actor, operation, 'rejected', caller !== undefined);
      runner.complete(actor, { kind: 'failed', error: new Uint8Array(error) });
    } else if (!isCancel(operation)) {
      watchers.releaseLink(actor, operation);
      runner.discard(actor, 'noActor');
    } else if (actor.record!.wasCancelled) {
      runner.complete(actor, null);
    } else {
      watchers.rejectRequest(operation, 'unhandled', undefined);
      runner.complete(actor, { kind: 'unhandled' });
    }
  }

  #applyPause(actor: ManagedActor, { kind, claims, mayUnload, hasObstacle }: PauseReport): void {
    const { runner, limiter, durability } = this.#options;
    // A later task has made the report obsolete.
    if ((kind === 'paused') !== (actor.execution.pause !== undefined)) return;
    limiter.update(actor, claims, ALWAYS_DUE);
    if (kind === 'resumed') return;
    actor.execution.confirmPause();
    runner.advance(actor);
    if (!mayUnload || !durability.evicts) return;
    if (!actor.isPaused || actor.state !== 'running') return;
    runner.change(actor, 'pause');
    if (hasObstacle) this.#options.stranded.mark(actor.key);
  }

  #noteMacrostep(
    actor: ManagedActor,
    { type, value, handledError }: Pick<State, 'type' | 'value' | 'handledError'>,
    status: ActorStatus,
    operation: MachineOperation | undefined,
  ): void {
    const { directory, monitor } = this.#options;
    directory.setStatus(actor, status, value);
    directory.addMacrostep(actor, type, operation, handledError && { handledError });
    monitor.noteEvent(machineOf(actor.key));
  }

  #applyState(actor: ManagedActor, { kind, state }: Pick<StateReport, 'kind' | 'state'>): void {
    const { output, notifications, type } = state;
    const { runner, streams, monitor } = this.#options;
    const record = actor.record!;
    const before = monitor.tracedState(actor);
    this.#notePendingWork(actor, state);
    // The load for a retry precedes the repetition of the operation that has failed.
    if (kind !== 'loaded' || actor.mailbox.at(0)?.retry?.isSkipping)
      noteRecovery(this.#options.directory, actor, state);
    const status = output === undefined ? 'active' : 'done';
    const isChangedByLoad = kind === 'loaded' && isChangingLoad(actor, state);
    const published = updateSnapshot(
      record,
      isChangedByLoad ? withLastSnapshot(state) : state,
      streams.isObserved(actor.name),
    );
    const operation = kind === 'stepped' ? (actor.mailbox.at(0)!.operation as MachineOperation) : undefined;
    if (kind === 'loaded') {
      this.#noteLoad(actor, state, status, isChangedByLoad);
    } else {
      this.#noteMacrostep(actor, state, status, operation);
      monitor.noteState(actor, type, before);
    }
    this.#options.schedules.noteChanged(actor.key, record);
    if (state.terms !== undefined) this.#options.reindex.noteTerms(actor, state.terms, state.json);
    const isStep = kind !== 'loaded' || isChangedByLoad || notifications.length > 0;
    if (isStep) record.steps += 1;
    if (published !== undefined && (isStep || published.length > 0))
      streams.publishMacrostep(actor.name, revisionOf(record), published);
    if (output !== undefined) streams.publishFinal(actor.name, revisionOf(record), record.snapshot!);
    if (operation !== undefined) this.#completeEntry(actor, operation, state);
    if (output !== undefined) {
      runner.finish(actor, new Uint8Array(output), state.isCancelled === true);
    } else if (state.isQueuedJob) {
      this.#options.limiter.noteQueuedJob(actor);
      runner.change(actor, 'queued');
    } else if (actor.state === 'loading') {
      runner.change(actor, 'loaded');
    }
  }

  /** Records what the actor is running or waiting for: its permits, attempts, timers and events. */
  #notePendingWork(actor: ManagedActor, state: State): void {
    const { snapshot, dueMs: nextMs, claims } = state;
    const { directory, limiter, remote, activations } = this.#options;
    const record = actor.record!;
    const dueMs = limiter.update(actor, claims, nextMs);
    remote?.update(actor, state.remote);
    if (state.ended !== undefined) activations.starts.noteEnded(actor, state.ended);
    if (snapshot !== undefined || dueMs !== record.dueMs) directory.noteChanged(actor);
    record.dueMs = dueMs;
    actor.noteReported(state);
    record.capacity = state.capacity;
  }

  #noteLoad(actor: ManagedActor, { type, value }: State, status: ActorStatus, hasChanged: boolean): void {
    const { directory, stranded, monitor, timeMs } = this.#options;
    stranded.noteLoaded(actor.key);
    // A migration that renames a state keeps its entry time, so the actor still shows up as stuck.
    const isAdapted = value !== actor.summary?.state && status === actor.summary?.status;
    const enteredAt = isAdapted ? summaryOfStored(actor.record!, timeMs()).enteredAt : undefined;
    directory.setStatus(actor, status, value, enteredAt);
    if (hasChanged) directory.addMacrostep(actor, LOADED);
    monitor.noteState(actor, type);
  }

  /** Removes the mailbox entry that a macrostep has processed, and replies to its caller. */
  #completeEntry(actor: ManagedActor, operation: MachineOperation, { type, isFull }: State): void {
    const { runner, watchers } = this.#options;
    const isAsk = operation.kind === 'ask' && !operation.wantsResponse;
    const hasCaller = actor.mailbox.at(0)!.caller !== undefined;
    if (isFull && !hasCaller) runner.reject(actor, operation, 'full');
    if (type === CANCEL) actor.record!.wasCancelled = true;
    watchers.watchForRequester(actor, operation, type === CANCEL);
    watchers.endWatch(actor, operation);
    const reply: Reply = isFull ? { kind: 'full' } : isAsk ? snapshotReplyOf(actor) : null;
    actor.mailbox.noteProcessed(runner.complete(actor, reply));
  }
}

function isActive(actor: ManagedActor | undefined): boolean {
  return actor?.active !== undefined;
}

function isChangingLoad({ summary }: ManagedActor, { snapshot, type, value, output }: State): boolean {
  if (snapshot === undefined) return false;
  if (type === LOADED || value !== summary?.state) return true;
  return output !== undefined && summary.status !== 'done';
}

/** Adds the notification for a change that no event has caused, and of which XState therefore notifies no observer. */
function withLastSnapshot(state: State): State {
  if (state.notifications.some(({ kind }) => kind === 'snapshot')) return state;
  return { ...state, notifications: [...state.notifications, { kind: 'snapshot', data: undefined }] };
}

/** Returns whether a function has processed a stored entry, and runs an attempt, whose result will need a commit. */
function precedesResult(report: ActorReport, cause: Entry | undefined): boolean {
  if (report.kind !== 'stepped' || !cause!.isStored) return false;
  // Only a function has a capacity. The actions of a statechart would be repeated after a crash.
  return report.state.capacity !== undefined && report.state.dueMs === ALWAYS_DUE;
}
