import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { rejectionOf } from './errors.ts';
import { moduleBeside, ROOT } from './files.ts';
import { needs } from './requirements.ts';
import { useTemporaryFolder } from './temporary-folder.ts';

describe('installDependencies', () => {
  const folder = useTemporaryFolder();
  const write = (file: string, text: string) => writeFileSync(join(folder(), file), text, { mode: 0o755 });
  const fakeNpm = (lastCommand: string) =>
    write('npm', `#!/bin/sh\nprintf . >> calls; rm -rf node_modules; mkdir node_modules; ${lastCommand}`);
  const countCalls = (): number => readFileSync(join(folder(), 'calls')).length;

  /** Installs in a new process, which fails unless the installation is then complete. */
  function install() {
    const script = `import(${JSON.stringify(moduleBeside('./fixture-packages', import.meta.url))}).then((module) => {
      module.installDependencies(process.argv[1]);
      fs.accessSync(process.argv[1] + '/node_modules/library');
    })`;
    const env = { ...process.env, PATH: folder() + delimiter + process.env.PATH };
    return promisify(execFile)(process.execPath, ['--eval', script, folder()], { cwd: ROOT, env });
  }

  beforeEach(function () {
    needs(this, 'a POSIX shell', process.platform !== 'win32');
    write('package.json', '{}');
    write('package-lock.json', '{}');
  });

  it('runs npm once for concurrent processes, which all wait for it', async () => {
    fakeNpm('sleep 1; touch node_modules/library');
    await Promise.all([install(), install(), install()]);
    expect(countCalls()).to.equal(1);
  });

  it('runs npm again only after the lockfile has changed', async () => {
    fakeNpm('touch node_modules/library');
    await install();
    await install();
    write('package-lock.json', '{ "lockfileVersion": 3 }');
    await install();
    expect(countCalls()).to.equal(2);
  });

  it('reports the error of npm, and repeats a failed installation', async () => {
    fakeNpm('echo the registry is down >&2; exit 1');
    expect((await rejectionOf(install())).message).to.include('the registry is down');
    fakeNpm('touch node_modules/library');
    await install();
  });
});
