import { diffChars } from 'diff';
import { looksLikePath } from '../../../actors/support/module-files.ts';
import { COORDINATOR_KINDS } from '../../cluster/transactions/transaction-cluster.ts';
import { excerpt, linesOf } from '../../support/text.ts';
import { CLUSTER_PROTOCOL_NAMES } from '../built-in-protocols.ts';
import type { Mistake } from './errors.ts';

/** A directive in a comment at the top of a script, such as `# protocol: raft`. */
export interface Heading {
  readonly name: string;
  readonly line: number;
}

export interface Headings {
  /** The directives by key. If a key is repeated, the first occurrence wins. */
  readonly named: ReadonlyMap<string, Heading>;
  /** Comments that look like directives but have no effect. */
  readonly doubts: readonly Mistake[];
}

const COMMENT = /^\s*#+\s*([^\s:=]+)\s*([:=]?)\s*(.*?)\s*$/;
/** Words that differ by at most this many inserted or deleted characters are treated as possible typos. */
const TYPO_CHARACTERS_MAX = 3;

/** A comment whose first word is the key of a directive, or resembles one. */
type KeyComment =
  | { readonly kind: 'directive'; readonly key: string; readonly name: string; readonly isValid: boolean }
  | { readonly kind: 'typo'; readonly key: string; readonly names: readonly string[] };

/** The valid values of each directive, besides paths. */
const CHOICES: Readonly<Record<string, readonly string[]>> = {
  protocol: CLUSTER_PROTOCOL_NAMES,
  coordinator: COORDINATOR_KINDS,
  application: [],
};

/** Parses the directives of a script, ignoring case except in paths. */
export function headingsIn(content: string): Headings {
  const named = new Map<string, Heading>();
  const doubts: Mistake[] = [];
  let isTop = true;
  for (const [index, source] of linesOf(content).entries()) {
    const line = index + 1;
    isTop &&= /^\s*(?:#|$)/.test(source);
    const comment = parseComment(source);
    if (comment === undefined) continue;
    const doubt = (why: string) => doubts.push({ line, what: `"${excerpt(source.trim())}" ${why}` });
    if (comment.kind === 'typo') {
      const { key, names } = comment;
      const form =
        names.length === 0 ? `"# ${key}: PATH"` : `"# ${key}: NAME" with one of ${names.join(', ')}`;
      doubt(`resembles a directive. Write ${form}, or reword the comment`);
      continue;
    }
    const { key, name, isValid } = comment;
    const before = named.get(key);
    if (isTop && before === undefined) named.set(key, { name, line });
    else if (before?.name !== name && isValid)
      doubt(
        `would be ignored: ${isTop ? `line ${before?.line} already sets it` : 'it follows the first command'}`,
      );
  }
  return { named, doubts };
}

/** Returns undefined for a command, an empty line or an ordinary comment. */
function parseComment(source: string): KeyComment | undefined {
  const [, word, sign, text = ''] = COMMENT.exec(source) ?? [];
  // Like a command, a directive may end with a comment.
  const rest = text.split(/\s#+(?:\s|$)/, 1)[0]!.trimEnd();
  if (word === undefined) return undefined;
  const key = Object.keys(CHOICES).find((known) => isAlike(word, known));
  if (key === undefined) return undefined;
  const names = CHOICES[key]!;
  // With spaces, only a leading folder distinguishes a path from a sentence that mentions a file.
  const isPath = sign !== '' && looksLikePath(rest.split(/\s/, 1)[0]!) && /^\S+$|\.\w+$/.test(rest);
  const name = isPath ? rest : rest.toLowerCase();
  const isValid = isPath || names.includes(name);
  const isExactKey = word.toLowerCase() === key;
  if (isExactKey && isValid) return { kind: 'directive', key, name, isValid };
  // Without a path, this is an ordinary comment about an application.
  if (names.length === 0) return isPath ? { kind: 'typo', key, names } : undefined;
  const isAssignment = isExactKey && sign !== '';
  if (isAssignment && !/\s/.test(name)) return { kind: 'directive', key, name, isValid };
  if (isAssignment || names.some((known) => isAlike(name, known))) return { kind: 'typo', key, names };
  return undefined;
}

function isAlike(word: string, known: string): boolean {
  if (Math.abs(word.length - known.length) > TYPO_CHARACTERS_MAX) return false;
  const changes = diffChars(known, word.toLowerCase()).filter(({ added, removed }) => added || removed);
  const characters = changes.reduce((sum, { value }) => sum + value.length, 0);
  return characters <= Math.min(TYPO_CHARACTERS_MAX, known.length / 2);
}
