/*
 * Installs the packages in fixtures/, which keep what only slow tests, the site and the benchmarks need out of `npm ci`.
 * Each is installed in its own folder, where TypeScript finds its types, and where later runs reuse it.
 */
import { execSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withExtraCertificates } from './extra-certificates.ts';
import { ROOT } from './files.ts';

const NPM_CI =
  'npm ci --ignore-scripts --prefer-offline --no-audit --no-fund --no-update-notifier --loglevel error';

/**
 * Runs `npm ci` in a folder, unless an earlier call has done so for the same manifest and lockfile. Waits while
 * another process installs there.
 */
export function installDependencies(folder: string): void {
  const stamp = join(folder, 'node_modules/.installed');
  const wanted = ['package.json', 'package-lock.json']
    .map((file) => readFileSync(join(folder, file), 'utf8'))
    .join('');
  const isCurrent = (): boolean => existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted;
  if (isCurrent()) return;
  // The kernel releases this lock if the process is killed. Its file is outside `node_modules`, which npm empties.
  const lock = openSync(join(folder, '.install-lock'), 'w');
  try {
    createRequire(import.meta.url)('fs-native-extensions').waitForLockSync(lock);
    if (isCurrent()) return;
    // On Windows, only a shell can start npm.
    execSync(NPM_CI, { cwd: folder, env: withExtraCertificates(), stdio: 'pipe' });
    writeFileSync(stamp, wanted);
  } finally {
    closeSync(lock);
  }
}

/**
 * Installs the package in `fixtures/NAME`. A static import would be resolved before this call, so load the package's
 * modules with `import()`. Pass a literal, from which runner/lanes.ts learns what a test file needs.
 * @returns The path of the package's folder.
 */
export function installFixture(name: string): string {
  const folder = fileURLToPath(new URL(`fixtures/${name}`, ROOT));
  installDependencies(folder);
  // The compiled modules of the package need its dependencies too.
  const compiled = fileURLToPath(new URL(`dist/fixtures/${name}`, ROOT));
  try {
    if (existsSync(compiled))
      symlinkSync(join(folder, 'node_modules'), join(compiled, 'node_modules'), 'junction');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  return folder;
}

/** Returns the paths of the direct dependencies of the package in a folder, by their names. */
export function dependenciesOf(folder: string): Record<string, string> {
  const { dependencies } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  return Object.fromEntries(
    Object.keys(dependencies).map((name) => [name, join(folder, 'node_modules', name)]),
  );
}
