import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import type { Locator, Page } from '../fixtures/browser/index.ts';
import { textOf } from './doc-pages.ts';
import { ROOT } from './files.ts';
import { openPage, startBrowser } from './src/tools/inspector/browser.ts';
import { useFolderOnce, useTemporaryFolder } from './temporary-folder.ts';
import { until } from './until.ts';

const build = (folder: string) =>
  promisify(execFile)('npm', ['run', '--silent', 'docs', '--', folder], { cwd: ROOT });

/** Searches the site, and returns the first result that contains a text. */
async function search(page: Page, query: string, hasText = ''): Promise<Locator> {
  await page.waitForLoadState();
  await page.locator('#tsd-search-trigger').click();
  const result = page.locator('#tsd-search-results a', { hasText }).first();
  // The page ignores a query until it has unpacked its index.
  await until(async () => {
    await page.locator('#tsd-search-input').fill(query);
    return result.waitFor({ timeout: 2000 }).then(
      () => true,
      () => false,
    );
  });
  return result;
}

describe('npm run docs', () => {
  const site = useFolderOnce(async (folder) => void (await build(folder)));
  const other = useTemporaryFolder();
  const files = () => readdirSync(site(), { recursive: true, encoding: 'utf8' });

  it('writes a page for every entry point', () => {
    const entries = Object.keys(JSON.parse(textOf('package.json')).exports)
      .filter((path) => path !== './package.json')
      .map((path) => `modules/synod${path.slice(1).replace('/', '_')}.html`);
    expect(files()).to.include.members(entries);
  });

  it('shows the signature of every function of `synod`, also if it is loaded on demand', async () => {
    const pages = Object.entries(await import('synod'))
      .filter(([name, value]) => typeof value === 'function' && /^[a-z]/.test(name))
      .map(([name]) => `functions/synod.${name}.html`);
    expect(pages).to.include('functions/synod.connectActorSystem.html');
    expect(files()).to.include.members(pages);
  });

  it('renders every page that another links to, instead of copying its Markdown', () => {
    expect(files().filter((file) => file.endsWith('.md'))).to.deep.equal([]);
  });

  it('writes no link to a missing file or heading', () => {
    const targets = new Set(['./', ...files()]);
    const links = new Map<string, string>();
    for (const page of files().filter((file) => file.endsWith('.html'))) {
      const html = readFileSync(join(site(), page), 'utf8');
      for (const [, id] of html.matchAll(/ id="([^"]+)"/g)) targets.add(`${page}#${id}`);
      for (const [, path, anchor] of html.matchAll(
        /<(?:a|img|source) [^>]*?(?:href|src|srcset)="(?!\w+:)([^"#]*)(#[^"]+)?/g,
      )) {
        const file = path ? posix.join(page, '..', path.replace(/\/$/, '/index.html')) : page;
        links.set(file + (anchor ?? ''), page);
      }
    }
    expect(links.size).to.be.above(1000);
    expect([...links].filter(([link]) => !targets.has(link))).to.deep.equal([]);
  });

  it('finds a guide by its text and a function by its name, without a server', async function () {
    await using browser = await startBrowser(this);
    const root = pathToFileURL(site()).href;
    const { page, faults } = await openPage(browser, `${root}/documents/Actors.html`);
    for (const [query, title] of [
      ['terminationGracePeriodSeconds', 'Long steps and shutdown'],
      ['createConsoleHandler', 'createConsoleHandler'],
    ] as const) {
      await (await search(page, query, title)).click();
      await page.locator('h1', { hasText: title }).waitFor();
    }
    // Chromium refuses to load the icons from a file, and TypeDoc's script then inlines them.
    expect(faults.filter((fault) => !fault.startsWith(root) && !fault.includes('icons.svg'))).to.deep.equal(
      [],
    );
  });

  it('lists a guide first for an everyday task, and a function for its name', async function () {
    await using browser = await startBrowser(this);
    const { page } = await openPage(browser, `${pathToFileURL(site()).href}/index.html`);
    const first: string[] = [];
    for (const query of ['progress', 'enqueue', 'retention', 'createActorSystem']) {
      await page.reload();
      first.push(await (await search(page, query)).innerText());
    }
    expect(first).to.deep.equal([
      'Actors.Event streams',
      'Actors.Jobs and queues',
      'Actors.Operating actors',
      'synod.createActorSystem',
    ]);
  });

  it('fits every code block and table of the manual at 1280 pixels, and shows file names and groups', async function () {
    await using browser = await startBrowser(this);
    const root = pathToFileURL(site()).href;
    const { page } = await openPage(browser, `${root}/documents/Actors.A_web_process_with_workers.html`);
    await page.setViewportSize({ width: 1280, height: 800 });
    expect(await page.locator('figcaption').allInnerTexts()).to.include.members([
      'tsconfig.json',
      'report-web.ts',
    ]);
    await page.locator('.site-menu details:has(> summary:has-text("Deploy")) a.current').waitFor();

    // All pages have the same layout, so one page can measure the blocks of all.
    const blocks = files()
      .filter((file) => /^(index|documents\/.*)\.html$/.test(file))
      .flatMap((file) => readFileSync(join(site(), file), 'utf8').match(/<(pre|table)>.*?<\/\1>/gs) ?? []);
    expect(blocks.filter((block) => block.startsWith('<pre>')).length).to.be.above(200);
    expect(blocks.filter((block) => block.startsWith('<table>')).length).to.be.above(50);
    const tooWide = await page.locator('.col-content .tsd-typography').evaluate((content, html) => {
      content.innerHTML = html;
      return [...content.children]
        .filter((block) => block.scrollWidth > block.clientWidth)
        .map((block) => `${block.scrollWidth} pixels: ${block.textContent?.slice(0, 200)}`);
    }, blocks.join(''));
    expect(tooWide).to.deep.equal([]);
  });

  it('does not empty a folder that has other files', async () => {
    writeFileSync(join(other(), 'notes.txt'), '');
    expect(await build(other()).catch((error) => error.stderr)).to.include('Name a new or empty folder');
    expect(readdirSync(other())).to.deep.equal(['notes.txt']);
  });
});
