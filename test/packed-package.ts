import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ROOT } from './files.ts';

const root = fileURLToPath(ROOT);

/**
 * Runs `npm pack` on a copy of the checkout, because that rebuilds dist/, from which the tests are running. The
 * build is slow, so the slow suite does it only once.
 * @returns The path of the tarball, which is in `folder` unless the suite supplies it.
 */
export function packPackage(folder: string): string {
  if (process.env.SYNOD_TARBALL) return process.env.SYNOD_TARBALL;
  const copy = join(folder, 'checkout');
  const filter = (path: string) => !['.git', 'dist', 'node_modules'].includes(basename(relative(root, path)));
  cpSync(root, copy, { recursive: true, filter });
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  // CI runs the tests with --ignore-scripts, which npm passes on in the environment.
  const flags = ['--ignore-scripts=false', '--silent', '--pack-destination', folder];
  const name = execFileSync('npm', ['pack', ...flags], { cwd: copy, encoding: 'utf8' }).trim();
  rmSync(copy, { recursive: true });
  return join(folder, name);
}

/** Returns the paths of the files in a tarball, relative to the package's root. */
export function packedFiles(tarball: string): string[] {
  const listing = execFileSync('tar', ['-tzf', tarball], { encoding: 'utf8', maxBuffer: 2 ** 26 });
  return listing
    .trim()
    .split('\n')
    .map((path) => path.slice('package/'.length));
}

/**
 * Installs the tarball in a project without a registry, by linking the other packages from this checkout.
 * @param preferred The paths of further packages, by their names. They replace those of the checkout.
 */
export function installPackage(
  tarball: string,
  project: string,
  preferred: Readonly<Record<string, string>> = {},
): void {
  const modules = join(project, 'node_modules');
  mkdirSync(join(modules, 'synod'), { recursive: true });
  execFileSync('tar', ['-xzf', tarball, '--strip-components=1', '-C', join(modules, 'synod')]);
  const own = join(root, 'node_modules');
  const packages = Object.fromEntries(packagesIn(own).map((name) => [name, join(own, name)]));
  for (const [name, path] of Object.entries({ ...packages, ...preferred })) {
    mkdirSync(dirname(join(modules, name)), { recursive: true });
    symlinkSync(path, join(modules, name));
  }
}

function packagesIn(modules: string): string[] {
  return readdirSync(modules)
    .filter((name) => !name.startsWith('.'))
    .flatMap((name) =>
      name.startsWith('@') ? readdirSync(join(modules, name)).map((each) => `${name}/${each}`) : name,
    );
}
