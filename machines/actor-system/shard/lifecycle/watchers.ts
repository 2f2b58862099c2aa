import type { Queue } from '../../../shared/queue.ts';
import { rejectionOf, requesterOf } from '../../api/responses.ts';
import { DataCodec } from '../../data/codec/data-codec.ts';
import {
  type ActorKey,
  type ChildPath,
  detached,
  type EndOperation,
  isEnd,
  isEvent,
  isInvocationPath,
  keyOf,
  type NoResponse,
  type Operation,
  type Watcher,
} from '../../messages/operations.ts';
import { type TraceContext, withTrace } from '../../messages/trace-context.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/**
 * The shard's part in `fromRequest`, `fromOutput` and `watch`. A waiting invocation is a watcher of its target, so it is
 * notified when the target ends. The watch is removed when the invocation ends, or through a link (see
 * `Watcher`) when the invocation's actor ends. The link is needed because that actor may not be loaded then.
 */
export class Watchers {
  readonly #directory: Directory;
  readonly #outgoing: Queue<Operation>;

  /** @param outgoing Receives the operations for other actors. The shard routes them before it commits. */
  constructor(directory: Directory, outgoing: Queue<Operation>) {
    this.#directory = directory;
    this.#outgoing = outgoing;
  }

  /** Passes on an operation that an actor has sent. */
  send(operation: Operation): void {
    this.#updateLinks(operation);
    this.#outgoing.push(detached(operation));
  }

  /** Calls `run`, and adds the notifications that it causes to a trace. */
  inTrace(trace: TraceContext | undefined, run: () => void): void {
    const first = this.#outgoing.length;
    run();
    for (let index = first; trace !== undefined && index < this.#outgoing.length; index++)
      this.#outgoing.set(index, withTrace(this.#outgoing.at(index)!, trace));
  }

  /** Rejects the invocation that sent an operation, if the operation is a request that will not be processed. */
  rejectRequest(operation: Operation, reason: NoResponse, error: Uint8Array | undefined): void {
    const rejection = rejectionOf(operation, reason, error);
    if (rejection !== undefined) this.#outgoing.push(rejection);
  }

  /** Makes the sender of a processed request a watcher, because the reply may follow in a later step. */
  watchForRequester(actor: ManagedActor, operation: Operation): void {
    const requester = requesterOf(operation);
    if (requester === undefined) return;
    // A retried request was rejected when it first failed.
    actor.record!.watchers.push(actor.mailbox.at(0)!.retry === undefined ? requester : asNotified(requester));
    this.#directory.noteChanged(actor);
  }

  /**
   * Removes the watch of an invocation that did not receive its response. An invocation normally does so itself,
   * but it can vanish without being stopped, for example when its parent is a child machine that throws.
   */
  releaseLink(caller: ManagedActor, operation: Operation): void {
    if (!isEvent(operation) || !isInvocationPath(operation[4])) return;
    const link = linkOf(caller, operation[4]);
    if (link === undefined) return;
    caller.removeWatcher(link);
    this.#directory.noteChanged(caller);
    this.#outgoing.push(unwatchOf(link, caller.key));
  }

  /** Repeats the watch or the request that has led to a notification. */
  waitAgain([, machine, id, , path, target, , , request]: EndOperation): void {
    const watcher: Watcher = [machine, id, path];
    this.#outgoing.push(
      request === undefined ? ['watch', ...target, watcher] : ['post', ...target, request, [], watcher, true],
    );
  }

  /** Notifies a watcher that the watched actor does not exist. */
  notifyOfAbsence(key: ActorKey, watcher: Watcher): void {
    const [machine, id, path] = watcher;
    if (isInvocationPath(path)) this.#outgoing.push(['error', machine, id, undefined, path, key, 'noActor']);
    else this.#notify(key, watcher, 'error', new DataCodec().pack(new Error(`there is no ${key.join('/')}`)));
  }

  watch(actor: ManagedActor, watcher: Watcher): void {
    const { key, record, state } = actor;
    if (record === undefined) {
      this.notifyOfAbsence(key, watcher);
      return;
    }
    const kept = state === 'done' || state === 'failed' ? this.#notifyOfEnd(actor, watcher) : watcher;
    if (kept === undefined) return;
    if (isInvocationPath(watcher[2])) actor.removeWatcher(watcher);
    record.watchers.push(kept);
    this.#directory.noteChanged(actor);
  }

  announceEnd(actor: ManagedActor): void {
    const { watchers } = actor.record!;
    if (watchers.length === 0) return;
    for (const watcher of actor.takeWatchers()) {
      const kept = this.#notifyOfEnd(actor, watcher);
      if (kept !== undefined) watchers.push(kept);
    }
    this.#directory.noteChanged(actor);
  }

  announceRemoval(actor: ManagedActor): void {
    for (const watcher of actor.takeWatchers()) this.#notify(actor.key, watcher, 'done', undefined);
  }

  /** Updates the watchers of the actor that has sent an operation, if the operation begins or ends a wait. */
  #updateLinks(operation: Operation): void {
    // The step that has ignored a request made its sender a watcher. A repetition of the request must not be dropped.
    if (isEnd(operation))
      this.#directory.inMemory(operation[5])?.removeWatcher([...keyOf(operation), operation[4]]);
    const watcher =
      operation[0] === 'watch' || operation[0] === 'unwatch' ? operation[3] : requesterOf(operation);
    if (watcher === undefined) return;
    const [machine, id, path] = watcher;
    const caller = this.#directory.inMemory([machine, id]);
    if (caller?.record === undefined) return;
    const link: Watcher = [...keyOf(operation), path, true, operation[0] === 'watch'];
    if (operation[0] === 'unwatch') caller.removeWatcher(link);
    else caller.record.watchers.push(link);
    this.#directory.noteChanged(caller);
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
    this.#outgoing.push(isLink ? unwatchOf(watcher, key) : [kind, machine, id, data, path, key]);
  }
}

/** Removes the link of a `watch` once its actor has processed the end of the watched actor. */
export function endWatch(actor: ManagedActor, operation: Operation): void {
  if (isEnd(operation) && !isInvocationPath(operation[4]))
    actor.removeWatcher([...operation[5], operation[4], true]);
}

/** Returns the link of the invocation with this path, if that invocation is waiting. */
export function linkOf({ record }: ManagedActor, [address]: ChildPath): Watcher | undefined {
  return record!.watchers.find(([, , path, isLink]) => isLink && path[0] === address);
}

/** Returns a watcher that has been notified of a failure. */
function asNotified([machine, id, path]: Watcher): Watcher {
  return [machine, id, path, undefined, undefined, true];
}

/** Returns the operation that removes the watch to which a link of the actor `caller` refers. */
function unwatchOf([machine, id, path]: Watcher, caller: ActorKey): Operation {
  return ['unwatch', machine, id, [...caller, path]];
}
