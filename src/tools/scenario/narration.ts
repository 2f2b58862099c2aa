import { linesOf } from '../../support/text.ts';

const DIRECTIVE =
  /^(?:(?:protocol|coordinator)\s*[:=]|application\s*[:=].*\.[cm]?[jt]sx?\b|simulator\s*:\s*seed\b)/i;

/**
 * Returns the comments before each command, by its line, and those after the last command under `Infinity`.
 * A blank line or an empty comment separates two paragraphs.
 */
export function narrationOf(content: string): ReadonlyMap<number, readonly string[]> {
  const narration = new Map<number, string[]>();
  let comments = '';
  const assignTo = (line: number): void => {
    const paragraphs = comments
      .trim()
      .split(/\n{2,}/)
      .map((paragraph) => paragraph.replaceAll('\n', ' '));
    if (paragraphs[0] !== '') narration.set(line, paragraphs);
    comments = '';
  };
  for (const [index, source] of linesOf(content).entries()) {
    const text = source.replace(/^\s*#+/, '').trim();
    if (/^\s*[^\s#]/.test(source)) assignTo(index + 1);
    else if (!DIRECTIVE.test(text)) comments += `${text}\n`;
  }
  assignTo(Number.POSITIVE_INFINITY);
  return narration;
}
