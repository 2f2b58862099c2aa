import { posix } from 'node:path';
import { textOf } from './doc-pages.ts';

export function pagesIn(files: readonly string[]): string[] {
  return files.filter((file) => file.endsWith('.md'));
}

/** Returns a page without its code blocks, whose comments and calls can look like headings and links. */
function proseOf(page: string): string {
  return textOf(page).replace(/^```.*\n[\s\S]*?^```$/gm, '');
}

function anchorsOf(page: string): string[] {
  return [...proseOf(page).matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    title!
      .toLowerCase()
      .replace(/[^\w\- ]/g, '')
      .replaceAll(' ', '-'),
  );
}

/** Returns whether `path` is one of `files` and has the heading `anchor`, or is a folder that contains some of them. */
export function hasTarget(files: ReadonlySet<string>, path: string, anchor: string | undefined): boolean {
  if (anchor !== undefined) return files.has(path) && anchorsOf(path).includes(anchor);
  return files.has(path) || [...files].some((file) => file.startsWith(posix.join(path, '/')));
}

/** Matches the target of an inline link or picture, of a link definition, and of an HTML element. */
const LINK = /(?:\]\(|^\[[^\]]+\]: |\b(?:src|srcset|href)=")(?!https?:)([^)"#\s]*)(?:#([^)"\s]+))?/gm;

/** Returns the relative links of `pages` whose targets are not among `files`. */
export function brokenLinks(pages: readonly string[], files: ReadonlySet<string>): string[] {
  return pages.flatMap((page) =>
    [...proseOf(page).matchAll(LINK)]
      .filter(([, path, anchor]) => !hasTarget(files, path ? posix.join(page, '..', path) : page, anchor))
      .map(([link]) => `${page}: ${link}`),
  );
}

/** Returns the contents of llms.txt (https://llmstxt.org): the summary of the README, and the index of each manual. */
export function llmsText(): string {
  const summary = textOf('README.md').split('\n\n')[1]!.replaceAll('\n', ' ');
  const sections = ['docs/protocols', 'docs/actors', 'docs/reference', 'examples'].map((folder) => {
    const index = `${folder}/README.md`;
    const text = textOf(index);
    const title = /^# (.*)/.exec(text)![1];
    const rows = [...text.matchAll(/^\| \[(.+?)\]\((\S+\.md)\) \| ([^|]+) \|$/gm)].map(
      ([, name, page, contents]) => `- [${name}](${posix.join(index, '..', page!)}): ${contents}\n`,
    );
    return `## ${title}\n\n- [${title}](${index}): The index of these pages\n${rows.join('')}`;
  });
  const optional = [
    '## Optional\n',
    '- [README](README.md): The first examples, the protocols and the limits',
    '- [Changelog](CHANGELOG.md): What each release has changed',
  ];
  return [`# Synod\n\n> ${summary}\n`, ...sections, `${optional.join('\n')}\n`].join('\n');
}
