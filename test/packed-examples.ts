import { spawnSync } from 'node:child_process';
import { cpSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ROOT } from './files.ts';
import { installPackage, packPackage } from './packed-package.ts';

const root = fileURLToPath(ROOT);

/**
 * Copies examples to a folder, where they run as after a user's installation: with only the published files.
 * @param libraries The paths of the packages that they need beyond those of the checkout, by their names.
 */
export function installExamples(
  folder: string,
  examples: readonly string[],
  libraries?: Readonly<Record<string, string>>,
): void {
  installPackage(packPackage(folder), folder, libraries);
  for (const example of examples) {
    cpSync(join(root, 'examples', example), join(folder, example), { recursive: true });
    symlinkSync(join(folder, 'node_modules'), join(folder, example, 'node_modules'));
  }
}

/** Runs a script of an example, expects it to succeed, and returns its output. */
export function npmRunIn(folder: string, script: string): string {
  const env = { ...process.env, PATH: join(root, 'node_modules/.bin') + delimiter + process.env.PATH };
  const { status, stdout, stderr } = spawnSync('npm', ['run', script], {
    cwd: folder,
    env,
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).to.equal(0);
  return stdout;
}
