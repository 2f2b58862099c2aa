import { readdirSync, readFileSync } from 'node:fs';
import { sep } from 'node:path';
import { expect } from 'chai';
import { ROOT } from '../files.ts';
import { filesOf, LANES, NEWEST_POSTGRES_FILES, programsOf } from './lanes.ts';

const read = (path: string): string => readFileSync(new URL(path, ROOT), 'utf8');

describe('the lanes of CI', () => {
  it('have every test file exactly once', () => {
    const tests = readdirSync(new URL('test', ROOT), { recursive: true, encoding: 'utf8' })
      .filter((path) => /\.test\.[cm]?[jt]sx?$/.test(path))
      .map((path) => `test/${path.replaceAll(sep, '/')}`);
    expect(LANES.flatMap(filesOf).sort()).to.deep.equal(tests.sort());
  });

  it('each install exactly the programs that their files need', () => {
    const installed = [...read('.ci/run').matchAll(/^ {2}\[(\w+)\]='(.*)' # lane$/gm)];
    const needed = LANES.map((lane) => [
      lane,
      [
        ...new Set(
          [...filesOf(lane), ...(lane === 'release' ? NEWEST_POSTGRES_FILES : [])].flatMap(programsOf),
        ),
      ]
        .sort()
        .join(' '),
    ]);
    expect(installed.map(([, lane, programs]) => [lane, programs])).to.deep.equal(needed);
  });

  it('put a file among the simulations if it only computes, wherever it is', () => {
    expect(filesOf('simulations')).to.include('test/src/durable/testing/races/classic.slow.test.ts');
    expect(filesOf('clusters')).to.include('test/src/cluster/old-copy.slow.test.ts');
  });

  it('all run by default, except for release', () => {
    expect(read('.ci/run')).to.include(`lanes=(${LANES.filter((lane) => lane !== 'release').join(' ')})`);
  });

  it('are all jobs of the GitHub workflow', () => {
    expect(read('.github/workflows/test.yml')).to.include(`lane: [${LANES.join(', ')}]`);
  });
});
