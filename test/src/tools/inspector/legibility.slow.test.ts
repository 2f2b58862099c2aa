import { join } from 'node:path';
import { expect } from 'chai';
import type { Browser, Page } from '../../../../fixtures/browser/index.ts';
import { InspectorServer } from '../../../../src/tools/inspector/server.ts';
import { RecordedSession } from '../../../../src/tools/inspector/sessions/recorded-session.ts';
import type { Session } from '../../../../src/tools/inspector/sessions/session.ts';
import { simulatedClusterSession } from '../../../../src/tools/inspector/sessions/simulated-cluster-session.ts';
import { simulatedProgramSession } from '../../../../src/tools/inspector/sessions/simulated-program-session.ts';
import { exploreSmallWorld, traceModel } from '../../../../src/tools/model-checker/explore.ts';
import { pagePrompt } from '../../../../src/tools/shell/page-prompt.ts';
import { moduleBeside } from '../../../files.ts';
import { protocol as lazyRegister } from '../simulation/user-protocol/lazy-register.ts';
import { FLAWS, openPage, startBrowser, VIEWPORTS } from './browser.ts';

/** Shows each panel at each width, and saves screenshots in the folder `SYNOD_SCREENSHOTS` if that is set. */
async function flawsOn(page: Page, name: string): Promise<string[]> {
  const flaws: string[] = [];
  for (const viewport of VIEWPORTS) {
    await page.setViewportSize(viewport);
    for (const tab of await page.locator('aside .tabs button').all()) {
      await tab.click();
      const panel = await tab.textContent();
      await page
        .locator(panel === 'Actor' ? '.context' : panel === 'Data' ? '.contents, .hint' : 'aside section *')
        .first()
        .waitFor();
      await page.locator('.chart .state, .cluster table').first().waitFor();
      const place = `${name}-${viewport.width}-${panel}`;
      const folder = process.env.SYNOD_SCREENSHOTS;
      if (folder !== undefined) await page.screenshot({ path: join(folder, `${place}.png`) });
      for (const flaw of await page.evaluate<string[]>(FLAWS)) flaws.push(`${place}: ${flaw}`);
    }
  }
  return flaws;
}

describe('the panels of the inspector', () => {
  let browser: Browser | undefined;
  before(async function () {
    browser = await startBrowser(this);
  });
  after(() => browser?.close());

  async function expectLegible(
    name: string,
    session: Session,
    prepare: (page: Page) => Promise<void>,
  ): Promise<void> {
    await using inspector = await InspectorServer.open(session);
    const { page, faults } = await openPage(browser!, inspector.url);
    await prepare(page);
    expect([...(await flawsOn(page, name)), ...faults]).to.deep.equal([]);
    await page.close();
  }

  /** Advances a simulation until the Links panel lists a message. */
  async function stepToMessage(page: Page, session: Session): Promise<void> {
    await page.getByRole('button', { name: 'Links', exact: true }).click();
    while ((await page.getByRole('button', { name: 'Deliver' }).count()) === 0) {
      await session.order({ do: 'step' });
      await page.locator(`input[type=range][max="${session.history.end}"]`).waitFor();
    }
  }

  for (const protocol of ['paxos', 'raft', '2pc', 'paxos-commit', 'eventual'] as const) {
    it(`break no word and overflow nowhere for ${protocol}`, async () => {
      const session = await simulatedClusterSession({ protocol, nodes: 3, seed: 1, prompt: pagePrompt });
      await expectLegible(protocol, session, async (page) => {
        // Between two transactions, the opening role has no actor with a context.
        if (protocol === '2pc')
          await page.locator('.chart').getByRole('button', { name: 'coordinator' }).click();
        for (const line of ['set favourite-colour a rather light shade of blue', 'status']) {
          const outcomes = () =>
            session.history.from(0, session.history.end).filter(({ event }) => event === 'outcome').length;
          const before = outcomes();
          await session.order({ do: 'prompt', line });
          while (outcomes() === before) await session.order({ do: 'step' });
        }
        await page.locator('.prompt pre', { hasText: '│' }).waitFor();
        expect(await page.evaluate(FLAWS)).to.deep.equal([]);
        await session.order({ do: 'prompt', line: 'set a b' });
        await stepToMessage(page, session);
      });
    });
  }

  it("break no word and overflow nowhere for a user's protocol", async () => {
    const session = await simulatedProgramSession(lazyRegister, 1);
    await expectLegible('own', session, (page) => stepToMessage(page, session));
  });

  it('show the contexts and the drawing of a counterexample', async () => {
    const settings = { protocol: lazyRegister, surprises: 2 };
    const { found } = await exploreSmallWorld(settings);
    const traced = await traceModel(settings, found!.events);
    const run = {
      world: 'simulated',
      protocol: moduleBeside('../simulation/user-protocol/lazy-register', import.meta.url).href,
      seed: 0,
    } as const;
    const header = { trace: 'synod', version: 6, program: '', run } as const;
    await expectLegible(
      'counterexample',
      new RecordedSession({ file: 'explored', header, ...traced }, traced),
      async (page) => {
        await page.getByText('Violated: linearizable').click();
        await page.getByRole('button', { name: 'Actor', exact: true }).click();
        await page.locator('button[aria-pressed=true] .badge', { hasText: /[12]/ }).waitFor();
        await page.keyboard.press('0');
        await page.locator('.context dd', { hasText: '41' }).waitFor();
      },
    );
  });
});
