import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ROOT } from '../../../files.ts';
import { Workplace } from '../synod-process.ts';

const FIXTURES = fileURLToPath(new URL('fixtures/histories/', ROOT));

const STALE = `${FIXTURES}kv-one-key-is-stale.edn`;
const SNAPSHOT = `${FIXTURES}txn-stale-snapshot.edn`;

/**
 * A history with concurrent appends that no order can explain, and too many orders to try within the time
 * limit.
 */
const HARD = [
  ...Array.from({ length: 26 }, (_, index) =>
    line(index, 'invoke', 'append', String.fromCharCode(97 + index)),
  ),
  ...Array.from({ length: 26 }, (_, index) => line(index, 'ok', 'append', String.fromCharCode(97 + index))),
  line(99, 'invoke', 'put', ''),
  line(99, 'ok', 'put', ''),
  line(99, 'invoke', 'get', null),
  line(99, 'ok', 'get', 'never'),
].join('\n');

function line(process: number, type: string, f: string, value: string | null): string {
  return JSON.stringify({ process, type, f, key: 'x', value });
}

describe('synod verify', () => {
  let workplace: Workplace;
  beforeEach(() => {
    workplace = new Workplace();
  });
  afterEach(() => workplace[Symbol.dispose]());

  it('prints only "ok" and exits with status 0 for a valid history', async () => {
    const outcome = await workplace.run([
      'verify',
      '--model',
      'register',
      `${FIXTURES}register-cas-chain.edn`,
    ]);
    expect(outcome).to.deep.equal({ status: 0, stdout: 'ok\n', stderr: '' });
  });

  it('takes a sequential model from a module', async () => {
    const model = workplace.file(
      'model.mjs',
      'export const model = { initial: 0, step: (count) => ({ state: count + 1, value: count }) };',
    );
    const verdictOf = async (second: string): Promise<string> => {
      const calls = ['0', second].flatMap((value) => [
        '{"process":0,"type":"invoke","f":"next","value":null}',
        `{"process":0,"type":"ok","f":"next","value":${value}}`,
      ]);
      const history = workplace.file('history.jsonl', calls.join('\n'));
      return (await workplace.run(['verify', '--model', model, history])).stdout;
    };
    expect(await verdictOf('1')).to.equal('ok\n');
    expect(await verdictOf('0')).to.match(/^violated\n/);
  });

  it('asks whether pairs contain keys if the model is a module, whatever its operations are called', async () => {
    const model = workplace.file(
      'queue.mjs',
      `export const model = { initial: [], step: (items, { f, value }) =>
        f === 'enqueue' ? { state: [...items, value] } : { state: items.slice(1), value: items[0] } };`,
    );
    for (const take of ['dequeue', 'read']) {
      const calls = [
        ['enqueue', '[1 7]', '[1 7]'],
        ['enqueue', '[2 8]', '[2 8]'],
        [take, '[2 nil]', '[2 8]'],
      ].map(
        ([f, argument, result]) =>
          `{:process 0 :type :invoke :f :${f} :value ${argument}}\n{:process 0 :type :ok :f :${f} :value ${result}}`,
      );
      const verify = (...flags: string[]) =>
        workplace.run(['verify', '--model', model, ...flags, workplace.file('queues.edn', calls.join('\n'))]);
      const unsure = await verify();
      expect(unsure.status).to.equal(2);
      expect(unsure.stderr).to.include('Pass --independent');
      expect((await verify('--independent')).stdout).to.equal('ok\n');
      expect((await verify('--no-independent')).stdout).to.match(/^violated\n/);
    }
  });

  it('prints "violated", draws the offending operations, and exits with status 1', async () => {
    const outcome = await workplace.run(['verify', '--model', 'kv', STALE]);
    expect(outcome).to.deep.equal({
      status: 1,
      stdout: [
        'violated',
        '',
        'no order of these operations of "y" explains what they returned:',
        '',
        '0  ├─ put "y" "1" ─┤ ├─ put "y" "2" ─┤',
        '1                                      ├─ get "y" "1" ─┤',
        '',
        'line 7-8, process 0: put "y" "1"',
        'line 9-10, process 0: put "y" "2"',
        'line 13-14, process 1: get "y" "1"',
        '',
      ].join('\n'),
      stderr: '',
    });
  });

  it('prints "unknown" and exits with status 3 when the time limit is reached', async () => {
    const outcome = await workplace.run(['verify', '--model', 'kv', '--time-limit', '0.2s', '-'], HARD);
    expect(outcome).to.deep.equal({
      status: 3,
      stdout: 'unknown\n\nthe time limit was reached; no violation was found up to that point\n',
      stderr: '',
    });
  });

  it('allows a session to read a concurrent put only with --siblings', async () => {
    const step = (process: number, f: string, value: string) =>
      ['invoke', 'ok'].map((type) => line(process, type, f, f === 'get' && type === 'invoke' ? null : value));
    // Put 3 supersedes put 1. Put 2 is concurrent with both, so it remains a sibling.
    const history = [step(0, 'put', '1'), step(1, 'put', '2'), step(1, 'get', '1'), step(0, 'put', '3')];
    const file = workplace.file('sessions.jsonl', [...history, step(0, 'get', '2')].flat().join('\n'));
    const model = ['verify', '--model', 'sessions', file];
    expect((await workplace.run(model)).stdout).to.match(/^violated\n/);
    expect(await workplace.run([...model, '--siblings'])).to.deep.include({ status: 0, stdout: 'ok\n' });
  });

  it('allows a session to miss an earlier put to another key only with --per-key', async () => {
    const step = (process: number, f: string, key: string, value: number | null) =>
      ['invoke', 'ok'].map((type) => JSON.stringify({ process, type, f, key, value }));
    const puts = [step(0, 'put', 'x', 1), step(0, 'put', 'y', 2)];
    const history = [...puts, step(1, 'get', 'y', 2), step(1, 'get', 'x', null)];
    const model = ['verify', '--model', 'sessions', workplace.file('keys.jsonl', history.flat().join('\n'))];
    expect((await workplace.run(model)).stdout).to.match(/^violated\n/);
    expect(await workplace.run([...model, '--per-key'])).to.deep.include({ status: 0, stdout: 'ok\n' });
  });

  it('checks the real-time order of transactions only with --strict', async () => {
    const model = ['verify', '--model', 'transactions'];
    expect((await workplace.run([...model, SNAPSHOT])).status).to.equal(0);
    const { status, stdout } = await workplace.run([...model, '--strict', SNAPSHOT]);
    expect(status).to.equal(1);
    expect(stdout).to.match(/^violated\n\nG-single-realtime: /);
    expect(stdout).to.include('T1 ──rw──▶ T2  T1 did not see 1 in :x, which T2 appended');
  });

  it('reports a read-your-writes violation with --model sessions', async () => {
    const path = `${FIXTURES}session-own-put-unseen.edn`;
    const { status, stdout } = await workplace.run(['verify', '--model', 'sessions', path]);
    expect(status).to.equal(1);
    expect(stdout).to.match(/^violated\n\nread your writes is violated:\n/);
  });

  it('prints the verdict and violations as JSON with --json', async () => {
    const { status, stdout } = await workplace.run(['verify', '--model', 'kv', '--json', STALE]);
    expect(status).to.equal(1);
    const { violations, ...rest } = JSON.parse(stdout);
    expect(rest).to.deep.equal({ verdict: 'violated', model: 'kv', operations: 5 });
    expect(violations[0].name).to.equal('not linearizable');
    expect(violations[0].operations[2]).to.deep.equal({
      process: 1,
      f: 'get',
      key: 'y',
      value: '1',
      type: 'ok',
      lines: [13, 14],
    });
  });

  it('rejects a malformed history with status 2, and reports the file and line on stderr', async () => {
    const file = workplace.file('bad.edn', '{:process 0, :type :ok, :f :get, :key "x", :value nil}\n');
    expect(await workplace.run(['verify', '--model', 'kv', file])).to.deep.equal({
      status: 2,
      stdout: '',
      stderr: `${file}:1: process 0 completes :get (:ok) without an invocation\n`,
    });
    const { status, stderr } = await workplace.run(['verify', '--model', 'kv', '-'], '{"process":0}\n');
    expect(status).to.equal(2);
    expect(stderr).to.match(/^<stdin>:1: :type must be one of/);
  });

  it('rejects a history that has no client operations', async () => {
    const nemesis = '{:process :nemesis, :type :info, :f :cut, :value nil}\n';
    for (const text of ['', nemesis]) {
      const { status, stdout, stderr } = await workplace.run(['verify', '--model', 'kv', '-'], text);
      expect({ status, stdout }).to.deep.equal({ status: 2, stdout: '' });
      expect(stderr).to.match(/^<stdin>:1: the history is empty/);
    }
  });

  it('exits with status 3 if no operation has succeeded', async () => {
    const text = ['invoke', 'info'].map((type) => line(0, type, 'put', 'a')).join('\n');
    const { status, stdout } = await workplace.run(['verify', '--model', 'kv', '-'], text);
    expect(status).to.equal(3);
    expect(stdout).to.match(/^unknown\n\nno operation succeeded, so/);
  });

  it('takes an initial value, and suggests it at a first read', async () => {
    const text = [line(0, 'invoke', 'get', null), line(0, 'ok', 'get', '')].join('\n');
    const verify = (...flags: string[]) => workplace.run(['verify', '--model', 'kv', ...flags, '-'], text);
    expect((await verify()).stdout).to.match(/^violated.*If every key starts as "", .*--initial/s);
    for (const initial of ['""', '']) expect((await verify('--initial', initial)).status).to.equal(0);
    expect((await verify('--initial', '[')).status).to.equal(2);
  });

  const usages: readonly (readonly [what: string, args: readonly string[], message: RegExp])[] = [
    [
      '--initial with another model',
      ['--model', 'sessions', '--initial', '0', STALE],
      /--initial requires --model register or kv/,
    ],
    ['a missing --model', [STALE], /required option '--model <name>' not specified/],
    [
      'an unknown model',
      ['--model', 'pigeons', STALE],
      /Allowed choices are register, kv, transactions, sessions/,
    ],
    ['a file that does not exist', ['--model', 'kv', 'nowhere.edn'], /nowhere\.edn: no such file/],
    [
      '--siblings with the kv model',
      ['--model', 'kv', '--siblings', STALE],
      /--siblings requires --model sessions/,
    ],
    [
      '--per-key with the kv model',
      ['--model', 'kv', '--per-key', STALE],
      /--per-key requires --model sessions/,
    ],
    [
      '--strict with the kv model',
      ['--model', 'kv', '--strict', STALE],
      /--strict requires --model transactions/,
    ],
    [
      'a non-numeric time limit',
      ['--model', 'kv', '--time-limit', 'soon', STALE],
      /--time-limit must be a duration such as 90s/,
    ],
  ];
  for (const [what, args, message] of usages) {
    it(`rejects ${what} with status 2`, async () => {
      const { status, stdout, stderr } = await workplace.run(['verify', ...args]);
      expect(status).to.equal(2);
      expect(stdout).to.equal('');
      expect(stderr).to.match(message);
    });
  }
});
