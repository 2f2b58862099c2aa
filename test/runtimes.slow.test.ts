import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { needsNetworkNamespace, withOnlyLoopback } from './network-namespace.ts';
import { installPackage, packPackage } from './packed-package.ts';
import { needs } from './requirements.ts';
import { useFolderOnce } from './temporary-folder.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

const MACHINES = `
import { assign, createMachine } from 'xstate';
export const order = createMachine({
  context: { items: 0 },
  initial: 'open',
  states: {
    open: { on: { add: { actions: assign({ items: ({ context }) => context.items + 1 }) }, pay: 'paid' } },
    paid: { after: { 50: 'shipped' } },
    shipped: {},
  },
});`;

/** Adds an item. The first run is then killed, and the second completes the order. */
const PROGRAM = `
import { createActorSystem } from 'synod';
const [dataDir, run] = process.argv.slice(2);
const machines = new URL('./machines.mjs', import.meta.url);
const timeoutMs = ${PROGRAM_MS_MAX};
const system = await createActorSystem({ machines, dataDir, threads: 1, hungMs: timeoutMs });
const order = await system.start('order', { id: 'o-1', timeoutMs });
await order.send({ type: 'add' }, { timeoutMs });
if (run === 'first') process.kill(process.pid, 'SIGKILL');
await order.send({ type: 'pay' }, { timeoutMs });
const { value, context } = await order.waitFor((snapshot) => snapshot.matches('shipped'), { timeout: timeoutMs });
console.log(process.arch, value, context.items);
await system.close();`;

const NO_TELEMETRY = { DO_NOT_TRACK: '1', DENO_NO_UPDATE_CHECK: '1', NO_COLOR: '1' };

/** `.ci/install-runtimes` fills this folder. */
const RUNTIMES = process.env.SYNOD_RUNTIMES ?? '';

describe('the packed package on other runtimes', () => {
  before(function () {
    needs(this, 'SYNOD_RUNTIMES, a folder from .ci/install-runtimes', RUNTIMES !== '');
    needsNetworkNamespace(this);
  });

  const project = useFolderOnce(async (folder) => {
    installPackage(packPackage(folder), folder);
    writeFileSync(
      join(folder, 'package.json'),
      JSON.stringify({ dependencies: { synod: '*', xstate: '*' } }),
    );
    writeFileSync(join(folder, 'machines.mjs'), MACHINES);
    writeFileSync(join(folder, 'main.mjs'), PROGRAM);
  });

  function run(runtime: readonly string[], ...args: readonly string[]) {
    const { status, signal, stdout, stderr } = spawnSync(
      ...withOnlyLoopback(...runtime, 'main.mjs', ...args),
      {
        cwd: project(),
        env: { ...process.env, ...NO_TELEMETRY, HOME: project() },
        encoding: 'utf8',
        timeout: PROGRAM_MS_MAX,
      },
    );
    return { exit: signal ?? status, stdout, stderr };
  }

  function expectRecovery(runtime: readonly string[], dataDir: string, arch: string): void {
    expect(run(runtime, dataDir, 'first')).to.deep.equal({ exit: 'SIGKILL', stdout: '', stderr: '' });
    expect(run(runtime, dataDir, 'second')).to.deep.equal({
      exit: 0,
      stdout: `${arch} shipped 2\n`,
      stderr: '',
    });
  }

  it('resumes an actor after a kill on Bun, and prints no stack trace', () => {
    expectRecovery([join(RUNTIMES, 'bun'), '--no-install'], 'bun-data', process.arch);
  });

  it('resumes an actor after a kill on arm64', () => {
    // qemu has to translate all machine code that V8 generates, which costs more than that code saves.
    const flags = ['--single-threaded-gc', '--no-opt', '--no-sparkplug', '--regexp-interpret-all'];
    expectRecovery([join(RUNTIMES, 'node-arm64'), ...flags], 'arm64-data', 'arm64');
  });

  it('rejects Deno with the reason, before it creates the data folder', () => {
    const { exit, stderr } = run([join(RUNTIMES, 'deno'), 'run', '--allow-all'], 'deno-data');
    expect(stderr).to.match(/Synod cannot run on Deno \d.*file locks/);
    expect(exit).to.equal(1);
    expect(existsSync(join(project(), 'deno-data'))).to.equal(false);
  });
});
