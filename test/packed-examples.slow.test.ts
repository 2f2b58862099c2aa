import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect } from 'chai';
import { testChainOnHosts } from './chain-on-hosts.ts';
import { blocksOf, commandsIn, printedBy, run, runNode } from './doc-pages.ts';
import { ENGINE_FLAGS } from './engine-flags.ts';
import { dependenciesOf, installFixture } from './fixture-packages.ts';
import { isLong } from './long.ts';
import { installExamples, npmRunIn } from './packed-examples.ts';
import { testAgentPage } from './src/durable/web/agent-page.ts';
import { useFolderOnce } from './temporary-folder.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

const MOCHA = 'node_modules/mocha/bin/mocha.js';
const EMIT = ['--noEmit', 'false', '--rewriteRelativeImportExtensions', '--outDir', 'out'];

/** packed-orders.slow.test.ts runs the remaining example, in a default lane. */
describe('with the packed package', () => {
  const installed = useFolderOnce(async (folder) =>
    installExamples(folder, ['abd-register', 'agent', 'chain-replication', 'viewstamped-replication'], {
      ...dependenciesOf(installFixture('ai-sdk')),
      ...dependenciesOf(installFixture('servers')),
    }),
  );

  describe('the agent example', () => testAgent(() => join(installed(), 'agent')));
  describe('the ABD example', () => testRegister(() => join(installed(), 'abd-register')));
  describe('the chain replication example', () => testChain(() => join(installed(), 'chain-replication')));
  describe('the Viewstamped Replication example', () =>
    testViews(() => join(installed(), 'viewstamped-replication')));
});

function testViews(folder: () => string): void {
  const node = (...args: readonly string[]) => runNode(args, folder());
  const synod = async (line: string): Promise<string> =>
    (await node('node_modules/synod/dist/src/cli/main.js', ...line.split(' '))).printed;

  before('type-checks', async () => {
    expect(await node('node_modules/typescript/bin/tsc', ...EMIT)).to.deep.equal({ printed: '', status: 0 });
  });

  it('passes its own tests', async () => {
    const { printed } = await node(MOCHA, '--timeout', String(PROGRAM_MS_MAX), 'out/replica.test.js');
    expect(printed).to.include('1 passing');
    await expectScenariosToPass(folder());
  });

  it("has the paper's defect, which the search of its page finds", async () => {
    const [block] = blocksOf('examples/viewstamped-replication/README.md');
    const { command, printed } = commandsIn(block!.text).at(-1)!;
    const found = await synod(command.replace('npx synod ', '').replace(/(\S+)\.ts/, 'out/$1.js'));
    for (const part of printed.split(/…|\n/)) expect(found).to.include(part.trim());
    expect(await synod(/reproduce: npx synod (.*)/.exec(found)![1]!)).to.include('the violation recurred');
  });

  it('loses an entry if a view change adopts the longest log', async () => {
    expect(await synod('search --protocol out/longest-log.js --runs 1500')).to.include(
      'stopped at a violation',
    );
  });
}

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

/** Runs the published scenarios of a compiled example on threads, and as processes. */
async function expectScenariosToPass(folder: string): Promise<void> {
  cpSync(
    join(folder, 'node_modules/synod/examples', basename(folder), 'scenarios'),
    join(folder, 'out/scenarios'),
    { recursive: true },
  );
  const scripts = readdirSync(join(folder, 'out/scenarios')).filter((file) => file.endsWith('.test'));
  const { status, printed } = await runNode([MOCHA, 'out/scenarios.test.js'], folder);
  expect([status, printed.includes(`${2 * scripts.length} passing`)], printed).to.deep.equal([0, true]);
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
    expect(found.printed).to.match(
      /: update \{ start: .*\(sent at .*; replica sets .*log\.\d+: \{ .* → undefined/,
    );
    const replayed = await shell(/reproduce: (.*)/.exec(found.printed)![1]!);
    expect(replayed.printed).to.include(`the violation recurred:\n  ${found.printed.split('\n')[0]}`);
  });

  it('prints a command that loads a TypeScript protocol through the same loader', async () => {
    const args = ['simulate', '--protocol', 'with bug/protocol.ts', '--seed', '14'];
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

function testAgent(folder: () => string): void {
  it('type-checks without skipLibCheck', () => void npmRunIn(folder(), 'check'));

  it('passes its own tests', () => {
    expect(npmRunIn(folder(), 'test')).to.match(/pass 13\b/);
  });

  describe('in Chromium', () => testAgentPage(folder));
}
