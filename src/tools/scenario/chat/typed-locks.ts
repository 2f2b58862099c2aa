import type { Lock, Locks } from '../../../applications/locks/client.ts';

/** The locks that one client of a script, or a prompt, holds between its commands. */
export class TypedLocks {
  readonly #locks: Locks;
  readonly #owner: string;
  readonly #held = new Map<string, Lock>();

  /** @param owner The value that others see. */
  constructor(locks: Locks, owner: string) {
    this.#locks = locks;
    this.#owner = owner;
  }

  /** Resolves with the token, or with undefined if the lock has a holder. */
  async lock(name: string): Promise<number | undefined> {
    const lock = await this.#locks.tryAcquire(name, { value: this.#owner });
    if (lock !== undefined) this.#held.set(name, lock);
    return lock?.token;
  }

  /** Resolves with whether this owner has held the lock. */
  async unlock(name: string): Promise<boolean> {
    const lock = this.#held.get(name);
    const wasHeld = lock?.signal.aborted === false;
    this.#held.delete(name);
    await lock?.release();
    return wasHeld;
  }

  /** Resolves with a line for each holder, in the form `name:token value`. */
  async list(prefix: string): Promise<string[]> {
    return Array.from(await this.#locks.holders(prefix), ([name, { token, value }]) => {
      const shown = typeof value === 'string' ? value : (JSON.stringify(value) ?? '');
      return `${name}:${token} ${shown}`.trimEnd();
    });
  }
}
