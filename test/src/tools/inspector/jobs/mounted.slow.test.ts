import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { ActorSystem } from 'synod';
import { createConsoleHandler } from 'synod/inspector';
import type { Browser, Locator, Page } from '../../../../../fixtures/browser/index.ts';
import { versionOfPackage } from '../../../../../src/support/version.ts';
import { moduleBeside, ROOT } from '../../../../files.ts';
import { installFixture } from '../../../../fixture-packages.ts';
import { isLong } from '../../../../long.ts';
import { usePostgres } from '../../../../postgres-server.ts';
import { PATIENT } from '../../../../timeouts.ts';
import { until } from '../../../../until.ts';
import { runActors } from '../../../cli/actors/shop.ts';
import { temporaryPaths } from '../../../durable/harness.ts';
import { Deployment, idsByShard, type Replica } from '../../../durable/postgres/deployment.ts';
import { button, FLAWS, openPage, region, shows, startBrowser, VIEWPORTS } from '../browser.ts';
import { MARKUP } from '../console-machines.ts';

installFixture('servers');
const { express, getRequestListener } = await import('../../../../../fixtures/servers/index.ts');

const JOBS = isLong ? 10_000 : 1000;
const REFUSED = 'the mail server has refused the login';
const INTERNAL = /(?<![/\w-])(?:synod|xstate)\.[a-z]/;
const machines = moduleBeside('./machines', import.meta.url);

describe('the console in an Express application, with two workers on PostgreSQL', () => {
  let browser: Browser | undefined;
  let deployment: Deployment | undefined;
  let server: Server | undefined;
  let workers: Replica[];
  let web: ActorSystem;
  let url: string;
  let page: Page;
  let faults: readonly string[];
  let isSignedIn = true;
  after(async () => {
    await browser?.close();
    server?.close();
    await deployment?.[Symbol.asyncDispose]();
  });
  const postgres = usePostgres();
  const newPath = temporaryPaths();

  before(async function () {
    browser = await startBrowser(this);
    deployment = new Deployment(postgres());
    workers = await Promise.all([0, 1].map(() => deployment!.spawn({ machines, drainMs: 600_000 })));
    web = (await deployment.connect({ machines })) as unknown as ActorSystem;
    const login = new Response(null, { status: 302, headers: { location: '/login' } });
    const handler = createConsoleHandler(web, {
      basePath: '/admin/jobs',
      authorize: () => isSignedIn || login,
    });
    server = express()
      .use(express.json())
      .all('/admin/jobs{/*path}', getRequestListener(handler, { overrideGlobalObjects: false }))
      .listen(0, '127.0.0.1');
    await once(server!, 'listening');
    url = `http://127.0.0.1:${(server!.address() as AddressInfo).port}/admin/jobs`;
    ({ page, faults } = await openPage(browser, url));
  });
  afterEach(() => expect(faults.filter((fault) => !fault.endsWith('/login'))).to.deep.equal([]));

  const go = (route: Record<string, string>) => page.goto(`${url}#${new URLSearchParams(route)}`);
  const press = (target: Locator) => target.press('Enter');
  const link = (name: string | RegExp) => page.getByRole('link', { name, exact: true }).first();
  const queueRow = (name: string) => region(page, 'Queues').getByRole('row', { name });
  const untilCount = (filter: object, total: number) =>
    until(async () => (await web.count(filter, PATIENT)).total === total);

  async function confirm(
    action: string,
    question: string,
    result: string,
    meanwhile?: () => Promise<unknown>,
  ): Promise<void> {
    await press(button(page, action));
    const dialog = page.getByRole('dialog', { name: question });
    await dialog.waitFor().then(meanwhile);
    await press(button(dialog, action));
    await shows(dialog, result);
    await expectLegible(action);
    await page.keyboard.press('Enter');
    await dialog.waitFor({ state: 'detached' });
  }

  /** Saves screenshots in the folder `SYNOD_SCREENSHOTS` if that is set. */
  async function expectLegible(name: string): Promise<void> {
    const folder = process.env.SYNOD_SCREENSHOTS;
    for (const viewport of VIEWPORTS.toReversed()) {
      await page.setViewportSize(viewport);
      for (const colorScheme of folder ? (['dark', 'light'] as const) : []) {
        await page.evaluate(`document.documentElement.style.colorScheme = '${colorScheme}'`);
        await page.screenshot({ path: join(folder!, `${name}-${viewport.width}-${colorScheme}.png`) });
      }
      expect(await page.evaluate(FLAWS), name).to.deep.equal([]);
    }
    expect(await page.locator('img').count()).to.equal(0);
  }

  it('explains empty pages, and has no tab that could crash a node', async () => {
    await go({ machine: 'mail' });
    await shows(page, 'No run matches.');
    await expectLegible('runs-empty');
    await press(link('Queues'));
    await shows(page, 'No job is waiting.');
    await expectLegible('queues-empty');
    await press(link('Processes'));
    await page
      .getByRole('row', { name: `running ${versionOfPackage()}` })
      .filter({ hasText: '3 of 6' })
      .nth(1)
      .waitFor();
    await page.getByRole('row', { name: `pid ${process.pid} serves this page client` }).waitFor();
    await expectLegible('processes');
    expect(await link('Timeline').count()).to.equal(0);
  });

  it(`finds why 200 of ${JOBS} jobs have failed, and retries them while their queue is paused`, async () => {
    const repair = newPath();
    const errorOf = (index: number) => (index < 190 ? REFUSED : index < 200 ? MARKUP : undefined);
    const jobs = Array.from({ length: JOBS }, (_, index) => ({
      ...(index === 199 && { id: MARKUP }),
      input: { error: errorOf(index), repair },
    }));
    await web.enqueue('mail', jobs, PATIENT);
    for (let done = 800; done <= JOBS; done += 1000)
      await until(async () => (await web.count({ status: 'done' }, PATIENT)).total >= done);
    await go({ machine: 'mail' });
    await press(button(page, 'smtp.send 200 200 in error'));
    const ids = new Set<string>();
    for (let number = 1; number <= 4; number++) {
      await shows(page, `Page ${number}`);
      await until(async () => (await page.locator('.runs .status-error').count()) === 50);
      for (const id of await page.locator('.runs a').allTextContents()) ids.add(id);
      await button(page, `${MARKUP} 10`).waitFor();
      if (number === 1) await expectLegible('runs');
      if (number < 4) await press(button(page, 'Older'));
    }
    expect([...ids])
      .to.have.length(200)
      .and.include(MARKUP);

    await press(link('Queues'));
    await press(button(queueRow('mail'), 'Pause'));
    await shows(queueRow('mail'), 'paused');
    writeFileSync(repair, '');
    await press(link('Machines'));
    await press(button(page, `${REFUSED} 190`));
    await confirm('Retry all', 'Retry 190 failed runs of mail?', 'Done. 190 of 190 retried.');
    await press(button(page, 'error 10'));
    await confirm('Retry all', 'Retry 10 failed runs of mail?', 'Done. 10 of 10 retried.');
    await press(link('Queues'));
    await queueRow('mail paused 200 0').waitFor();
    await shows(region(page, 'Waiting jobs'), 'smtp.send');
    await press(button(queueRow('mail'), 'Change limits'));
    await page.getByLabel('Concurrency in total').fill('40');
    await expectLegible('limits');
    await page.keyboard.press('Enter');
    await queueRow('40 in total code: 100').waitFor();
    expect((await web.queue('mail').describe(PATIENT)).overrides).to.deep.equal({
      total: { concurrencyMax: 40 },
    });
    await expectLegible('queues');
    await press(button(queueRow('mail'), 'Reset limits'));
    await queueRow('100 in total').waitFor();
    await press(button(queueRow('mail'), 'Resume'));
    await untilCount({ status: 'done' }, JOBS);
  });

  it('says when the numbers of the queues are incomplete', async () => {
    const flag = newPath();
    await web.enqueue('blocking', [{ id: 'b', input: flag }], PATIENT);
    await press(link('Queues'));
    await shows(page, 'This is incomplete');
    writeFileSync(flag, '');
    await page.getByText('This is incomplete').waitFor({ state: 'detached' });
    await web.get('blocking', 'b').delete(PATIENT);
  });

  it('follows a cancelled caller to its callees, and back', async () => {
    await web.start('publish', { id: 'v-7', ...PATIENT });
    await untilCount({ machine: 'encode', matches: 'encode' }, 2);
    await go({ machine: 'publish' });
    await confirm('Cancel all', 'Cancel 1 active run of publish?', 'Done. 1 of 1 cancelled.');
    await press(link('v-7'));
    await button(page, /^call size:v-7-720p .*cancelled/).press('ArrowDown');
    await page.keyboard.press('Enter');
    await page.locator('.step-details').waitFor();
    await expectLegible('cancelled');
    expect(await page.locator('body').innerHTML()).not.to.match(INTERNAL);
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'v-7-1080p' }).waitFor();
    await button(page, /^step encode .*cancelled/).waitFor();
    await press(link('publish v-7'));
    await shows(region(page, 'Callees'), 'v-7-720p');
  });

  it("tells the phases of steps apart beside a month's sleep, without an internal name", async () => {
    await web.enqueue('encode', Array(3).fill({ input: 'busy' }), PATIENT);
    await until(async () => (await web.queue('video').describe(PATIENT)).running === 3);
    await web.enqueue(
      'order',
      [
        { id: 'o-17', input: { item: 'book' } },
        { id: MARKUP, input: { item: MARKUP } },
      ],
      PATIENT,
    );
    await go({ machine: 'order', id: 'o-17' });
    for (const name of [
      /^step preview .*waiting for a permit/,
      /^step notify .*backing off, attempt 2/,
      /^sleep returns .*sleeping/,
    ])
      await button(page, name).waitFor();
    const charge = button(page, /^step charge .*done, 3 attempts/);
    await charge.locator('.period-backingOff').nth(1).waitFor();
    await shows(page.locator('.shortened'), /^2[89] d/);
    await charge.click();
    await shows(page.locator('.step-details'), 'r-2041');
    await shows(page.locator('.step-details'), 'the payment provider is busy');
    await expectLegible('timeline');
    if (process.env.SYNOD_PICTURES === '1')
      await page.screenshot({ path: fileURLToPath(new URL('docs/pictures/run-timeline.png', ROOT)) });
    expect(await page.locator('body').innerHTML()).not.to.match(INTERNAL);
    const { stdout } = await runActors(['show', 'order', 'o-17', '--url', url]);
    expect(stdout)
      .to.match(/step notify +backing off, attempt 2 +due /)
      .and.not.match(INTERNAL);
    await go({ machine: 'order', id: MARKUP });
    await page.getByRole('heading', { name: MARKUP }).waitFor();
    await press(button(page, /^step reserve .*done/));
    await shows(page.locator('.step-details'), MARKUP);
  });

  it('opens a run of 5,000 steps at its failure', async () => {
    await web.start('batch', { id: 'b', input: 4999, ...PATIENT });
    await untilCount({ machine: 'batch', status: 'error' }, 1);
    await go({ machine: 'batch', id: 'b' });
    expect((await button(page, /^step report .*error/).boundingBox())!.y).to.be.below(720);
    await shows(region(page, 'History'), 'failure');
    await expectLegible('long-run');
    await page.getByLabel('Search the steps').fill('row:1234');
    await press(button(page, /^step row:1234 /));
    await shows(page.locator('.step-details'), '1234');
    await page.getByLabel('Search the steps').fill('nothing');
    await shows(page, 'No step matches.');
    await expectLegible('timeline-empty');
  });

  it('cancels only the confirmed actors of a statechart, and counts those that do not handle it', async () => {
    const [busy] = await web.enqueue('ticket', [{}, {}, {}], PATIENT);
    await untilCount({ machine: 'ticket' }, 3);
    await go({ machine: 'ticket' });
    await confirm(
      'Cancel all',
      'Cancel 3 active actors of ticket?',
      'Done. 2 of 3 cancelled, 1 stranded or without a handler.',
      async () => {
        await (await web.start('ticket', { id: 'late', ...PATIENT })).getSnapshot(PATIENT);
        await busy!.ask({ type: 'order' }, PATIENT);
      },
    );
    expect((await web.get('ticket', 'late').describe(PATIENT)).status).to.equal('active');
    await go({ machine: 'ticket', id: busy!.id });
    await button(region(page, 'Child machines'), /^sleep returns/).waitFor();
    await expectLegible('child');
  });

  it('lists the attempts of closing workers, with and without a successor', async () => {
    await web.cancel({ machine: 'encode' }, PATIENT);
    await untilCount({ machine: 'encode', status: 'active' }, 0);
    await untilCount({ machine: 'order', matches: 'notify' }, 2);
    await web.enqueue(
      'encode',
      idsByShard('encode').map((id) => ({ id, input: id })),
      PATIENT,
    );
    await until(async () => (await web.queue('video').describe(PATIENT)).running === 6);
    await go({ view: 'processes' });
    for (const [index, worker] of workers.entries()) {
      void worker.close();
      await page.getByRole('row', { name: /closing.* 0 of 6/ }).waitFor();
      await page.getByRole('row', { name: /6 of 6/ }).waitFor();
      await page.getByRole('heading', { name: 'still runs 3 attempts' }).nth(index).waitFor();
    }
    expect(await page.locator('.attempts a b').allTextContents()).to.have.members(idsByShard('encode'));
    await expectLegible('processes-closing');
  });

  it('opens from a link on another site, which can neither frame it nor call it', async () => {
    const html = `<a href="${url}">Jobs</a><iframe src="${url}"></iframe>`;
    const site = express()
      .get('/', (_, response) => response.send(html))
      .listen(0, '127.0.0.1');
    await once(site, 'listening');
    const other = await browser!.newPage();
    await other.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}/`).finally(() => site.close());
    expect(other.frames()[1]!.url()).to.match(/^chrome-error:/);
    await other.evaluate(
      `fetch('${url}/api/pause-queue', { method: 'POST', mode: 'no-cors', body: '{"queue":"mail"}' }).catch(() => {})`,
    );
    expect((await web.queue('mail').describe(PATIENT)).isPaused).to.equal(false);
    await other.getByRole('link').click();
    await other.getByRole('link', { name: /^mail [\d,]+$/ }).waitFor();
  });

  it('says when the login has expired', async () => {
    isSignedIn = false;
    await shows(page, 'Reload the page to sign in again.');
  });
});
