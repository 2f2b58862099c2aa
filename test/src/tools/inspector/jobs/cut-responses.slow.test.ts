import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { createConsoleHandler } from 'synod/inspector';
import { moduleBeside } from '../../../../files.ts';
import { installFixture } from '../../../../fixture-packages.ts';
import { PATIENT } from '../../../../timeouts.ts';
import { jsonLines, runActors } from '../../../cli/actors/shop.ts';
import { listening } from '../../../durable/web/listening.ts';
import { button, openPage, shows, startBrowser } from '../browser.ts';

installFixture('servers');
const { express, getRequestListener } = await import('../../../../../fixtures/servers/index.ts');

const JOBS = 5;

describe('the console behind body parsers, and a proxy that passes cut responses on as complete', () => {
  let system: ActorSystem;
  let server: Awaited<ReturnType<typeof listening>>;
  let cut: { readonly route: string; readonly lines: number } | undefined;
  let isEarlierRelease: boolean;
  const run = (...args: string[]) => runActors([...args, '--url', server.url]);

  before(async () => {
    system = await createActorSystem({
      machines: moduleBeside('./machines', import.meta.url),
      threads: 1,
      onWarning() {},
    });
    for (const { name } of await system.queues(PATIENT)) await system.queue(name).pause(PATIENT);
    await system.enqueue('mail', Array(JOBS).fill({ input: {} }), PATIENT);
    const handler = createConsoleHandler(system, { authorize: () => true });
    async function proxy(request: Request): Promise<Response> {
      const response = await handler(isEarlierRelease ? new Request(request.url) : request);
      if (cut === undefined || !new URL(request.url).pathname.endsWith(cut.route)) return response;
      const { lines } = cut;
      return new Response(
        (await response.text())
          .split(/(?<=\n)/)
          .slice(0, lines)
          .join(''),
        response,
      );
    }
    const parsers = [express.json(), express.urlencoded(), express.raw()];
    server = await listening(
      express()
        .use(parsers)
        .use(getRequestListener(proxy, { overrideGlobalObjects: false })),
    );
  });
  beforeEach(() => {
    cut = undefined;
    isEarlierRelease = false;
  });
  after(async () => {
    server[Symbol.dispose]();
    await system.close();
  });

  it('sends the end marker only on request, and the command line needs it only if it is confirmed', async () => {
    const list = async (headers = {}) =>
      jsonLines(await (await fetch(`${server.url}/api/list`, { headers })).text());
    expect(await list()).to.have.length(JOBS);
    expect((await list({ 'Synod-End-Marker': '1' })).slice(JOBS)).to.deep.equal([{ end: true }]);
    for (isEarlierRelease of [false, true]) {
      const { status, stdout } = await run('list', '--json');
      expect([status, jsonLines(stdout).length]).to.deep.equal([0, JOBS]);
    }
  });

  it('fails a command whose listing is cut, and lets a complete one change the actors', async () => {
    for (const lines of [0, 2, JOBS]) {
      cut = { route: '/list', lines };
      const { status, stderr } = await run('pause', '--machine', 'mail', '--yes');
      expect(status).to.not.equal(0);
      expect(stderr).to.include('was cut');
    }
    cut = undefined;
    expect((await run('pause', '--machine', 'mail', '--yes')).status).to.equal(0);
    expect(await system.resume({}, PATIENT)).to.deep.equal({ resumed: JOBS });
  });

  it('shows an error in the page if the count or the progress of a bulk action is cut', async function () {
    await using browser = await startBrowser(this);
    const { page } = await openPage(browser, `${server.url}/#machine=mail`);
    const dialog = page.getByRole('dialog');
    cut = { route: '/list', lines: 2 };
    await button(page, 'Cancel all').click();
    await shows(dialog, /was cut/);
    cut = { route: '/cancel-all', lines: 1 };
    await page.reload();
    await button(page, 'Cancel all').click();
    await button(dialog, 'Cancel all').click();
    await shows(dialog, /was cut/);
  });
});
