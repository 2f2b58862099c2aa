import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { request as forward } from 'node:http';
import { pipeline } from 'node:stream';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { build } from 'esbuild';
import { connectActorSystem } from 'synod';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import type { Browser } from '../../../../fixtures/browser/index.ts';
import { moduleBeside, nodeArguments, ROOT } from '../../../files.ts';
import { installFixture } from '../../../fixture-packages.ts';
import { isLong } from '../../../long.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { startBrowser } from '../../tools/inspector/browser.ts';
import { listening } from './listening.ts';
import type { Machines } from './served.ts';

installFixture('browser');
const { chromium } = await import('../../../../fixtures/browser/index.ts');
// site-server.ts imports this package.
installFixture('servers');

const ACTORS = 200;

/** What a page shows. It reports this with requests of its own, which therefore must get through. */
interface Report {
  readonly number: number;
  /** The fewest items in any of its carts, or -1 while one is not open. */
  readonly items: number;
  readonly offsets: number[];
  readonly visibility: string;
  readonly restores: number;
  readonly problems: string[];
}

/** The path of a page is /page/NAME/HANDLER/COUNT. Its first cart is also rendered by React, which hydrates late. */
const SCRIPT = `
  import { useSelector } from '@xstate/react';
  import { createElement } from 'react';
  import { hydrateRoot } from 'react-dom/client';
  import { connectActor } from 'synod/browser';

  const [, , name, handler, count] = location.pathname.split('/');
  const connect = (_, index) => connectActor({ url: '/' + handler, machine: 'cart', id: 'c' + index, headers: { 'x-page': name } });
  const shown = { number: 0, offsets: [], restores: 0, problems: [] };
  window.carts = Array.from({ length: Number(count) }, connect);
  let isDue = false;
  function report() {
    if (isDue) return;
    isDue = true;
    setTimeout(() => {
      isDue = false;
      const counts = carts.map((cart) => cart.getSnapshot()).map(({ connection, context }) => connection === 'open' ? context.items.length : -1);
      const body = { ...shown, number: ++shown.number, items: Math.min(...counts), visibility: document.visibilityState };
      fetch('/report/' + name, { method: 'POST', body: JSON.stringify(body) }).catch(report);
    }, 20);
  }
  const complain = (problem) => report(shown.problems.push(String(problem)));
  console.warn = complain;
  for (const cart of carts) cart.subscribe({ next: report, error: complain });
  addEventListener('pageshow', ({ persisted }) => report(shown.restores += persisted));
  document.addEventListener('visibilitychange', report);
  (async () => {
    for await (const { offset } of carts[0].events()) report(shown.offsets.push(offset));
  })().catch(complain);

  window.hydrate = async () => {
    const cart = connect(undefined, 0);
    while (cart.getSnapshot().connection !== 'open') await new Promise((resolve) => setTimeout(resolve, 10));
    const Status = () => useSelector(cart, ({ connection }) => connection);
    hydrateRoot(document.querySelector('p'), createElement(Status), { onRecoverableError: complain });
  };`;

describe('a site on two replicas, in Chromium over HTTP/1.1', () => {
  const cleanups: (() => unknown)[] = [];
  after(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });
  const postgres = usePostgres();
  let replicas: { readonly child: ChildProcess; readonly url: string }[] = [];
  const reports = new Map<string, Report>();
  /** The streams and requests that are open, with the name of their page. */
  const open = new Set<{ readonly page: unknown; readonly backend: string }>();
  let system: Awaited<ReturnType<typeof connectActorSystem<Machines>>>;
  let browser: Browser;
  let origin: string;
  let items = 0;

  async function startReplica(): Promise<void> {
    const server = nodeArguments(moduleBeside('./site-server', import.meta.url));
    const child = spawn(process.execPath, [...server, postgres().url], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    cleanups.push(() => child.kill('SIGKILL'));
    const url = String(await once(child.stdout, 'data')).trim();
    replicas.push({ child, url });
  }

  /** Serves the pages, and forwards other requests to the replicas in turn. A dead replica is removed after some failures. */
  async function startBalancer(): Promise<string> {
    const stdin = { contents: SCRIPT, resolveDir: fileURLToPath(ROOT) };
    const { outputFiles } = await build({ stdin, bundle: true, minify: true, write: false, format: 'esm' });
    let [turn, failures] = [0, 0];
    const server = await listening(async (request, response) => {
      const { url = '', method, headers } = request;
      const [, route, name = ''] = url.split('/');
      const send = (type: string, text: string) =>
        void response.setHeader('content-type', `text/${type}`).end(text);
      if (route === 'page.js') return send('javascript', outputFiles[0]!.text);
      if (route === 'page')
        return send('html', '<a>link</a><p>connecting</p><script type="module" src="/page.js"></script>');
      if (route === 'report') {
        const report = (await json(request).catch(() => {})) as Report | undefined;
        if (report && report.number > (reports.get(name)?.number ?? 0)) reports.set(name, report);
        return send('plain', '');
      }
      const entry = { page: headers['x-page'], backend: replicas[turn++ % replicas.length]!.url };
      const outgoing = forward(entry.backend + url, { method, headers, agent: false }, (incoming) =>
        pipeline(incoming, response.writeHead(incoming.statusCode!, incoming.headers), () => {}),
      );
      open.add(entry);
      if (replicas.find(({ url }) => url === entry.backend)!.child.killed && ++failures % 3 === 0)
        replicas = replicas.filter(({ child }) => !child.killed);
      response.on('close', () => open.delete(entry) && outgoing.destroy());
      request.pipe(
        outgoing.on('error', () =>
          response.headersSent ? response.destroy() : response.writeHead(502).end(),
        ),
      );
    });
    cleanups.push(server[Symbol.dispose]);
    return server.url;
  }

  before(async function () {
    // By default, Playwright turns off the cache and the throttling of hidden pages, and keeps every page visible.
    const address = await freeAddress();
    const launched = await startBrowser(this, {
      needsTabs: true,
      args: [`--remote-debugging-port=${address.split(':')[1]}`],
      ignoreDefaultArgs: ['--disable-back-forward-cache', '--disable-background-timer-throttling'],
    });
    cleanups.push(() => launched.close());
    browser = await chromium.connectOverCDP(`http://${address}`, { noDefaults: true });
    await Promise.all([startReplica(), startReplica()]);
    origin = await startBalancer();
    system = await connectActorSystem<Machines>({
      postgres: postgres().url,
      machines: moduleBeside('./machines', import.meta.url),
    });
    cleanups.push(() => system.close());
    await Promise.all(
      Array.from({ length: ACTORS }, (_, index) => system.start('cart', { id: `c${index}`, ...PATIENT })),
    );
  });
  afterEach(async () => {
    for (const page of browser.contexts()[0]!.pages()) await page.close();
  });

  async function openTab(name: string, count: number, handler = 'actors') {
    const page = await browser.contexts()[0]!.newPage();
    await page.goto(`${origin}/page/${name}/${handler}/${count}`);
    return page;
  }

  async function addToAll(): Promise<void> {
    const add = (_: unknown, index: number) =>
      system.get('cart', `c${index}`).send({ type: 'add', item: items }, PATIENT);
    await Promise.all(Array.from({ length: ACTORS }, add));
    items += 1;
  }

  /** Waits until a page is up to date, with every event once. */
  async function untilShown(
    name: string,
    condition = (_: Report) => true,
    problems: readonly string[] = [],
  ): Promise<void> {
    await until(() => {
      const report = reports.get(name);
      return report?.items === items && report.offsets.length >= items && condition(report);
    });
    const offsets = Array.from({ length: items }, (_, index) => index + 1);
    expect(reports.get(name)!.offsets).to.deep.equal(offsets);
    expect(reports.get(name)!.problems.map((problem) => problem.slice(0, 6))).to.deep.equal(problems);
  }

  const connectionsOf = (name: string) => [...open].filter(({ page }) => page === name);

  /** Kills the replica that serves a page, and returns a function that replaces it. */
  function killReplicaOf(name: string): () => Promise<void> {
    replicas.find(({ url }) => url === connectionsOf(name)[0]!.backend)!.child.kill('SIGKILL');
    return () => {
      replicas = replicas.filter(({ child }) => !child.killed);
      return startReplica();
    };
  }

  it('follows 200 actors on one connection while the page sends and fetches, and a replica is killed', async () => {
    const page = await openTab('list', ACTORS);
    await untilShown('list');
    expect(connectionsOf('list')).to.have.length(1);
    const replace = killReplicaOf('list');
    await page.evaluate(`Promise.all(carts.map((cart) => cart.send({ type: 'add', item: ${items++} })))`);
    await untilShown('list');
    await replace();
    await until(() => connectionsOf('list').length === 1);
  });

  it('keeps ten tabs up to date while a replica is killed, and streams only to the visible one', async () => {
    const names = Array.from({ length: 10 }, (_, index) => `tab${index}`);
    const tabs = [];
    for (const name of names) tabs.push(await openTab(name, 20));
    await tabs[0]!.bringToFront();
    await untilShown('tab0', ({ visibility }) => visibility === 'visible');
    await until(() => open.size === 1 && connectionsOf('tab0').length === 1);
    const replace = killReplicaOf('tab0');
    await addToAll();
    for (const name of names.slice(1)) await untilShown(name, ({ visibility }) => visibility === 'hidden');
    await untilShown('tab0');
    await replace();
  });

  it('follows more links than it has connections, and returns through the back/forward cache, while a replica is killed', async () => {
    const page = await openTab('link0', 3);
    // Playwright loses track of a page that is restored.
    const session = await page.context().newCDPSession(page);
    const run = (expression: string) => session.send('Runtime.evaluate', { expression, userGesture: true });
    const arriveAt = async (index: number, condition?: (report: Report) => boolean) => {
      await untilShown(`link${index}`, condition);
      await until(() => open.size === 1 && connectionsOf(`link${index}`).length === 1);
    };
    await arriveAt(0);
    // The cart never replies, so this request is pending when the page is left.
    await run(`carts[1].request({ type: 'hold' }, { timeoutMs: 60_000 }).catch(() => {})`);
    let replace = async () => {};
    for (let index = 1; index <= (isLong ? 20 : 8); index++) {
      if (index === 4) replace = killReplicaOf('link3');
      await run(
        `Object.assign(document.querySelector('a'), { href: '/page/link${index}/actors/3' }).click()`,
      );
      await arriveAt(index);
      await addToAll();
      await run('history.back()');
      await untilShown(`link${index - 1}`, ({ restores }) => restores === (index === 1 ? 1 : 2));
      await run('history.forward()');
      await arriveAt(index, ({ restores }) => restores === 1);
    }
    await replace();
  });

  it('polls what exceeds four streams and warns once, if the handler does not multiplex', async () => {
    await openTab('plain', 20, 'plain');
    await addToAll();
    await untilShown('plain', ({ problems }) => problems.length > 0, ['Synod:']);
    expect(reports.get('plain')!.problems[0]).to.include('`multiplex: true`');
    await until(() => connectionsOf('plain').length === 4);
  });

  it('hydrates a component whose actor has connected earlier, and then shows the actor', async () => {
    const page = await openTab('react', 1);
    await page.evaluate('hydrate()');
    await page.getByText('open').waitFor();
    await addToAll();
    await untilShown('react');
  });
});
