import { join } from 'node:path';
import { expect } from 'chai';
import { createActorSystem } from '../../../../src/durable/create-actor-system.ts';
import type { ActorSystem } from '../../../../src/durable/system/actor-system.ts';
import { openInspector } from '../../../../src/tools/inspector/index.ts';
import { moduleBeside } from '../../../files.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Workplace } from '../../cli/synod-process.ts';
import { openPage, startBrowser } from '../../tools/inspector/browser.ts';

const machines = moduleBeside('./waiting-machines', import.meta.url);
/** Needs quotes on the command line, and escapes in a URL. */
const ODD_ID = 'c #&/é';

/** Makes the function `f` wait for the peers `a` and `b`, and `a` and a third peer for each other. */
async function startWaiting(system: Pick<ActorSystem, 'start' | 'get'>): Promise<void> {
  for (const id of ['a', 'b', ODD_ID]) await (await system.start('peer', { id, ...PATIENT })).getSnapshot();
  await system.get('peer', 'a').ask({ type: 'join', id: ODD_ID });
  await system.get('peer', ODD_ID).ask({ type: 'ask', id: 'a' });
  const flow = await system.start('flow', { id: 'f', ...PATIENT });
  await until(async () => (await flow.describe()).invocations.length === 2);
}

async function expectWaitsShown(workplace: Workplace, source: readonly string[]): Promise<void> {
  const show = async (...words: string[]) =>
    (await workplace.run(['actors', 'show', ...words, ...source])).stdout;
  expect(await show('peer', 'a')).to.match(/call +join +waiting for the output of peer "c #&\/é"/);
  expect(await show('flow', 'f')).to.match(/request quote +waiting +waiting for the reply of peer a/);
  expect(JSON.parse(await show('peer', ODD_ID, '--json')).invocations[0].waitsFor).to.deep.equal({
    machine: 'peer',
    id: 'a',
    result: 'reply',
  });
}

describe('awaited actors', () => {
  it('are shown by the command line, through the HTTP API and from a closed data folder', async () => {
    using workplace = new Workplace();
    const dataDir = join(workplace.path, 'data');
    {
      await using system = await createActorSystem({ machines, dataDir, threads: 1 });
      await startWaiting(system);
      await using inspector = await openInspector(system);
      await expectWaitsShown(workplace, ['--url', inspector.url]);
    }
    await expectWaitsShown(workplace, ['--data', dataDir]);
  });

  it('are links in the console, which lead from a step into a cycle and around it', async function () {
    await using browser = await startBrowser(this);
    await using system = await createActorSystem({ machines, threads: 1 });
    await startWaiting(system);
    await using inspector = await openInspector(system);
    const { page, faults } = await openPage(browser, inspector.url);
    await page.goto(`${inspector.url}#machine=flow&id=f`);
    await page.getByRole('button', { name: 'request quote' }).click();
    for (const [name, result, id] of [
      ['Steps', 'reply', 'a'],
      ['Invocations', 'output', ODD_ID],
      ['Invocations', 'reply', 'a'],
    ] as const) {
      const wait = page.getByRole('region', { name }).getByText(`waiting for the ${result} of peer ${id}`);
      await wait.getByRole('link').click();
      await page.getByRole('heading', { name: id, exact: true }).waitFor();
    }
    expect(faults).to.deep.equal([]);
  });
});

describe('awaited actors on PostgreSQL', () => {
  const server = usePostgres();

  it('are shown by the command line', async () => {
    using workplace = new Workplace();
    const postgres = { connectionString: server().url, shards: 2, leaseMs: 60_000 };
    await using system = await createActorSystem({ machines, postgres });
    await startWaiting(system);
    await expectWaitsShown(workplace, ['--postgres', server().url]);
  });
});
