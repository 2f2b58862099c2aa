import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { buildSync } from 'esbuild';
import { createActorSystem } from 'synod';
import { createConsoleHandler, openInspector } from 'synod/inspector';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { configOf } from '../../../../src/durable/inspection/machine-config.ts';
import { InspectorServer } from '../../../../src/tools/inspector/server.ts';
import { simulatedClusterSession } from '../../../../src/tools/inspector/sessions/simulated-cluster-session.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { until } from '../../../until.ts';
import { button, openPage, startBrowser } from './browser.ts';

/** A page that records every message, and connects only when the test says so. */
const RECEIVER = `import { createBrowserReceiver } from '@statelyai/inspect';
  window.all = [];
  window.received = [];
  addEventListener('message', ({ data }) => all.push(data));
  window.connect = () => void createBrowserReceiver().subscribe((event) => received.push(event));`;

interface Received {
  readonly type: string;
  readonly name?: string;
  readonly sessionId: string;
  readonly definition: string;
  readonly snapshot?: { readonly status: string; readonly value: unknown };
}

async function serveReceiver(): Promise<Disposable & { readonly url: string }> {
  const [script] = buildSync({
    stdin: { contents: RECEIVER, resolveDir: fileURLToPath(ROOT) },
    bundle: true,
    write: false,
  }).outputFiles;
  const server = createServer((_, response) =>
    response.setHeader('content-type', 'text/html').end(`<script>${script!.text}</script>`),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

async function openReceiver(page: Page): Promise<Page> {
  const [receiver] = await Promise.all([page.waitForEvent('popup'), button(page, 'Open in Stately').click()]);
  await receiver.waitForFunction('window.connect !== undefined');
  return receiver;
}

/** Returns the definition and the last snapshot of each announced actor, by its name. */
async function actorsIn(receiver: Page) {
  const events = await receiver.evaluate<Received[]>('received');
  const lastOf = (id: string) =>
    events.findLast(({ sessionId, snapshot }) => sessionId === id && snapshot)!.snapshot!;
  return new Map(
    events.flatMap(({ name, definition, sessionId }) =>
      name ? [[name, { definition, ...lastOf(sessionId) }]] : [],
    ),
  );
}

describe('"Open in Stately"', () => {
  let browser: Browser | undefined;
  before(async function () {
    browser = await startBrowser(this);
  });
  after(() => browser?.close());

  it('sends every chart and state to a page that connects a minute late or again, follows the run, and keeps to its origin', async () => {
    using site = await serveReceiver();
    using otherSite = await serveReceiver();
    const session = await simulatedClusterSession({
      protocol: 'paxos',
      nodes: 3,
      seed: 1,
      prompt: pagePrompt,
    });
    await using inspector = await InspectorServer.open(session, { stately: site.url });
    const { page, faults } = await openPage(browser!, inspector.url);
    const caughtUp = () => page.locator(`input[type=range][max="${session.history.end}"]`).waitFor();
    const receiver = await openReceiver(page);
    await session.order({ do: 'prompt', line: 'set colour secret' });
    while (session.clock.nowMs < 60_000) await session.order({ do: 'next', role: 'leader' });
    await caughtUp();
    expect(await receiver.evaluate('all')).to.deep.equal([]);

    const { charts } = await session.introduce();
    for (const _ of ['late', 'again']) {
      await receiver.reload();
      await receiver.evaluate('connect()');
      await until(async () => (await actorsIn(receiver)).has('snapshotSender'));
      const actors = await actorsIn(receiver);
      for (const [role, chart] of Object.entries(charts)) {
        const { definition } = actors.get(`${role} 0`) ?? actors.get(role)!;
        expect(JSON.parse(definition)).to.deep.equal(configOf(chart));
      }
      for (const { address, value } of Object.values(await session.look({ depth: 0 })).flat())
        expect(actors.get(address.split('/').reverse().join(' '))).to.deep.include({
          status: 'active',
          value,
        });
    }

    await session.order({ do: 'crash', node: '0' });
    for (let change = 0; change < 8; change++) await session.order({ do: 'next', role: 'leader' });
    await until(async () =>
      [...(await actorsIn(receiver))].some(
        ([name, { value }]) => /^scout \d/.test(name) && value === 'adopted',
      ),
    );
    expect((await actorsIn(receiver)).get('leader 0')).to.include({ status: 'stopped' });
    expect(JSON.stringify(await receiver.evaluate('all'))).not.to.match(/secret|"context"/);

    await receiver.evaluate(`location.href = '${otherSite.url}'`);
    await receiver.waitForURL(otherSite.url);
    expect(faults).to.deep.equal([]);
    await page.evaluate(`addEventListener('message', ({ source }) => { window.stranger = source; })`);
    await receiver.evaluate('connect()');
    await until(() => page.evaluate<boolean>('window.stranger !== undefined'));
    await session.order({ do: 'restart', node: '0' });
    await session.order({ do: 'step' });
    await caughtUp();
    // Messages arrive in order, so nothing can follow this one.
    await page.evaluate(`stranger.postMessage('last', '*')`);
    await receiver.waitForFunction('all.length > 0');
    expect(await receiver.evaluate('all')).to.deep.equal(['last']);
    await page.close();
  });

  it("follows a user's actor without its id or data, and is hidden in an application's console", async () => {
    using site = await serveReceiver();
    await using system = await createActorSystem({
      machines: moduleBeside('./stately-machines', import.meta.url),
      threads: 1,
    });
    await using inspector = await openInspector(system, { stately: site.url });
    for (const view of ['view=timeline', 'machine=door&id=secret-2']) {
      const door = await system.start('door', { id: view.includes('id') ? 'secret-2' : 'secret-1' });
      const { page } = await openPage(browser!, `${inspector.url}#${view}`);
      const receiver = await openReceiver(page);
      await receiver.evaluate('connect()');
      await until(async () => (await actorsIn(receiver)).get('door')?.status === 'active');
      await door.send({ type: 'push', code: 'secret' });
      await until(async () => (await actorsIn(receiver)).get('door')?.value === 'open');
      expect(JSON.stringify(await receiver.evaluate('all'))).not.to.include('secret');
      await page.reload();
      await until(async () => (await actorsIn(receiver)).get('door')?.status === 'stopped');
      await page.close();
    }

    const urlWith = async (options: object) =>
      (
        await (
          await createConsoleHandler(system, { authorize: () => true, ...options })(
            new Request('http://localhost/features'),
          )
        ).json()
      ).statelyUrl;
    expect([await urlWith({}), await urlWith({ stately: true })]).to.deep.equal([
      undefined,
      'https://stately.ai/inspect',
    ]);
    await using hidden = await openInspector(system, { stately: false });
    const { page } = await openPage(browser!, `${hidden.url}#view=timeline`);
    expect(await button(page, 'Open in Stately').count()).to.equal(0);
    await page.close();
  });
});
