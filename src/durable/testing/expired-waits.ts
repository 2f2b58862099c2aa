import type { RunningChild } from './activity.ts';

/** A wait for real work that has lasted for all of `realWaitMs`. */
interface ExpiredWait {
  readonly isAdvancing: boolean;
  /** Returns whether the open connections have carried no data since the wait began. */
  readonly isSilent: () => boolean;
}

/**
 * Remembers the fakes that have outlasted a wait, so that an open pool does not cost that time again. The runs of one
 * test share this. Different tests do not, because an idle pool looks like a subscription, and their results
 * would then depend on their order.
 */
export class ExpiredWaits {
  hasWarned = false;
  readonly #byTask = new WeakMap<object, ExpiredWait>();
  readonly #byFake = new Map<string, ExpiredWait>();

  add(children: readonly RunningChild[], wait: ExpiredWait): void {
    for (const child of children) {
      this.#byTask.set(child.task, wait);
      this.#byFake.set(fakeOf(child), wait);
    }
  }

  /** Returns whether a child has outlasted a wait, or repeats a fake that has while the connections stay silent. */
  covers(child: RunningChild, isAdvancing: boolean): boolean {
    // A test that has only moved time may since have caused the event that it now awaits.
    const applies = (wait: ExpiredWait | undefined): wait is ExpiredWait =>
      wait !== undefined && (isAdvancing || !wait.isAdvancing);
    if (applies(this.#byTask.get(child.task))) return true;
    const earlier = this.#byFake.get(fakeOf(child));
    return applies(earlier) && earlier.isSilent();
  }
}

function fakeOf({ actor, name }: RunningChild): string {
  return `${actor.split('/', 1)[0]}/${name}`;
}
