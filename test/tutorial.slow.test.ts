import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { expect } from 'chai';
import { freeAddress } from '../actors/hosts/processes/free-address.ts';
import type { Browser, Page } from '../fixtures/browser/index.ts';
import { blocksOf, commandsIn, textOf } from './doc-pages.ts';
import { dependenciesOf, installFixture } from './fixture-packages.ts';
import { installPackage, packPackage } from './packed-package.ts';
import { usePostgres } from './postgres-server.ts';
import { isInstalled, needs } from './requirements.ts';
import { startBrowser } from './src/tools/inspector/browser.ts';
import { useFolderOnce } from './temporary-folder.ts';
import { until } from './until.ts';

const PAGE = 'docs/actors/tutorial.md';
const DATABASE_URL = 'postgres://user:password@127.0.0.1:5432/shop';
const CHARGED = 'charged card 4242';

/** Returns the lines of an output, without indentation, npm's banner, progress, durations and process ids. */
function linesIn(output: string): string[] {
  return output
    .replace(/^> (start|test|check)\n> .*|^testRaces: .*/gm, '')
    .replace(/ \([\d.]+ms\)$/gm, '')
    .replace(/process \d+/g, 'process N')
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
}

/** Converts a shown output to a pattern for the whole actual one. `...` stands for any text. */
function patternOf(shown: string): RegExp {
  const escaped = (text: string) => text.trim().replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  return new RegExp(`^${linesIn(shown).join('\n').split('...').map(escaped).join('.*')}$`, 's');
}

/** A command in a terminal of its own. Like a shell's job, it has a process group, which receives Ctrl-C. */
class Job {
  readonly #process: ChildProcess;
  readonly status: Promise<number | null>;
  printed = '';

  constructor(command: string, cwd: string, port: string) {
    const { DATABASE_URL: _, FORCE_COLOR: __, ...inherited } = process.env;
    const npm = { npm_config_offline: 'true', npm_config_update_notifier: 'false' };
    // A failed race search leaves its trace in TMPDIR.
    const env = { ...inherited, ...npm, PORT: port, TMPDIR: dirname(cwd), CURL_HOME: dirname(cwd) };
    this.#process = spawn('bash', ['-c', command], { cwd, env, detached: true, stdio: 'pipe' });
    for (const stream of [this.#process.stdout!, this.#process.stderr!])
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.printed += text;
      });
    this.status = once(this.#process, 'close').then(([status]) => status);
  }

  get isRunning(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /** The process id that the service has printed. */
  get pid(): number {
    return Number(/process (\d+)/.exec(this.printed)![1]);
  }

  async untilPrinted(line: string): Promise<void> {
    await until(() => !this.isRunning || linesIn(this.printed).includes(line)).catch(() => {
      // The threads show whether the job is stopped, computing or blocked, and how far it has come.
      const flags = ['-L', '-o', 'pid,stat,time,wchan:24,comm', '-g', String(this.#process.pid)];
      expect.fail(
        `timed out waiting for "${line}" after:\n${this.printed}\n${spawnSync('ps', flags).stdout}`,
      );
    });
    expect(linesIn(this.printed), this.printed).to.include(line);
  }

  async signal(name: NodeJS.Signals): Promise<void> {
    if (this.isRunning) process.kill(-this.#process.pid!, name);
    await this.status;
  }
}

/** Each test continues where the previous one has ended, and consumes the code blocks of one section. */
describe('the tutorial', function () {
  this.bail(true);

  const postgres = usePostgres();
  const blocks = blocksOf(PAGE);
  const jobs: Job[] = [];
  /** Maps the placeholders of the page to the values of this run. */
  const actual = new Map<string, string>();
  let browser: Browser;

  // `cache` has the layout in which npx installs a package.
  const folder = useFolderOnce(async (folder) => {
    const tarball = packPackage(folder);
    const cache = join(folder, 'cache');
    installPackage(tarball, cache, dependenciesOf(installFixture('servers')));
    const dependencies = { synod: `file:${relative(cache, tarball)}` };
    writeFileSync(join(cache, 'package.json'), JSON.stringify({ dependencies }));
    mkdirSync(join(folder, 'project'));
    // Without a terminal, curl shows its progress.
    writeFileSync(join(folder, '.curlrc'), 'no-progress-meter');
    const main = join(cache, 'node_modules/synod/dist/src/cli/main.js');
    actual.set('npx --package /path/to/synod.tgz synod', `node '${main}'`);
  });
  before(async function () {
    needs(this, 'curl', isInstalled('curl'));
    browser = await startBrowser(this);
    actual.set(DATABASE_URL, postgres().url);
    for (const port of ['3000', '3001']) actual.set(port, (await freeAddress()).split(':')[1]!);
  });
  after(async () => {
    await Promise.all([browser?.close(), ...jobs.map((job) => job.signal('SIGKILL'))]);
  });

  const pathOf = (name: string) => join(folder(), 'project', name);
  const read = (name: string) => readFileSync(pathOf(name), 'utf8');
  const localized = (text: string) =>
    text.replace(new RegExp([...actual.keys()].join('|'), 'g'), (shown) => actual.get(shown)!);

  /** Returns the next code block, and the file name on its fence. */
  function next(...languages: string[]): { text: string; name: string } {
    const { language, line, text } = blocks.shift()!;
    expect(languages, `${PAGE}:${line}`).to.include(language);
    return { text, name: textOf(PAGE).split('\n')[line - 1]!.split(' ')[1]! };
  }

  function expectExcerpt(): void {
    const { name, text } = next('ts');
    expect(read(name)).to.include(text);
  }

  function saveFile(): void {
    const { name, text } = next('ts', 'html');
    mkdirSync(dirname(pathOf(name)), { recursive: true });
    writeFileSync(pathOf(name), text, { flag: 'wx' });
  }

  /** Applies the next diff, and returns a function that undoes it. */
  function edit(): () => void {
    const { name, text } = next('diff');
    const original = read(name);
    const [from, to] = [/^\+.*\n|^./gm, /^-.*\n|^./gm].map((marks) => text.replace(marks, ''));
    expect(original.split(from!), from).to.have.length(2);
    writeFileSync(pathOf(name), original.replace(from!, to!));
    return () => writeFileSync(pathOf(name), original);
  }

  /** Stands in for `npm install`. It links only the declared packages, so an undeclared import fails. */
  function install(added: readonly string[]): void {
    const { dependencies, devDependencies } = JSON.parse(read('package.json'));
    for (const name of [...Object.keys({ ...dependencies, ...devDependencies }), ...added]) {
      const path = pathOf(`node_modules/${name}`);
      if (existsSync(path)) continue;
      mkdirSync(dirname(path), { recursive: true });
      symlinkSync(join(folder(), 'cache/node_modules', name), path);
      const { bin = {} } = JSON.parse(read(`node_modules/${name}/package.json`));
      mkdirSync(pathOf('node_modules/.bin'), { recursive: true });
      for (const [program, file] of Object.entries<string>(typeof bin === 'string' ? { [name]: bin } : bin))
        symlinkSync(join(path, file), pathOf(`node_modules/.bin/${program}`));
    }
  }

  /** Runs a command, and compares its output if the page shows any. A service keeps running. */
  async function run({ command, printed }: { command: string; printed: string }, status = 0): Promise<void> {
    if (command.startsWith('npm install')) return install(command.split(' ').slice(3));
    const job = new Job(localized(command), pathOf('.'), actual.get('3000')!);
    jobs.push(job);
    const shown = localized(printed);
    if (command.endsWith('npm start')) {
      // An overdue step can print before the server listens.
      for (const line of linesIn(shown)) await job.untilPrinted(line);
      expect(linesIn(job.printed)).to.have.members(linesIn(shown));
      actual.set(/process (\d+)/.exec(printed)![1]!, String(job.pid));
      return;
    }
    expect(await job.status, job.printed).to.equal(status);
    if (shown !== '') expect(linesIn(job.printed).join('\n'), job.printed).to.match(patternOf(shown));
  }

  /** Runs the next console block, and returns its last job. */
  async function runBlock(status = 0): Promise<Job> {
    for (const command of commandsIn(next('console').text)) await run(command, status);
    return jobs.at(-1)!;
  }

  async function pressCtrlC(service: Job): Promise<void> {
    const { printed } = service;
    await service.signal('SIGINT');
    expect(service.printed).to.equal(printed);
  }

  async function open(url: string): Promise<Page> {
    expect(textOf(PAGE)).to.include(`<${url}>`);
    const page = await browser.newPage();
    await page.goto(localized(url));
    return page;
  }

  async function untilShown(pages: readonly Page[], name: string): Promise<void> {
    for (const page of pages) await page.getByRole('heading', { name, exact: true }).waitFor();
  }

  async function pay(pages: readonly Page[]): Promise<void> {
    await untilShown(pages, 'lamp: open');
    await pages[0]!.getByRole('button', { name: 'Pay' }).click();
    await untilShown(pages, 'lamp: fulfilling');
  }

  it('has fewer than 3,000 words', () => {
    expect(textOf(PAGE).split(/\s+/).length).to.be.below(3000);
  });

  it('creates a project with the code that it shows', async () => {
    await runBlock();
    const { synod } = JSON.parse(read('package.json')).dependencies;
    expect(synod).to.equal(`file:${process.env.SYNOD_TARBALL ?? join(folder(), basename(synod))}`);
    while (blocks[0]!.language === 'ts') expectExcerpt();
  });

  it('resumes an order after SIGKILL without charging again, and exits on SIGTERM', async () => {
    const first = await runBlock();
    await runBlock();
    const [payment, ...rest] = commandsIn(next('console').text);
    await run(payment!);
    // The response to the cancellation then implies that the charge is stored.
    await first.untilPrinted(CHARGED);
    for (const command of rest) await run(command);
    expect(await first.status).not.to.equal(0);

    const second = await runBlock();
    // The step prints before its result is stored.
    const url = localized('http://127.0.0.1:3000/orders/o-1');
    await until(async () => (await (await fetch(url)).text()) !== 'fulfilling\n');
    await runBlock();
    process.kill(second.pid, 'SIGTERM');
    expect(await second.status).to.equal(0);
  });

  it('passes the generated tests', () => runBlock());

  for (const bug of ['a charge without its idempotency key', 'a cancellation that crosses the payment'])
    it(`reports ${bug}`, async () => {
      while (blocks[0]!.language === 'ts') expectExcerpt();
      const undo = edit();
      expect((await runBlock(1)).printed).to.include('fail 1');
      undo();
    });

  it('shows an order in two tabs, across a restart', async () => {
    saveFile();
    edit();
    edit();
    saveFile();
    saveFile();
    const first = await runBlock();
    const url = 'http://127.0.0.1:3000/?order=o-2';
    const tabs = [await open(url), await open(url)];
    await pay(tabs);
    await first.untilPrinted(CHARGED);
    await pressCtrlC(first);
    await untilShown(tabs, 'reconnecting');
    const second = await runBlock();
    await untilShown(tabs, 'lamp: shipped');
    await pressCtrlC(second);
  });

  it('finishes an order on PostgreSQL after its process is killed', async () => {
    const services = [await runBlock(), await runBlock()];
    const tabs = [
      await open('http://127.0.0.1:3000/?order=o-3'),
      await open('http://127.0.0.1:3001/?order=o-3'),
    ];
    await pay(tabs);
    const hasCharged = ({ printed }: Job) => printed.includes(CHARGED);
    await until(() => services.some(hasCharged));
    const owner = services.findIndex(hasCharged);
    process.kill(services[owner]!.pid, 'SIGKILL');
    await services[1 - owner]!.untilPrinted('shipped lamp');
    await untilShown([tabs[1 - owner]!], 'lamp: shipped');
  });

  it('has no other code blocks', () => {
    expect(blocks).to.deep.equal([]);
  });
});
