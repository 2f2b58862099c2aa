import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { createCluster, kv } from 'synod';
import { openInspector } from 'synod/inspector';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { chatroom } from '../../../../src/applications/chatroom/application.ts';
import { HistoryRecorder } from '../../../../src/tools/checks/history.ts';
import { InspectorServer } from '../../../../src/tools/inspector/server.ts';
import { RecordedSession } from '../../../../src/tools/inspector/sessions/recorded-session.ts';
import { scriptSession } from '../../../../src/tools/inspector/sessions/script-session.ts';
import { simulatedClusterSession } from '../../../../src/tools/inspector/sessions/simulated-cluster-session.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { traceExperiment } from '../../../../src/tools/simulation/record.ts';
import { ROOT } from '../../../files.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../../durable/harness.ts';
import { button, FLAWS, openPage, region, shows, startBrowser } from './browser.ts';

/** Saves a screenshot for the docs if `SYNOD_PICTURES=1` is set. */
async function keepPicture(page: Page, name: string): Promise<void> {
  const path = fileURLToPath(new URL(`docs/pictures/${name}.png`, ROOT));
  if (process.env.SYNOD_PICTURES !== '1') return;
  await page.locator('h1').click();
  await page.screenshot({ path });
}

/** For each lesson: the number of clicks on Next, and what the Cluster view then says. */
const STOPS = [
  [
    'Paxos loses',
    5,
    /p2a.*crashed.*timeout in \d+ ms.*commander, slot 3: has 1, needs 2.*slot 3 open.*on its disk: promised 1.0/s,
  ],
  ['Two Paxos', 4, /cut both ways.*leads.*leads.*scout 2.2: adopted.*slot 2 ✓ decided.*send juice/s],
  ['A Raft leader', 3, /votes: has 1, needs 2.*commit index 2.*send milk\s+term 1\s[^✓]/s],
  ['Two-phase commit', 3, /1\.2: set drink milk.*BEGIN, COMMIT.*READY · voted yes · BLOCKED/s],
  ['Paxos Commit', 3, /stores drink = milk.*COMMIT · voted yes.*1 voted yes, 2 voted yes/s],
  ['An acceptor', 4, /slot 2 ✗ 2 values chosen.*send milk.*send milk.*it has decided no-op.*no-op/s],
  ['A partition', 4, /routes to 1, 2\s+juice\s+\[0:2\] from 0\s+milk\s+\[0:1 2:1\]/s],
] as const;

const untilSays = (page: Page, text: RegExp) =>
  until(async () => text.test(await region(page, 'Cluster').innerText()));

async function type(page: Page, line: string): Promise<void> {
  await page.getByLabel('Command').fill(line);
  await page.keyboard.press('Enter');
}

describe('the Cluster view', () => {
  const newPath = temporaryPaths();
  let browser: Browser | undefined;
  before(async function () {
    browser = await startBrowser(this);
  });
  after(() => browser?.close());

  it('shows each lesson of the list, whole and legible, and follows the way back', async () => {
    const session = await simulatedClusterSession({
      protocol: 'raft',
      nodes: 3,
      seed: 1,
      prompt: pagePrompt,
    });
    await using inspector = await InspectorServer.open(session);
    const { page, faults } = await openPage(browser!, inspector.url);
    for (const [title, clicks, text] of STOPS) {
      await button(page, 'Lessons').click();
      await page.getByRole('link', { name: title }).click();
      await shows(page.getByLabel('Narration'), title);
      for (let click = 0; click < clicks; click++)
        await Promise.all([page.waitForResponse(/order$/), button(page, 'Next').click()]);
      await untilSays(page, text);
      expect(await page.evaluate(FLAWS), title).to.deep.equal([]);
      expect(
        await region(page, 'Cluster').evaluate((view) => view.scrollHeight - view.clientHeight),
      ).to.equal(0);
      expect(await page.locator('body').innerText()).not.to.match(/\d{10}/);
      if (title !== 'Two Paxos' || !process.env.SYNOD_PICTURES) continue;
      await keepPicture(page, 'inspector-light');
      const dark = await openPage(browser!, page.url(), 'dark');
      await untilSays(dark.page, text);
      await keepPicture(dark.page, 'inspector-dark');
    }
    // A sample can be ahead of the records, by which Back finds its moment.
    await shows(page, 'drink:milk');
    await button(page, 'Back').click();
    await untilSays(page, /no routes\s+milk/);
    await page.getByTitle('Crash node 1').click();
    await shows(page, 'You have taken over');
    await button(page, 'Back').click();
    await page.getByTitle('Play (Space)').click();
    await shows(page, 'The partition heals');
    expect([session.clock.nowMs < 1, faults]).to.deep.equal([true, []]);
    await page.close();
  });

  for (const options of [
    { protocol: 'raft', application: [kv, chatroom] },
    { protocol: 'paxos', application: [kv, chatroom] },
    {
      protocol: '2pc',
      coordinator: 'replicated',
      settings: { voteTimeoutMs: 60_000, electionTimeoutMs: 60_000 },
    },
    { protocol: 'eventual' },
  ])
    it(`shows ${options.protocol} on threads without timers, and keeps the last sample of a crashed node`, async () => {
      await using cluster = await createCluster({ ...options, nodes: 2, dataDir: newPath() } as never);
      await using inspector = await openInspector(cluster);
      const { page, faults } = await openPage(browser!, inspector.url);
      await type(page, 'set drink milk');
      await shows(page.locator('.cluster tbody tr').nth(1), 'milk');
      await until(async () => (await page.locator('.flight').count()) === 0);
      await cluster.crash(1);
      await untilSays(page, /last sample.*milk/s);
      expect([await page.locator('.timer').count(), faults]).to.deep.equal([0, []]);
      await page.close();
    });

  it('reconnects the clients to a node from which they were cut off', async () => {
    await using cluster = await createCluster({ protocol: 'eventual', nodes: 1, dataDir: newPath() });
    await using inspector = await openInspector(cluster);
    const { page } = await openPage(browser!, inspector.url);
    await cluster.disconnect('clients', 0);
    await page.getByRole('button', { name: 'Links', exact: true }).click();
    await button(page, 'Heal all links').click();
    await type(page, 'set drink milk');
    await untilSays(page, /milk/);
    await button(page, 'Heal all links').waitFor({ state: 'detached' });
    await page.close();
  });

  it('opens on the operations that violate the history', async () => {
    const { invoke } = HistoryRecorder.prototype;
    let reads = 0;
    HistoryRecorder.prototype.invoke = function (call) {
      const end = invoke.call(this, call);
      return (outcome, ending) =>
        end(outcome, call.f === 'get' && outcome === 'ok' && ++reads === 3 ? { value: 'invented' } : ending);
    };
    const trace = await traceExperiment('seed 9', {
      protocol: 'raft',
      seed: 9,
      nodes: 3,
      faultPhaseMs: 50,
    }).finally(() => {
      HistoryRecorder.prototype.invoke = invoke;
    });
    const { occurredMs } = trace.outcome as { occurredMs: number };
    expect(occurredMs).to.be.below(trace.records.at(-1)!.atMs / 2);
    await using inspector = await InspectorServer.open(new RecordedSession(trace));
    const { page } = await openPage(browser!, inspector.url);
    await shows(page.locator('.violation'), 'invented');
    await shows(page.locator('.now'), `${occurredMs.toFixed(1)} ms`);

    const strip = () => page.evaluate<string>("document.querySelector('canvas').toDataURL()");
    await page.locator('.cluster[aria-busy=false]').waitFor();
    const atViolation = await strip();
    await page.keyboard.press('End');
    await until(async () => (await strip()) !== atViolation);
    await page.close();
  });

  it('shows a no vote, and the abort on a leader that has ended in the same step', async () => {
    const session = await scriptSession(
      'a',
      '# coordinator: replicated\nstart 2 1\nvoteNo 1\nset 0 a 1\nallClear',
      { protocol: '2pc' },
    );
    await session.order({ do: 'comment' });
    await using inspector = await InspectorServer.open(session);
    const { page } = await openPage(browser!, inspector.url);
    await untilSays(page, /ABORT\s+journal.*ABORT · voted no.*ABORT · voted yes/s);
    await page.close();
  });
});
