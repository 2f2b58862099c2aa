import { expect } from 'chai';
import type { TraceRecord } from '../../../../actors/hosts/simulated/index.ts';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { chatService } from '../../../../src/applications/chat-service/application.ts';
import { chatroom } from '../../../../src/applications/chatroom/application.ts';
import { kv } from '../../../../src/applications/key-value-store/application.ts';
import { InspectorServer } from '../../../../src/tools/inspector/server.ts';
import { RecordedSession } from '../../../../src/tools/inspector/sessions/recorded-session.ts';
import { simulatedClusterSession } from '../../../../src/tools/inspector/sessions/simulated-cluster-session.ts';
import type { SimulatedSession } from '../../../../src/tools/inspector/sessions/simulated-session.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { traceExperiment } from '../../../../src/tools/simulation/record.ts';
import { createSimulatedCluster } from '../../../../src/tools/simulation/simulated-cluster.ts';
import { button, openPage, startBrowser } from './browser.ts';

const SEED = 7;
/** Bounds the DOM size, as a machine-independent check that the page does not slow down on long runs. */
const ELEMENTS_MAX = 2000;
/**
 * A browser script that scrubs back and forth through the history and returns the peak number of DOM
 * elements.
 */
const SCRUB = `(async () => {
  const range = document.querySelector('input[type=range]');
  const nextFrame = () => new Promise(requestAnimationFrame);
  let most = 0;
  for (let step = 0; step < 60; step++) {
    range.value = (range.max * ((step * 17) % 60)) / 60;
    range.dispatchEvent(new Event('input', { bubbles: true }));
    await nextFrame();
    await nextFrame();
    most = Math.max(most, document.querySelectorAll('*').length);
  }
  return most;
})()`;

/** Returns the first leader for the seed and its election time, from a simulation without the inspector. */
async function firstLeader(): Promise<{ readonly node: string; readonly atMs: number }> {
  const records: TraceRecord[] = [];
  const { cluster, world } = createSimulatedCluster({
    protocol: 'raft',
    nodes: 3,
    application: [kv, chatroom, chatService],
    seed: SEED,
    trace: (record) => records.push(record),
  });
  await using _ = cluster;
  await world.runWhile(cluster.start(), 10_000);
  const isElection = (record: TraceRecord) =>
    record.event === 'state' && JSON.stringify(record.after).startsWith('{"leader"');
  const found = records.find(isElection);
  if (found?.event !== 'state') throw new Error('no leader was elected');
  return found;
}

/**
 * Returns the nodes that the page shows as leaders, in the header and as tokens in the chart's leader state.
 */
async function leadersOn(page: Page): Promise<{ readonly header: string[]; readonly chart: string[] }> {
  const box = await page.locator('[data-state="server.leader"] > .box').boundingBox();
  const tokens = await page.locator('.tokens .token').all();
  const tokenBoxes = await Promise.all(
    tokens.map(async (token) => [token, await token.boundingBox()] as const),
  );
  const within = tokenBoxes.filter(
    ([, tokenBox]) =>
      box &&
      tokenBox &&
      tokenBox.x > box.x &&
      tokenBox.y > box.y &&
      tokenBox.x < box.x + box.width &&
      tokenBox.y < box.y + box.height,
  );
  const leader = page.locator('span', { hasText: /^leader/ });
  return {
    header: await page.locator('.node', { has: leader }).locator('.badge').allTextContents(),
    chart: await Promise.all(within.map(async ([token]) => (await token.textContent()) ?? '')),
  };
}

/** Steps through state changes with the keyboard until a node other than `not` is the leader. */
async function playToLeader(page: Page, { history }: SimulatedSession, not?: string): Promise<string> {
  for (let change = 0; change < 60; change++) {
    const { header } = await leadersOn(page);
    if (header.length > 0 && header[0] !== not) return header[0]!;
    const done = page.waitForResponse(/order$/);
    await page.keyboard.press('Shift+ArrowRight');
    await done;
    await page.locator(`input[type=range][max="${history.end}"]`).waitFor();
  }
  throw new Error('no leader was elected');
}

describe('the inspector page', () => {
  let browser: Browser | undefined;
  before(async function () {
    browser = await startBrowser(this);
  });
  after(() => browser?.close());

  it('shows the elected leader, its successor after a crash, and the first leader again after stepping back', async () => {
    const session = await simulatedClusterSession({
      protocol: 'raft',
      nodes: 3,
      seed: SEED,
      prompt: pagePrompt,
    });
    await using inspector = await InspectorServer.open(session);
    const { page, faults } = await openPage(browser!, inspector.url);
    await button(page, 'server').click();
    const expected = await firstLeader();
    expect(await playToLeader(page, session)).to.equal(expected.node);
    expect(await page.locator('.now').textContent()).to.equal(`${expected.atMs.toFixed(1)} ms`);

    await page.getByTitle(`Crash node ${expected.node}`).click();
    await page.getByTitle(`Restart node ${expected.node}`).waitFor();
    const next = await playToLeader(page, session, expected.node);
    expect(next).not.to.equal(expected.node);
    expect(await leadersOn(page)).to.deep.equal({ header: [next], chart: [next] });

    for (let event = 0; event < 12; event++) await page.keyboard.press('ArrowRight');
    const late = await openPage(browser!, inspector.url, 'dark');
    await button(late.page, 'server').click();
    expect(await leadersOn(late.page)).to.deep.equal({ header: [next], chart: [next] });

    while ((await leadersOn(page)).header[0] !== expected.node) await page.keyboard.press('Shift+ArrowLeft');
    expect(await leadersOn(page)).to.deep.equal({ header: [expected.node], chart: [expected.node] });

    await page.keyboard.press('End');
    const start = page.getByRole('button', { name: 'The simulation is paused' });
    await start.click();
    await start.waitFor({ state: 'detached' });
    await page.getByTitle('Pause (Space)').waitFor();
    expect([...faults, ...late.faults]).to.deep.equal([]);
  });

  it('keeps the DOM small while scrubbing through a recorded run with 10,000 messages', async () => {
    const trace = await traceExperiment('seed 9', {
      protocol: 'raft',
      seed: 9,
      nodes: 5,
      faultPhaseMs: 5500,
    });
    const messages = trace.records.filter(({ event }) => event === 'send').length;
    expect(messages).to.be.above(10_000);
    await using inspector = await InspectorServer.open(new RecordedSession(trace));
    const { page, faults } = await openPage(browser!, inspector.url, 'dark');
    expect(await page.evaluate<number>(SCRUB)).to.be.within(300, ELEMENTS_MAX);
    expect(faults).to.deep.equal([]);
  });
});
