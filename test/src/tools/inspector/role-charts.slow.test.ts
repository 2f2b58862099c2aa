import { expect } from 'chai';
import { createCluster, kv } from 'synod';
import { openInspector } from 'synod/inspector';
import { createMachine } from 'xstate';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { loadDisplay } from '../../../../src/tools/inspector/protocol-display.ts';
import { InspectorServer } from '../../../../src/tools/inspector/server.ts';
import { simulatedClusterSession } from '../../../../src/tools/inspector/sessions/simulated-cluster-session.ts';
import { simulatedProgramSession } from '../../../../src/tools/inspector/sessions/simulated-program-session.ts';
import { SimulatedSession } from '../../../../src/tools/inspector/sessions/simulated-session.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { createSimulatedCluster } from '../../../../src/tools/simulation/simulated-cluster.ts';
import { mortal } from '../../cluster/programs/mortal.ts';
import { protocolOf } from '../simulation/user-protocol/given-program.ts';
import { openPage, shows, startBrowser } from './browser.ts';

const SMALLEST_TEXT_PX = `Math.min(...[...document.querySelectorAll('.chart svg text')].map(
  (text) => parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().a))`;

/** A browser script that counts the elements that are not completely visible in the chart. */
const hidden = (selector: string) => `[...document.querySelectorAll('${selector}')].filter((element) => {
  const [box, area] = [element, element.ownerSVGElement].map((each) => each.getBoundingClientRect());
  return box.left < area.left || box.right > area.right || box.top < area.top || box.bottom > area.bottom;
}).length`;

const ACTIVE = `[...new Set([...document.querySelectorAll('[data-state].active')].map(({ dataset }) => dataset.state))]
  .filter((id) => id.includes('.')).sort()`;

/** A browser script that counts the graphs that the page sends to a worker. */
const COUNT_LAYOUTS = `
  window.layoutCount = 0;
  window.Worker = class extends Worker {
    postMessage(message) {
      if (message.cmd === 'layout') window.layoutCount++;
      super.postMessage(message);
    }
  };`;

/** A browser script that waits until the page has rendered and run its effects. */
const RENDERED = 'new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))';

const choose = (page: Page, name: string) =>
  page.locator('.chart').getByRole('button', { name, exact: true }).click();

describe('the chart of a role', () => {
  let browser: Browser | undefined;
  before(async function () {
    browser = await startBrowser(this);
  });
  after(() => browser?.close());

  for (const [protocol, role] of [
    ['paxos', 'leader'],
    ['raft', 'server'],
    ['2pc', 'leader'],
    ['paxos-commit', 'coordinator'],
    ['eventual', 'router'],
  ] as const)
    it(`opens whole and legible for ${protocol}`, async () => {
      await using inspector = await InspectorServer.open(
        await simulatedClusterSession({ protocol, nodes: 3, seed: 1, prompt: pagePrompt }),
      );
      const { page, faults } = await openPage(browser!, inspector.url);
      await choose(page, role);
      await page
        .locator(protocol === '2pc' ? '[data-state$=".voting"]' : '.chart .token')
        .first()
        .waitFor();
      expect(await page.evaluate(SMALLEST_TEXT_PX)).to.be.at.least(11);
      // Only the arrows from the dots of initial states have no event.
      expect(await page.locator('.chart .label, .chart circle.head').count()).to.equal(
        await page.locator('.chart .wire[data-arrow]').count(),
      );
      expect([await page.evaluate(hidden('[data-state]')), faults]).to.deep.equal([0, []]);
      await page.close();
    });

  describe('while the page loads', () => {
    let inspector: InspectorServer;
    let page: Page;
    beforeEach(async () => {
      const session = await simulatedClusterSession({
        protocol: 'paxos',
        nodes: 3,
        seed: 1,
        prompt: pagePrompt,
      });
      inspector = await InspectorServer.open(session);
      ({ page } = await openPage(browser!, inspector.url));
      await page.addInitScript(COUNT_LAYOUTS);
    });
    afterEach(async () => {
      await page.close();
      await inspector[Symbol.asyncDispose]();
    });

    it('costs a single layout for Paxos, which runs in a worker', async () => {
      await page.reload();
      await choose(page, 'leader');
      await page.locator('svg.detail-outline').waitFor();
      expect(await page.evaluate('layoutCount')).to.equal(1);
    });

    it('is not laid out if another chart replaces it before the engine has started', async () => {
      await page.route('**/elk-worker.cjs', async (route) => {
        for (const role of ['acceptor', 'leader']) {
          await choose(page, role);
          await page.evaluate(RENDERED);
        }
        await route.continue();
      });
      await page.reload();
      await choose(page, 'leader');
      await page.locator('svg.detail-outline').waitFor();
      expect(await page.evaluate('layoutCount')).to.equal(1);
    });

    it('reports an engine that cannot be loaded', async () => {
      await page.route('**/elk-worker.cjs', (route) => route.abort());
      await page.reload();
      await choose(page, 'leader');
      await shows(page, 'the layout engine could not be loaded');
    });
  });

  it('folds the states for recovery until a node enters them, and keeps a finished scout', async () => {
    const session = new SimulatedSession({
      introduction: { title: 'Paxos', subtitle: '', view: (await loadDisplay('paxos')).view },
      make(trace) {
        const made = createSimulatedCluster({
          protocol: 'paxos',
          nodes: 3,
          application: kv,
          seed: 1,
          journal: 'memory',
          trace,
        });
        void made.cluster.start().catch(() => {});
        return made;
      },
    });
    await using inspector = await InspectorServer.open(session);
    const { page } = await openPage(browser!, inspector.url);
    while (session.clock.nowMs < 20) await session.order({ do: 'step' });
    await choose(page, 'scout');
    await page.locator('[data-state="scout.adopted"].active').waitFor();
    expect(await page.locator('.token.finished').allTextContents()).to.deep.equal(['0']);

    await choose(page, 'acceptor');
    await page.locator('[data-state$=".lostJournal"]').waitFor();
    const inner = page.locator('[data-state$=".recollecting"]');
    expect(await inner.count()).to.equal(0);
    for (const order of ['crash', 'restart'] as const) await session.order({ do: order, node: '1' });
    await inner.waitFor({ state: 'attached' });
    await page.close();
  });

  it('opens on the active state if it is too large to be legible as a whole', async () => {
    const states = Array.from({ length: 30 }, (_, index) => [
      `s${index}`,
      { on: { go: `s${(index + 1) % 30}` } },
    ]);
    const peer = createMachine({ initial: 's0', states: Object.fromEntries(states) });
    const protocol = protocolOf(() => ({ roles: { peer }, start: [{ role: 'peer' }] }));
    await using inspector = await InspectorServer.open(await simulatedProgramSession(protocol, 1));
    const { page } = await openPage(browser!, inspector.url);
    await page.locator('.chart .token').first().waitFor();
    await page.waitForFunction(`${hidden('.chart .token')} === 0`);
    expect(await page.evaluate(SMALLEST_TEXT_PX)).to.be.at.least(11);
    await page.close();
  });

  it('keeps its highlights and tokens through each change of detail and size', async () => {
    await using inspector = await InspectorServer.open(
      await simulatedClusterSession({ protocol: '2pc', nodes: 3, seed: 1, prompt: pagePrompt }),
    );
    const { page } = await openPage(browser!, inspector.url);
    await choose(page, 'coordinator');
    await page.locator('.chart .token').first().waitFor();
    const look = async () => [await page.evaluate(ACTIVE), await page.locator('.chart .token').count()];
    const first = await look();
    expect(first[0]).to.include('coordinator.followers.settled');
    for (const [index, name] of ['All', 'States', 'Events', 'Outline'].entries()) {
      await page.setViewportSize(
        index % 2 === 0 ? { width: 800, height: 1400 } : { width: 1900, height: 700 },
      );
      await choose(page, name);
      await page.locator(`svg.detail-${name.toLowerCase()}`).waitFor();
      expect(await look(), name).to.deep.equal(first);
    }
    await page.close();
  });

  it('shows the watchdog of each node, also while that node is down', async () => {
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 3,
      application: [kv, mortal],
      journal: 'memory',
    });
    await using inspector = await openInspector(cluster);
    const { page, faults } = await openPage(browser!, inspector.url);
    await choose(page, 'watchdog');
    await page.locator('[data-state="watchdog.running"].active').first().waitFor();
    const client = await cluster.client();
    await client.query(mortal, 'end', { consistency: 'stale', node: 0, timeoutMs: 100 }).catch(() => {});
    await page.locator('.log button', { hasText: 'running → waiting' }).first().click();
    await page.locator('[data-state="watchdog.waiting"].active').first().waitFor();
    expect([await page.locator('.chart .token').count(), faults]).to.deep.equal([3, []]);
    await page.close();
  });
});
