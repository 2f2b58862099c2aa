import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { openInspector } from 'synod/inspector';
import type { Locator } from '../../../../../fixtures/browser/index.ts';
import { moduleBeside } from '../../../../files.ts';
import { temporaryPaths } from '../../../durable/harness.ts';
import { button, FLAWS, openPage, region, shows, startBrowser } from '../browser.ts';

const ACTIVITIES = ['waiting', 'running', 'backing off', 'sleeping'];

describe('the console of a system with 50 machines', () => {
  const newPath = temporaryPaths();

  it('opens on a failed nightly job, and leads to its error, on a phone too', async function () {
    await using browser = await startBrowser(this);
    const file = `${newPath()}.mjs`;
    const base = moduleBeside('./overview-machines', import.meta.url);
    const aliases = Array.from({ length: 47 }, (_, number) => `idle as importCustomers${number}`);
    writeFileSync(file, `export * from '${base}'; export { ${aliases} } from '${base}';`);
    await using system = await createActorSystem({
      machines: pathToFileURL(file),
      dataDir: newPath(),
      threads: 1,
      closeGraceMs: 0,
      onActorFailed() {},
      onWarning() {},
    });
    const nightly = system.schedule('nightly-backup');
    await system
      .schedule('approvals')
      .set({ machine: 'order', input: { does: 'waiting' }, cron: '* * * * * *' });
    for (const input of [1, 2]) {
      await nightly.set({ machine: 'zipBackUp', input, cron: '0 2 29 2 *', timeZone: 'Europe/Berlin' });
      await (await nightly.runNow()).output().catch(() => {});
    }
    await system.enqueue(
      'order',
      ACTIVITIES.map((does, index) => ({ id: `o-${index}`, input: { does } })),
    );
    await using inspector = await openInspector(system);
    const { page, faults } = await openPage(browser, inspector.url, 'dark');
    const link = (name: string | RegExp) => page.getByRole('link', { name, exact: true }).first();
    const expectOnScreen = async (target: Locator): Promise<void> => {
      const { y, height } = (await target.boundingBox())!;
      expect(y + height).to.be.below(720);
      expect(await page.evaluate(FLAWS)).to.deep.equal([]);
    };

    for (const width of [390, 1280]) {
      await page.setViewportSize({ width, height: 720 });
      await link('Overview').click();
      await link(/^schedule approvals skipped/).waitFor();
      const failure = link(/^schedule nightly-backup failed .* eu-2 is full/);
      await expectOnScreen(width === 390 ? failure : link('order 5'));
      await failure.click();
      await expectOnScreen(page.locator('.details .notice').first());
      await link('Queues').click();
      await expectOnScreen(link('video'));
      await link(/^order 5/).click();
      for (const [index, does] of ACTIVITIES.entries()) {
        const row = page.locator('tr', { hasText: `o-${index}` });
        await shows(row.locator('.status'), does);
        await shows(row, JSON.stringify({ does }));
      }
      await expectOnScreen(page.locator('.runs a').first());
      await link('Schedules').click();
      await expectOnScreen(button(page, 'Run now').first());
    }

    const row = page.getByRole('row', { name: 'nightly-backup' });
    await button(row, 'Pause').click();
    await shows(row, 'paused');
    await button(row, 'Run now').click();
    await button(page.getByRole('dialog'), 'Run now').click();
    await link('zipBackUp 3 3 in error').click();
    await button(page, 'the bucket … is full 3').click();
    await shows(region(page, 'Runs'), 'the bucket eu-1 is full');
    await page.goto(`${inspector.url}#machine=order&id=o-0`);
    await button(page, 'approve').click();
    await button(page, 'Send').click();
    expect(await system.get('order', 'o-0').output()).to.deep.equal({ type: 'approve' });
    expect(faults).to.deep.equal([]);
  });
});
