import { expect } from 'chai';
import { createCluster, kv } from 'synod';
import { openInspector } from 'synod/inspector';
import { createMachine } from 'xstate';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { InspectorServer } from '../../../../src/tools/inspector/server.ts';
import { simulatedClusterSession } from '../../../../src/tools/inspector/simulated-cluster-session.ts';
import { simulatedProgramSession } from '../../../../src/tools/inspector/simulated-program-session.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { mortal } from '../../cluster/programs/mortal.ts';
import { protocolOf } from '../simulation/own-protocol/given-program.ts';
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

/** A browser script that returns, for each label, whether its stem starts on a highlighted arrow of its colour. */
const ATTACHED = `[...document.querySelectorAll('.plate path')].map((stem) => {
  const start = stem.getPointAtLength(0);
  const wire = [...document.querySelectorAll('.lit .age-0')].findLast((each) => each.isPointInStroke(start));
  return wire !== undefined && getComputedStyle(wire).stroke === getComputedStyle(stem).stroke;
})`;

const choose = (page: Page, name: string) =>
  page.locator('.chart').getByRole('button', { name, exact: true }).click();

describe('the chart of a role', () => {
  let browser: Browser | undefined;
  before(async function () {
    browser = await startBrowser(this);
  });
  after(() => browser?.close());

  for (const protocol of ['paxos', 'raft', '2pc', 'paxos-commit', 'eventual'] as const)
    it(`opens whole and legible for ${protocol}`, async () => {
      await using inspector = await InspectorServer.open(
        simulatedClusterSession({ protocol, nodes: 3, seed: 1, prompt: pagePrompt }),
      );
      const { page, faults } = await openPage(browser!, inspector.url);
      await page
        .locator(protocol === '2pc' ? '[data-state$=".voting"]' : '.chart .token')
        .first()
        .waitFor();
      expect(await page.evaluate(SMALLEST_TEXT_PX)).to.be.at.least(11);
      expect([await page.evaluate(hidden('[data-state]')), faults]).to.deep.equal([0, []]);
      await page.close();
    });

  describe('while the page loads', () => {
    let inspector: InspectorServer;
    let page: Page;
    beforeEach(async () => {
      const session = simulatedClusterSession({ protocol: 'paxos', nodes: 3, seed: 1, prompt: pagePrompt });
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
      await page.locator('svg.detail-outline').waitFor();
      expect(await page.evaluate('layoutCount')).to.equal(1);
    });

    it('is not laid out if another chart replaces it before the engine has started', async () => {
      await page.locator('svg.detail-outline').waitFor();
      await page.route('**/elk-worker.cjs', async (route) => {
        for (const role of ['acceptor', 'leader']) {
          await choose(page, role);
          await page.evaluate(RENDERED);
        }
        await route.continue();
      });
      await page.reload();
      await page.locator('svg.detail-outline').waitFor();
      expect(await page.evaluate('layoutCount')).to.equal(1);
    });

    it('reports an engine that cannot be loaded', async () => {
      await page.route('**/elk-worker.cjs', (route) => route.abort());
      await page.reload();
      await shows(page, 'the layout engine could not be loaded');
    });
  });

  it('attaches a label to its arrow in the same colour when two nodes have taken the transition', async () => {
    const session = simulatedClusterSession({ protocol: 'raft', nodes: 3, seed: 1, prompt: pagePrompt });
    await using inspector = await InspectorServer.open(session);
    const { page } = await openPage(browser!, inspector.url);
    await page.locator('svg.detail-outline').waitFor();
    while ((await page.locator('.plate', { hasText: 'hasMajority' }).count()) === 0) {
      await session.order({ do: 'step' });
      await page.locator(`input[type=range][max="${session.history.end}"]`).waitFor();
    }
    // The stem can start at a rounded corner, slightly off the line.
    await page.addStyleTag({ content: '.lit .wire { stroke-width: 6 }' });
    expect(await page.evaluate(ATTACHED)).to.deep.equal([true, true]);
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
      simulatedClusterSession({ protocol: '2pc', nodes: 3, seed: 1, prompt: pagePrompt }),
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
