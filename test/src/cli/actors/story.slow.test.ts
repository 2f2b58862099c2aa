import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { openInspector } from 'synod/inspector';
import { isLong } from '../../../long.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { ended, Workplace } from '../synod-process.ts';
import { jsonLines, openShop, type Shop } from './shop.ts';

const ORDERS = isLong ? 10_000 : 600;
const FAILED = ORDERS / 20;
const IDS = Array.from({ length: ORDERS }, (_, number) => `o-${number}`);
const hasCoupon = (id: string) => Number(id.slice(2)) % 20 === 0;

async function metricsOf(system: Shop): Promise<string> {
  return (await fetch(`http://${system.metricsAddress}/metrics`)).text();
}

describe('an incident, handled with synod actors', () => {
  it(`finds, explains and repairs ${FAILED} failed orders among ${ORDERS} without a duplicate payment`, async () => {
    using workplace = new Workplace();
    const [dataDir, ledger] = [join(workplace.path, 'data'), workplace.file('ledger', '')];
    const deploy = (isFixed: boolean) => openShop({ dataDir, listenMetrics: 0, config: { isFixed, ledger } });
    const synod = (...args: string[]) => workplace.run(['actors', ...args]);

    {
      await using system = await deploy(false);
      await using inspector = await openInspector(system);
      expect(await metricsOf(system)).to.include('synod_actor_failures_total{machine="order"} 0\n');
      for (let first = 0; first < IDS.length; first += 1000)
        await Promise.all(
          IDS.slice(first, first + 1000).map((id) =>
            system.start('order', {
              id,
              input: { id, ...(hasCoupon(id) && { coupon: 'SPRING' }) },
              ...PATIENT,
            }),
          ),
        );
      await until(async () => (await system.count({ status: 'active' }, PATIENT)).total === 0);
      expect(await metricsOf(system))
        .to.include(`synod_actor_failures_total{machine="order"} ${FAILED}\n`)
        .and.include(`synod_actors{machine="order",state="paying",status="error"} ${FAILED}\n`);

      const listed = await synod('list', '--status', 'error', '--json', '--url', inspector.url);
      const failed = jsonLines(listed.stdout).map(({ id }) => id);
      expect(failed.toSorted()).to.deep.equal(IDS.filter(hasCoupon).sort());
      const history = await synod('history', 'order', failed[0], '--url', inspector.url);
      expect(history.stdout).to.match(
        /xstate\.done\.actor\.charge +paying +TypeError: unknown coupon SPRING\n$/,
      );
      const shown = await synod('show', 'order', failed[0], '--url', inspector.url);
      expect(shown.stdout).to.match(/TypeError: unknown coupon SPRING\n +at .*shop-machines/);
    }

    {
      await using system = await deploy(true);
      await using inspector = await openInspector(system);
      const retried = await synod('retry', '--machine', 'order', '--yes', '--url', inspector.url);
      expect([retried.status, retried.stdout]).to.deep.equal([0, `${FAILED} retried, 0 failed\n`]);
      expect(retried.stderr).to.include(`${FAILED} actors match:\n  ${FAILED}  order  error  paying\n`);
      expect(await system.count()).to.deep.equal({
        total: ORDERS,
        byState: { paid: ORDERS },
        byStatus: { active: 0, done: ORDERS, error: 0 },
      });
      expect(await metricsOf(system)).not.to.include('status="error"');
    }
    expect(readFileSync(ledger, 'utf8').trimEnd().split('\n').sort()).to.deep.equal(IDS.toSorted());

    // As with `| head`, the reader closes the pipe while the listing is in progress.
    const listing = workplace.start(['actors', 'list', '--data', dataDir]);
    listing.stdout!.once('data', () => listing.stdout!.destroy());
    const { stdout, stderr } = await ended(listing);
    expect(stdout).to.match(/^MACHINE +ID +STATUS +STATE +ENTERED +AGE\norder +o-\d+ +done +paid /);
    expect(stderr).to.match(/^Times are in \S+\.\n$/);
    expect(workplace.leftBehind).to.deep.equal([]);
  });
});
