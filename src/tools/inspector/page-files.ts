import { readFile } from 'node:fs/promises';
import { HEADERS, type HttpReply } from './http.ts';

/** The folder of the page's files, which `npm run build` creates. */
const PAGE = new URL(
  import.meta.url.endsWith('.ts') ? '../../../dist/inspector/' : '../../../inspector/',
  import.meta.url,
);

const TYPES = new Map([
  ['', 'text/html'],
  ['page.js', 'text/javascript'],
  ['elk.js', 'text/javascript'],
  ['elk-worker.cjs', 'text/javascript'],
  ['page.css', 'text/css'],
]);

/** Returns the file of the page at a path, if there is one. */
export async function pageFile(path: string): Promise<(HttpReply & { readonly body: string }) | undefined> {
  const type = TYPES.get(path);
  if (type === undefined) return undefined;
  const body = await readFile(new URL(path || 'index.html', PAGE), 'utf8');
  return { status: 200, headers: { ...HEADERS, 'content-type': `${type}; charset=utf-8` }, body };
}
