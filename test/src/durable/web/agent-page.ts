import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { request as forward } from 'node:http';
import { pipeline } from 'node:stream';
import { json } from 'node:stream/consumers';
import { expect } from 'chai';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { ENGINE_FLAGS } from '../../../engine-flags.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { until } from '../../../until.ts';
import { openPage, startBrowser } from '../../tools/inspector/browser.ts';
import { temporaryPaths } from '../harness.ts';
import { listening } from './listening.ts';

const bubblesOf = (page: Page) => page.locator('li').allTextContents();

async function say(page: Page, text: string): Promise<void> {
  await page.getByLabel('Message').fill(text);
  await page.keyboard.press('Enter');
}

/** A load balancer with one backend at a time. It can lose the next successful response to a `POST`. */
async function startBalancer(backend: string) {
  const state = { backend, losesResponse: false, acceptedPosts: 0 };
  const server = await listening((request, response) => {
    const { url, method, headers } = request;
    const outgoing = forward(state.backend + url, { method, headers, agent: false }, (incoming) => {
      if (method === 'POST' && incoming.statusCode === 200) {
        state.acceptedPosts++;
        if (state.losesResponse) {
          state.losesResponse = false;
          incoming.destroy();
          return void response.writeHead(502).end();
        }
      }
      pipeline(incoming, response.writeHead(incoming.statusCode!, incoming.headers), () => {});
    });
    request.pipe(outgoing.on('error', () => response.destroy()));
  });
  return Object.assign(state, server);
}

/** Tests the page of `examples/agent`, which is installed in the folder. */
export function testAgentPage(folder: () => string): void {
  const postgres = usePostgres();
  const services: ChildProcess[] = [];
  /** The lines that the services have logged. */
  const log: string[] = [];
  const newPath = temporaryPaths();
  let browser: Browser;
  before(async function () {
    browser = await startBrowser(this);
  });
  after(() => browser?.close());
  afterEach(async () => {
    for (const service of services.splice(0)) service.kill('SIGKILL');
    for (const context of browser.contexts()) await context.close();
  });

  async function start(env: Record<string, string>) {
    const service = spawn(process.execPath, [...ENGINE_FLAGS, 'server.ts'], {
      cwd: folder(),
      env: { ...process.env, DATABASE_URL: '', DATA: newPath(), ...env },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    services.push(service);
    const url = String(await once(service.stdout, 'data')).trim();
    service.stdout.on('data', (data) => log.push(...String(data).trim().split('\n')));
    return { service, url };
  }

  it('refunds once and answers once, if it is killed and the page reloads during an approval and in a stream', async () => {
    const env = { DATA: newPath() };
    let { service, url } = await start(env);
    using balancer = await startBalancer(url);
    const { page } = await openPage(browser, balancer.url);
    const kill = async (): Promise<void> => {
      service.kill('SIGKILL');
      await once(service, 'close');
      ({ service, url } = await start(env));
      balancer.backend = url;
      await page.reload();
    };
    await say(page, 'Please refund o-1');
    await page.getByRole('button', { name: 'Approve' }).waitFor();
    await kill();
    await page.getByRole('button', { name: 'Approve' }).waitFor();
    expect(await (await fetch(`${url}/approvals/acme`)).json()).to.deep.equal(['acme.c-1']);
    await page.getByRole('button', { name: 'Approve' }).click();
    await page.locator('.draft').waitFor();
    await kill();
    await page.locator('.assistant:not(.draft)').waitFor();
    await page.getByRole('button', { name: 'Stop' }).waitFor({ state: 'detached' });
    expect(await bubblesOf(page)).to.deep.equal([
      'Please refund o-1',
      'The order has been refunded. Is there anything else I can do for you?',
    ]);
    expect(
      log
        .splice(0)
        .map((line) => JSON.parse(line))
        .map(({ msg, id, step }) => [msg, id, step]),
    ).to.deep.equal([['refunded', 'acme.c-1', 'refund']]);
    service.kill('SIGTERM');
    expect(await once(service, 'exit')).to.deep.equal([0, null]);
  });

  it('shows one answer in two tabs on two replicas, applies a message of the outage once, and stops an answer, if a replica is killed', async () => {
    /** The replica of each request to the model, and a function that ends its answer. */
    const answers: { readonly replica: number; finish(): void }[] = [];
    using model = await listening(async (request, response) => {
      const { messages } = (await json(request)) as { messages: { content: string }[] };
      const write = (content: string, finish_reason?: string) => {
        const choices = [{ index: 0, delta: { role: 'assistant', content }, finish_reason }];
        response.write(`data: ${JSON.stringify({ choices })}\n\n`);
      };
      const finish = () => {
        write(` ${messages.at(-1)!.content}`, 'stop');
        response.end('data: [DONE]\n\n');
      };
      write(answers.push({ replica: Number(request.url![1]), finish }) === 1 ? 'Perhaps' : 'You said:');
    });
    const replicas = await Promise.all(
      [0, 1].map((index) => start({ DATABASE_URL: postgres().url, MODEL_URL: `${model.url}/${index}` })),
    );
    // A shard that moves would start the answer again before the kill.
    const owners = 'SELECT count(*) FROM synod.shards GROUP BY owner HAVING owner IS NOT NULL';
    await until(async () => {
      const { rows } = await postgres().query(owners);
      return rows.length === 2 && rows[0]!.count === rows[1]!.count;
    });
    using first = await startBalancer(replicas[0]!.url);
    using second = await startBalancer(replicas[1]!.url);
    const tabs = await Promise.all(
      [first, second].map(async ({ url }) => (await openPage(browser, url)).page),
    );
    const untilBothShow = (...texts: string[]) =>
      Promise.all(tabs.map((tab) => until(async () => (await bubblesOf(tab)).join('|') === texts.join('|'))));

    await say(tabs[0]!, 'Hello');
    await untilBothShow('Hello', 'Perhaps');
    const killed = answers[0]!.replica;
    const [orphan, balancer] = [tabs[killed]!, [first, second][killed]!];
    replicas[killed]!.service.kill('SIGKILL');
    await orphan.getByText('Reconnecting…').waitFor();
    await Promise.all([
      orphan.waitForEvent('requestfailed', (request) => request.method() === 'POST'),
      say(orphan, 'Anyone?'),
    ]);
    Object.assign(balancer, { backend: replicas[1 - killed]!.url, losesResponse: true, acceptedPosts: 0 });

    await untilBothShow('Hello', 'You said:', 'Anyone?');
    expect(balancer.acceptedPosts).to.be.at.least(2);
    answers[1]!.finish();
    await untilBothShow('Hello', 'You said: Hello', 'Anyone?', 'You said:');
    await tabs[1]!.getByRole('button', { name: 'Stop' }).click();
    await untilBothShow('Hello', 'You said: Hello', 'Anyone?', 'You said:', 'Stopped.');
    for (const tab of tabs) {
      await tab.locator('.draft').waitFor({ state: 'detached' });
      expect(await tab.locator('output').textContent()).to.equal('Live');
    }
    expect(answers.map(({ replica }) => replica)).to.deep.equal([killed, 1 - killed, 1 - killed]);
  });
}
