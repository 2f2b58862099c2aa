import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { run } from '../doc-pages.ts';
import { ROOT } from '../files.ts';
import { runFile } from './file-runner.ts';
import { REPEAT_PREFIX, repeatCommand } from './repeat-command.ts';

const root = fileURLToPath(ROOT);
/** Hides the settings of the run that contains these tests. */
const PLAIN = { SYNOD_SEED: '', SYNOD_RUNS: '', SYNOD_LONG: '', SYNOD_TEST_TIMES: '' };

const runSpecimen = (title: string, env = {}) =>
  runFile({ file: 'test/runner/specimen.ts', flags: ['--fgrep', title], env: { ...PLAIN, ...env } });

describe('a test file in its own process', () => {
  it('prints its seeds, which change only with SYNOD_SEED', async () => {
    const results = [
      await runSpecimen('passes'),
      await runSpecimen('passes'),
      await runSpecimen('passes', { SYNOD_SEED: '7' }),
    ];
    for (const result of results) expect(result).to.include({ passed: 2, failed: 0, failure: undefined });
    expect(results[0]!.output).to.include('with seeds (seeds 1-3)').and.include('with a property (seed 1)');
    expect(results[2]!.output).to.include('with seeds (seeds 7-9)').and.include('with a property (seed 7)');
    const [first, second, other] = results.map(({ output }) => output.match(/drawn \d+/g));
    expect(first).to.deep.equal(second).and.not.deep.equal(other);
  });

  it('reports a failure with its source line, and with a command that repeats only its seed', async () => {
    const { failure, failed } = await runSpecimen('like', { SYNOD_SEED: '10' });
    expect(failed).to.equal(1);
    expect(failure).to.match(/specimen\.ts:\d+:\d+/);
    const { printed, status } = await run('sh', ['-c', /To repeat: (.*)/.exec(failure!)![1]!], root, PLAIN);
    expect(printed).to.include('(seed 12)').and.include('expected 12 to not equal 12');
    expect(status).to.equal(1);
  });

  it('fails if it leaves something open, and names each thing', async () => {
    const { failure } = await runSpecimen('leaks', { SYNOD_CLOSING_MS: '0' });
    for (const part of [
      'has left open',
      'a server',
      'a socket',
      'stdin.resume',
      'a thread',
      'a timer',
      'To repeat',
    ])
      expect(failure).to.include(part);
  });

  it('fails if its process ends before its last test, even with status 0', async () => {
    expect((await runSpecimen('exits')).failure).to.include('exited before its last test');
    expect((await runSpecimen('killed')).failure).to.include('exited with SIGKILL');
  });

  it('starts no test after the deadline', async () => {
    expect(await runSpecimen('passes', { SYNOD_DEADLINE: '1' })).to.include({
      passed: 0,
      skipped: 2,
      failed: 0,
    });
  });
});

describe('the command that repeats a test', () => {
  // The simulated nodes import the machines themselves, and must get the same modules as the test.
  it('passes for a seed of the test of combinations', async () => {
    const file = 'test/src/durable/combinations/combinations.slow.test.ts';
    const line = repeatCommand(file, { SYNOD_SEED: '3', SYNOD_RUNS: '1' }, 'keep the promises of the manual');
    const { printed, status } = await run('sh', ['-c', line.slice(REPEAT_PREFIX.length)], root, PLAIN);
    expect(printed).to.include('on Raft (seed 3)').and.include('3 passing');
    expect(status).to.equal(0);
  });
});

describe('a test file in a parallel run', () => {
  it('reports why a property has failed', async () => {
    const args = ['run', '--silent', 'mocha', '--', '--fgrep', 'has a cause', 'dist/test/runner/specimen.js'];
    const { printed, status } = await run('npm', args, root, PLAIN);
    expect(printed).to.match(/Caused by: .*expected 1 to equal 2/);
    expect(status).to.equal(1);
  });
});

describe('a run that has nothing left to do before its result', () => {
  it('fails instead of exiting with status 0', async () => {
    const flags = ['--no-parallel', '--fgrep', 'never settles', 'dist/test/runner/specimen.js'];
    const { printed, status } = await run('npm', ['run', '--silent', 'mocha', '--', ...flags], root, PLAIN);
    expect(printed).to.include('ended without a result');
    expect(status).to.equal(1);
  });
});

describe('test:fresh', () => {
  const SCRIPT = 'dist/test/runner/fresh-seeds.js';
  const fresh = (...args: string[]) => run(process.execPath, [SCRIPT, ...args], root, PLAIN);
  // These tests check the script, so they need a file that passes with any seed.
  const PATTERN = 'test/long.test';

  it('repeats the matching files with new seeds, and reports its results when it is interrupted', async () => {
    const child = spawn(process.execPath, [SCRIPT, '60', PATTERN], {
      cwd: root,
      env: { ...process.env, ...PLAIN },
    });
    const closed = once(child, 'close');
    let printed = '';
    for await (const chunk of child.stdout) {
      printed += chunk;
      const seeds = new Set(printed.match(/(?<=seed |SYNOD_SEED=)\d+\b/g));
      if (seeds.size >= 2 && !child.killed) child.kill('SIGINT');
    }
    expect(printed).to.match(/^Interrupted: [1-9]\d* passed, 0 failed/m);
    expect(await closed).to.deep.equal([130, null]);
  });

  it('stops when its time is up, and fails if no test has run by then', async () => {
    const { printed, status } = await fresh('0.0001', PATTERN);
    expect(printed).to.include('No test has run');
    expect(status).to.equal(1);
  });

  for (const args of [[], ['soon'], ['1', '('], ['1', 'no such file']])
    it(`rejects the arguments [${args}]`, async () => {
      const { printed, status } = await fresh(...args);
      expect(printed).to.include('Usage:');
      expect(status).to.equal(2);
    });
});
