import { expect } from 'chai';
import { createCluster, kv, openKeyValueStore } from 'synod';
import { openInspector } from 'synod/inspector';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { DATA_ROWS } from '../../../../src/tools/inspector/samples/samples.ts';
import { InspectorServer } from '../../../../src/tools/inspector/server.ts';
import { RecordedSession } from '../../../../src/tools/inspector/sessions/recorded-session.ts';
import { scriptSession } from '../../../../src/tools/inspector/sessions/script-session.ts';
import { simulatedClusterSession } from '../../../../src/tools/inspector/sessions/simulated-cluster-session.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { traceExperiment } from '../../../../src/tools/simulation/record.ts';
import type { Trace } from '../../../../src/traces/trace.ts';
import { moduleBeside } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { temporaryPaths } from '../../durable/harness.ts';
import { button, FLAWS, openPage, region, shows, startBrowser } from './browser.ts';

const KEYS = 100_000;

async function type(page: Page, line: string, outcome: string | RegExp): Promise<void> {
  await page.getByLabel('Command').fill(line);
  await page.keyboard.press('Enter');
  await shows(page.locator('.prompt output b'), line);
  await shows(page.locator('.prompt output pre'), outcome);
}

const next = (page: Page) => Promise.all([page.waitForResponse(/order$/), button(page, 'Next').click()]);
const simulation = () => simulatedClusterSession({ protocol: 'raft', nodes: 3, seed: 1, prompt: pagePrompt });

describe('the panels of the inspector', () => {
  const newPath = temporaryPaths();
  let browser: Browser | undefined;
  before(async function () {
    browser = await startBrowser(this);
  });
  after(() => browser?.close());

  it('show the one key of 100,000 that differs first, and say what is unknown', async () => {
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 3,
      application: kv,
      dataDir: newPath(),
    });
    const store = openKeyValueStore(await cluster.client(PATIENT));
    const keys = Array.from({ length: KEYS }, (_, index) => `key ${index}`).with(0, '__proto__');
    keys[1] = `a${'-long'.repeat(80)}`;
    const unwritten = keys.values();
    const write = async () => {
      for (const key of unwritten) await store.put(key, 'old');
    };
    await Promise.all(Array.from({ length: 1000 }, write));
    await using inspector = await openInspector(cluster);
    const { page, faults } = await openPage(browser!, inspector.url);
    await button(page, 'Data').click();
    await shows(page, '100,000 keys, equal on nodes 0, 1 and 2');

    for (const other of [0, 1, 'clients'] as const) await cluster.disconnect(other, 2);
    await type(page, 'set "key 77777" new', 'stored');
    await shows(page, '1 of 100,000 keys differs');
    const rows = await region(page, 'Data').locator('tr').allInnerTexts();
    expect(rows).to.have.length(DATA_ROWS);
    expect(rows[0]).to.match(/key 77777\s+0 new\s+1 new\s+2 old$/);
    expect(rows[1]).to.include('__proto__');
    expect((await region(page, 'Data').locator('td').nth(2).boundingBox())!.width).to.be.above(100);
    expect(await page.evaluate(FLAWS)).to.deep.equal([]);
    await button(page, 'Next keys').click();
    await shows(page, `from ${DATA_ROWS + 1}`);

    await page.getByTitle('Pause (Space)').click();
    await shows(page.locator('aside'), 'The data is unknown at this moment');
    await type(page, 'crash 2', 'node 2 is down');
    await shows(page, 'The data of node 2 is unknown');
    expect(faults).to.deep.equal([]);

    await inspector.close();
    await shows(page, 'The data is unknown, because the inspector has stopped');
    expect(await page.locator('header').innerText()).not.to.match(/\blive\b/);
    expect(await page.getByLabel('Command').isDisabled()).to.equal(true);
    await page.close();
  });

  it('restart a node as the first command, without a majority, and then get its charts', async () => {
    await using cluster = await createCluster({
      protocol: 'raft',
      nodes: 3,
      application: kv,
      dataDir: newPath(),
    });
    await Promise.all([0, 1, 2].map((node) => cluster.crash(node)));
    await using inspector = await openInspector(cluster);
    const { page } = await openPage(browser!, inspector.url);
    await type(page, 'restart 1', 'node 1');
    await button(page, 'server').waitFor();
    await page.getByTitle('Restart node 2').click();
    await shows(page.locator('.prompt'), 'node 2 is up');
    await type(page, 'set drink milk', 'stored');
    await page.close();
  });

  it('open a long list with its true indexes, and follow the time', async () => {
    const writes = Array.from({ length: 40 }, (_, index) => `set 0 a ${index}`).join('\n');
    const session = await scriptSession('a', `# One\nstart 3 1\n${writes}\n# Two\nset 0 a 1\nset 0 a 2`, {
      protocol: 'raft',
    });
    await session.order({ do: 'comment' });
    await session.order({ do: 'comment' });
    const lengthAt = async (at?: number) => {
      const looked = await session.look({ at, address: '0/server', path: ['log', 'entries'], itemsFrom: 0 });
      return (looked[0]![0]!.context as { size: number }).size;
    };
    await using inspector = await InspectorServer.open(session);
    const { page } = await openPage(browser!, `${inspector.url}#chart=server&panel=Actor&node=0`);
    await button(page, /log$/).click();
    await button(page, /entries$/).click();
    const indexes = () => page.locator('.inner .inner dt').allInnerTexts();
    const endsAt = (length: number) => until(async () => (await indexes()).at(-1) === String(length - 1));
    const length = await lengthAt();
    await endsAt(length);
    await button(page, 'Back').click();
    await endsAt(length - 2);
    await button(page, /earlier/).click();
    await until(async () => (await indexes())[0] === '0');
    await page.close();
  });

  it('keep a lesson through a read and a typo, start it over, and leave it', async () => {
    await using inspector = await InspectorServer.open(await simulation());
    const enter = async () => {
      const { page } = await openPage(browser!, inspector.url);
      await button(page, 'Lessons').click();
      await page.getByRole('link', { name: 'A Raft leader' }).click();
      await shows(page.getByLabel('Narration'), 'A Raft leader');
      return page;
    };
    const page = await enter();
    const narration = (of = page) => of.getByLabel('Narration').innerText();
    const first = await narration();
    for (const _ of [1, 2]) await next(page);
    await until(async () => (await narration()) !== first);
    await type(page, 'status', /^After another [\d.,]+ ms/);
    await type(page, 'connect 1 2', 'connected');
    await type(page, 'carsh 1', /crash/);
    await type(page, 'help crash', /crash/);
    expect(await narration()).not.to.include('taken over');

    const second = await enter();
    expect(await narration(second)).to.equal(first);
    await second.close();

    await type(page, 'crash 2', 'node 2 is down');
    await shows(page, 'You have taken over');
    await button(page, 'Start over').click();
    await until(async () => (await narration()) === first);
    await page.getByTitle('Crash node 2').waitFor();
    await page.getByRole('link', { name: 'Leave the lesson' }).click();
    await shows(page, 'seed 1');
    expect(page.url()).to.equal(inspector.url);
    await page.close();
  });

  it('keep the future of a simulation after a command in its past that changes nothing', async () => {
    await using session = await simulation();
    const type = (line: string, at?: number) => session.order({ do: 'prompt', line, ...(at && { at }) });
    const wait = async () => {
      for (let count = 0; count < 60; count++) await session.order({ do: 'step' });
    };
    await wait();
    await type('disconnect 1 2');
    await type('set drink tea');
    await wait();
    const at = session.history.end - 1;
    await type('set drink milk');
    await wait();
    const { end } = session.history;
    expect(await type('get drink', at))
      .to.have.property('text')
      .that.includes('tea');
    for (const line of ['restart 0', 'connect 0 1', 'disconnect 1 2'])
      expect(await type(line, at), line).to.include({ failed: false });
    expect([session.history.end, session.history.cuts]).to.deep.equal([end, 0]);
    expect([await type('connect 1 2', at), session.history.cuts]).to.deep.equal([undefined, 1]);
  });

  it('open a violation on the offending node and its chart', async () => {
    const protocol = moduleBeside('../own-code/hasty-raft', import.meta.url).href;
    const traceOf = (seed: number) => traceExperiment('a', { protocol, seed, nodes: 3, faultPhaseMs: 500 });
    let trace: Trace;
    let node: string;
    let seed = 0;
    // Node 0 is selected anyway.
    do {
      trace = await traceOf(++seed);
      ({ node } = trace.records.findLast(({ event }) => event === 'state') as { node: string });
    } while (!trace.outcome.violated || node === '0');
    await using inspector = await InspectorServer.open(new RecordedSession(trace));
    const { page } = await openPage(browser!, inspector.url);
    await page.locator('.violation[open]').waitFor();
    await button(page, 'Actor').click();
    await shows(page.locator('aside h2'), `${node}/server`);
    await page.close();
  });
});
