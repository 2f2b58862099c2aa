import { requesterOf } from '../../api/responses.ts';
import { FORMAT_4_INCARNATION, newRecord, readableSnapshotOf } from '../../data/actor-record.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import type { Change, Reply } from '../../messages/client-messages.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import {
  type ActorKey,
  isEvent,
  isForMachine,
  isInput,
  isInvocationPath,
  isReadOnly,
  type Operation,
  partiesOf,
  type Watcher,
} from '../../messages/operations.ts';
import { NO_STATE } from '../../messages/summary.ts';
import type { ShardParts } from '../shard-parts.ts';
import { type LifecycleAction, type LifecycleEvent, stepLifecycle } from '../state/actor-lifecycle.ts';
import type { Entry } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { LoadHazards } from './load-hazards.ts';
import { Loads } from './loads.ts';
import { Parking } from './parking.ts';
import { beginRetry, endRetry, holdResponse, retryPartsOf } from './repairs.ts';
import { asNotified, rejectRequest, unwatchOf } from './requests.ts';

const RESUME_INTERVAL_MS = 100;

/**
 * Drives actors through their lifecycle and processes their mailboxes in order. Events are sent to the
 * executors. All other operations are handled here when they reach the head of the mailbox.
 */
export class Runner {
  readonly loads: Loads;
  readonly hazards: LoadHazards = new LoadHazards();
  /** The actors whose first mailbox entry is waiting for an executor. */
  readonly busy: Set<ManagedActor> = new Set();
  readonly #parts: ShardParts;
  readonly #parking: Parking;
  readonly #byActivation = new Map<number, ManagedActor>();
  /** Actors whose next `ask` or read is waiting for its caller to receive earlier replies. */
  readonly #paused = new Set<ManagedActor>();
  #isResumeScheduled = false;

  constructor(parts: ShardParts) {
    this.#parts = parts;
    this.loads = new Loads(parts.executors);
    this.#parking = new Parking(parts);
  }

  actorOf(activation: number): ManagedActor | undefined {
    return this.#byActivation.get(activation);
  }

  change(actor: ManagedActor, event: LifecycleEvent): void {
    const { state, actions } = stepLifecycle(actor.state, event);
    this.loads.delete(actor);
    actor.state = state;
    this.#parts.permits.noteState(actor);
    for (const action of actions) this.#execute(action, actor);
  }

  /**
   * Sets the lifecycle state of an evicted actor if its record shows that it is absent, failed or waiting for
   * a restart.
   */
  classify(actor: ManagedActor): void {
    const { state, record } = actor;
    if (state !== 'evicted') return;
    if (record === undefined) this.change(actor, 'missing');
    else if (record.error !== undefined) this.change(actor, 'foundFailed');
    else if (record.restartMs > this.#parts.timeMs()) this.change(actor, 'backOff');
  }

  /**
   * Loads the actor if it is evicted, and processes its mailbox as far as possible without a response from
   * the executor.
   */
  advance(actor: ManagedActor): void {
    this.classify(actor);
    if (actor.parked !== undefined) this.#parking.unpark(actor);
    if (actor.state === 'evicted') this.change(actor, isStop(actor.mailbox.at(0)) ? 'stop' : 'load');
    while (actor.mailbox.length > 0 && this.#handleHead(actor, actor.mailbox.at(0)!));
    if (actor.state === 'loading' || actor.state === 'running') this.#dispatch(actor);
    else if (actor.state === 'unreadable') this.#parking.park(actor);
    else if (actor.state === 'absent' && !this.#parts.settings.isDurable) this.#parts.directory.forget(actor);
    const isAtExecutor = actor.state === 'loading' || actor.state === 'running' || actor.state === 'stopping';
    if (isAtExecutor && actor.mailbox.length > 0) this.busy.add(actor);
    else this.busy.delete(actor);
  }

  /** Resumes paused actors whose callers have caught up or gone silent. Called on every turn. */
  resume(): void {
    if (this.#paused.size === 0) return;
    const paused = [...this.#paused];
    this.#paused.clear();
    for (const actor of paused)
      if (actor.state === 'loading' || actor.state === 'running') this.advance(actor);
    if (this.#isResumeScheduled) return;
    this.#isResumeScheduled = true;
    this.#parts.clock.after(RESUME_INTERVAL_MS, () => {
      this.#isResumeScheduled = false;
    });
  }

  /** Removes the first entry from the mailbox and replies to its caller. */
  complete(actor: ManagedActor, reply: Reply): Entry {
    const entry = actor.shift();
    this.#finish(entry, reply);
    // A poisoned entry was never delivered, so the instance is still running.
    if (entry.poison !== undefined) this.#deactivate(actor);
    return entry;
  }

  /**
   * Removes the first entry from the mailbox without processing it, and records a dead letter if it is an
   * event.
   */
  discard(actor: ManagedActor, reason: Exclude<DeadLetterReason, 'threw' | 'full' | 'rejected'>): void {
    const { operation, retry } = actor.mailbox.at(0)!;
    if (reason === 'failed' && isEvent(operation)) holdResponse(this.#parts, actor, operation);
    this.#parts.notices.deadLetter(operation, reason);
    rejectRequest(this.#parts, operation, reason, actor.record?.error);
    const rejection: Reply = reason === 'failed' ? [reason, actor.record?.error] : [reason];
    // A retry has succeeded if the corrected machine no longer has the receiver of the event.
    this.complete(actor, operation[0] === 'start' || retry !== undefined ? null : rejection);
  }

  /**
   * Rejects the waiting callers of an actor that turned out to be unreadable. Events that were already
   * acknowledged stay in the mailbox, and so does a `start`, whose actor already has a record.
   */
  rejectWaiting(actor: ManagedActor): void {
    const head = actor.mailbox.at(0);
    if (head?.operation[0] === 'start') this.#acknowledge(head);
    const entries = Array.from({ length: actor.mailbox.length }, () => actor.shift());
    const { exists } = actor;
    let isBeforeStop = true;
    for (const entry of entries) {
      const { operation, caller, subscription } = entry;
      isBeforeStop &&= !isStop(entry);
      if (!isBeforeStop || (caller === undefined && subscription === undefined)) actor.push(entry);
      else if (isReadOnly(operation)) this.#observe(actor, entry);
      else this.#finish(entry, ['failed', actor.result]);
    }
    actor.exists = exists;
  }

  /** Returns the reply to a read, or undefined if the actor must be loaded first. */
  read({ state, record, result }: ManagedActor): Reply | undefined {
    if (state === 'absent') return ['noActor'];
    if (state === 'unreadable') return ['failed', result];
    const isKnown = state === 'running' || state === 'done' || state === 'failed';
    return isKnown ? ['snapshot', readableSnapshotOf(record!), record!.error] : undefined;
  }

  /** Notifies a watcher that the watched actor does not exist. */
  notifyOfAbsence(key: ActorKey, watcher: Watcher): void {
    const [machine, id, path] = watcher;
    if (isInvocationPath(path))
      this.#parts.outgoing.push(['error', machine, id, undefined, path, key, 'noActor']);
    else this.#notify(key, watcher, 'error', new DataCodec().pack(new Error(`there is no ${key.join('/')}`)));
  }

  /**
   * Handles the first entry of the mailbox if possible. Returns whether the mailbox or the lifecycle state
   * changed.
   */
  #handleHead(actor: ManagedActor, head: Entry): boolean {
    const { state } = actor;
    const { operation } = head;
    if (state === 'loading' || state === 'stopping') return false;
    if (operation[0] === 'stop') {
      if (state === 'absent') this.complete(actor, null);
      else this.change(actor, 'stop');
    } else if (operation[0] === 'retry') {
      const rejection = beginRetry(this.#parts, actor, operation[3]);
      if (rejection === undefined) this.change(actor, 'retry');
      else this.complete(actor, rejection);
    } else if (state === 'backingOff' || state === 'unreadable') {
      // A queued `stop` does not wait for an actor that may never process its mailbox.
      if (actor.stops === 0) return false;
      if (isForMachine(operation)) this.discard(actor, 'stopped');
      else this.#observe(actor, actor.shift());
    } else if (!isForMachine(operation)) {
      if (state === 'running' && this.#mustWait(actor, head)) return false;
      this.#observe(actor, actor.shift());
    } else if (state === 'running') {
      if (!isRepeatedRequest(operation)) return false;
      // All earlier entries have been processed, so the watchers tell whether the first request was among them.
      if (actor.hasWatcher(requesterOf(operation)!)) {
        this.#watch(actor, requesterOf(operation)!);
        this.complete(actor, null);
      } else {
        actor.replaceHead((operation as readonly unknown[]).with(6, undefined) as never);
      }
    } else if (state === 'absent' && operation[0] === 'start') {
      actor.record = newRecord(head.incarnation!);
      this.#parts.index.update(actor, 'active', NO_STATE);
      this.#parts.directory.noteChanged(actor);
      this.change(actor, 'load');
    } else {
      this.discard(actor, state === 'absent' ? 'noActor' : state === 'done' ? 'ended' : 'failed');
    }
    return true;
  }

  /** Handles a read, subscribe, watch or unwatch operation that was removed from the mailbox. */
  #observe(actor: ManagedActor, entry: Entry): void {
    const { operation, subscription } = entry;
    const { record } = actor;
    if (subscription !== undefined) this.#parts.streams.activate(subscription, this.#firstChange(actor));
    if (operation[0] === 'unwatch' && actor.removeWatcher(operation[3]))
      this.#parts.directory.noteChanged(actor);
    if (operation[0] === 'watch') this.#watch(actor, operation[3]);
    if (entry.retry !== undefined) endRetry(this.#parts, actor, entry.retry);
    if (entry.retry !== undefined) this.#finish(entry, null);
    else this.#finish(entry, this.read(actor) ?? ['snapshot', record?.snapshot, undefined]);
  }

  #firstChange({ state, record, result }: ManagedActor): Change {
    const error = state === 'unreadable' ? result : record?.error;
    if (error !== undefined) return ['failed', error];
    if (record?.snapshot === undefined) return ['absent'];
    return ['current', [record.incarnation, record.steps], record.snapshot];
  }

  #finish(entry: Entry, reply: Reply): void {
    const { entries, replies, transaction } = this.#parts;
    const isRepeatable = isReadOnly(entry.operation) && entry.retry === undefined;
    entries.delete(entry);
    if (entry.caller !== undefined) replies.resolve(entry.caller, reply, isRepeatable);
    if (!isRepeatable) transaction.require();
  }

  /**
   * Pipelines entries to the executor without waiting for earlier results. Stops at a `stop`, a `retry`, a
   * repeated request or a poisoned entry.
   */
  #dispatch(actor: ManagedActor): void {
    const { executors, streams } = this.#parts;
    const { mailbox, key, name } = actor;
    const activation = actor.activation!;
    if (actor.parked !== undefined) return;
    for (; actor.dispatched < mailbox.length; actor.dispatched++) {
      const entry = mailbox.at(actor.dispatched)!;
      const { sequence, operation, producer, poison, incarnation, afterTimersMs, childFloor } = entry;
      if (operation[0] === 'stop' || operation[0] === 'retry' || poison !== undefined) return;
      if (isRepeatedRequest(operation)) return;
      if (this.#mustWait(actor, entry)) return;
      if (!isForMachine(operation)) continue;
      const origin =
        producer === activation ? 'live' : incarnation === FORMAT_4_INCARNATION ? 'format4' : 'stored';
      const sent = origin === 'live' ? withoutData(operation) : operation;
      const task = ['deliver', activation, sequence, sent, origin, streams.isObserved(name)] as const;
      executors.assign(
        key,
        (afterTimersMs ?? childFloor) === undefined ? task : [...task, afterTimersMs, childFloor],
      );
    }
  }

  /**
   * Pauses the actor and returns true if the entry replies with a snapshot and its caller has too many
   * earlier replies outstanding.
   */
  #mustWait(actor: ManagedActor, { operation: [kind], caller, retry }: Entry): boolean {
    if ((kind !== 'ask' && kind !== 'read') || caller === undefined || retry !== undefined) return false;
    if (this.#parts.replies.reserve(caller, actor.record!.snapshot?.byteLength ?? 0)) return false;
    this.#paused.add(actor);
    return true;
  }

  #execute(action: LifecycleAction, actor: ManagedActor): void {
    const { executors, streams, directory, settings } = this.#parts;
    const { key, name, record, activation } = actor;
    switch (action) {
      case 'activate':
        this.#activate(actor);
        return;
      case 'deactivate':
        // The activation of an in-memory actor has the values that its snapshot lacks, which a retry needs.
        if (settings.isDurable || actor.state !== 'failed') this.#deactivate(actor);
        return;
      case 'acknowledgeLoaded':
        if (settings.isDurable) this.#acknowledgeSends(actor);
        return;
      case 'acknowledgeSends':
        this.#acknowledgeSends(actor);
        return;
      case 'scheduleRestart':
        actor.cancelRestart = this.#parts.alarm(record!.restartMs, () => {
          this.change(actor, 'load');
          this.advance(actor);
        });
        return;
      case 'cancelRestart':
        actor.cancelRestart?.();
        return;
      case 'stopInstance':
        executors.assign(key, ['stop', activation!, actor.mailbox.at(0)!.sequence]);
        return;
      case 'announceEnd':
        this.#notifyWatchers(actor);
        return;
      case 'remove':
        for (const watcher of actor.takeWatchers()) this.#notify(key, watcher, 'done', undefined);
        streams.publish(name, ['stopped']);
        this.#parts.inspectedEnds.stopped(actor);
        this.#parts.histories.clear(actor);
        this.#parts.index.remove(actor);
        actor.record = undefined;
        actor.result = undefined;
        actor.crashes = undefined;
        directory.noteChanged(actor);
        return;
      default:
        action satisfies never;
    }
  }

  #deactivate(actor: ManagedActor): void {
    const { key, activation } = actor;
    if (activation === undefined) return;
    this.#parts.executors.assign(key, ['unload', activation, 0]);
    this.#byActivation.delete(activation);
    actor.activation = undefined;
  }

  #activate(actor: ManagedActor): void {
    const { executors, streams } = this.#parts;
    const { key, name, activation: previous, processed } = actor;
    const { incarnation, snapshot, lastChild } = actor.record!;
    const activation = executors.nextActivation();
    if (previous !== undefined) this.#byActivation.delete(previous);
    this.#byActivation.set(activation, actor);
    actor.activation = activation;
    actor.loadMs = this.#parts.timeMs();
    actor.dispatched = 0;
    this.loads.add(actor);
    const isObserved = streams.isObserved(name);
    const refusal = this.hazards.refusalFor(actor);
    const load = {
      key,
      incarnation,
      snapshot,
      lastChild,
      senders: sendersIn(actor),
      ...retryPartsOf(actor),
      previous,
      isObserved,
      ...(refusal && { refusal }),
    };
    // Loading resumes the actor's children, so the entries that started them must be durable first.
    executors.assign(key, ['load', activation, processed, load]);
  }

  /** Replies to the callers that are only waiting for their operation to be stored. */
  #acknowledgeSends({ mailbox }: ManagedActor): void {
    if (mailbox.length === 0) return;
    for (const entry of mailbox)
      if ((entry.operation[0] === 'send' || entry.operation[0] === 'start') && entry.retry === undefined)
        this.#acknowledge(entry);
  }

  #acknowledge(entry: Entry): void {
    const { replies, entries, transaction } = this.#parts;
    if (entry.caller === undefined) return;
    replies.resolve(entry.caller, null);
    entry.caller = undefined;
    entries.update(entry);
    transaction.require();
  }

  #watch(actor: ManagedActor, watcher: Watcher): void {
    const { key, record, state } = actor;
    if (record === undefined) {
      this.notifyOfAbsence(key, watcher);
      return;
    }
    const kept = state === 'done' || state === 'failed' ? this.#notifyOfEnd(actor, watcher) : watcher;
    if (kept === undefined) return;
    if (actor.hasWatcher(watcher)) actor.removeWatcher(watcher);
    record.watchers.push(kept);
    this.#parts.directory.noteChanged(actor);
  }

  #notifyWatchers(actor: ManagedActor): void {
    const { watchers } = actor.record!;
    if (watchers.length === 0) return;
    for (const watcher of actor.takeWatchers()) {
      const kept = this.#notifyOfEnd(actor, watcher);
      if (kept !== undefined) watchers.push(kept);
    }
    this.#parts.directory.noteChanged(actor);
  }

  /**
   * Notifies a watcher that an actor has finished or failed, and returns the watcher to keep, if any. A failed actor can
   * be resumed, so its own invocations keep waiting, and those of other actors still receive its output.
   */
  #notifyOfEnd({ key, record, result }: ManagedActor, watcher: Watcher): Watcher | undefined {
    const { error } = record!;
    const [, , path, isLink, , isNotified] = watcher;
    if (error === undefined) this.#notify(key, watcher, 'done', result);
    else if (!isLink && !isNotified) this.#notify(key, watcher, 'error', error);
    if (error === undefined || !(isLink || isInvocationPath(path))) return undefined;
    return isLink ? watcher : asNotified(watcher);
  }

  #notify(key: ActorKey, watcher: Watcher, kind: 'done' | 'error', data: Uint8Array | undefined): void {
    const [machine, id, path, isLink] = watcher;
    this.#parts.outgoing.push(isLink ? unwatchOf(watcher, key) : [kind, machine, id, data, path, key]);
  }
}

function sendersIn({ mailbox }: ManagedActor): number[] | undefined {
  const senders = mailbox
    .slice(0)
    .flatMap(({ operation }) => (isInput(operation) && partiesOf(operation).sender) || []);
  return senders.length === 0 ? undefined : senders;
}

function isRepeatedRequest(operation: Operation): boolean {
  return operation[0] === 'post' && operation[6] === true;
}

function isStop(entry: Entry | undefined): boolean {
  return entry?.operation[0] === 'stop';
}

function withoutData<Op extends Operation>(operation: Op): Op {
  return (operation as readonly unknown[]).with(3, undefined) as unknown as Op;
}
