import type picocolors from 'picocolors';
import { inert } from '../../../../actors/support/inert.ts';
import { linesOf, revealed } from '../../../support/text.ts';
import { type ComparedLine, diffLines } from './line-diff.ts';

type Colors = ReturnType<typeof picocolors.createColors>;

/** The number of unchanged lines shown around a difference. */
const CONTEXT_LINES = 3;

/** Splits expected output into lines, dropping trailing blank lines. */
export function expectedLines(content: string): string[] {
  const lines = linesOf(content);
  while (lines.at(-1)?.trim() === '') lines.pop();
  return lines;
}

/** Compares lines exactly, or as `synod run` prints them. Returns the diff, or undefined if they are equal. */
export function compareLines(
  expected: readonly string[],
  printed: readonly string[],
): readonly ComparedLine[] | undefined {
  if (
    expected.length === printed.length &&
    expected.every((line, index) => line === printed[index] || line === inert(printed[index]!))
  )
    return undefined;
  return diffLines(expected, printed);
}

/**
 * Formats a diff, with `-` for missing lines and `+` for unexpected ones. Unchanged lines far from a
 * difference are omitted.
 */
export function drawComparison(compared: readonly ComparedLine[], colors: Colors): string {
  const near = (index: number) =>
    compared
      .slice(Math.max(0, index - CONTEXT_LINES), index + CONTEXT_LINES + 1)
      .some(({ kind }) => kind !== 'same');
  const drawn: string[] = [colors.dim('- expected   + printed')];
  let skipped = 0;
  for (const [index, { kind, text }] of compared.entries()) {
    if (!near(index)) {
      skipped++;
      continue;
    }
    if (skipped > 0) drawn.push(colors.dim(`  … ${skipped} equal`));
    skipped = 0;
    if (kind === 'missing') drawn.push(colors.red(`- ${visible(text)}`));
    else if (kind === 'unexpected') drawn.push(colors.green(`+ ${visible(text)}`));
    else drawn.push(`  ${text}`);
  }
  if (skipped > 0) drawn.push(colors.dim(`  … ${skipped} equal`));
  return drawn.join('\n');
}

/**
 * Reveals invisible differences: `·` marks a trailing space, `→` a tab, and a code such as `<U+00A0>` any
 * other invisible character.
 */
export function visible(text: string): string {
  let end = text.length;
  while (end > 0 && ' ·'.includes(text[end - 1]!)) end -= 1;
  const body = text.slice(0, end).split('→');
  const spaces = text.slice(end).replaceAll('·', codePoint).replaceAll(' ', '·');
  return body.map((part) => revealed(part, mark)).join(codePoint('→')) + spaces;
}

function mark(character: string): string {
  return character === '\t' ? '→' : codePoint(character);
}

function codePoint(character: string): string {
  return `<U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}>`;
}
