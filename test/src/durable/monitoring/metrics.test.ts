import { expect } from 'chai';
import { Gauge, Registry } from 'prom-client';
import { placeAmong } from '../../../../src/durable/messages/placement.ts';
import { Scraper } from '../../../../src/durable/monitoring/scraper.ts';
import { createTestSystem, type TestSystem } from '../../../../src/durable/testing/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { describeEachSystem } from '../operating/systems.ts';
import * as machines from './machines.ts';

async function scrape(
  system: Pick<TestSystem, 'advance'>,
  registry: Pick<Registry, 'metrics'>,
  ms = 10,
): Promise<string[]> {
  const [text] = await Promise.all([registry.metrics(), system.advance(ms)]);
  return text.split('\n');
}

describeEachSystem('metrics', (open) => {
  it('counts actors, events, failures, retries and dead letters', async () => {
    await using system = await open({ machines, supervision: { restartsMax: 1, backOffMs: 0 } });
    const registry = new Registry();
    system.registerMetrics(registry);
    expect(await scrape(system, registry)).to.include('synod_actor_failures_total{machine="order"} 0');
    const broken = await system.start('order', { id: 'a' });
    for (let count = 0; count < 2; count++) await rejectionOf(broken.ask({ type: 'bug' }));
    await (await system.start('order', { id: 'b' })).send({ type: 'insist' });
    await system.advance(60_000);
    expect(await scrape(system, registry)).to.include.members([
      'synod_actor_system_up 1',
      'synod_actors{machine="order",state="open",status="error"} 1',
      'synod_actors{machine="order",state="paid",status="active"} 1',
      'synod_actor_failures_total{machine="order"} 2',
      'synod_actor_retries_total{machine="order",kind="restart"} 1',
      'synod_actor_retries_total{machine="order",kind="attempt"} 1',
      'synod_actor_dead_letters_total{reason="threw"} 2',
      'synod_actor_events_total{machine="order"} 6',
      'synod_actor_processing_seconds_count{machine="order"} 8',
      'synod_actor_timer_lateness_seconds_count{machine="order"} 1',
      'synod_actor_mailbox_depth 0',
    ]);
    await broken.retry({ skip: true });
    const lines = await scrape(system, registry);
    expect(lines).to.include('synod_actor_retries_total{machine="order",kind="operator"} 1');
    expect(lines.join()).not.to.include('status="error"');
  });

  it('reports full mailboxes, and keeps its counters across a crash', async () => {
    await using system = await open({ machines, supervision: { restartsMax: 1, backOffMs: 3_600_000 } });
    const registry = new Registry();
    system.registerMetrics(registry);
    for (const [id, notes] of [
      ['a', 2],
      ['b', 3],
    ] as const) {
      const actor = await system.start('order', { id });
      await rejectionOf(actor.ask({ type: 'bug' }));
      for (let count = 0; count < notes; count++) await actor.send({ type: 'note' });
    }
    const depths = ['synod_actor_mailbox_depth 5', 'synod_actor_mailbox_depth_max 3'];
    expect(await scrape(system, registry)).to.include.members(depths);
    await system.crash();
    await system.start('order', { id: 'c' });
    await system.advance(100);
    expect(await scrape(system, registry)).to.include.members([
      ...depths,
      'synod_actor_events_total{machine="order"} 3',
    ]);
  });
});

describe('registerMetrics', () => {
  it('keeps the last values of a thread that is down, and omits the gauges once all are down', async () => {
    await using system = await createTestSystem({ machines, threads: 2 });
    const registry = new Registry();
    system.registerMetrics(registry);
    await system.start('stock', { id: 's' });
    await system.advance(10);
    const gauges = (await scrape(system, registry)).filter((line) => line.startsWith('synod_actors{'));
    const owner = placeAmong(['stock', 's'], 2);
    await system.crash(owner);
    expect(await scrape(system, registry)).to.include.members(['synod_actor_system_up 0', gauges[0]]);
    await system.crash(1 - owner);
    const lines = await scrape(system, registry);
    expect(lines).to.include.members([
      'synod_actor_system_up 0',
      'synod_actor_events_total{machine="stock"} 1',
    ]);
    expect(lines.join()).not.to.include('synod_actors{');
  });

  it('shares a registry among systems with different labels, and unregisters on close', async () => {
    const registry = new Registry();
    {
      await using first = await createTestSystem({ machines });
      await using second = await createTestSystem({ machines });
      first.registerMetrics(registry);
      expect(() => second.registerMetrics(registry)).to.throw('labels');
      const unregister = second.registerMetrics(registry, { labels: { system: 'b' } });
      const [lines] = await Promise.all([scrape(first, registry), second.advance(10)]);
      expect(lines).to.include.members(['synod_actor_system_up 1', 'synod_actor_system_up{system="b"} 1']);
      unregister();
      expect((await scrape(first, registry)).join()).not.to.include('system="b"');
    }
    expect(registry.getMetricsAsArray()).to.deep.equal([]);
  });

  it('names counters correctly in an OpenMetrics registry', async () => {
    await using system = await createTestSystem({ machines });
    const registry = new Registry();
    registry.setContentType(Registry.OPENMETRICS_CONTENT_TYPE as never);
    const unregister = system.registerMetrics(registry);
    expect(await scrape(system, registry)).to.include('synod_actor_events_total{machine="order"} 0');
    unregister();
    expect(registry.getMetricsAsArray()).to.deep.equal([]);
  });

  it('rejects wrong arguments by name', async () => {
    await using system = await createTestSystem({ machines });
    const registry = new Registry();
    expect(() => system.registerMetrics({} as never)).to.throw('registry');
    expect(() => system.registerMetrics(registry, { labels: { machine: 'a' } })).to.throw('labels');
    new Gauge({ name: 'synod_actors', help: 'taken', registers: [registry] });
    expect(() => system.registerMetrics(registry)).to.throw('synod_actors');
    expect(registry.getMetricsAsArray()).to.have.length(1);
  });

  it('reports that the system is down on a follower that knows no leader', async () => {
    const problems = [undefined, 'no leader is known'];
    const scraper = new Scraper({
      machines: [],
      measure: () => expect.fail('a follower must not measure'),
      flushTimes: () => undefined,
      memberState: async () => ({ leads: false, problem: problems.shift() }),
    });
    for (const isUp of [undefined, false])
      expect(await scraper.scrape()).to.include({ isUp, shards: undefined });
  });

  it('reports the actors of a cluster member only while it leads', async () => {
    const states = [{ leads: false }, { leads: true, term: 1 }, { leads: true, term: 2 }];
    const measurement = {
      epoch: '',
      totals: [],
      groups: [],
      inMemory: 0,
      mailboxDepth: 0,
      mailboxDepthMax: 0,
    };
    const scraper = new Scraper({
      machines: [],
      measure: async () => [measurement],
      flushTimes: () => undefined,
      memberState: async () => states.shift() ?? { leads: true, term: 2 },
    });
    for (const shards of [undefined, undefined, [measurement]])
      expect((await scraper.scrape()).shards).to.deep.equal(shards);
  });
});
