/* Divides the test files among the lanes of `.ci/run`, by the programs that they need. */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { filesUnder, ROOT } from './files.ts';

/** The slow lanes are in the order in which they start, so that no long file is left for the end. */
export const LANES = ['quick', 'simulations', 'package', 'postgres', 'clusters'] as const;
export type Lane = (typeof LANES)[number];

/** For each program that `.ci/run` installs, the text by which a test or one of its helpers needs it. */
const PROGRAMS: Readonly<Record<string, RegExp>> = {
  chromium: /\bstartBrowser\(this/,
  curl: /'curl'/,
  etcd: /\bhasEtcd\(\)/,
  // `describeModes` starts a server only for the mode 'postgres'.
  initdb: /(?<!function |'postgres' \? )\busePostgres\(|\[(?:.*, )?'postgres'\]/,
  ip: /\bNamespaces\.obstacle\(|\bneedsNetworkNamespace\(this/,
  'nats-server': /'nats-server'/,
  nft: /\bNamespaces\.obstacle\(/,
  openssl: /isInstalled\('openssl'/,
  pgbouncer: /\bstartPgBouncer\(this/,
  promtool: /'promtool'/,
  'qemu-aarch64': /'node-arm64'/,
};

const sources = new Map<string, string>();

/** Returns the text of a test file, and of the helpers that it imports directly or indirectly. */
function textOf(file: string): string {
  const files = new Set([file]);
  for (const each of files) {
    if (!sources.has(each)) sources.set(each, readFileSync(new URL(each, ROOT), 'utf8'));
    for (const [, path] of sources
      .get(each)!
      .matchAll(/^(?:import (?!type )[^;]*?|\}) ?from '(\.[^']*\.ts)';$/gm)) {
      const imported = posix.join(each, '..', path!);
      if (imported.startsWith('test/') && imported !== 'test/lanes.ts') files.add(imported);
    }
  }
  return Array.from(files, (each) => sources.get(each)).join('\n');
}

export function programsOf(file: string): string[] {
  const text = textOf(file);
  return Object.keys(PROGRAMS).filter((program) => PROGRAMS[program]!.test(text));
}

function laneOf(file: string): Lane {
  if (!file.endsWith('.slow.test.ts')) return 'quick';
  if (/^test\/(?:src\/tools\/simulation\/|fixtures\/simulated)/.test(file)) return 'simulations';
  const programs = programsOf(file);
  if (programs.includes('chromium') || /\bpackPackage\(/.test(textOf(file))) return 'package';
  return programs.includes('initdb') ? 'postgres' : 'clusters';
}

/** Returns the paths of a lane's source files. */
export function filesOf(lane: Lane): string[] {
  return filesUnder('test').filter((file) => file.endsWith('.test.ts') && laneOf(file) === lane);
}
