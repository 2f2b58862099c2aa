import type { AnyStateNode } from 'xstate';

type Context = Readonly<Record<string, unknown>>;

/**
 * Remembers the context with which each state computed its delays. After a deploy, a delay can be computed
 * again only from the properties that have not changed since.
 */
export class DelayContexts {
  readonly #byState = new Map<
    AnyStateNode,
    { readonly context: Context; readonly changed: readonly string[] }
  >();

  /** @param changed The properties that had already changed when the actor was saved. */
  note(state: AnyStateNode, context: unknown, changed: readonly string[] = []): void {
    this.#byState.set(state, { context: (context ?? {}) as Context, changed });
  }

  /** Returns the properties that have changed for any of the active states, or undefined if there are none. */
  changedIn(current: Context | undefined, active: readonly AnyStateNode[]): string[] | undefined {
    const keys = new Set<string>();
    for (const [state, { context, changed }] of this.#byState) {
      if (!active.includes(state)) {
        this.#byState.delete(state);
        continue;
      }
      for (const key of changed) keys.add(key);
      for (const key in current) if (!Object.is(current[key], context[key])) keys.add(key);
    }
    return keys.size === 0 ? undefined : [...keys];
  }
}
