import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import type { ActorSystem } from 'synod';
import { moduleBeside } from '../../../files.ts';
import { isLong } from '../../../long.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Deployment } from './deployment.ts';

const machines = moduleBeside('./backlog-machines', import.meta.url);
const JOBS = isLong ? 100_000 : 30_000;

/** Does one thing of each kind that a backlog must not hold up. */
async function useOthers(system: ActorSystem): Promise<void> {
  const outputOf = async (machine: string) =>
    (await system.enqueue(machine, [{}], PATIENT))[0]!.output(PATIENT);
  const results = await Promise.all([
    ...['login', 'booking', 'nap'].map(outputOf),
    system.start('cart', { id: randomUUID(), ...PATIENT }).then((cart) => cart.ask({ type: 'add' }, PATIENT)),
    system.get('newsletter', `${JOBS - 1}`).getSnapshot(PATIENT),
    system.cancel({ machine: 'cart' }, PATIENT),
  ]);
  expect(results.slice(0, 3)).to.deep.equal(['sent', 'booked', 'awake']);
}

/** Waits for as long as the count grows, which may take longer than a single wait may. */
async function untilCounted(queue: ReturnType<ActorSystem['queue']>): Promise<void> {
  for (let tenths = 1; tenths <= 10; tenths++)
    await until(async () => (await queue.describe(PATIENT)).waiting >= (tenths * JOBS) / 10);
}

describe('a backlog on PostgreSQL', () => {
  const server = usePostgres();

  it('is overtaken by calls, timers, bulk actions and other queues, after an enqueue and after a restart', async () => {
    await using deployment = new Deployment(server(), { shards: 16 });
    const worker = await deployment.spawn({ machines });
    const web = (await deployment.connect({ machines })) as unknown as ActorSystem;
    const queue = web.queue('newsletters');
    await queue.pause(PATIENT);
    await web.enqueue(
      'newsletter',
      Array.from({ length: JOBS }, (_, id) => ({ id: `${id}` })),
      PATIENT,
    );
    await useOthers(web);
    expect(await queue.describe(PATIENT)).to.include({ isIncomplete: true });
    await untilCounted(queue);
    await worker.close();
    await deployment.spawn({ machines });
    await useOthers(web);
    expect(await queue.describe(PATIENT)).to.include({ isIncomplete: true });
    await untilCounted(queue);
  });
});
