import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { createActorSystem } from '../../../../src/durable/create-actor-system.ts';
import type { ActorSystem } from '../../../../src/durable/system/actor-system.ts';
import { type TemporaryFolder, temporaryFolder } from '../../../../src/support/temporary-folder.ts';
import { type InspectorServer, openInspector } from '../../../../src/tools/inspector/index.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { all } from '../../durable/operating/systems.ts';
import { button, openPage, region, shows, startBrowser } from './browser.ts';
import { MARKUP } from './console-machines.ts';

/** The events that each group of subscriptions has processed, and the size of the group. */
const GROUPS: Readonly<Record<string, readonly [events: readonly string[], count: number]>> = {
  trial: [[], 60],
  paid: [['subscribe'], 20],
  late: [['subscribe', 'decline'], 3],
  broken: [['subscribe', 'decline', 'pay', 'refund'], 2],
  gone: [['subscribe', 'cancel'], 4],
};

function openSystem(module: string, dataDir: string): Promise<ActorSystem> {
  return createActorSystem({
    machines: moduleBeside(`./${module}`, import.meta.url),
    dataDir,
    threads: 1,
    onActorFailed() {},
    onWarning() {},
  });
}

async function fill(dataDir: string): Promise<void> {
  {
    await using before = await openSystem('console-machines-before', dataDir);
    await (await before.start('subscription', { id: 'old-0' })).getSnapshot();
  }
  await using system = await openSystem('console-machines', dataDir);
  const create = async (machine: string, id: string, events: readonly string[], input?: object) => {
    const actor = await system.start(machine, { id, input });
    await actor.getSnapshot();
    // The last event of some actors makes them fail.
    for (const type of events) await actor.ask({ type }).catch(() => {});
  };
  const loop: Record<string, unknown> = {};
  loop.self = loop;
  const rows = Array.from({ length: 10_000 }, (_, index) => `row ${index} `.padEnd(100, 'x'));
  await Promise.all([
    ...Object.entries(GROUPS).flatMap(([name, [events, length]]) =>
      Array.from({ length }, (_, index) => create('subscription', `${name}-${index}`, events)),
    ),
    create('note', `${MARKUP}/#&é`, [MARKUP], { [MARKUP]: MARKUP }),
    create('note', 'large', [], { loop, rows, last: 'the end' }),
  ]);
}

/** Waits until the list has this many actors, and returns their ids. */
async function listed(page: Page, count: number): Promise<string[]> {
  await page.locator(`a.row:nth-of-type(${count}):last-of-type`).waitFor();
  return (await page.locator('a.row > b').allTextContents()).sort();
}

/** Clicks the title of a state, which its child states do not cover. */
function clickState(page: Page, id: string): Promise<void> {
  return page.locator(`[data-select="${id}"]`).click({ position: { x: 12, y: 10 } });
}

function isActive(page: Page, id: string): Promise<void> {
  return page.locator(`[data-state="${id}"].active`).waitFor();
}

async function confirm(page: Page, name: string): Promise<void> {
  await button(page, name).click();
  await button(page.getByRole('dialog'), name).click();
}

describe('the actor console, on a restarted system', () => {
  let browser: Browser | undefined;
  let folder: TemporaryFolder | undefined;
  let system: ActorSystem;
  let inspector: InspectorServer;
  let page: Page;
  let faults: readonly string[];
  const go = (route: Record<string, string>) => page.goto(`${inspector.url}#${new URLSearchParams(route)}`);

  before(async function () {
    browser = await startBrowser(this);
    folder = await temporaryFolder();
    await fill(folder.path);
    system = await openSystem('console-machines', folder.path);
    inspector = await openInspector(system);
    ({ page, faults } = await openPage(browser, inspector.url));
  });
  afterEach(() => {
    // The browser logs each request that the API rejects.
    expect(faults.filter((fault) => !/status of 40[49]/.test(fault))).to.deep.equal([]);
  });
  after(async () => {
    await browser?.close();
    await inspector?.[Symbol.asyncDispose]();
    await system?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  it('counts the evicted and failed actors of each state, including parent states', async () => {
    await go({ machine: 'subscription' });
    for (const name of [
      'trial: 60',
      'paying: 25, 2 in error',
      'current: 22, 2 in error',
      'overdue: 3',
      'cancelled: 4',
    ])
      await button(page, name).waitFor();
    expect((await system.status()).threads[0]!.inMemory).to.be.below(10);
    if (process.env.SYNOD_PICTURES !== '1') return;
    await listed(page, 50);
    await page.screenshot({ path: fileURLToPath(new URL('docs/pictures/actor-console.png', ROOT)) });
  });

  it('lists actors by state, status and id, a page at a time', async () => {
    await go({ machine: 'subscription' });
    await clickState(page, 'subscription.trial');
    await shows(page, 'In trial');
    await listed(page, 50);
    await button(page, 'Show more').click();
    await listed(page, 60);
    await clickState(page, 'subscription.paying');
    await listed(page, 25);
    await button(page, 'error 2').click();
    expect(await listed(page, 2)).to.deep.equal(['broken-0', 'broken-1']);
    await button(page, 'all 25').click();
    await page.getByLabel('Search by id').fill('late');
    expect(await listed(page, 3)).to.deep.equal(['late-0', 'late-1', 'late-2']);
  });

  it('lists stranded actors', async () => {
    await go({ machine: 'subscription' });
    await button(page, 'Only stranded').click();
    expect(await listed(page, 1)).to.deep.equal(['old-0']);
  });

  it('lists the actors in a state that the machine no longer has', async () => {
    await go({ machine: 'subscription' });
    await button(region(page, 'States that only stored actors have'), /^paused 1/).click();
    expect(await listed(page, 1)).to.deep.equal(['old-0']);
  });

  it('searches by attribute once no actor is unindexed', async () => {
    await go({ machine: 'subscription' });
    const search = page.getByLabel('Search by attribute');
    await search.fill('plan');
    await shows(page, 'Write name=value');
    await search.fill('label="late payer" isLate=true');
    await shows(page, "such as 'old-0'");
    await system.get('subscription', 'old-0').delete();
    expect(await listed(page, 3)).to.deep.equal(['late-0', 'late-1', 'late-2']);
    await search.fill('label=7');
    await shows(page, 'For a string, write label="7"');
    faults = faults.filter((fault) => !fault.includes('status of 503'));
  });

  it('shows the context, children, timers and attempts of an actor, and sends it an event', async () => {
    await go({ machine: 'subscription', id: 'late-0' });
    await isActive(page, 'subscription.paying.overdue');
    await isActive(page, 'dunning.reminded');
    await shows(region(page, 'Context'), '4900n');
    await button(page, 'seats Map(1)').click();
    await shows(region(page, 'Context'), '"owner"');
    expect(await region(page, 'Timers').locator('b').allTextContents()).to.have.members([
      'after the back-off',
      'after 1 d in reminded',
      'after 7 d in paying.overdue',
    ]);
    await shows(region(page, 'Invocations'), 'waiting for attempt 2');
    await shows(region(page, 'Invocations'), 'the mail server is down');
    await button(page, 'pay').click();
    await page.getByLabel('Payload').fill('{oops');
    await button(page, 'Send').click();
    await shows(page, 'The payload must be a JSON object');
    for (const [payload, message] of [
      ['{"cents": 12345678901234567890}', 'would be rounded'],
      ['{"type": "cancel"}', 'must not contain "type"'],
    ] as const) {
      await page.getByLabel('Payload').fill(payload);
      await button(page, 'Send').click();
      await shows(page, message);
    }
    await page.getByLabel('Payload').fill('{"cents": 12.50, "max": 1e21, "id": "12345678901234567890"}');
    await page.keyboard.press('Enter');
    await isActive(page, 'subscription.paying.current');
  });

  it('steps through the history of a failed actor on its chart', async () => {
    const startedAt = (await system.get('subscription', 'broken-0').history().next()).value.at;
    await go({ machine: 'subscription', id: 'broken-0' });
    await shows(region(page, 'Error'), /at book .*console-machines/);
    const library = region(page, 'Error').locator('details').first();
    expect(await library.innerText()).to.match(/^\d+ library frames?$/);
    await library.click();
    await shows(library, /node_modules.xstate/);
    const history = region(page, 'History');
    await history
      .locator(`time[datetime="${new Date(startedAt).toJSON()}"]`)
      .first()
      .waitFor();
    await button(history, /decline/).click();
    await isActive(page, 'subscription.paying.overdue');
    await page.locator('.lit .wire').first().waitFor({ state: 'attached' });
    await page.keyboard.press('ArrowDown');
    await isActive(page, 'subscription.paying.current');
    await page.keyboard.press('ArrowDown');
    await isActive(page, 'subscription.trial');
    await page.keyboard.press('Escape');
    await isActive(page, 'subscription.paying.current');
  });

  it('folds repeated history rows, and steps over or through them', async () => {
    const actor = system.get('subscription', 'paid-1');
    for (const seats of [1, 2, 3]) await actor.ask({ type: 'changePlan', seats });
    await go({ machine: 'subscription', id: 'paid-1' });
    const history = region(page, 'History');
    await button(history, '3 times').waitFor();
    await button(history, /changePlan/).click();
    await page.keyboard.press('ArrowDown');
    await shows(history.locator('[aria-current="true"]'), 'subscribe');
    await button(history, '3 times').click();
    await button(history, /changePlan/)
      .nth(2)
      .waitFor();
    await page.keyboard.press('ArrowDown');
    await history.locator('li:nth-child(2) > [aria-current="true"]').waitFor();
    await button(history, '3 times').click();
    await button(history, /changePlan/)
      .nth(1)
      .waitFor({ state: 'detached' });
  });

  it('puts a timer that has fired in words', async () => {
    await (await system.start('note', { id: 'timed' })).getSnapshot();
    await go({ machine: 'note', id: 'timed' });
    await shows(region(page, 'History'), 'after 1 ms in right.new');
    await system.get('note', 'timed').delete();
  });

  it('draws the handlers of the root, under the name of a machine that has no id', async () => {
    await go({ machine: 'note' });
    const labels = page.locator('[data-state="(machine)"] text');
    await labels.first().waitFor();
    expect(await labels.allTextContents()).to.deep.equal(['note', `on ${MARKUP}`]);
  });

  it('draws a machine in one direction in a tall and in a flat window', async () => {
    const viewport = page.viewportSize()!;
    const boxOf = async (key: string) =>
      (await page.locator(`[data-state="subscription.${key}"]`).boundingBox())!;
    for (const [height, route] of [
      [1200, { machine: 'subscription' }],
      [400, { machine: 'subscription', id: 'paid-0' }],
    ] as const) {
      await page.setViewportSize({ ...viewport, height });
      await go(route);
      await region(page, 'id' in route ? 'History' : 'Actors').waitFor();
      const [trial, paying] = [await boxOf('trial'), await boxOf('paying')];
      expect(paying.y).to.be.above(trial.y + trial.height);
    }
    await page.setViewportSize(viewport);
  });

  it('refuses to skip another event than the one that it has shown', async () => {
    const actor = system.get('subscription', 'broken-1');
    await go({ machine: 'subscription', id: 'broken-1' });
    await button(page, 'Skip').click();
    const dialog = page.getByRole('dialog');
    await shows(dialog, 'Skip the failed event refund');
    const body = JSON.stringify({ machine: 'subscription', id: 'broken-1', skip: true });
    await fetch(`${inspector.url}api/retry`, { method: 'POST', body });
    await actor.ask({ type: 'refund', cents: 1 }).catch(() => {});
    await button(dialog, 'Skip').click();
    await shows(dialog, 'The failure has changed');
    expect((await actor.describe()).failedEvent).to.include({ cents: 1 });
    await button(dialog, 'Cancel').click();
    await shows(region(page, 'Failed event'), 'cents');
  });

  it('removes its controls when the inspector becomes read-only', async () => {
    await go({ machine: 'subscription', id: 'broken-1' });
    await button(page, 'Delete').waitFor();
    await page.route('**/features', (route) =>
      route.fulfill({ json: { hasConsole: true, isReadOnly: true } }),
    );
    await button(page, 'Delete').waitFor({ state: 'detached' });
    expect(await button(page, 'Erase').count()).to.equal(0);
    await page.unroute('**/features');
  });

  it('retries, skips and deletes only after a confirmation', async () => {
    const actor = system.get('subscription', 'broken-1');
    await go({ machine: 'subscription', id: 'broken-1' });
    const leftOf = async (name: string) => (await button(page, name).boundingBox())!.x;
    expect((await leftOf('Delete')) - (await leftOf('Skip'))).to.be.above(300);
    await confirm(page, 'Retry');
    await shows(page.getByRole('dialog'), 'the ledger rejected the refund');
    await page.keyboard.press('Escape');
    await confirm(page, 'Skip');
    await page.locator('.actor-bar .status-active').waitFor();
    await button(page, 'Delete').click();
    await button(page, 'Cancel').click();
    expect((await actor.describe()).status).to.equal('active');
    await confirm(page, 'Delete');
    await button(page, 'error 1').waitFor();
    expect((await system.count({ idPrefix: 'broken-1' })).total).to.equal(0);
  });

  it('erases an actor, and one that has only dead letters, after a confirmation', async () => {
    const name = { machine: 'subscription', id: 'broken-1' } as const;
    const deadLetters = async () => (await all(system.deadLetters(name))).length;
    await go(name);
    await shows(page, 'does not exist');
    await button(page, 'Erase').click();
    await button(page, 'Cancel').click();
    expect([await button(page, 'Delete').count(), (await deadLetters()) > 0]).to.deep.equal([0, true]);
    await confirm(page, 'Erase');
    await page.locator('.actor-bar').waitFor({ state: 'detached' });
    expect(await deadLetters()).to.equal(0);

    await system.start(name.machine, { id: name.id } as never);
    await go(name);
    await button(page, 'Delete').waitFor();
    await confirm(page, 'Erase');
    await page.locator('.actor-bar').waitFor({ state: 'detached' });
    expect((await system.count({ idPrefix: name.id })).total).to.equal(0);
  });

  it('pauses an actor, marks and lists it, stores an event for it, and resumes it', async () => {
    await go({ machine: 'subscription', id: 'late-1' });
    await confirm(page, 'Pause');
    await page.locator('.actor-bar .status-paused').waitFor();
    await shows(region(page, 'Timers'), 'Suspended until the actor is resumed.');
    await button(page, 'pay').click();
    await button(page, 'Send').click();
    await shows(page, 'Stored pay. It waits until the actor is resumed.');
    await go({ machine: 'subscription' });
    await shows(page.getByRole('navigation', { name: 'Machine' }), '1 paused');
    await button(page, 'Only paused').click();
    await button(page, 'all 1').waitFor();
    expect(await listed(page, 1)).to.deep.equal(['late-1']);
    await page.locator('a.row .status-paused').click();
    await confirm(page, 'Resume');
    await isActive(page, 'subscription.paying.current');
    await button(page, 'Pause').waitFor();
  });

  it('cancels an actor', async () => {
    await system.start('subscription', { id: 'unwanted' });
    await go({ machine: 'subscription', id: 'unwanted' });
    await confirm(page, 'Cancel actor');
    await isActive(page, 'subscription.cancelled');
    await system.get('subscription', 'unwanted').delete();
  });

  it('shows markup in ids, states, events, errors and contexts as text', async () => {
    await system
      .get('note', `${MARKUP}/#&é`)
      .send({ type: MARKUP })
      .catch(() => {});
    await go({ machine: 'note', view: 'dead-letters' });
    await shows(region(page, 'Dead letters'), MARKUP);
    expect(await page.locator('img').count()).to.equal(0);
    await page.getByRole('link', { name: 'Actors' }).click();
    // An actor counts once in each of its parallel regions.
    for (const name of ['left', 'right', MARKUP]) await button(page, `${name}: 2, 1 in error`).waitFor();
    await page.locator('a.row-error').click();
    await page.getByRole('heading', { name: `${MARKUP}/#&é` }).waitFor();
    for (const name of ['Error', 'Failed event', 'Context', 'History', 'Invocations'])
      await shows(region(page, name), MARKUP);
    await isActive(page, 'inline.waiting');
    expect(await page.locator('img').count()).to.equal(0);
  });

  it('loads and renders a context of 1 MB only as far as it is requested', async () => {
    const response = page.waitForResponse(/api\/show.*id=large/);
    await go({ machine: 'note', id: 'large' });
    expect((await (await response).body()).byteLength).to.be.below(50_000);
    await button(page, /^loop/).click();
    await shows(page, '[Circular, 1 up]');
    await shows(page, '"the end"');
    await button(page, /^rows Array/).click();
    await shows(page, 'row 49 ');
    await button(page, /^Load more/).click();
    await button(page, 'Show more (9,950 left)').waitFor();
    expect(await page.locator('*').count()).to.be.below(1000);
  });

  it('describes evicted and failed actors to the timeline', async () => {
    const body = JSON.stringify({ address: '0/subscription/broken-0' });
    const answer = await (await fetch(`${inspector.url}look`, { method: 'POST', body })).json();
    expect(answer).to.nested.include({
      '0[0].context.cents': '4900n',
      '0[0].error': 'Error: the ledger rejected the refund',
    });
  });

  it('subscribes to the trace only while the timeline is open', async () => {
    const events = page.waitForRequest(/events$/);
    await page.getByRole('link', { name: 'Timeline' }).click();
    await page.getByLabel('Command').waitFor();
    await page.locator('.node span').waitFor();
    expect(await page.locator('.node span').allTextContents()).to.deep.equal(['up']);
    const closed = page.waitForEvent('requestfailed', async (request) => request === (await events));
    await page.getByRole('link', { name: 'Machines' }).click();
    await closed;
  });

  it('sends no request while another is pending or the page is hidden', async () => {
    const other = await browser!.newPage({ bypassCSP: true });
    await other.clock.install();
    // The script counts the requests, and holds back their responses until `release` is called.
    await other.addInitScript(`{
      const { fetch } = window;
      Object.assign(window, { counts: 0, isHidden: false });
      Object.defineProperty(document, 'hidden', { get: () => isHidden });
      window.fetch = (url, init) => {
        if (!url.pathname.endsWith('api/count') || url.searchParams.has('isStranded')) return fetch(url, init);
        counts += 1;
        return new Promise((resolve) => { window.release = () => resolve(fetch(url, init)); });
      };
    }`);
    await other.goto(inspector.url);
    await other.waitForFunction('counts === 1');
    await other.clock.fastForward(5000);
    expect(await other.evaluate('counts')).to.equal(1);
    await shows(other.locator('h1'), 'stale');
    await other.evaluate('isHidden = true; release()');
    await shows(other, '1 in error');
    await other.clock.fastForward(60_000);
    expect(await other.evaluate('counts')).to.equal(1);
    await other.evaluate(`isHidden = false; document.dispatchEvent(new Event('visibilitychange'))`);
    await other.waitForFunction('counts === 2');
    await other.close();
  });

  it('pauses between its requests while some fail and others succeed', async () => {
    const other = await browser!.newPage({ bypassCSP: true });
    await other.addInitScript(`{
      const { fetch } = window;
      window.failedAt = [];
      window.fetch = (url, init) => {
        if (!url.pathname.endsWith('api/machines')) return fetch(url, init);
        failedAt.push(performance.now());
        return Promise.reject(new TypeError('Failed to fetch'));
      };
    }`);
    await other.goto(inspector.url);
    await other.waitForFunction('failedAt.length >= 6');
    // A slow machine only lengthens this time.
    expect(await other.evaluate('failedAt[5] - failedAt[1]')).to.be.above(1000);
    await other.close();
  });

  it('has no controls in either tab if it is read-only, and reports a lost connection', async () => {
    let other: Page;
    {
      await using readOnly = await openInspector(system, { readOnly: true });
      ({ page: other } = await openPage(browser!, readOnly.url, 'dark'));
      await other.getByRole('link', { name: 'Timeline' }).click();
      await other.locator('.node').waitFor();
      expect(await other.locator('.power, .prompt').count()).to.equal(0);
      for (const id of ['broken-0', 'paid-0']) {
        await other.goto(`${readOnly.url}#machine=subscription&id=${id}`);
        await other.getByRole('heading', { name: id }).waitFor();
        await region(other, 'Context').waitFor();
        expect(await other.locator('.command, form').count()).to.equal(0);
      }
    }
    await shows(other.getByRole('alert'), 'Connection lost');
    await other.close();
  });
});
