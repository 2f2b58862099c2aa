import { type AmbientFunction, addAmbientSource, wrapGlobals } from '../../../../actors/platform/ambient.ts';
import { userLocationOf } from './mistakes.ts';

/** What a program receives instead of each function. */
const SUBSTITUTES: Readonly<Record<Exclude<AmbientFunction, 'crypto'>, string>> = {
  Date: 'timeMs',
  'Temporal.Now': 'timeMs',
  'performance.now': 'clock',
  'process.hrtime': 'clock',
  'Math.random': 'random',
};

/** Detects calls of user code to the sources of randomness and time that no seed controls, until it is disposed. */
export class UnseededWatch implements Disposable {
  /** Describes the first call and its remedy. Undefined if there was none. */
  found: string | undefined;
  readonly #stop: () => void;

  constructor(
    remedy = (substitute: string): string => `Use the \`${substitute}\` that the program receives`,
  ) {
    wrapGlobals();
    this.#stop = addAmbientSource((called) => {
      // A key or a nonce need not affect a run.
      if (called === 'crypto' || this.found !== undefined) return undefined;
      const location = userLocationOf(new Error());
      if (location !== undefined)
        this.found = `${location}: ${called} is not deterministic. ${remedy(SUBSTITUTES[called])}`;
      return undefined;
    });
  }

  [Symbol.dispose](): void {
    this.#stop();
  }
}

/** The end of the last search. Searches watch global functions, so they must not overlap. */
let searched: Promise<unknown> = Promise.resolve();

/** Repeats a run that was not reproducible, and describes the first call in it that no seed controls. */
export function unseededCallIn(run: () => Promise<unknown>): Promise<string | undefined> {
  const searching = searched.then(async () => {
    using watch = new UnseededWatch();
    await run().catch(() => {});
    return watch.found;
  });
  searched = searching;
  return searching;
}
