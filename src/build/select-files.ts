/*
 * Selects the compiled files that the package contains: those that its exports and its executable reach. The
 * rest are internal declarations, and files that only re-export a merged module. The tests need those, so they
 * stay in dist/, and an .npmignore in each folder lists them.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const FOLDERS = ['dist/actors', 'dist/machines', 'dist/src'];

/** The modules whose paths are computed at run time. test/package.slow.test.ts reports one that is missing here. */
const LOADED_BY_PATH = [
  'actors/hosts/processes/node-process',
  'actors/hosts/threads/nodes/network-code',
  'actors/hosts/threads/nodes/node-thread',
  'actors/hosts/threads/workers/thread-worker',
  'actors/hosts/threads/workers/worker-thread',
  'actors/storage/disk/disk-thread',
  'src/durable/executor/worker',
  'src/cli/check/check-thread',
  'src/durable/frameworks/next-loader',
  'src/tools/bench/actors/postgres/replica-process',
  'src/tools/bench/actors/processes/part-process',
  'src/tools/bench/actors/workload-machines',
  'src/tools/bench/virtual-minute',
  ...['durable', 'eventual', 'paxos', 'paxos-commit', 'raft', 'raft-members', 'two-phase-commit'].map(
    (folder) => `src/protocols/${folder}/definition`,
  ),
  ...['deploys', 'search'].flatMap((folder) =>
    [1, 2, 3].map((release) => `src/protocols/durable/${folder}/release-${release}`),
  ),
  'src/tools/model-checker/explore-thread',
  'src/tools/simulation/search/search-thread',
  'src/tools/simulation/swarm/swarm-thread',
];

/**
 * Returns the files that a file names in a string. That covers its imports, and the `import.meta.url` of each
 * module that was merged into it.
 */
function referencesOf(file: string): string[] {
  const extension = file.endsWith('.d.ts') ? '.d.ts' : '.js';
  const paths = readFileSync(file, 'utf8').matchAll(/['"](\.\.?\/[^'"\s]+)\.[jt]s['"]/g);
  // A path in a message or in an example names no file.
  return Array.from(paths, ([, path]) => resolve(dirname(file), path + extension)).filter(existsSync);
}

function ignoreOthers(folder: string, selected: ReadonlySet<string>): void {
  let ignored = '';
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) ignoreOthers(path, selected);
    else if (!selected.has(path)) ignored += `/${entry.name}\n`;
  }
  writeFileSync(join(folder, '.npmignore'), ignored);
}

const { bin, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const roots: string[] = [
  ...Object.values<object | string>(exports).flatMap((entry) =>
    typeof entry === 'string' ? [] : Object.values(entry),
  ),
  ...Object.values(bin),
  ...LOADED_BY_PATH.map((module) => `dist/${module}.js`),
  'dist/actors/platform/pool-entry.cjs',
];
const selected = new Set(roots.map((path) => resolve(path)));
for (const file of selected) for (const reference of referencesOf(file)) selected.add(reference);
for (const folder of FOLDERS) ignoreOthers(resolve(folder), selected);
