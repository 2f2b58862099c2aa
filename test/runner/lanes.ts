/* Divides the test files among the lanes of `.ci/run`, by the programs that they need. */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { filesUnder, ROOT } from '../files.ts';

/** The slow lanes are in the order in which they start, so that no long file is left for the end. */
export const LANES = ['quick', 'simulations', 'package', 'postgres', 'clusters', 'release'] as const;
export type Lane = (typeof LANES)[number];

/**
 * These check other people's tools, the examples, the docs site, benchmarks or the quality of a search, but no
 * guarantee. `.ci/run` runs them only on request.
 */
const RELEASE_FILES: readonly string[] = [
  'test/bundlers.slow.test.ts',
  'test/docs-site.slow.test.ts',
  'test/frameworks.slow.test.ts',
  'test/orders-kubernetes/pods.slow.test.ts',
  'test/packed-examples.slow.test.ts',
  'test/peers.slow.test.ts',
  'test/runtimes.slow.test.ts',
  'test/src/cli/commands/bench-workloads.slow.test.ts',
  'test/src/tools/bench/actors/overload.slow.test.ts',
  'test/src/durable/testing/races/classic-seeds.slow.test.ts',
  'test/src/durable/testing/races/reverse.slow.test.ts',
  'test/src/durable/testing/races/strategies.slow.test.ts',
  'test/test-runners.slow.test.ts',
];

/** These depend on the version of PostgreSQL, so the lane `release` repeats them on the newest one. */
export const NEWEST_POSTGRES_FILES: readonly string[] = [
  'backup/postgres',
  ...[
    'actor-table',
    'encryption',
    'enqueue-outages',
    'fleet',
    'opening',
    'outages',
    'policies',
    'revisions',
    'transactions',
  ].map((name) => `postgres/${name}`),
].map((name) => `test/src/durable/${name}.slow.test.ts`);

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
  sshd: /\bneedsSshHosts\(this/,
};

/** The text by which a test starts real threads, processes, sockets or timers. */
const REAL_TIME = new RegExp(
  [
    /from 'node:(?:child_process|worker_threads|net|tls|https?|timers\/promises)'/,
    /\b(?:create|connect|join|restore)(?:ActorSystem|Cluster)\b/,
    /\b(?:startProgram|startInspector|runPair|runScript|ThreadHost|ProcessHost|realClock|setTimeout|setInterval)\b/,
    /from '[./]*\/src\/(?:cli|tools\/bench)\//,
    /from 'synod\/mocha'/,
  ]
    .map(({ source }) => source)
    .join('|'),
);

/** The text of these helpers says nothing about the tests that import them. */
const UNREAD = ['test/runner/lanes.ts', 'test/fixture-packages.ts'];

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
      if (imported.startsWith('test/') && !UNREAD.includes(imported)) files.add(imported);
    }
  }
  return Array.from(files, (each) => sources.get(each)).join('\n');
}

export function programsOf(file: string): string[] {
  const text = textOf(file);
  return Object.keys(PROGRAMS).filter((program) => PROGRAMS[program]!.test(text));
}

/** Returns the names of the packages in fixtures/ that a file installs. */
export function fixturesOf(file: string): string[] {
  return Array.from(textOf(file).matchAll(/\binstallFixture\('([^']+)'\)/g), ([, name]) => name!);
}

export function needsPackage(file: string): boolean {
  return /\bpackPackage\(/.test(textOf(file));
}

function laneOf(file: string): Lane {
  if (!file.endsWith('.slow.test.ts')) return 'quick';
  if (RELEASE_FILES.includes(file)) return 'release';
  if (/^test\/(?:src\/tools\/(?:simulation|model-checker)\/|src\/protocols\/|fixtures\/simulated)/.test(file))
    return 'simulations';
  const programs = programsOf(file);
  if (programs.includes('chromium') || needsPackage(file)) return 'package';
  if (programs.includes('initdb')) return 'postgres';
  return REAL_TIME.test(textOf(file)) ? 'clusters' : 'simulations';
}

/** Returns the paths of a lane's source files. */
export function filesOf(lane: Lane): string[] {
  return filesUnder('test').filter((file) => file.endsWith('.test.ts') && laneOf(file) === lane);
}

/** Returns the simulations and property tests, whose seeds SYNOD_SEED changes. */
export function randomFiles(): string[] {
  return filesUnder('test').filter(
    (file) =>
      file.endsWith('.test.ts') &&
      /\/(?:seeds|fast-check)\.ts';$|\breachSituations\(/m.test(readFileSync(new URL(file, ROOT), 'utf8')),
  );
}
