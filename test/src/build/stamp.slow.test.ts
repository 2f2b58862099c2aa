import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ROOT } from '../../files.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';

const STAMP = 'src/build/stamp.ts';
const inCheckout = (path: string): string => fileURLToPath(new URL(path, ROOT));

describe('the prepare script', () => {
  const folder = useTemporaryFolder();
  const at = (path: string): string => join(folder(), path);
  const stamp = (step: string): number | null =>
    spawnSync(process.execPath, [inCheckout('dist/src/build/stamp.js'), step], { cwd: folder() }).status;

  function build(meanwhile = (): void => {}): void {
    stamp('begin');
    cpSync(at('src'), at('dist/src'), { recursive: true });
    meanwhile();
    stamp('finish');
  }

  beforeEach(() => {
    mkdirSync(at('src'));
    writeFileSync(at('src/a.ts'), 'a');
  });

  const changes: Readonly<Record<string, () => void>> = {
    'a source is edited': () => writeFileSync(at('src/a.ts'), 'b'),
    'a source is deleted': () => rmSync(at('src/a.ts')),
    'a source is edited during the build': () => build(() => appendFileSync(at('src/a.ts'), 'b')),
    'the dependencies change': () => writeFileSync(at('package-lock.json'), '{}'),
    'a built file is deleted': () => rmSync(at('dist/src/a.ts')),
    'a build is interrupted': () => void stamp('begin'),
  };
  for (const [change, make] of Object.entries(changes))
    it(`finds dist outdated after ${change}`, () => {
      build();
      make();
      expect(stamp('check')).to.equal(1);
    });

  it('builds a fresh checkout, skips a current one, and always builds for npm pack', () => {
    const { scripts } = JSON.parse(readFileSync(inCheckout('package.json'), 'utf8'));
    const build = `npm run build:clean && node ${STAMP} finish && echo built`;
    writeFileSync(
      at('package.json'),
      JSON.stringify({ name: 'a', version: '1.0.0', type: 'module', scripts: { ...scripts, build } }),
    );
    cpSync(inCheckout(STAMP), at(STAMP));
    symlinkSync(inCheckout('node_modules'), at('node_modules'), 'junction');
    const buildsOf = (...args: string[]): number =>
      execFileSync('npm', [...args, '--silent', '--ignore-scripts=false', '--foreground-scripts'], {
        cwd: folder(),
        encoding: 'utf8',
      })
        .split('\n')
        .filter((line) => line === 'built').length;
    expect([
      buildsOf('run', 'prepare'),
      buildsOf('run', 'prepare'),
      buildsOf('pack', '--dry-run'),
    ]).to.deep.equal([1, 0, 1]);
  });
});
