import type { Queue } from '../../../../machines/shared/queue.ts';
import type { TraceContext } from '../../../support/tracing/span-context.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import { rejectionOf, requesterOf } from '../../logic/responses.ts';
import {
  type ActorKey,
  type ChildPath,
  callerPath,
  invocationNumberOf,
  isInvocationPath,
  isKeptPath,
  isKeyPath,
  keyOf,
  namesOf,
  type Watcher,
} from '../../messages/addresses.ts';
import { type EndOperation, keyChangeOf, type NoResponse } from '../../messages/operations/event.ts';
import {
  detached,
  eventKeyPathOf,
  isEnd,
  isEvent,
  keyPathOf,
  type Operation,
  withTrace,
} from '../../messages/operations.ts';
import type { Replies } from '../responses/replies.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import { isKeptLink, KeptCallees } from './kept-callees.ts';

/**
 * The shard's part in `fromRequest`, `fromOutput` and `watch`. A waiting invocation is a watcher of its target, so it is
 * notified when the target ends. The watch is removed when the invocation ends, or through a link (see
 * `Watcher`) when the invocation's actor ends. The link is needed because that actor may not be loaded then.
 */
export class Watchers {
  readonly kept: KeptCallees;
  readonly #directory: Directory;
  readonly #replies: Replies;
  readonly #outgoing: Queue<Operation>;

  /** @param outgoing Receives the operations for other actors. The shard routes them before it commits. */
  constructor(directory: Directory, replies: Replies, outgoing: Queue<Operation>) {
    this.#replies = replies;
    this.#directory = directory;
    this.#outgoing = outgoing;
    this.kept = new KeptCallees(directory, outgoing);
  }

  /** Passes on an operation that an actor has sent. */
  send(operation: Operation): void {
    this.#updateLinks(operation);
    // A function keeps a failed callee under the address of its actor, which waits for no response.
    const isOnlyLink =
      'watcher' in operation &&
      operation.watcher.isCall !== undefined &&
      invocationNumberOf(operation.watcher.path) === 0;
    if (!isOnlyLink) this.#outgoing.push(detached(operation));
  }

  /** Passes on the cancellation of an actor that cannot run now. After an earlier one, its callees belong to its cleanup. */
  cancelCallees(actor: ManagedActor): void {
    if (actor.record!.wasCancelled) return;
    for (const link of actor.callees) if (!link.isProtected) this.#cancelCallee(link, actor.key);
  }

  /** Calls `run`, and adds the notifications that it causes to a trace. */
  inTrace(trace: TraceContext | undefined, run: () => void): void {
    const first = this.#outgoing.length;
    run();
    for (let index = first; trace !== undefined && index < this.#outgoing.length; index++)
      this.#outgoing.set(index, withTrace(this.#outgoing.at(index)!, trace));
  }

  /** Rejects the invocation that sent an operation, if the operation is a request. See {@link rejectionOf} for `reason`. */
  rejectRequest(operation: Operation, reason: NoResponse | undefined, error: Uint8Array | undefined): void {
    const rejection = rejectionOf(operation, reason, error);
    if (rejection !== undefined) this.#outgoing.push(rejection);
  }

  /** Frees the idempotency key, if any, of an event that will not be processed. */
  freeKey(operation: Operation): void {
    const path = eventKeyPathOf(operation);
    if (path !== undefined) this.#outgoing.push(keyChangeOf('free', { ...namesOf(keyOf(operation)), path }));
  }

  /** Like {@link freeKey}, for an event that made its machine throw. The key of a request keeps that error. */
  freeKeyOfThrown(operation: Operation | undefined): void {
    if (operation !== undefined && keyPathOf(operation) === undefined) this.freeKey(operation);
  }

  /** Restarts the retention of an event's idempotency key, if it has one. The key then lasts while the actor is failed. */
  renewKey(operation: Operation): void {
    const path = eventKeyPathOf(operation);
    if (path !== undefined) this.#outgoing.push(keyChangeOf('renew', { ...namesOf(keyOf(operation)), path }));
  }

  /** Rejects the callers that wait for the key of a kept event, if there are any. A retry reopens the key. */
  failKey(operation: Operation, error: Uint8Array): void {
    const path = keyPathOf(operation);
    if (path === undefined) return;
    const watched = keyOf(operation);
    this.#outgoing.push({ kind: 'error', ...namesOf(watched), data: error, path, watched, reason: 'failed' });
  }

  /**
   * Makes the sender of a processed request wait, because the reply may follow in a later macrostep.
   * @param mayBeWatching Whether the request may come from a `call`.
   */
  watchForRequester(actor: ManagedActor, operation: Operation, mayBeWatching: boolean): void {
    const entry = actor.mailbox.at(0)!;
    if (operation.kind === 'ask' && operation.wantsResponse && entry.caller !== undefined) {
      this.#replies.awaitResponse(entry.caller, actor.key);
      entry.caller = undefined;
    }
    const requester = requesterOf(operation);
    if (requester === undefined || (mayBeWatching && actor.hasWatcher(requester))) return;
    // A retried request was rejected when it first failed. Only an idempotency key has been reopened since.
    const isNotified = entry.retry !== undefined && !isKeyPath(requester.path);
    actor.record!.watchers.push(isNotified ? asNotified(requester) : requester);
    this.#directory.noteChanged(actor);
  }

  /**
   * Makes the idempotency keys that have stored the failure of an actor wait for their outcomes again.
   * @param operations The operation that the retry repeats, and those that the actor has kept.
   */
  reopenKeys(actor: ManagedActor, operations: readonly Operation[]): void {
    for (const path of operations.map(keyPathOf))
      if (path !== undefined) this.#outgoing.push(keyChangeOf('reopen', { ...namesOf(actor.key), path }));
    for (const watcher of actor.takeWatchers()) {
      const isKey = isKeyPath(watcher.path);
      actor.record!.watchers.push(isKey ? { ...namesOf(actor.key), path: watcher.path } : watcher);
      if (isKey) this.#outgoing.push(keyChangeOf('reopen', watcher));
    }
  }

  /**
   * Removes the watch of an invocation that did not receive its response. An invocation normally does so itself,
   * but it can vanish without being stopped, for example when its parent is a child machine that throws.
   */
  releaseLink(caller: ManagedActor, operation: Operation): void {
    if (!isEvent(operation) || !isInvocationPath(operation.path)) return;
    const link = linkOf(caller, operation.path);
    if (link === undefined) return;
    this.#removeLink(caller, link);
    this.#directory.noteChanged(caller);
    this.#unlink(link, caller.key);
  }

  /** Removes the link of a `watch` or an invocation once its actor has processed the end of the watched actor. */
  endWatch(actor: ManagedActor, operation: Operation): void {
    if (isEnd(operation) && (operation.kind === 'done' || !isInvocationPath(operation.path)))
      this.#removeLink(actor, { ...namesOf(operation.watched), path: operation.path, isLink: true });
  }

  /** Repeats the watch or the request that has led to a notification. */
  waitAgain({ machine, id, path, watched, request }: EndOperation): void {
    const watcher: Watcher = { machine, id, path };
    const target = namesOf(watched);
    this.#outgoing.push(
      request === undefined
        ? { kind: 'watch', ...target, watcher }
        : { kind: 'post', ...target, data: request, path: [], requester: watcher, isRepeated: true },
    );
  }

  /** Notifies a watcher that the watched actor does not exist. */
  notifyOfAbsence(key: ActorKey, watcher: Watcher): void {
    const { machine, id, path } = watcher;
    if (isInvocationPath(path))
      this.#outgoing.push({
        kind: 'error',
        machine,
        id,
        data: undefined,
        path,
        watched: key,
        reason: 'noActor',
      });
    else this.#notify(key, watcher, 'error', new DataCodec().pack(new Error(`there is no ${key.join('/')}`)));
  }

  /** Notifies a `call` that its id belongs to an actor with another input. */
  notifyOfConflict(watched: ActorKey, { machine, id, path }: Watcher): void {
    this.#outgoing.push({ kind: 'error', machine, id, data: undefined, path, watched, reason: 'conflict' });
  }

  watch(actor: ManagedActor, watcher: Watcher): void {
    const { key, record, state } = actor;
    if (record === undefined) {
      this.notifyOfAbsence(key, watcher);
      return;
    }
    const kept = state === 'done' || state === 'failed' ? this.#notifyOfEnd(actor, watcher) : watcher;
    if (kept === undefined) return;
    if (isInvocationPath(watcher.path)) actor.removeWatcher(watcher);
    record.watchers.push(kept);
    this.#directory.noteChanged(actor);
    if (isKeptPath(watcher.path)) this.kept.release(actor, watcher);
    else if (state === 'failed') this.#keepFor(actor, watcher);
  }

  announceEnd(actor: ManagedActor): void {
    for (const caller of this.#callersOf(actor)) this.#notifyOfEnd(actor, caller);
    const { watchers } = actor.record!;
    if (watchers.length === 0) return;
    const notified = actor.takeWatchers();
    for (const watcher of notified) {
      const kept = isKeptLink(watcher) ? watcher : this.#notifyOfEnd(actor, watcher);
      if (kept !== undefined) watchers.push(kept);
    }
    if (actor.record!.error !== undefined) for (const watcher of notified) this.#keepFor(actor, watcher);
    this.#directory.noteChanged(actor);
  }

  announceRemoval(actor: ManagedActor): void {
    for (const watcher of [...this.#callersOf(actor), ...actor.takeWatchers()])
      this.#notify(actor.key, watcher, 'done', undefined);
  }

  /** Keeps a failed actor for a `call` that has been notified of the failure, even if that has not created the actor. */
  #keepFor(actor: ManagedActor, watcher: Watcher): void {
    if (watcher.isCall && !watcher.isLink) this.kept.keep(actor, keyOf(watcher));
  }

  #removeLink(actor: ManagedActor, link: Watcher): Watcher | undefined {
    const removed = actor.removeWatcher(link);
    if (removed?.isCall) this.kept.release(actor, removed);
    return removed;
  }

  /** Returns the clients that wait for a response. Their notifications follow the responses that the actor has sent. */
  #callersOf({ key, name }: ManagedActor): Watcher[] {
    return this.#replies.callersOf(name).map((caller) => ({ ...namesOf(key), path: callerPath(caller) }));
  }

  /** Updates the watchers of the actor that has sent an operation, if the operation begins or ends a wait. */
  #updateLinks(operation: Operation): void {
    // The macrostep that has ignored a request made its sender a watcher. A repetition of the request must
    // not be dropped.
    if (isEnd(operation))
      this.#directory
        .inMemory(operation.watched)
        ?.removeWatcher({ machine: operation.machine, id: operation.id, path: operation.path });
    const watcher =
      operation.kind === 'watch' || operation.kind === 'unwatch' ? operation.watcher : requesterOf(operation);
    if (watcher === undefined) return;
    const { machine, id, path } = watcher;
    const caller = this.#directory.inMemory([machine, id]);
    if (caller?.record === undefined) return;
    const link: Watcher = {
      machine: operation.machine,
      id: operation.id,
      path,
      isLink: true,
      isForOutput: operation.kind === 'watch',
    };
    if (operation.kind !== 'unwatch')
      caller.record.watchers.push(
        watcher.isCall ? { ...link, isCall: true, isProtected: watcher.isProtected } : link,
      );
    else if (this.#removeLink(caller, link)?.isCall && watcher.isCall !== false)
      this.#cancelCallee(link, caller.key);
    this.#directory.noteChanged(caller);
  }

  /**
   * Notifies a watcher that an actor has finished or failed, and returns the watcher to keep, if any. A failed actor can
   * be resumed, so its own invocations keep waiting, and those of other actors still receive its output.
   */
  #notifyOfEnd({ key, record, phase }: ManagedActor, watcher: Watcher): Watcher | undefined {
    const { error } = record!;
    const { path, isLink, isNotified } = watcher;
    if (phase.state === 'done')
      this.#notify(key, watcher, 'done', phase.output, phase.isCancelled || undefined);
    else if (!isLink && !isNotified) this.#notify(key, watcher, 'error', error);
    if (error === undefined || !(isLink || isInvocationPath(path))) return undefined;
    return isLink ? watcher : asNotified(watcher);
  }

  #notify(
    key: ActorKey,
    watcher: Watcher,
    kind: 'done' | 'error',
    data: Uint8Array | undefined,
    isCancelled?: true,
  ): void {
    const { machine, id, path, isLink } = watcher;
    if (isLink) this.#unlink(watcher, key);
    // A kept callee has no use for the output of its caller, which may be large.
    else
      this.#outgoing.push({
        kind,
        machine,
        id,
        data: isKeptPath(path) ? undefined : data,
        path,
        watched: key,
        isCancelled,
      });
  }

  /** Removes the watch to which a link of the actor `caller` refers. */
  #unlink(link: Watcher, caller: ActorKey): void {
    const { machine, id, path } = link;
    if (link.isCall) this.#cancelCallee(link, caller);
    this.#outgoing.push({ kind: 'unwatch', machine, id, watcher: { ...namesOf(caller), path } });
  }

  #cancelCallee({ machine, id, path }: Watcher, caller: ActorKey): void {
    this.#outgoing.push({ kind: 'cancel', machine, id, caller: { ...namesOf(caller), path } });
  }
}

/** Returns the link of the invocation with this path, if that invocation is waiting. */
export function linkOf({ record }: ManagedActor, [address]: ChildPath): Watcher | undefined {
  return record!.watchers.find(({ path, isLink }) => isLink && path[0] === address);
}

/** Returns a watcher that has been notified of a failure. */
function asNotified({ machine, id, path }: Watcher): Watcher {
  return { machine, id, path, isNotified: true };
}
