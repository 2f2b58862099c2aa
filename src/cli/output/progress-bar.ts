import { SingleBar } from 'cli-progress';
import { realClock } from '../../../actors/platform/real-time.ts';
import { writeError } from './streams.ts';

/** The resolution of the bar. */
const STEPS = 1000;
const LINE_INTERVAL_MS = 10_000;

/** A progress bar on standard error, which is shown only on a terminal and is cleared on disposal. */
export class ProgressBar implements Disposable {
  readonly #bar: SingleBar | undefined;
  readonly #stop = () => this.#bar?.stop();
  #steps = 0;
  #what: string;

  constructor(what = '') {
    this.#what = what;
    if (process.stderr.isTTY === true)
      this.#bar = new SingleBar({
        format: '{bar} {percentage}%  {what}',
        clearOnComplete: true,
        hideCursor: true,
        stream: process.stderr,
      });
    this.#start();
    // The bar hides the cursor and turns line wrapping off, and `process.exit` disposes of nothing.
    process.once('exit', this.#stop);
  }

  /** @param part The fraction of the work that is done, from 0 to 1. */
  update(part: number, what: string): void {
    this.#steps = Math.floor(Math.min(1, part) * STEPS);
    this.describe(what);
  }

  /** Changes the text beside the bar. */
  describe(what: string): void {
    this.#what = what;
    this.#bar?.update(this.#steps, { what });
  }

  /** Hides the bar while `print` writes its output. */
  whileHidden(print: () => void): void {
    this.#stop();
    print();
    this.#start();
  }

  [Symbol.dispose](): void {
    process.off('exit', this.#stop);
    this.#stop();
  }

  #start(): void {
    this.#bar?.start(STEPS, this.#steps, { what: this.#what });
  }
}

/** A progress bar that writes an occasional line for a CI log if there is no terminal. */
export class LoggedProgress extends ProgressBar {
  #nextLineMs = realClock.now() + LINE_INTERVAL_MS;
  #logged = '';

  /** @param isBlocked Whether the user may have to act, so that a new text is written without delay. */
  override update(part: number, what: string, isBlocked = false): void {
    super.update(part, what);
    const isDue = realClock.now() >= this.#nextLineMs || (isBlocked && what !== this.#logged);
    if (process.stderr.isTTY === true || !isDue) return;
    this.#logged = what;
    this.#nextLineMs = realClock.now() + LINE_INTERVAL_MS;
    writeError(`${Math.floor(part * 100)}%  ${what}\n`);
  }
}
