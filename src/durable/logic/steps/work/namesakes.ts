import { crc32 } from 'node:zlib';
import { keyOf } from '../step-log.ts';
import type { StepName, StoredStep } from '../types.ts';

/** A stored step whose code now belongs to another step with the same name and id. */
export interface Shift {
  readonly from: StepName;
  readonly to: StepName;
}

/**
 * Detects that a deploy has shifted the numbers of steps that share a name and an id. To the log, such a shift looks like
 * an edit of their code. But after an edit, the old code is gone, whereas after a shift, it has another number.
 */
export class Namesakes {
  /** The first shift. */
  shift: Shift | undefined;
  /** The stored steps whose calls have other code now, by their name, their id and their stored code. */
  readonly #departed = new Map<string, StepName>();
  /** The calls that have replaced the code of a stored step, by their name, their id and their code. */
  readonly #arrived = new Map<string, StepName>();

  /** Returns the `codeDigest` of a call. It covers the text of the code, but not the variables that the code reads. */
  note(step: StepName, run: unknown, stored: StoredStep | undefined): number {
    const codeDigest = crc32(String(run)) | 0;
    this.#compare(step, codeDigest, stored);
    return codeDigest;
  }

  #compare(step: StepName, codeDigest: number, stored: StoredStep | undefined): void {
    const isUnchanged = stored === undefined ? this.#departed.size === 0 : stored.codeDigest === codeDigest;
    // Older data lacks the digest.
    if (isUnchanged || (stored !== undefined && stored.codeDigest === undefined)) return;
    const family = keyOf({ ...step, number: 1 });
    const from = this.#departed.get(`${codeDigest} ${family}`);
    if (from !== undefined) this.shift ??= { from, to: step };
    if (stored === undefined) return;
    const to = this.#arrived.get(`${stored.codeDigest} ${family}`);
    if (to !== undefined) this.shift ??= { from: step, to };
    this.#departed.set(`${stored.codeDigest} ${family}`, step);
    this.#arrived.set(`${codeDigest} ${family}`, step);
  }
}
