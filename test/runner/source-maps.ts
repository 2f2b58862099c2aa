/* Maps stack traces to source lines on demand. Node.js would parse every map whenever a test's process starts. */
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { fileURLToPath } from 'node:url';

const maps = new Map<string, SourceMap | undefined>();

function mapOf(url: string): SourceMap | undefined {
  const file = new URL(`${url}.map`);
  if (!maps.has(url))
    maps.set(url, existsSync(file) ? new SourceMap(JSON.parse(readFileSync(file, 'utf8'))) : undefined);
  return maps.get(url);
}

export function withSourceLines(stack: string): string {
  return stack.replace(
    /(?<=^ +at .*)(file:\/\/\/\S+\.js):(\d+):(\d+)/gm,
    (place, url: string, line: string, column: string) => {
      const entry = mapOf(url)?.findEntry(Number(line) - 1, Number(column) - 1);
      if (entry === undefined || !('originalSource' in entry)) return place;
      const file = fileURLToPath(new URL(entry.originalSource, url));
      return `${file}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
    },
  );
}
