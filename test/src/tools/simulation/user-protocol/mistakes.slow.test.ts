import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ROOT } from '../../../../files.ts';
import { useFolderOnce } from '../../../../temporary-folder.ts';

/** A register whose nodes never tell each other about a write. Each test replaces one part. */
const SOURCE = `import { send } from 'synod/runtime';
import { defineProtocol } from 'synod/simulation';
import { assign, setup } from 'xstate';
const cell = setup({ delays: { pause: ({ context }) => 50 + context.random.next() * 100 } }).createMachine({
  context: ({ input }) => ({ ...input, value: null }),
  initial: 'idle',
  states: { idle: { after: { pause: { target: 'idle', reenter: true } } } },
  on: {
    write: { actions: [assign({ value: 42 }), ({ event }) => send(event.from, { type: 'written' })] },
    read: { actions: ({ context, event }) => send(event.from, { type: 'value', value: context.value }) },
  },
});
export const program = ({ random }) => ({ roles: { cell }, start: [{ role: 'cell', input: { random } }] });
export const protocol = defineProtocol({
  name: 'cells', program: import.meta.url, messages: ['write'], model: 'register', faults: [], clients: 1,
  invariants: { sane: ({ actors }) => actors('cell').length < 9 },
  operations: [
    { to: '0/cell', message: { type: 'write' }, call: { f: 'write', value: 42 } },
    { to: '1/cell', message: { type: 'read' }, call: { f: 'read' }, result: ({ value }) => ({ value }) },
  ],
  async workload({ request, invoke }) {
    const written = invoke({ f: 'write', value: 42 });
    await request('0/cell', { type: 'write' });
    written('ok');
    const read = invoke({ f: 'read' });
    read('ok', await request('1/cell', { type: 'read' }));
  },
});
`;

describe("the reports about a user's protocol", () => {
  const root = useFolderOnce((folder) => {
    mkdirSync(join(folder, 'node_modules'));
    symlinkSync(fileURLToPath(ROOT), join(folder, 'node_modules/synod'));
    symlinkSync(fileURLToPath(new URL('node_modules/xstate', ROOT)), join(folder, 'node_modules/xstate'));
  });

  function write(name: string, part = '', replacement = ''): string {
    expect(SOURCE).to.include(part);
    mkdirSync(join(root(), name));
    writeFileSync(join(root(), name, 'cells.mjs'), SOURCE.replace(part, replacement));
    return `${name}/cells.mjs`;
  }

  function synod(...args: readonly string[]): { status: number | null; text: string } {
    const main = fileURLToPath(new URL('dist/src/cli/main.js', ROOT));
    const { status, stdout, stderr } = spawnSync(process.execPath, [main, ...args], {
      cwd: root(),
      encoding: 'utf8',
    });
    return { status, text: stdout + stderr };
  }

  it('include the notes of the simulator, and name the requested faults that it omits', () => {
    const module = fileURLToPath(
      new URL('dist/test/src/tools/simulation/user-protocol/unkept-commit.js', ROOT),
    );
    const { status, text } = synod(
      'simulate',
      '--protocol',
      module,
      '--seeds',
      '2',
      '--faults',
      'delay,crash',
    );
    expect([status, text.match(/^note: .*keepsDone$/gm)?.length]).to.deep.equal([0, 1]);
    expect(text).to.include('ignoring delay, which');
  });

  function expectMistake(command: string, module: string, message: RegExp): void {
    const { status, text } = synod(command, '--protocol', module);
    expect(text)
      .to.match(message)
      .and.not.match(/violat|liveness/i);
    expect(status, text).to.equal(2);
  }

  it('locate a mistake in an invariant, and call it no violation', () => {
    const module = write('invariant', "actors('cell').length", "actors('cell')[0].context.log.length");
    for (const command of ['simulate', 'search', 'explore'])
      expectMistake(command, module, /cells\.mjs:16:\d+: the invariant "sane" has a mistake.*TypeError/);
  });

  it('locate a message to an address that no role has', () => {
    expectMistake(
      'simulate',
      write('role', 'send(event.from,', "send('1/call',"),
      /cells\.mjs:9:\d+: .*"1\/call"/,
    );
    expectMistake(
      'simulate',
      write('client', "request('0/cell'", "request('0/call'"),
      /cells\.mjs:23:\d+: .*"0\/call"/,
    );
  });

  it('show the operations at fault after a search', () => {
    const { text } = synod(
      'search',
      '--protocol',
      write('search'),
      '--runs',
      '1',
      '--trace',
      'search/found.jsonl',
    );
    expect(text).to.include('write 42').and.include('read nil');
  });

  it('name the unseeded call that makes a replay diverge', () => {
    const module = write('unseeded', 'context.random.next()', 'Math.random()');
    synod('simulate', '--protocol', module, '--seed', '1', '--trace', 'unseeded/run.jsonl');
    expect(synod('replay', 'unseeded/run.jsonl').text).to.match(
      /diverges.*cells\.mjs:4:\d+: Math\.random is not deterministic/s,
    );
  });

  it('replay with seeded randomness after their folder has moved, and otherwise name --protocol', () => {
    const module = write('written');
    synod('simulate', '--protocol', module, '--seed', '1', '--trace', 'written/run.jsonl');
    expect(synod('explore', '--protocol', module, '--save', 'written/run.json').status).to.equal(1);
    renameSync(join(root(), 'written'), join(root(), 'moved'));
    expect(synod('replay', 'moved/run.jsonl').text).to.include('the violation recurred');
    expect(synod('explore', '--replay', 'moved/run.json').text).to.include('VIOLATED: linearizable');
    cpSync(join(root(), 'moved/run.jsonl'), join(root(), 'alone.jsonl'));
    expect(synod('replay', 'alone.jsonl').text).to.include('Name its module with --protocol');
  });
});
