import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { Command } from 'commander';
import { FAULT_NAMES } from 'synod/simulation';
import { EVENTUAL_DEFAULTS } from '../machines/eventual/settings.ts';
import { PAXOS_DEFAULTS } from '../machines/paxos/settings.ts';
import { RAFT_DEFAULTS } from '../machines/raft/settings.ts';
import { TWO_PHASE_COMMIT_DEFAULTS } from '../machines/two-phase-commit/settings.ts';
import { temporaryFolder } from '../src/support/temporary-folder.ts';
import { brokenLinks, filesUnder, hasTarget, pagesIn } from './doc-links.ts';
import {
  type Block,
  blocksOf,
  filesIn,
  PAGES,
  printedBy,
  run,
  runSession,
  textOf,
  withoutFigures,
  wrongSettings,
} from './doc-pages.ts';
import { ROOT } from './files.ts';
import { packedFiles, packPackage } from './packed-package.ts';

const root = fileURLToPath(ROOT);
const node = (args: readonly string[], folder: string) => run(process.execPath, args, folder);
const MOCHA = join(root, 'node_modules/mocha/bin/mocha.js');
const TYPESCRIPT = join(root, 'node_modules/typescript/bin/tsc');
/** Number of blocks that run concurrently. CI has two cores. */
const CONCURRENCY = 2;

const blocks = PAGES.flatMap(blocksOf).filter(({ isUntested }) => !isUntested);
const files = blocks.filter(({ file }) => file !== undefined);
const programs = blocks.filter(({ language, file }) => language === 'ts' && file === undefined);
const sessions = blocks.filter(({ language }) => language === 'console');

const titleOf = ({ page, line }: Block) => `${page}:${line}`;
const nameOf = ({ page, line }: Block) => `${page.replace(/\W/g, '-')}-${line}`;

/**
 * Writes the code blocks to a temporary folder inside the package, so that they can import the package by
 * name.
 */
function makeFolder(): string {
  const folder = mkdtempSync(join(root, 'dist/docs-'));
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

/** Runs a block, and returns its actual and its documented output. */
async function runBlock(block: Block, folder: string): Promise<readonly [actual: string, expected: string]> {
  if (block.language === 'console') return [await runSession(block, folder), block.text];
  const program = join(folder, 'compiled', `${nameOf(block)}.js`);
  // These programs refer to their machines by the URL of a source file. The README's programs run with tsx, as a
  // reader's would. The others get the URL of the compiled file, because tsx costs about a second on each thread.
  const sources = files.map(({ file }) => file!).filter((file) => block.text.includes(`'./${file}'`));
  if (sources.length > 0 && block.page === 'README.md')
    return [
      (await node(['--import', 'tsx', join(folder, `${nameOf(block)}.ts`)], folder)).printed,
      printedBy(block.text),
    ];
  for (const file of sources) {
    const compiled = file.replace(/ts$/, 'js');
    writeFileSync(program, readFileSync(program, 'utf8').replaceAll(`'./${file}'`, `'./${compiled}'`));
  }
  if (!block.text.includes("'synod/mocha'"))
    return [(await node([program], folder)).printed, printedBy(block.text)];
  const { status, printed } = await node([MOCHA, '--no-config', '--timeout', '30000', program], folder);
  return [status === 0 ? '' : printed, ''];
}

/** Returns the long options of a CLI command. */
async function optionsOf(name: string): Promise<(string | undefined)[]> {
  const module = await import(new URL(`dist/src/cli/commands/${name}-command.js`, ROOT).href);
  const command: Command = module[`${name}Command`](() => {});
  return [command, ...command.commands].flatMap(({ options }) => options.map(({ long }) => long));
}

describe('the code blocks of the docs', function () {
  // A test waits for all earlier blocks, each of which has its own timeout.
  this.timeout(600_000);

  let folder: string;
  let types: string;
  const outcomes = new Map<Block, Promise<readonly [string, string]>>();

  before(async () => {
    folder = makeFolder();
    types = (await node([TYPESCRIPT, '-p', folder], folder)).printed;
    const lanes = Array.from({ length: CONCURRENCY }, () => Promise.resolve());
    for (const [index, block] of [...programs, ...sessions].entries()) {
      const lane = index % CONCURRENCY;
      const outcome = lanes[lane]!.then(() => runBlock(block, folder));
      outcomes.set(block, outcome);
      lanes[lane] = outcome.then(
        () => {},
        () => {},
      );
    }
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('type-check', () => {
    expect(types).to.equal('');
  });

  for (const block of [...programs, ...sessions]) {
    it(`${titleOf(block)} prints the documented output`, async () => {
      const [actual, expected] = await outcomes.get(block)!;
      expect(withoutFigures(actual)).to.equal(withoutFigures(expected));
    });
  }
});

// These checks run no code block. To run only them: npx mocha test/docs.slow.test.ts -g 'the pages of the docs'
describe('the pages of the docs', function () {
  this.timeout(60_000);

  it('mention no unknown CLI option', async () => {
    const unknown: string[] = [];
    for (const page of PAGES)
      for (const [used, name] of textOf(page).matchAll(/synod ([a-z]+) [^`|\n#>]*/g)) {
        const mentioned = used.match(/--[a-z-]+/g) ?? [];
        const options = mentioned.length === 0 ? [] : await optionsOf(name!);
        if (!mentioned.every((option) => options.includes(option))) unknown.push(`${page}: ${used}`);
      }
    expect(unknown).to.deep.equal([]);
  });

  it('list every setting with its default', () => {
    const { presume: _, ...transactions } = TWO_PHASE_COMMIT_DEFAULTS;
    const wrong = [
      ...wrongSettings('docs/consensus.md', 1, PAXOS_DEFAULTS),
      ...wrongSettings('docs/consensus.md', 2, RAFT_DEFAULTS),
      ...wrongSettings('docs/transactions.md', 1, transactions),
      ...wrongSettings('docs/eventual.md', 1, EVENTUAL_DEFAULTS),
    ];
    expect(wrong).to.deep.equal([]);
  });

  it('mention every fault of the simulator', () => {
    const page = textOf('docs/simulation.md');
    expect(FAULT_NAMES.filter((name) => !page.includes(`\`${name}\``))).to.deep.equal([]);
  });

  it('have no broken relative links', () => {
    const files = new Set(filesUnder('.'));
    expect(brokenLinks([...PAGES, ...pagesIn(filesUnder('examples'))], files)).to.deep.equal([]);
  });

  it('link only to files that the package contains', async () => {
    await using folder = await temporaryFolder();
    const files = packedFiles(packPackage(folder.path));
    expect(files).to.include('README.md');
    expect(brokenLinks(pagesIn(files), new Set(files))).to.deep.equal([]);
  });

  it('have every page and heading that the source cites', () => {
    const files = new Set(PAGES);
    const broken = ['actors', 'machines', 'src', 'examples']
      .flatMap(filesUnder)
      .filter((file) => /\.(tsx?|yaml)$/.test(file))
      .flatMap((file) =>
        [...textOf(file).matchAll(/(?<![\w/])(docs\/[\w-]+\.md)(?:#([\w-]+))?/g)]
          .filter(([, page, anchor]) => !hasTarget(files, page!, anchor))
          .map(([citation]) => `${file}: ${citation}`),
      );
    expect(broken).to.deep.equal([]);
  });
});
