import { realClock } from '../../../actors/platform/real-time.ts';
import { progressBar } from '../../tools/shell/terminal.ts';

/** The resolution of the progress bar. */
const STEPS = 1000;
const LINE_INTERVAL_MS = 10_000;

/** Shows the progress of `synod actors`: a bar in a terminal, and otherwise an occasional line for a CI log. */
export class ActorsProgress implements Disposable {
  readonly #bar = progressBar(STEPS, '');
  #nextLineMs = realClock.now() + LINE_INTERVAL_MS;
  readonly #stop = () => this.#bar?.stop();

  constructor() {
    // The bar hides the cursor and turns line wrapping off, and `process.exit` disposes of nothing.
    process.once('exit', this.#stop);
  }

  /** @param part The fraction of the current phase that is done, from 0 to 1. */
  update(part: number, what: string): void {
    if (this.#bar !== undefined) {
      this.#bar.update(Math.floor(part * STEPS), { what });
    } else if (realClock.now() >= this.#nextLineMs) {
      this.#nextLineMs = realClock.now() + LINE_INTERVAL_MS;
      process.stderr.write(`${Math.floor(part * 100)}%  ${what}\n`);
    }
  }

  [Symbol.dispose](): void {
    process.off('exit', this.#stop);
    this.#stop();
  }
}
