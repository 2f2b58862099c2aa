/*
 * A search for a planted bug starts with the seed that exposed the bug last time, which is pinned in
 * test/pinned-seeds. If a change makes that seed miss the bug, the search continues with other seeds, so an
 * outdated pin costs time but fails no test. `npm run test:pin` updates the pins.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { ROOT } from './files.ts';

/** Whether this run saves the results of its searches as the new pins. */
export const isPinning = process.env.SYNOD_PIN === '1';

/** The pins of one test file, by name. No two test files share them, because files run in parallel. */
export class Pins<Pin> {
  readonly #file: URL;

  constructor(suite: string) {
    this.#file = new URL(`test/pinned-seeds/${suite}.jsonl`, ROOT);
  }

  get(name: string): Pin | undefined {
    return this.#read().get(name);
  }

  /** Compares the result of a search with its pin. Saves it if {@link isPinning}, and otherwise prints it. */
  update(name: string, pin: Pin): void {
    const pins = this.#read();
    const json = JSON.stringify(pin);
    if (isDeepStrictEqual(pins.get(name), JSON.parse(json))) return;
    if (isPinning) {
      const lines = [...pins.set(name, pin)].map((entry) => `${JSON.stringify(entry)}\n`);
      writeFileSync(this.#file, lines.sort().join(''));
    } else {
      console.log(`      outdated pin: "${name}" now needs ${json.slice(0, 60)}. Run \`npm run test:pin\`.`);
    }
  }

  #read(): Map<string, Pin> {
    const lines = existsSync(this.#file) ? readFileSync(this.#file, 'utf8').split('\n') : [];
    return new Map(lines.filter(Boolean).map((line) => JSON.parse(line)));
  }
}

/** Returns the pinned seeds, followed by the other seeds from 1 to `seedsMax`. */
export function pinnedFirst(pinned: readonly number[], seedsMax: number): number[] {
  return [...new Set([...pinned, ...Array.from({ length: seedsMax }, (_, index) => index + 1)])];
}
