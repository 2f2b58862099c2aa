import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { waitFor } from 'xstate';
import { createActorSystem } from '../../../../src/durable/create-actor-system.ts';
import { connectActor } from '../../../../src/durable/web/browser/index.ts';
import { createHandler } from '../../../../src/durable/web/handler/index.ts';
import { openInspector } from '../../../../src/tools/inspector/index.ts';
import { moduleBeside } from '../../../files.ts';
import { Workplace } from '../../cli/synod-process.ts';
import { openPage, startBrowser } from '../../tools/inspector/browser.ts';

const machines = moduleBeside('./deployed-machines', import.meta.url);
const names = { kept: ['charge'], inserted: ['charge'], renamed: ['charge'] };

/** Opens a system whose functions have charged, and wait for their confirmation. */
async function openWaiting(dataDir: string) {
  const system = await createActorSystem({ machines, dataDir, threads: 1, config: { names } });
  for (const id of Object.keys(names))
    await (await system.start('order', { id, input: id })).waitFor((snapshot) =>
      snapshot.matches('confirmation'),
    );
  return system;
}

describe('operating durable functions', () => {
  it('checks a deploy without running a step, and says where a new step hides the replied', async () => {
    using workplace = new Workplace();
    const [data, config] = [join(workplace.path, 'data'), join(workplace.path, 'config.json')];
    await (await openWaiting(data)).close();
    writeFileSync(
      config,
      JSON.stringify({ names: { ...names, inserted: ['screen', 'charge'], renamed: ['bill'] } }),
    );
    const options = ['--machines', fileURLToPath(machines), '--data', data, '--config', config];
    const { status, stdout } = await workplace.run(['actors', 'check', ...options]);
    expect(stdout)
      .to.match(/undecided: runs the new step 'screen'.*\n.*"inserted"/)
      .and.match(/before it has reached the stored step 'charge'.*\n.*"renamed"/)
      .and.include('3 actors checked: 1 stranded, 0 changed, 1 unchanged, 1 undecided');
    expect(status).to.equal(1);
  });

  it('shows the steps on the command line and in the console', async function () {
    using workplace = new Workplace();
    await using system = await openWaiting(join(workplace.path, 'data'));
    await system.start('shop', { id: 's' });
    await using inspector = await openInspector(system);
    const { stdout } = await workplace.run(['actors', 'show', 'order', 'kept', '--url', inspector.url]);
    expect(stdout)
      .to.match(/step charge +done, 2 attempts +\d+ ms +last error: the bank is busy/)
      .and.match(/receive confirmation +waiting +due 20/);

    await using browser = await startBrowser(this);
    const { page, faults } = await openPage(browser, inspector.url);
    for (const route of [
      { machine: 'order', id: 'kept' },
      { machine: 'shop', id: 's' },
    ]) {
      await page.goto(`${inspector.url}#${new URLSearchParams(route)}`);
      await page.getByRole('heading', { name: route.id, exact: true }).waitFor();
      const steps = page.getByRole('region', { name: 'Steps' });
      await steps.getByRole('button', { name: 'step charge' }).click();
      for (const text of ['receive confirmation', 'done, 2 attempts', 'the bank is busy'])
        await steps.getByText(text).first().waitFor();
    }
    expect(faults).to.deep.equal([]);
  });

  it('mirrors a function in a browser', async () => {
    using workplace = new Workplace();
    await using system = await openWaiting(join(workplace.path, 'data'));
    const handler = createHandler(system, { authorize: () => true });
    const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
    const mirror = connectActor({ url: 'http://localhost/', machine: 'order', id: 'kept', fetch });
    try {
      await waitFor(mirror, (snapshot) => snapshot.matches('confirmation'));
      await mirror.send({ type: 'go' });
      expect((await waitFor(mirror, ({ status }) => status === 'done')).value).to.equal('done');
    } finally {
      mirror.stop();
    }
  });
});
