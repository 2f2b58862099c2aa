import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ROOT } from './files.ts';

const root = fileURLToPath(ROOT);

/** Packs the package into a folder, and returns the path of the tarball. Packing is slow, so the slow suite does it only once. */
export function packPackage(folder: string): string {
  if (process.env.SYNOD_TARBALL) return process.env.SYNOD_TARBALL;
  const flags = ['--ignore-scripts', '--silent', '--pack-destination', folder];
  return join(folder, execFileSync('npm', ['pack', ...flags], { cwd: root, encoding: 'utf8' }).trim());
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
 * @param preferred A `node_modules` folder whose packages replace those of the checkout.
 */
export function installPackage(tarball: string, project: string, preferred?: string): void {
  const modules = join(project, 'node_modules');
  mkdirSync(join(modules, 'synod'), { recursive: true });
  execFileSync('tar', ['-xzf', tarball, '--strip-components=1', '-C', join(modules, 'synod')]);
  const sources = [join(root, 'node_modules'), ...(preferred === undefined ? [] : [preferred])];
  const packages = new Map(sources.flatMap((source) => readdirSync(source).map((name) => [name, source])));
  for (const [name, source] of packages)
    if (!name.startsWith('.')) symlinkSync(join(source, name), join(modules, name));
}
