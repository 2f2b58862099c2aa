import type { Queue } from '../../../../machines/shared/queue.ts';
import {
  type ActorKey,
  isInvocationPath,
  isKeptPath,
  keptPath,
  keyOf,
  namesOf,
  uniqueName,
  type Watcher,
} from '../../messages/addresses.ts';
import type { EndOperation } from '../../messages/operations/event.ts';
import type { Operation } from '../../messages/operations.ts';
import type { Directory } from '../state/directory.ts';
import type { ManagedActor } from '../state/managed-actor.ts';

/**
 * Keeps a repaired callee for the callers that have seen its failure, because their retries ask it for its result.
 *
 * 1. The callee stores a link to each of these callers.
 * 2. When it has finished, it watches them.
 * 3. The shard of a caller ends that watch once the caller has no link to the callee.
 *
 * These are ordinary links and watches with a path of their own. The watch therefore also ends
 * when the caller finishes or is deleted.
 */
export class KeptCallees {
  /** Called when the last caller has released a callee. */
  onReleased: ((callee: ManagedActor) => void) | undefined;
  readonly #directory: Directory;
  readonly #outgoing: Queue<Operation>;

  constructor(directory: Directory, outgoing: Queue<Operation>) {
    this.#directory = directory;
    this.#outgoing = outgoing;
  }

  keep(callee: ManagedActor, caller: ActorKey): void {
    const { incarnation, watchers } = callee.record!;
    const link: Watcher = { ...namesOf(caller), path: keptPath(incarnation), isLink: true };
    if (callee.hasWatcher(link)) return;
    watchers.push(link);
    this.#directory.noteChanged(callee);
  }

  /** Asks the callers of a callee to release it. Returns false if it is kept for none. Asking again does no harm. */
  askCallers(callee: ManagedActor): boolean {
    const links = callee.record!.watchers.filter(isKeptLink);
    for (const { machine, id, path } of links) {
      // The failure of a caller must not end the watch.
      const watcher: Watcher = { ...namesOf(callee.key), path, isNotified: true };
      this.#outgoing.push({ kind: 'watch', machine, id, watcher });
    }
    return links.length > 0;
  }

  /** Ends the watch of a callee, if it has one, unless the caller still has a link to it. */
  release(caller: ManagedActor, { machine, id }: Watcher): void {
    const entries = caller.record!.watchers.filter(
      (watcher) => watcher.id === id && watcher.machine === machine,
    );
    if (entries.some(({ isLink, isCall }) => isLink && isCall)) return;
    for (const watcher of entries.filter(({ path, isLink }) => isKeptPath(path) && !isLink)) {
      caller.removeWatcher(watcher);
      this.#directory.noteChanged(caller);
      this.#outgoing.push({
        kind: 'done',
        machine,
        id,
        data: undefined,
        path: watcher.path,
        watched: caller.key,
      });
    }
  }

  /** Handles the end of such a watch on the shard of the callee. Needs the reads of `Directory.probe`. */
  noteReleased(end: EndOperation): void {
    const record = this.#directory.recordOf(keyOf(end));
    if (record === undefined || keptPath(record.incarnation)[0] !== end.path[0]) return;
    const callee = this.#directory.find(keyOf(end))!;
    callee.removeWatcher({ ...namesOf(end.watched), path: end.path, isLink: true });
    this.#directory.noteChanged(callee);
    if (!callee.record!.watchers.some(isKeptLink)) this.onReleased?.(callee);
  }
}

/** Returns whether a watcher is the link from a callee to a caller for which it is kept. */
export function isKeptLink({ path, isLink }: Watcher): boolean {
  return isLink === true && isKeptPath(path);
}

/**
 * Selects the invocations that were notified of an actor's failure while they waited for its reply or output. Leaves out
 * the calls, for which the actor is kept.
 * @param watchers All watchers of that actor.
 */
export function notifiedWaitersOf(candidates: readonly Watcher[], watchers: readonly Watcher[]): Watcher[] {
  const notified = candidates.filter(
    ({ isNotified, path }) => isNotified && isInvocationPath(path) && !isKeptPath(path),
  );
  if (notified.length === 0) return notified;
  const callers = new Set(watchers.filter(isKeptLink).map((link) => uniqueName(keyOf(link))));
  return notified.filter((waiter) => !callers.has(uniqueName(keyOf(waiter))));
}
