import { inspect } from 'node:util';
import { crc32 } from 'node:zlib';
import type { FunctionCode } from '../definition.ts';
import type { Request } from '../requests.ts';
import { keyOf } from '../step-log.ts';
import type { StepName, StoredStep } from '../types.ts';

/** Distinguishes a stored step from others with its name. */
export type Fingerprint = Pick<StoredStep, 'codeDigest' | 'dataDigest' | 'namesakes'>;

/** Runs none of the user's code. Its default limits on depth and length bound the cost. */
const INSPECTION = { customInspect: false, showProxy: true, breakLength: Number.POSITIVE_INFINITY } as const;

/** Digests the input or the event of a call, or the end of a sleep. */
function dataDigestOf({ kind, message, until }: Request): number | undefined {
  const data = kind === 'sleep' ? until : message?.value;
  return data === undefined ? undefined : crc32(inspect(data, INSPECTION)) | 0;
}

/** For each function, how often its text passes each string literal as the first of several arguments. */
const literalCounts = new WeakMap<object, ReadonlyMap<string, number>>();

function literalsOf(text: string): ReadonlyMap<string, number> {
  const literals = Array.from(
    text.matchAll(/\(\s*(['"`])((?:\\.|(?!\1)[^\\\n])+)\1\s*,/g),
    (match) => match[2]!,
  );
  return new Map(Array.from(Map.groupBy(literals, String), ([literal, { length }]) => [literal, length]));
}

/** Counts the calls with a name in a function's text. A step's own code makes no calls, even if it logs that name. */
function countCalls(run: object, name: string, code: string): number {
  const count = literalCounts.getOrInsertComputed(run, () => literalsOf(String(run))).get(name) ?? 0;
  if (count <= 1) return 1;
  const inCode = literalsOf(code).get(name) ?? 0;
  return inCode > 0 && String(run).includes(code) ? Math.max(1, count - inCode) : count;
}

/**
 * Detects that a deploy has shifted the numbers of calls that share a name and an id. To the log, such a shift looks like an
 * edit of their code. It is taken for a shift if the old code has another number now, or if the function has more or fewer
 * calls with that name in its text.
 */
export class Namesakes {
  /** The first stored step that has moved. */
  shifted: StepName | undefined;
  readonly #definition: FunctionCode;
  /** The stored steps whose calls have other code now, by their name, their id and their stored code. */
  readonly #departed = new Map<string, StepName>();
  /** The same for the code that has replaced theirs. */
  readonly #arrived = new Set<string>();

  constructor(definition: FunctionCode) {
    this.#definition = definition;
  }

  /** The text of a step's code does not show the variables that the code reads. */
  note(step: StepName, request: Request, stored: StoredStep | undefined): Fingerprint | undefined {
    const { job, run } = this.#definition;
    if (job !== undefined) return undefined;
    const code = String(request.content ?? request.kind);
    const codeDigest = crc32(code) | 0;
    const dataDigest = dataDigestOf(request);
    const namesakes = countCalls(run, step.name, code);
    // Older data lacks the digests.
    const isEdited = stored?.codeDigest !== undefined && stored.codeDigest !== codeDigest;
    // Data may also differ without a deploy, as a random delay does, so it counts only together with the number of calls.
    const hasOtherData = stored?.codeDigest !== undefined && stored.dataDigest !== dataDigest;
    if ((isEdited || hasOtherData) && namesakes !== (stored.namesakes ?? 1)) this.shifted ??= step;
    if (isEdited || (stored === undefined && this.#departed.size > 0))
      this.#compare(step, codeDigest, stored?.codeDigest);
    return {
      codeDigest,
      ...(dataDigest !== undefined && { dataDigest }),
      ...(namesakes > 1 && { namesakes }),
    };
  }

  #compare(step: StepName, codeDigest: number, storedDigest: number | undefined): void {
    const family = keyOf({ ...step, number: 1 });
    this.shifted ??= this.#departed.get(`${codeDigest} ${family}`);
    if (storedDigest === undefined) return;
    if (this.#arrived.has(`${storedDigest} ${family}`)) this.shifted ??= step;
    this.#departed.set(`${storedDigest} ${family}`, step);
    this.#arrived.add(`${codeDigest} ${family}`);
  }
}
