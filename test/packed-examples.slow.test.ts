import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { testChainOnHosts } from './chain-on-hosts.ts';
import { blocksOf, commandsIn, printedBy, run, runNode } from './doc-pages.ts';
import { ENGINE_FLAGS } from './engine-flags.ts';
import { ROOT } from './files.ts';
import { dependenciesOf, installFixture } from './fixture-packages.ts';
import { isLong } from './long.ts';
import { installPackage, packPackage } from './packed-package.ts';
import { testAgentPage } from './src/web/agent-page.ts';
import { useFolderOnce } from './temporary-folder.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

const root = fileURLToPath(ROOT);
const MOCHA = 'node_modules/mocha/bin/mocha.js';
const EMIT = ['--noEmit', 'false', '--rewriteRelativeImportExtensions', '--outDir', 'out'];

/** Runs a script of an example, expects it to succeed, and returns its output. */
function npmRunIn(folder: string, script: string): string {
  const env = { ...process.env, PATH: join(root, 'node_modules/.bin') + delimiter + process.env.PATH };
  const { status, stdout, stderr } = spawnSync('npm', ['run', script], {
    cwd: folder,
    env,
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).to.equal(0);
  return stdout;
}

/** Runs the examples as a user would after installing the package: with only its published files. */
describe('with the packed package', () => {
  const installed = useFolderOnce(async (folder) => {
    installPackage(packPackage(folder), folder, {
      ...dependenciesOf(installFixture('ai-sdk')),
      ...dependenciesOf(installFixture('servers')),
    });
    for (const example of ['abd-register', 'agent', 'orders', 'chain-replication']) {
      cpSync(join(root, 'examples', example), join(folder, example), { recursive: true });
      symlinkSync(join(folder, 'node_modules'), join(folder, example, 'node_modules'));
    }
  });

  // tsx gives the machines and their executor separate copies of Synod.
  it('stores the reference that a scheduled job gets from actorOf under tsx', async () => {
    writeFileSync(
      join(installed(), 'referring.mts'),
      `import { actorOf, fromJob } from 'synod/actor';
      export const queues = { work: { concurrencyMax: 1 } };
      export const job = fromJob(({ self, input }) => actorOf(self, 'job', input), { queue: 'work', attemptsMax: 1 });`,
    );
    writeFileSync(
      join(installed(), 'refer.mts'),
      `import { createActorSystem } from 'synod';
      await using system = await createActorSystem({ machines: 'referring.mts', dataDir: 'referring', strictData: true });
      const schedule = system.schedule('s');
      await schedule.set({ machine: 'job', input: 'other', cron: '* * * * * *' });
      while ((await system.count({ status: 'done' })).total + (await system.count({ status: 'error' })).total === 0);
      await schedule.delete();
      for await (const { id } of system.list({ status: 'done', limit: 1 }))
        console.log((await system.get('job', id).output()).id);`,
    );
    expect(await runNode(['--import', 'tsx', 'refer.mts'], installed())).to.deep.equal({
      printed: 'other\n',
      status: 0,
    });
  });

  describe('the orders example', () => testOrders(() => join(installed(), 'orders')));
  describe('the agent example', () => testAgent(() => join(installed(), 'agent')));
  describe('the ABD example', () => testRegister(() => join(installed(), 'abd-register')));
  describe('the chain replication example', () => testChain(() => join(installed(), 'chain-replication')));
});

function testRegister(folder: () => string): void {
  it('type-checks, survives a crash on threads, and passes its own tests', async () => {
    const node = (...args: readonly string[]) => runNode(args, folder());
    expect(await node('node_modules/typescript/bin/tsc', ...EMIT)).to.deep.equal({ printed: '', status: 0 });
    expect((await node('out/main.js')).printed).to.equal(
      printedBy(readFileSync(join(folder(), 'main.ts'), 'utf8')),
    );
    expect((await node(MOCHA, '--timeout', String(PROGRAM_MS_MAX), 'out/abd.test.js')).printed).to.include(
      '3 passing',
    );
    await expectScenariosToPass(folder());
  });
}

/** Runs the published scenario of a compiled example on threads, and as processes. */
async function expectScenariosToPass(folder: string): Promise<void> {
  cpSync(
    join(folder, 'node_modules/synod/examples', basename(folder), 'scenarios'),
    join(folder, 'out/scenarios'),
    { recursive: true },
  );
  expect((await runNode([MOCHA, 'out/scenarios.test.js'], folder)).printed).to.include('2 passing');
}

function testChain(folder: () => string): void {
  const blocks = blocksOf('docs/protocols/own-protocol.md');
  const [bug, fix] = blocks
    .find(({ language }) => language === 'diff')!
    .text.split('\n')
    .map((line) => line.slice(1)) as [string, string];
  const textOf = (name: string) => readFileSync(join(folder(), name), 'utf8');
  const MAIN = 'node_modules/synod/dist/src/cli/main.js';
  const node = (...args: readonly string[]) => runNode(args, folder());
  /** Runs a command line in which `npx synod` is the installed CLI. */
  const shell = (command: string) =>
    run('sh', ['-c', command.replace('npx synod', `"$NODE" ${ENGINE_FLAGS.join(' ')} ${MAIN}`)], folder());

  // Most tests run the compiled files, because a loader costs about a second on each thread.
  before('type-checks without skipLibCheck', async () => {
    mkdirSync(join(folder(), 'with bug'));
    for (const name of ['chain.ts', 'protocol.ts'])
      writeFileSync(join(folder(), 'with bug', name), textOf(name).replace(fix, bug));
    expect(await node('node_modules/typescript/bin/tsc', ...EMIT)).to.deep.equal({ printed: '', status: 0 });
  });

  it('has the code that the tutorial shows', () => {
    const shown = blocks.filter(({ language }) => language === 'ts').map(({ text }) => text);
    expect(shown[0]).to.include(bug);
    expect(shown.map((text) => text.replace(bug, fix))).to.deep.equal(
      ['chain.ts', 'main.ts', 'protocol.ts', 'chain.test.ts', 'scenarios.test.ts'].map(textOf),
    );
    expect(blocks.map(({ text }) => text)).to.include.members([
      textOf('scenarios/middle-down.test'),
      `$ npx synod run scenarios/middle-down.test\n${textOf('scenarios/middle-down.sol')}`,
    ]);
  });

  it('passes its scenario', () => expectScenariosToPass(folder()));

  describe('on three hosts with TLS', () => testChainOnHosts(folder));

  it('keeps a write across a restart on threads', async () => {
    expect(await node('out/main.js')).to.deep.equal({ printed: printedBy(textOf('main.ts')), status: 0 });
  });

  // Its own test runs ten seeds.
  if (isLong)
    it('violates no invariant in the simulator', async () => {
      const { printed } = await shell('npx synod simulate --protocol out/protocol.js --seeds 300');
      expect(printed).to.include('300 seeds, 0 violated');
    });

  it('has a bug that the exploration of the tutorial finds, and no other within its bounds', async () => {
    const [found, complete] = blocks
      .filter(({ text }) => text.startsWith('$ npx synod explore'))
      .map(({ text }) => commandsIn(text)[0]!);
    for (const [{ command, printed }, module] of [
      [found!, 'out/planted-bug.js'],
      [complete!, 'out/protocol.js'],
    ] as const) {
      const output = await shell(command.replace('protocol.ts', module));
      for (const part of printed.split(/…|\n/)) expect(output.printed).to.include(part.trim());
    }
  });

  it('has a bug that the search of the tutorial finds, and that the printed command reproduces', async () => {
    const [documented] = commandsIn(blocks.find(({ text }) => text.startsWith('$ npx synod search'))!.text);
    const found = await shell(documented!.command.replace('protocol.ts', "'out/with bug/protocol.js'"));
    // The events and their counts change with the timing of the runtime.
    const outline = (text: string) => text.replace(/\d+/g, 'N').match(/^\S.*/gm) ?? [];
    expect(outline(found.printed)).to.include.members(outline(documented!.printed));
    const replayed = await shell(/reproduce: (.*)/.exec(found.printed)![1]!);
    expect(replayed.printed).to.include(`the violation recurred:\n  ${found.printed.split('\n')[0]}`);
  });

  it('prints a command that loads a TypeScript protocol through the same loader', async () => {
    const args = ['simulate', '--protocol', 'with bug/protocol.ts', '--seed', '6'];
    const { printed } = await node('--import', 'tsx', MAIN, ...args);
    const [command] = /NODE_OPTIONS=.* replay .*(?= --inspect)/.exec(printed) ?? [printed];
    expect((await shell(command)).printed).to.include('the violation recurred');
  });

  it('runs its scripts from the TypeScript files', async () => {
    expect(npmRunIn(folder(), 'start')).to.include(printedBy(textOf('main.ts')));
    // With `require`, tsx gives the test and the protocol separate copies of Synod.
    const { printed } = await node(
      MOCHA,
      '--require',
      'tsx',
      '--timeout',
      String(PROGRAM_MS_MAX),
      'chain.test.ts',
    );
    expect(printed).to.include('2 passing');
  });
}

function testOrders(folder: () => string): void {
  let service: ChildProcess | undefined;
  afterEach(() => service?.kill('SIGKILL'));
  const npmRun = (script: string) => npmRunIn(folder(), script);

  /** Starts the service, and returns a function that sends it a request. */
  async function start(paymentsUrl: string) {
    service = spawn(process.execPath, [...ENGINE_FLAGS, '--import', 'tsx', 'server.ts'], {
      cwd: folder(),
      env: { ...process.env, PAYMENTS_URL: paymentsUrl, PAYMENTS_TOKEN: 'token' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const url = String(await once(service.stdout!, 'data')).trim();
    return async (method: string, path: string, body?: object) => {
      const response = await fetch(url + path, { method, ...(body && { body: JSON.stringify(body) }) });
      return { status: response.status, ...((await response.json()) as { state?: string }) };
    };
  }

  it('type-checks without skipLibCheck', () => void npmRun('check'));

  it('passes its own tests', () => {
    expect(npmRun('test')).to.match(/pass 7\b/);
  });

  it('repeats a charge with the same idempotency key if the service is killed during the payment', async () => {
    const charges: unknown[][] = [];
    // The provider never responds to the first charge.
    const provider = createServer(({ headers }, response) => {
      if (charges.push([headers['idempotency-key'], headers.authorization]) > 1) response.end();
    });
    await once(provider.listen(0, '127.0.0.1'), 'listening');
    using _ = { [Symbol.dispose]: () => provider.close().closeAllConnections() };
    const paymentsUrl = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;

    const first = await start(paymentsUrl);
    await first('POST', '/stock/book', { count: 1, cents: 1200 });
    expect(await first('PUT', '/orders/a', { item: 'book' })).to.include({ state: 'awaitingPayment' });
    expect(await first('PUT', '/orders/b', { item: 'book' })).to.include({ state: 'soldOut' });
    expect(await first('PUT', '/orders/c', { item: '' })).to.include({ status: 400 });
    await Promise.all([once(provider, 'request'), first('POST', '/orders/a/pay', { card: '4242' })]);
    service!.kill('SIGKILL');
    await once(service!, 'exit');

    const second = await start(paymentsUrl);
    while ((await second('GET', '/orders/a')).state === 'charging') await sleep(50);
    expect(await second('POST', '/shipments/a/delivered')).to.include({ state: 'delivered' });
    expect(charges).to.deep.equal(Array(2).fill([charges[0]![0], 'Bearer token']));
    expect(await second('GET', '/orders/nothing')).to.include({ status: 404 });
    service!.kill('SIGTERM');
    expect(await once(service!, 'exit')).to.deep.equal([0, null]);

    expect(npmRun('check:deploy')).to.include('4 actors checked: 0 stranded, 0 changed, 4 unchanged');
  });
}

function testAgent(folder: () => string): void {
  it('type-checks without skipLibCheck', () => void npmRunIn(folder(), 'check'));

  it('passes its own tests', () => {
    expect(npmRunIn(folder(), 'test')).to.match(/pass 13\b/);
  });

  describe('in Chromium', () => testAgentPage(folder));
}
