import type { ActorRecord } from '../../data/actor-record.ts';
import { isCancel } from '../../data/event-type.ts';
import { keptEventsOf } from '../../data/step-event.ts';
import { requesterOf } from '../../logic/responses.ts';
import type { Reply } from '../../messages/client-messages.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { State } from '../../messages/executor-messages.ts';
import type { EventOperation } from '../../messages/operations/event.ts';
import type { StartOperation } from '../../messages/operations/start.ts';
import { isBarrier, isForMachine, type Kind, type Operation, roleOf } from '../../messages/operations.ts';
import { type Activations, isRepeatedRequest } from '../activations/activations.ts';
import type { ShardClock } from '../clock.ts';
import type { Durability } from '../durability.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Mailboxes } from '../mailboxes/mailboxes.ts';
import { endRetry, hasOriginalOf, isKeptForRetry } from '../mailboxes/retries.ts';
import type { Watchers } from '../mailboxes/watchers.ts';
import type { Notices } from '../responses/notices.ts';
import { snapshotReplyOf } from '../responses/stored-replies.ts';
import type { Streams } from '../responses/streams.ts';
import type { Phase } from '../state/actor/phase.ts';
import type { LifecycleAction } from '../state/actor-lifecycle.ts';
import type { Directory } from '../state/directory.ts';
import type { Entry } from '../state/mailbox-entries.ts';
import type { BareEvent, ManagedActor, Transition } from '../state/managed-actor.ts';
import type { Erasures } from './erasures.ts';
import type { Monitor } from './monitor.ts';
import type { PlainJobs } from './plain-jobs.ts';

type DiscardReason = Exclude<DeadLetterReason, 'threw' | 'full' | 'rejected' | 'conflict'>;

/** The second half of an operation's handler: what happens when the operation reaches the head of its mailbox. */
export interface Processor<Op> {
  /**
   * An observer has left the mailbox, and is finished afterwards. A barrier is still in it, and is passed again
   * at each `Runner.advance` until it calls `Runner.complete`. Neither is passed while the actor is loading or stopping.
   */
  process(operation: Op, actor: ManagedActor, parts: RunnerParts, entry: Entry): void;
}

export type RunnerParts = RunnerOptions & { readonly runner: Runner };

export interface RunnerOptions {
  readonly handlers: Readonly<Record<Kind, object & Partial<Processor<Operation>>>>;
  readonly directory: Directory;
  readonly mailboxes: Mailboxes;
  readonly activations: Activations;
  readonly watchers: Watchers;
  readonly streams: Streams;
  readonly notices: Notices;
  readonly erasures: Erasures;
  readonly monitor: Monitor;
  readonly clock: ShardClock;
  readonly durability: Durability;
  readonly mailboxMax: number;
  readonly limiter: Limiter;
  readonly plainJobs: PlainJobs;
  /** Applies the state of a plain job, as if an executor had reported it. */
  readonly applyStart: (actor: ManagedActor, state: State) => void;
}

/**
 * Drives actors through their lifecycle and processes their mailboxes in order. Events are sent to the
 * executors. All other operations are handled here when they reach the head of the mailbox.
 */
export class Runner {
  /** The actors whose first mailbox entry is waiting for an executor. */
  readonly busy: Set<ManagedActor> = new Set();
  readonly #options: RunnerParts;
  /** The records of the actors that are being deleted, and whose unreceived events are dead letters already. */
  readonly #discarded = new WeakSet<ActorRecord>();

  constructor(options: RunnerOptions) {
    this.#options = { ...options, runner: this };
  }

  change(actor: ManagedActor, event: BareEvent): void {
    this.#follow(actor, actor.change(event, this.#options.clock));
  }

  finish(actor: ManagedActor, output: Uint8Array, isCancelled: boolean): void {
    this.#follow(actor, actor.finish(output, isCancelled));
  }

  strand(actor: ManagedActor, error: Uint8Array): void {
    this.#follow(actor, actor.strand(error));
  }

  /**
   * Sets the lifecycle state of an evicted actor if its record shows that it is absent, failed, paused or waiting
   * for a restart.
   */
  classify(actor: ManagedActor): void {
    const { state, record } = actor;
    // A promise has made the actor fail after it was paused.
    if (state === 'backingOff' && actor.isPaused) this.change(actor, 'pause');
    if (state !== 'evicted') return;
    if (record === undefined) this.change(actor, 'missing');
    else if (record.error !== undefined) this.change(actor, 'foundFailed');
    else if (record.isPaused) this.change(actor, 'pause');
    else if (record.restartMs > this.#options.clock.timeMs()) this.change(actor, 'backOff');
  }

  /**
   * Loads the actor if it is evicted, and processes its mailbox as far as possible without a response from
   * the executor.
   */
  advance(actor: ManagedActor): void {
    this.classify(actor);
    if (
      actor.mailbox.parked === undefined ||
      this.#options.mailboxes.unpark(actor, () => this.advance(actor))
    )
      this.#process(actor);
    const { state, isPaused, record } = actor;
    if (actor.isBlocked && actor.isCancelQueued && !record!.hasParkedCancel) {
      record!.hasParkedCancel = true;
      this.#options.directory.noteChanged(actor);
      // Only a function has a capacity. A statechart may be in another state by the time of the event.
      if (record!.capacity !== undefined || state === 'failed') this.#options.watchers.cancelCallees(actor);
    }
    const isAtExecutor = state === 'loading' || (state === 'running' && !isPaused) || state === 'stopping';
    if (isAtExecutor && actor.mailbox.length > 0) this.busy.add(actor);
    else this.busy.delete(actor);
  }

  /** Removes an entry from the mailbox and replies to its caller. */
  complete(actor: ManagedActor, reply: Reply, entry: Entry = actor.mailbox.at(0)!): Entry {
    actor.mailbox.remove(entry);
    if (actor.mailbox.length === 0) this.busy.delete(actor);
    this.#options.mailboxes.finish(entry, reply);
    if (actor.record?.hasParkedCancel && !actor.isCancelQueued) {
      actor.record.hasParkedCancel = false;
      this.#options.directory.noteChanged(actor);
    }
    // A poisoned entry was never delivered, so the instance is still running.
    if (entry.poison !== undefined) this.#options.activations.deactivate(actor);
    return entry;
  }

  /** Removes an entry from the mailbox without processing it, and records a dead letter if it is an event. */
  discard(actor: ManagedActor, reason: DiscardReason, entry: Entry = actor.mailbox.at(0)!): void {
    const { operation, retry, caller } = entry;
    this.reject(actor, operation, reason, caller !== undefined);
    const rejection: Reply =
      reason === 'failed' ? { kind: reason, error: actor.record?.error } : { kind: reason };
    // A retry has succeeded if the corrected machine no longer has the receiver of the event.
    this.complete(actor, operation.kind === 'start' || retry !== undefined ? null : rejection, entry);
  }

  /** Records a dead letter for an operation that will not be processed, notifies its requester, and frees its key. */
  reject(
    actor: ManagedActor | undefined,
    operation: Operation,
    reason: DiscardReason | 'full' | 'rejected',
    hasCaller = false,
  ): void {
    const { notices, watchers } = this.#options;
    // A dead letter of the kind `post` notifies the clients that no caller has received the error.
    const letter: Operation =
      operation.kind === 'send' && !hasCaller ? { ...operation, kind: 'post' } : operation;
    if (reason !== 'ended' || !isCancel(operation)) notices.deadLetter(letter, reason);
    const error = reason === 'failed' ? actor!.record!.error : undefined;
    const mayStillReply = reason === 'failed' && hasOriginalOf(actor!, operation);
    if (reason !== 'full' && reason !== 'rejected')
      watchers.rejectRequest(operation, mayStillReply ? undefined : reason, error);
    watchers.freeKey(operation);
  }

  /**
   * Rejects the waiting callers of an actor that turned out to be unreadable. Events that were already
   * acknowledged stay in the mailbox, and so does a `start`, whose actor already has a record.
   */
  rejectWaiting(actor: ManagedActor): void {
    const head = actor.mailbox.at(0);
    if (head?.operation.kind === 'start') this.#options.mailboxes.acknowledge(head);
    for (const entry of actor.extract(isStop, (entry) => isAwaited(entry) && !isControl(entry))) {
      if (roleOf(entry.operation) === 'observer') this.#observe(actor, entry);
      else this.#options.mailboxes.finish(entry, { kind: 'failed', error: actor.error });
      this.#options.watchers.freeKey(entry.operation);
    }
  }

  /** Responds to the callers that need not wait until a paused actor continues. */
  releaseCallers(actor: ManagedActor): void {
    this.#options.mailboxes.acknowledgeSends(actor);
    const isReader = (entry: Entry): boolean =>
      actor.hasSnapshot && isAwaited(entry) && roleOf(entry.operation) === 'observer' && !entry.retry;
    for (const entry of actor.extract(isStopOrControl, isReader)) this.#observe(actor, entry);
  }

  /** Returns the reply to a read, or undefined if the actor must be loaded first. */
  read(actor: ManagedActor): Reply | undefined {
    const { state } = actor;
    if (state === 'absent') return { kind: 'noActor' };
    if (state === 'unreadable') return { kind: 'failed', error: actor.error };
    if (state === 'paused' && actor.hasSnapshot) return snapshotReplyOf(actor);
    if (state === 'evicted' && this.#options.limiter.isQueuedJob(actor)) return snapshotReplyOf(actor);
    const isKnown = state === 'running' || state === 'done' || state === 'failed';
    return isKnown ? snapshotReplyOf(actor) : undefined;
  }

  #process(actor: ManagedActor): void {
    const { directory, mailboxes, activations, durability } = this.#options;
    do this.#leaveEviction(actor);
    while (actor.mailbox.length > 0 && this.#handle(actor, nextEntryOf(actor)));
    if (actor.state === 'loading' || actor.state === 'running') activations.dispatch(actor);
    else if (actor.state === 'absent' && actor.mailbox.stops === 0 && !durability.evicts)
      directory.forget(actor);
    else mailboxes.park(actor, () => directory.noteChanged(actor));
  }

  /** Loads or removes an evicted actor, unless the shard can handle its next entry alone. */
  #leaveEviction(actor: ManagedActor): void {
    if (actor.state !== 'evicted') return;
    const head = actor.mailbox.at(0);
    if (head?.operation.kind === 'pause' && actor.summary?.status === 'active') return;
    const needsNoCode = head === undefined || roleOf(head.operation) === 'observer';
    if (needsNoCode && this.#options.limiter.isQueuedJob(actor)) return;
    this.change(actor, isStop(head) ? 'stop' : 'load');
  }

  /** Handles the next entry of the mailbox if possible. Returns whether the mailbox or the actor's state changed. */
  #handle(actor: ManagedActor, head: Entry): boolean {
    const { state } = actor;
    const { operation } = head;
    if (state === 'loading' || state === 'stopping') return false;
    if (state === 'failed') return this.#handleFailed(actor);
    if (isBarrier(operation)) return this.#handleBarrier(actor, head);
    if (actor.isBlocked) return this.#handleBlocked(actor, head);
    if (!isForMachine(operation)) return this.#handleObserver(actor, head);
    if (state === 'running') {
      // The executor processes all other operations of a running actor.
      if (!isRepeatedRequest(operation)) return false;
      this.#deduplicateRequest(actor, operation);
    } else if (state === 'absent' && operation.kind === 'start') {
      this.#start(actor, operation, head);
    } else {
      this.discard(actor, state === 'absent' ? 'noActor' : 'ended');
    }
    return true;
  }

  #start(actor: ManagedActor, operation: StartOperation, entry: Entry): void {
    const { directory, plainJobs, applyStart } = this.#options;
    directory.begin(actor, entry.incarnation!, operation);
    const state = plainJobs.stateAfter(actor, operation, entry);
    if (state === undefined) this.change(actor, 'load');
    else applyStart(actor, state);
  }

  #handleBarrier(actor: ManagedActor, head: Entry): boolean {
    const { state, isPaused, mailbox } = actor;
    const { length } = mailbox;
    this.#callHandler(actor, head);
    return actor.state !== state || actor.isPaused !== isPaused || mailbox.length < length;
  }

  /** Clears the way for a queued `stop`, which does not wait for an actor that may never process its mailbox. */
  #handleBlocked(actor: ManagedActor, { operation }: Entry): boolean {
    if (actor.mailbox.stops === 0) return false;
    // Until a parked mailbox has been read, the actor may still resume.
    if (actor.mailbox.parked === undefined) this.#discardUnreceived(actor);
    if (isForMachine(operation)) this.discard(actor, 'stopped');
    else this.#observe(actor, actor.mailbox.shift());
    return true;
  }

  /**
   * Handles the first entry that a failed actor has not set aside for its retry. That entry overtakes the kept ones,
   * except for a `stop`, which turns them into dead letters.
   */
  #handleFailed(actor: ManagedActor): boolean {
    const { mailbox } = actor;
    const entry = mailbox.at(mailbox.dispatched);
    if (entry === undefined) return false;
    const { operation } = entry;
    if (isStop(entry)) {
      this.#discardUnreceived(actor);
      while (mailbox.at(0) !== entry) this.discard(actor, 'failed');
      return this.#handleBarrier(actor, entry);
    }
    if (isBarrier(operation)) {
      actor.rearrange((entries) => [entry, ...entries.filter((other) => other !== entry)]);
      return this.#handleBarrier(actor, entry);
    }
    if (!isForMachine(operation)) this.#observe(actor, mailbox.remove(entry));
    else if (isKeptForRetry(entry)) this.#keepForRetry(actor, entry);
    else this.discard(actor, 'failed', entry);
    return true;
  }

  /** Turns the events that the functions of a deleted actor keep into dead letters. They precede those in its mailbox. */
  #discardUnreceived(actor: ManagedActor): void {
    const { key, record, summary } = actor;
    if (record === undefined || summary?.status === 'done' || this.#discarded.has(record)) return;
    this.#discarded.add(record);
    const reason = record.error === undefined ? 'stopped' : 'failed';
    for (const { operation, isThrown } of keptEventsOf(key, record.snapshot)) {
      // The failure has reported the event that caused it.
      if (isThrown && reason === 'failed') this.#options.watchers.freeKey(operation);
      else this.reject(actor, operation, reason);
    }
  }

  /** Leaves an entry in the mailbox of a failed actor, and reports the failure to the senders that wait for its outcome. */
  #keepForRetry(actor: ManagedActor, entry: Entry): void {
    const { mailboxes, watchers } = this.#options;
    const { operation } = entry;
    if (operation.kind === 'post' && operation.requester !== undefined) {
      watchers.rejectRequest(operation, 'failed', actor.error);
      actor.mailbox.replace(entry, { ...operation, requester: undefined, isRepeated: undefined });
      mailboxes.update(entry);
    }
    watchers.failKey(operation, actor.error!);
    actor.mailbox.noteDispatched();
  }

  #handleObserver(actor: ManagedActor, head: Entry): boolean {
    if (actor.state === 'running' && this.#options.activations.mustWait(actor, head)) return false;
    this.#observe(actor, actor.mailbox.shift());
    return true;
  }

  /** Completes a repeated request if the actor has processed the original. Otherwise it becomes an ordinary request. */
  #deduplicateRequest(actor: ManagedActor, request: EventOperation): void {
    const requester = requesterOf(request)!;
    // All earlier entries have been processed, so the watchers show whether the first request was among them.
    const wasProcessed = isCancel(request) ? actor.record!.wasCancelled : actor.hasWatcher(requester);
    if (wasProcessed) {
      this.#options.watchers.watch(actor, requester);
      this.complete(actor, null);
    } else {
      actor.mailbox.replaceHead({ ...request, isRepeated: undefined });
    }
  }

  #callHandler(actor: ManagedActor, entry: Entry): void {
    const { operation } = entry;
    this.#options.handlers[operation.kind].process?.(operation, actor, this.#options, entry);
  }

  /** Handles an observer that was removed from the mailbox. */
  #observe(actor: ManagedActor, entry: Entry): void {
    const { mailboxes } = this.#options;
    this.#callHandler(actor, entry);
    if (entry.retry !== undefined) endRetry(this.#options, actor, entry.retry);
    if (entry.retry !== undefined) mailboxes.finish(entry, null);
    else mailboxes.finish(entry, this.read(actor) ?? snapshotReplyOf(actor));
  }

  /** Executes the actions of a transition that an actor has made. */
  #follow(actor: ManagedActor, { from, actions }: Transition): void {
    this.#options.activations.noteState(actor);
    for (const action of actions) this.#execute(action, actor, from);
  }

  #execute(action: LifecycleAction, actor: ManagedActor, from: Readonly<Phase>): void {
    const { directory, mailboxes, activations, watchers, streams, monitor, clock, durability } =
      this.#options;
    switch (action) {
      case 'activate':
        activations.activate(actor);
        return;
      case 'deactivate':
        // An actor that is never evicted keeps the values that its snapshot lacks, also for a retry or a restart.
        if (durability.evicts || (actor.state !== 'failed' && actor.state !== 'paused'))
          activations.deactivate(actor);
        return;
      case 'confirmEntries':
        // No macrostep will follow to store the tentative ones.
        mailboxes.confirm();
        return;
      case 'keepMailbox':
        mailboxes.confirm();
        actor.mailbox.noteFailure();
        // A statechart has not passed on a cancellation that was waiting while it could still run.
        if (actor.record!.hasParkedCancel && actor.record!.capacity === undefined)
          watchers.cancelCallees(actor);
        return;
      case 'settlePause':
        // A failure since the pause has set a due time, and the index of older data may lack the pause.
        if (actor.record!.dueMs !== undefined || actor.summary?.status !== 'paused')
          directory.setPaused(actor, true);
        this.releaseCallers(actor);
        return;
      case 'acknowledgeLoaded':
        if (!durability.waitsForStep && !actor.exceedsCapacity(this.#options.mailboxMax))
          mailboxes.acknowledgeSends(actor);
        return;
      case 'acknowledgeSends':
        mailboxes.acknowledgeSends(actor);
        return;
      case 'scheduleRestart': {
        const cancel = clock.alarm(actor.record!.restartMs, () => {
          this.change(actor, 'load');
          this.advance(actor);
        });
        actor.noteRestartScheduled(cancel);
        return;
      }
      case 'cancelRestart':
        if (from.state === 'backingOff') from.cancelRestart?.();
        return;
      case 'stopInstance':
        activations.stop(actor);
        return;
      case 'announceEnd':
        watchers.announceEnd(actor);
        return;
      case 'remove':
        this.#discardUnreceived(actor);
        watchers.announceRemoval(actor);
        watchers.freeKeyOfThrown(actor.record!.failedOperation);
        streams.publish(actor.name, { kind: 'stopped' });
        monitor.noteStopped(actor);
        directory.remove(actor);
        return;
      default:
        action satisfies never;
    }
  }
}

/** Returns the first entry of a mailbox, or a control entry that overtakes it. Nothing overtakes a `stop`. */
function nextEntryOf(actor: ManagedActor): Entry {
  const next =
    actor.mailbox.controls > 0 && actor.isBlocked ? actor.mailbox.slice(0).find(isStopOrControl) : undefined;
  return next !== undefined && isControl(next) ? next : actor.mailbox.at(0)!;
}

function isAwaited({ caller, subscription }: Entry): boolean {
  return caller !== undefined || subscription !== undefined;
}

function isControl({ operation }: Entry): boolean {
  return roleOf(operation) === 'control';
}

function isStopOrControl(entry: Entry): boolean {
  return isStop(entry) || isControl(entry);
}

function isStop(entry: Entry | undefined): boolean {
  return entry?.operation.kind === 'stop';
}
