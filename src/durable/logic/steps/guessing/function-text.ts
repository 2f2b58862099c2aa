/* Reads the step calls in a function's source text, for guessed-deploys.ts. */
import type { CallName } from '../definition.ts';

/** Matches a comment, a call whose first argument is a string, any other string, or a brace. */
const TOKEN =
  /\/\*.*?\*\/|\/\/[^\n]*|([\w$]+)\s*\(\s*(["'`])((?:\\.|(?!\2)[^\\])*)\2|(["'`])(?:\\.|(?!\4)[^\\])*\4|[{}]/gs;
/** Matches the text before a call whose result is discarded or only returned. */
const DISCARDING = /(?:(?:^|[;{}\n)]|\belse)\s*(?:await|void)|\breturn\b[\s(]*(?:await)?)\s*(?:[\w$]+\.)*$/;

interface TextCall {
  readonly callee: string;
  readonly name: string;
  readonly isUsed: boolean;
  /** How many blocks enclose the call, and the fewest that enclose any point since the previous call. */
  readonly depth: number;
  readonly depthMin: number;
}

/** The calls with a literal name in the source text of a durable function. */
export class FunctionText {
  readonly #text: string;
  readonly #calls: TextCall[] = [];

  constructor(run: unknown) {
    this.#text = String(run);
    let depth = 0;
    let depthMin = 0;
    for (const { 0: token, 1: callee, 3: name, index } of this.#text.matchAll(TOKEN)) {
      depth += Number(token === '{') - Number(token === '}');
      depthMin = Math.min(depthMin, depth);
      if (callee === undefined) continue;
      const isUsed = !DISCARDING.test(this.#text.slice(Math.max(0, index - 200), index));
      this.#calls.push({ callee, name: name!, isUsed, depth, depthMin });
      depthMin = depth;
    }
  }

  /**
   * Returns whether the result of a new step may decide if the function continues to a stored one.
   * @param isInSameBlock Whether the block of the new step must also contain the stored one.
   */
  decides(added: CallName, stored: CallName, isInSameBlock: boolean): boolean {
    if (added.name === stored.name) return false;
    const index = this.#calls.findIndex(
      ({ name, callee }) => name === added.name && this.#isMethod(callee, added),
    );
    // The step may be in a helper, which hides how its result is used.
    const call = this.#calls[index] ?? this.#calls.find(({ name }) => name === added.name);
    if (call === undefined ? isInSameBlock : !call.isUsed) return false;
    for (const later of this.#calls.slice(call === undefined ? 0 : this.#calls.indexOf(call) + 1)) {
      if (isInSameBlock && later.depthMin < call!.depth) return false;
      if (
        later.name === stored.name &&
        (later.callee === call?.callee || this.#isMethod(later.callee, stored))
      )
        return true;
    }
    return false;
  }

  /** A minifier renames the method where the function destructures it, as in `{ step: s }`. */
  #isMethod(callee: string, { kind }: CallName): boolean {
    const alias = new RegExp(`\\b${kind}\\s*:\\s*([\\w$]+)`).exec(this.#text)?.[1];
    return callee === kind || callee === alias || (kind === 'reply' && callee === 'replyWithError');
  }
}
