import type { AnyActorRef } from 'xstate';
import { redirectSnapshot, redirectSystemIds } from '../../../../actors/xstate/overrides.ts';
import { descendantsOf } from './children.ts';
import type { Instance } from './instance.ts';

/** Shared by the evicted instances of one actor. */
interface Lineage {
  latest: Instance;
}

/**
 * Makes evicted instances show the current state of their actor. Asynchronous code, such as the rest of an action
 * after an `await`, can outlive an eviction, and still has the XState actors from before it.
 */
export class Successors {
  /** A lineage lasts only for as long as such code holds on to one of its instances. */
  readonly #lineages = new Map<string, WeakRef<Lineage>>();
  readonly #finalizers = new FinalizationRegistry<string>((name) => {
    if (this.#lineages.get(name)?.deref() === undefined) this.#lineages.delete(name);
  });

  /** @param name Identifies the actor and its incarnation. */
  noteLoaded(name: string, instance: Instance): void {
    const lineage = this.#lineages.get(name)?.deref();
    if (lineage !== undefined) lineage.latest = instance;
  }

  noteEvicted(name: string, instance: Instance): void {
    let lineage = this.#lineages.get(name)?.deref();
    if (lineage === undefined) {
      lineage = { latest: instance };
      this.#lineages.set(name, new WeakRef(lineage));
      this.#finalizers.register(lineage, name);
    }
    redirectReads(instance, lineage);
  }
}

function redirectReads(instance: Instance, lineage: Lineage): void {
  const { root } = instance;
  redirectSystemIds(root, () => (lineage.latest === instance ? undefined : lineage.latest.root));
  for (const actor of [root, ...descendantsOf(root)]) {
    const own = actor.getSnapshot();
    redirectSnapshot(actor, () => {
      if (lineage.latest === instance) return own;
      const successor = successorOf(actor, lineage.latest.root);
      return successor?.getSnapshot() ?? (own.status === 'active' ? { ...own, status: 'stopped' } : own);
    });
  }
}

/** A `sessionId` identifies an XState actor across loads. */
function successorOf({ sessionId }: AnyActorRef, root: AnyActorRef): AnyActorRef | undefined {
  return [root, ...descendantsOf(root)].find((actor) => actor.sessionId === sessionId);
}
