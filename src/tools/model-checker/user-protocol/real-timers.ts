import { userLocationOf } from '../../simulation/user-protocol/mistakes.ts';

/** Detects calls of user code to `setTimeout` and `setInterval`, until it is disposed. */
export class RealTimerWatch implements Disposable {
  /** Describes the first call and its remedy. Undefined if there was none. */
  found: string | undefined;
  readonly #originals = { setTimeout, setInterval };

  constructor() {
    globalThis.setTimeout = this.#watched('setTimeout', setTimeout);
    globalThis.setInterval = this.#watched('setInterval', setInterval);
  }

  [Symbol.dispose](): void {
    Object.assign(globalThis, this.#originals);
  }

  #watched<Start extends typeof setInterval>(name: string, start: Start): Start {
    return new Proxy(start, {
      apply: (target, self, args) => {
        const timer: NodeJS.Timeout = Reflect.apply(target, self, args);
        const location = userLocationOf(new Error());
        if (location === undefined) return timer;
        this.found ??= `${location}: a role calls ${name}, whose callback was not explored. Use \`after\` or a delayed \`raise\``;
        // The callback would change a node at an arbitrary point of the search.
        clearTimeout(timer);
        return timer;
      },
    });
  }
}
