import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { freeAddress } from '../actors/hosts/processes/free-address.ts';
import { EVENTUAL_DEFAULTS } from '../machines/eventual/settings.ts';
import { PAXOS_DEFAULTS } from '../machines/paxos/settings.ts';
import { RAFT_DEFAULTS } from '../machines/raft/settings.ts';
import { TWO_PHASE_COMMIT_DEFAULTS } from '../machines/two-phase-commit/settings.ts';
import { temporaryFolder } from '../src/support/temporary-folder.ts';
import { FAULT_NAMES } from '../src/tools/simulation/faults/index.ts';
import { unknownCommands } from './doc-commands.ts';
import { brokenLinks, hasTarget, llmsText, pagesIn } from './doc-links.ts';
import {
  type Block,
  blocksOf,
  filesIn,
  MAIN,
  PAGES,
  printedBy,
  run,
  runNode,
  runSession,
  textOf,
  withoutFigures,
  wrongSettings,
} from './doc-pages.ts';
import { ENGINE_FLAGS } from './engine-flags.ts';
import { filesUnder, ROOT } from './files.ts';
import { installFixture } from './fixture-packages.ts';
import { packedFiles, packPackage } from './packed-package.ts';
import { type PostgresServer, usePostgres } from './postgres-server.ts';
import { until } from './until.ts';

const root = fileURLToPath(ROOT);
const MOCHA = join(root, 'node_modules/mocha/bin/mocha.js');
const TYPESCRIPT = join(root, 'node_modules/typescript/bin/tsc');

/** test/tutorial.slow.test.ts follows this page in a project of its own. */
const TUTORIAL = 'docs/actors/tutorial.md';

const blocks = PAGES.flatMap(blocksOf).filter(({ page, isUntested }) => !isUntested && page !== TUTORIAL);
const files = blocks.filter(({ file }) => file !== undefined);
const programs = blocks.filter(({ language, file }) => language === 'ts' && file === undefined);
const sessions = blocks.filter(({ language }) => language === 'console');

const SHIPPED = PAGES.filter((page) => page.startsWith('docs/') && !page.startsWith('docs/internals/'));

type Outputs = readonly [actual: string, expected: string];

const titleOf = ({ page, line }: Block) => `${page}:${line}`;
const nameOf = ({ page, line }: Block) => `${page.replace(/\W/g, '-')}-${line}`;

/**
 * Writes the code blocks to a temporary folder inside the package, so that they can import the package by
 * name.
 */
function makeFolder(): string {
  const folder = mkdtempSync(join(root, 'dist/docs-'));
  symlinkSync(join(installFixture('servers'), 'node_modules'), join(folder, 'node_modules'), 'junction');
  for (const program of programs) writeFileSync(join(folder, `${nameOf(program)}.ts`), program.text);
  for (const { file, text } of files) writeFileSync(join(folder, file!), text);
  for (const [name, text] of filesIn(sessions)) writeFileSync(join(folder, name), text);
  const options = {
    outDir: 'compiled',
    rootDir: '.',
    declaration: false,
    sourceMap: false,
    noUnusedLocals: false,
  };
  const project = { extends: '../../tsconfig.json', compilerOptions: options, include: ['*.ts'] };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(project));
  return folder;
}

/** Returns the environment of a program, with a new database if the program uses one. */
async function variablesOf(block: Block, postgres: PostgresServer): Promise<Record<string, string>> {
  if (!block.text.includes('DATABASE_URL')) return {};
  const database = nameOf(block);
  await postgres.query(`CREATE DATABASE "${database}"`);
  return { DATABASE_URL: new URL(database, postgres.url).href, KEY_1: randomBytes(32).toString('base64') };
}

/** Returns the actual and the documented output of a program. An excerpt may leave out lines. */
function outputsOf({ text, excerpt }: Block, printed: string): Outputs {
  if (excerpt === undefined) return [printed, printedBy(text)];
  const missing = excerpt.trimEnd().split('\n');
  for (const line of printed.split('\n')) if (line === missing[0]) missing.shift();
  return [missing.length === 0 ? excerpt : printed, excerpt];
}

async function runBlock(block: Block, folder: string, postgres: PostgresServer): Promise<Outputs> {
  if (block.language === 'console') return [await runSession(block, folder), block.text];
  const program = join(folder, 'compiled', `${nameOf(block)}.js`);
  // These programs refer to their machines by the URL of a source file. The README's programs run from source with the
  // default flags, as a reader's would. The others get the URL of the compiled file, which each thread loads sooner.
  const sources = files.map(({ file }) => file!).filter((file) => block.text.includes(`'./${file}'`));
  if (sources.length > 0 && block.page === 'README.md')
    return outputsOf(
      block,
      (await run(process.execPath, [join(folder, `${nameOf(block)}.ts`)], folder)).printed,
    );
  for (const file of sources) {
    const compiled = file.replace(/ts$/, 'js');
    writeFileSync(program, readFileSync(program, 'utf8').replaceAll(`'./${file}'`, `'./${compiled}'`));
  }
  if (!/'synod\/mocha'|^it\(/m.test(block.text))
    return outputsOf(block, (await runNode([program], folder, await variablesOf(block, postgres))).printed);
  const { status, printed } = await runNode([MOCHA, '--no-config', '--timeout', '30000', program], folder);
  return [status === 0 ? '' : printed, ''];
}

/** Starts a module of the docs that runs until `SIGTERM`, and resolves once it has printed that it is ready. */
async function startService(name: string, folder: string, variables: Record<string, string>) {
  const child = spawn(process.execPath, [...ENGINE_FLAGS, join(folder, 'compiled', `${name}.js`)], {
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  const end = (signal: NodeJS.Signals) => {
    child.kill(signal);
    return exited;
  };
  expect(String(await Promise.race([once(child.stdout, 'data'), exited]))).to.include('is ready');
  return { end, [Symbol.asyncDispose]: async () => void (await end('SIGKILL')) };
}

describe('the code blocks of the docs', () => {
  const postgres = usePostgres();
  let folder: string;
  let types: string;

  before(async () => {
    folder = makeFolder();
    types = (await runNode([TYPESCRIPT, '-p', folder], folder)).printed;
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('have distinct file names', () => {
    expect(
      files
        .filter((block) => files.some(({ file, text }) => file === block.file && text !== block.text))
        .map(titleOf),
    ).to.deep.equal([]);
  });

  it('type-check', () => {
    expect(types).to.equal('');
  });

  it('type-check with the configuration of the guide to workers', async () => {
    const guide = blocksOf('docs/actors/workers.md');
    const configuration = JSON.parse(guide.find(({ language }) => language === 'json')!.text);
    const project = join(folder, 'workers.json');
    writeFileSync(
      project,
      JSON.stringify({ ...configuration, files: guide.flatMap(({ file }) => file ?? []) }),
    );
    expect(await runNode([TYPESCRIPT, '-p', project], folder)).to.include({ status: 0, printed: '' });
  });

  it('form a web process with workers, whose jobs survive the replacement of a worker', async () => {
    const address = await freeAddress();
    const variables = {
      DATABASE_URL: postgres().url,
      ADMIN_PASSWORD: 'secret',
      PORT: address.split(':')[1]!,
    };
    const request = async (path: string, options?: RequestInit) => {
      const response = await fetch(`http://${address}${path}`, options);
      return `${response.status} ${await response.text()}`;
    };
    await using old = await startService('report-worker', folder, variables);
    await using web = await startService('report-web', folder, variables);
    expect(await request('/reports/01')).to.equal('404 Not Found');
    const months = ['01', '02', '03', '04', '05', '06', '07'];
    for (const month of months)
      expect(await request(`/reports/${month}`, { method: 'PUT' })).to.equal('202 Accepted');
    await using replacement = await startService('report-worker', folder, variables);
    expect(await old.end('SIGTERM')).to.deep.equal([0, null]);
    for (const month of months)
      await until(
        async () => (await request(`/reports/${month}`)) === `200 {"status":"done","output":"${month}.pdf"}`,
      );

    const check = ['actors', 'check', '--machines', 'report-jobs.ts', '--postgres', postgres().url];
    const checked = await runNode([MAIN, ...check], folder);
    expect(checked.status, checked.printed).to.equal(0);

    // Like an open console, an unfinished request keeps its connection busy during the shutdown.
    const busy = connect(Number(variables.PORT), '127.0.0.1').on('error', () => {});
    await new Promise((resolve) => busy.resume().write('GET /admin/jobs/ HTTP/1.1\r\n', resolve));
    expect(await request('/admin/jobs/')).to.equal('401 ');
    const headers = { authorization: `Basic ${btoa('admin:secret')}` };
    expect(await request('/admin/jobs/', { headers })).to.match(/^200 <!doctype html>/i);
    for (const service of [web, replacement]) expect(await service.end('SIGTERM')).to.deep.equal([0, null]);
  });

  it('keep the worker of the shutdown guide running until it receives a signal', async () => {
    const variables = { DATA_DIR: join(folder, 'draining-data') };
    await using worker = await startService('draining-worker', folder, variables);
    const second = await runNode([join(folder, 'compiled', 'draining-worker.js')], folder, variables);
    expect(second.printed).to.include('in use');
    expect(await worker.end('SIGINT')).to.deep.equal([0, null]);
  });

  it('turn the scenario of the README into a Mocha test', async () => {
    const guide = blocksOf('README.md');
    const session = guide.find(({ text }) => text.includes('$ cat leader.test'))!;
    const project = mkdtempSync(join(folder, 'readme-'));
    for (const [name, text] of filesIn([session])) writeFileSync(join(project, name), text);
    writeFileSync(join(project, 'scenarios.mjs'), guide.find(({ file }) => file === 'scenarios.mjs')!.text);
    await runSession(session, project);
    const { printed } = await runNode([MOCHA, '--no-config', 'scenarios.mjs'], project);
    expect(printed).to.include('1 passing');
    expect((await runNode(['scenarios.mjs'], project)).printed).to.include('Run it with `npx mocha FILE`');
  });

  it('read seconds and dates from Retry-After', async () => {
    const { waitMsOf } = await import(pathToFileURL(join(folder, 'compiled', 'retries.js')).href);
    expect(['120', '', 'soon', new Date(0).toUTCString()].map(waitMsOf)).to.deep.equal([
      120_000,
      undefined,
      undefined,
      undefined,
    ]);
    expect(waitMsOf(new Date(Date.now() + 3_600_000).toUTCString())).to.be.within(3_000_000, 3_600_000);
  });

  for (const block of [...programs, ...sessions]) {
    it(`${titleOf(block)} prints the documented output`, async () => {
      const [actual, expected] = await runBlock(block, folder, postgres());
      expect(withoutFigures(actual)).to.equal(withoutFigures(expected));
    });
  }
});

// These checks run no code block. To run only them: npx mocha test/docs.slow.test.ts -g 'the pages of the docs'
describe('the pages of the docs', () => {
  it('mention no unknown command, subcommand or option', async () => {
    const unknown: string[] = [];
    for (const page of [...PAGES, ...pagesIn(filesUnder('examples'))])
      for (const command of await unknownCommands(textOf(page))) unknown.push(`${page}: synod ${command}`);
    expect(unknown).to.deep.equal([]);
  });

  it('are checked for commands in prose as well as in code', async () => {
    const wrong = ['actors describe', 'deploy', 'actors show --no-provide', 'queues\nclear'];
    const prose = [...wrong, 'actors check --no-provide'].map((command) => `Run \`synod ${command}\`.`);
    const code = 'npx synod start \\\n  --colour';
    expect(await unknownCommands([...prose, code].join('\n'))).to.deep.equal([
      ...wrong,
      'start \\\n  --colour',
    ]);
  });

  it('never let the adapter for node:http replace the global Response', () => {
    const mounts = PAGES.flatMap(
      (page) => textOf(page).match(/(?:getRequestListener\(|serve\(\{ fetch).*/g) ?? [],
    );
    expect(mounts).not.to.be.empty;
    for (const mount of mounts) expect(mount).to.include('overrideGlobalObjects: false');
  });

  it('name only npm scripts that exist', () => {
    const scripts = ['package.json', 'examples/starter/package.json'].flatMap((file) =>
      Object.keys(JSON.parse(textOf(file)).scripts),
    );
    expect(scripts).to.include.members(
      PAGES.flatMap((page) => textOf(page).match(/(?<=npm run )\w[\w:]*/g) ?? []),
    );
  });

  it('list every setting with its default', () => {
    const { presume: _, ...transactions } = TWO_PHASE_COMMIT_DEFAULTS;
    const wrong = [
      ...wrongSettings('docs/protocols/consensus.md', 1, PAXOS_DEFAULTS),
      ...wrongSettings('docs/protocols/consensus.md', 2, RAFT_DEFAULTS),
      ...wrongSettings('docs/protocols/transactions.md', 1, transactions),
      ...wrongSettings('docs/protocols/eventual.md', 1, EVENTUAL_DEFAULTS),
    ];
    expect(wrong).to.deep.equal([]);
  });

  it('are all in the index of their manual, and in llms.txt in the same order', () => {
    const expected = llmsText();
    if (process.env.SYNOD_PIN) writeFileSync(new URL('llms.txt', ROOT), expected);
    expect(SHIPPED.filter((page) => !expected.includes(`](${page})`))).to.deep.equal([]);
    expect(textOf('llms.txt'), 'llms.txt, which this test rewrites with SYNOD_PIN=1').to.equal(expected);
  });

  it('name an existing invariant or test file for each guarantee', () => {
    const [guarantees] = textOf('docs/reference/guarantees.md').split('## What Synod cannot prevent');
    const simulator = filesUnder('src/protocols/durable').map(textOf).join();
    const tests = filesUnder('test/src/durable');
    const rows = guarantees!.split('\n').filter((line) => line.includes('**'));
    expect(rows).not.to.be.empty;
    const unknown = rows
      .flatMap((row) =>
        row
          .split('|')[2]!
          .trim()
          .split(/(?<=["`]), /),
      )
      .map((name) => name.slice(1, -1))
      .filter(
        (name) => !name || !(simulator.includes(`'${name}'`) || tests.includes(`test/src/durable/${name}`)),
      );
    expect(unknown).to.deep.equal([]);
  });

  it('mention every fault of the simulator', () => {
    const page = textOf('docs/protocols/simulation.md');
    expect(FAULT_NAMES.filter((name) => !page.includes(`\`${name}\``))).to.deep.equal([]);
  });

  it('have no broken relative links', () => {
    const files = new Set(filesUnder('.'));
    expect(brokenLinks([...PAGES, ...pagesIn(filesUnder('examples'))], files)).to.deep.equal([]);
  });

  it('link only to files that the package contains', async () => {
    await using folder = await temporaryFolder();
    const files = packedFiles(packPackage(folder.path));
    expect(files).to.include.members(['README.md', 'llms.txt', ...SHIPPED]);
    expect(brokenLinks(pagesIn(files), new Set(files))).to.deep.equal([]);
  });

  it('have every page and heading that the source cites, in the package', () => {
    const files = new Set(SHIPPED);
    const broken = ['actors', 'machines', 'src', 'examples', 'docs']
      .flatMap(filesUnder)
      .filter((file) => /\.(tsx?|ya?ml)$/.test(file))
      .flatMap((file) =>
        [...textOf(file).matchAll(/(?<!\w\/?)(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)]
          .filter(([, page, anchor]) => !hasTarget(files, page!, anchor))
          .map(([citation]) => `${file}: ${citation}`),
      );
    expect(broken).to.deep.equal([]);
  });
});
