import { diffArrays } from 'diff';

/**
 * A line of a diff: present on both sides (`same`), only expected (`missing`) or only printed (`unexpected`).
 */
export interface ComparedLine {
  readonly kind: 'same' | 'missing' | 'unexpected';
  readonly text: string;
}

/** Finding the shortest diff takes time quadratic in its length. */
const EDITS_MAX = 1000;

/** Returns the shortest line diff. If that is too long, everything from the first differing line on counts as different. */
export function diffLines(expected: readonly string[], printed: readonly string[]): ComparedLine[] {
  const changes = diffArrays([...expected], [...printed], { maxEditLength: EDITS_MAX });
  if (changes !== undefined)
    return changes.flatMap(({ value, added, removed }) =>
      linesOfKind(added ? 'unexpected' : removed ? 'missing' : 'same', value),
    );
  const first = [...expected, undefined].findIndex((line, index) => line !== printed[index]);
  return [
    ...linesOfKind('same', expected.slice(0, first)),
    ...linesOfKind('missing', expected.slice(first)),
    ...linesOfKind('unexpected', printed.slice(first)),
  ];
}

function linesOfKind(kind: ComparedLine['kind'], lines: readonly string[]): ComparedLine[] {
  return lines.map((text) => ({ kind, text }));
}
