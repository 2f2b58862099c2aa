import { spawnSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { ROOT } from './files.ts';
import { installPackage } from './packed-package.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

/** Copies fixtures/hosts to a folder, and calls {@link installPackage} for it. */
export function createHostProject(
  tarball: string,
  project: string,
  preferred?: Readonly<Record<string, string>>,
): void {
  cpSync(new URL('fixtures/hosts', ROOT), project, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{ "jest": { "preset": "synod" } }');
  installPackage(tarball, project, preferred);
}

/** Runs Node.js in a project, and expects it to succeed and exit by itself. Returns its output. */
export function runIn(project: string, command: string): string {
  const { status, stdout, stderr } = spawnSync(process.execPath, command.split(' '), {
    cwd: project,
    encoding: 'utf8',
    env: { ...process.env, NO_COLOR: '1', FORCE_COLOR: undefined },
    timeout: PROGRAM_MS_MAX,
  });
  expect(status, stdout + stderr).to.equal(0);
  return stdout + stderr;
}
