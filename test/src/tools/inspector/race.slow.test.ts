import { once } from 'node:events';
import { expect } from 'chai';
import { lateReply } from '../../../../fixtures/races/index.ts';
import { ended, Workplace } from '../../cli/synod-process.ts';
import { search, traceOf } from '../../durable/testing/race-traces.ts';
import { openPage, startBrowser } from './browser.ts';

describe('synod replay with the trace of a race', () => {
  it('explains how to view and repeat the run if --inspect is missing', async () => {
    using file = await traceOf(search(lateReply, 'cli'));
    using workplace = new Workplace();
    const { status, stderr } = await workplace.run(['replay', file.path]);
    expect(status).not.to.equal(0);
    expect(stderr).to.include(`synod replay ${file.path} --inspect`).and.include('replay option');
  });

  it('steps through the run in a browser, by click and by keyboard', async function () {
    await using browser = await startBrowser(this);
    using file = await traceOf(search(lateReply, 'page'));
    using workplace = new Workplace();
    const child = workplace.start(['replay', file.path, '--inspect']);
    const exit = ended(child);
    try {
      const [url] = await once(child.stdout!, 'data');
      const { page, faults } = await openPage(browser, url.trim());
      const basket = page.getByRole('region', { name: 'basket/page' });
      await page.getByText('the test fails: the pencil costs 9000').waitFor();
      await page.locator('.marked > text', { hasText: 'quote' }).click();
      await page.locator('.race-step', { hasText: "receives quote { item: 'piano'" }).waitFor();
      await basket.locator('[data-state="basket.priced"].active').waitFor();
      await basket.locator('dd.changed', { hasText: 'pencil: 9000' }).waitFor();
      expect(await basket.locator('.lit .wire').count()).to.equal(2);
      expect(await page.locator('.lanes text').allTextContents()).to.deep.equal([
        'the test',
        'catalog/page',
        'basket/page',
      ]);

      await page.keyboard.press('ArrowUp');
      await page.locator('.race-step', { hasText: 'a delay of 500 ms ends' }).waitFor();
      await basket.locator('[data-state="basket.asking"].active').waitFor();
      await page.keyboard.press('Home');
      await basket.waitFor({ state: 'detached' });
      expect(await page.getByTitle('Play (Space)').isVisible()).to.equal(false);
      expect(faults).to.deep.equal([]);
    } finally {
      child.kill();
      await exit;
    }
  });
});
