import { rejectionOf, requesterOf } from '../../api/responses.ts';
import {
  type ActorKey,
  type ChildPath,
  isEnd,
  isEvent,
  isInvocationPath,
  keyOf,
  type NoResponse,
  type Operation,
  type Watcher,
} from '../../messages/operations.ts';
import type { ShardParts } from '../shard-parts.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/*
 * The shard's part in `fromRequest`, `fromOutput` and `watch`. A waiting invocation is a watcher of its target, so it is
 * notified when the target ends. The watch is removed when the invocation ends, or through a link (see
 * `Watcher`) when the invocation's actor ends. The link is needed because that actor may not be loaded then.
 */

/** Rejects the invocation that sent an operation, if the operation is a request that will not be processed. */
export function rejectRequest(
  { outgoing }: ShardParts,
  operation: Operation,
  reason: NoResponse,
  error: Uint8Array | undefined,
): void {
  const rejection = rejectionOf(operation, reason, error);
  if (rejection !== undefined) outgoing.push(rejection);
}

/** Makes the sender of a processed request a watcher, because the reply may follow in a later step. */
export function watchForRequester(
  { directory }: ShardParts,
  actor: ManagedActor,
  operation: Operation,
): void {
  const requester = requesterOf(operation);
  if (requester === undefined) return;
  // A retried request was rejected when it first failed.
  actor.record!.watchers.push(actor.mailbox.at(0)!.retry === undefined ? requester : asNotified(requester));
  directory.noteChanged(actor);
}

/** Returns a watcher that has been notified of a failure. */
export function asNotified([machine, id, path]: Watcher): Watcher {
  return [machine, id, path, undefined, undefined, true];
}

/** Updates the watchers of the actor that has sent an operation, if the operation begins or ends a wait. */
export function updateLinks({ directory }: ShardParts, operation: Operation): void {
  // The step that has ignored a request made its sender a watcher. A repetition of the request must not be dropped.
  if (isEnd(operation)) directory.inMemory(operation[5])?.removeWatcher([...keyOf(operation), operation[4]]);
  const watcher =
    operation[0] === 'watch' || operation[0] === 'unwatch' ? operation[3] : requesterOf(operation);
  if (watcher === undefined) return;
  const [machine, id, path] = watcher;
  const caller = directory.inMemory([machine, id]);
  if (caller?.record === undefined) return;
  const link: Watcher = [...keyOf(operation), path, true, operation[0] === 'watch'];
  if (operation[0] === 'unwatch') caller.removeWatcher(link);
  else caller.record.watchers.push(link);
  directory.noteChanged(caller);
}

/** Removes the link of a `watch` once its actor has processed the end of the watched actor. */
export function endWatch(actor: ManagedActor, operation: Operation): void {
  if (isEnd(operation) && !isInvocationPath(operation[4]))
    actor.removeWatcher([...operation[5], operation[4], true]);
}

/**
 * Removes the watch of an invocation that did not receive its response. An invocation normally does so itself,
 * but it can vanish without being stopped, for example when its parent is a child machine that throws.
 */
export function releaseLink(
  { directory, outgoing }: ShardParts,
  caller: ManagedActor,
  operation: Operation,
): void {
  if (!isEvent(operation) || !isInvocationPath(operation[4])) return;
  const link = linkOf(caller, operation[4]);
  if (link === undefined) return;
  caller.removeWatcher(link);
  directory.noteChanged(caller);
  outgoing.push(unwatchOf(link, caller.key));
}

/** Returns the link of the invocation with this path, if that invocation is waiting. */
export function linkOf({ record }: ManagedActor, [address]: ChildPath): Watcher | undefined {
  return record!.watchers.find(([, , path, isLink]) => isLink && path[0] === address);
}

/** Returns the operation that removes the watch to which a link of the actor `caller` refers. */
export function unwatchOf([machine, id, path]: Watcher, caller: ActorKey): Operation {
  return ['unwatch', machine, id, [...caller, path]];
}
