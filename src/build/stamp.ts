/*
 * Records which sources dist/ was built from, so that `prepare` builds only if they differ. npm runs `prepare`
 * not only on installation, but also before `npx synod` in a checkout.
 *
 * - `begin` empties dist/, and records the sources. A file that is edited during the build then differs.
 * - `finish` records the output.
 * - `check` exits with 0 if the sources and the output are as recorded, and with 1 otherwise.
 */
import { createHash } from 'node:crypto';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

const SOURCES = ['actors', 'machines', 'src', 'package.json', 'package-lock.json', 'tsconfig.json'];
const OUTPUT = ['dist/actors', 'dist/inspector', 'dist/machines', 'dist/src'];
const STAMP = 'dist/stamp.txt';

function filesIn(path: string): string[] {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return [];
  return stats.isDirectory() ? readdirSync(path).flatMap((name) => filesIn(join(path, name))) : [path];
}

/** Hashes names and contents, because copying a checkout or switching branches changes modification times. */
function digestOf(paths: readonly string[]): string {
  const hash = createHash('sha256');
  for (const file of paths.flatMap(filesIn).sort()) hash.update(`\0${file}\0`).update(readFileSync(file));
  return `${hash.digest('hex')}\n`;
}

const [, , step] = process.argv;
if (step === 'begin') {
  rmSync('dist', { recursive: true, force: true });
  mkdirSync('dist');
  writeFileSync(STAMP, digestOf(SOURCES));
} else if (step === 'finish') {
  appendFileSync(STAMP, digestOf(OUTPUT));
} else {
  const isCurrent = existsSync(STAMP) && readFileSync(STAMP, 'utf8') === digestOf(SOURCES) + digestOf(OUTPUT);
  process.exitCode = isCurrent ? 0 : 1;
}
