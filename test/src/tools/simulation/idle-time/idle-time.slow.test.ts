import { expect } from 'chai';
import { createSimulatedCluster } from 'synod/simulation';
import { seededRandom } from '../../../../../actors/core/world.ts';
import { driverOf } from '../../../../drive.ts';
import { isLong } from '../../../../long.ts';
import { seeds } from '../../../../seeds.ts';
import type { ReminderEvent } from './reminder.ts';
import { DAY_MS, KINDS, type Kind, type Reminder, reminderWorld, timerBudget } from './reminder-world.ts';

const MONTH_MS = 30 * DAY_MS;
const SLOW = { electionTimeoutMs: 4000, heartbeatMs: 500, retryMs: 1000, quorumTimeoutMs: 4000 };

describe('idle virtual time in a cluster', () => {
  for (const protocol of ['raft', 'paxos'] as const) {
    it(`is skipped with several clients and a crashed leader (${protocol})`, async () => {
      await using system = await reminderWorld(protocol, { clockRates: { 1: 1.01, 2: 0.99 } });
      const all = [];
      for (let index = 0; index < 5; index++) {
        all.push(await system.arm(`a${index}`, MONTH_MS));
        // The clients poll at different times.
        await system.advance(180);
      }
      await system.advance(DAY_MS);
      await system.crash(await system.leader());
      await system.advance(MONTH_MS);
      for (const { rings } of all) expect(rings[0]).to.be.within(MONTH_MS, MONTH_MS + 50);
    });

    it(`is skipped after a scheduled partition has isolated the leader (${protocol})`, async () => {
      await using system = await reminderWorld(protocol);
      const { world } = system;
      const { rings } = await system.arm('a', MONTH_MS);
      const leader = String(await system.leader());
      world.clock.after(DAY_MS, () => {
        for (const node of world.nodes) if (node !== leader) void world.link(leader, node, false);
      });
      await system.advance(MONTH_MS + DAY_MS);
      expect(rings[0]).to.be.within(MONTH_MS, MONTH_MS + 50);
    });

    it(`is skipped on a slow network that loses frames (${protocol})`, async () => {
      const network = {
        latencyMsMin: 10,
        latencyMsMax: 25,
        lossProbability: 0.1,
        clientLossProbability: 0.1,
      };
      await using system = await reminderWorld(protocol, { network, timersMax: 20_000 });
      const { rings } = await system.arm('a', MONTH_MS);
      await system.advance(MONTH_MS + DAY_MS);
      expect(rings[0]).to.be.within(MONTH_MS, MONTH_MS + 5000);
    });
  }

  it('is not skipped before a slow election has replaced a crashed leader', async () => {
    await using system = await reminderWorld('raft', { settings: SLOW });
    const { world, records } = system;
    await world.kill(String(await system.leader()));
    const [crashMs, before] = [world.clock.now(), records.length];
    await system.advance(DAY_MS);
    const vote = records
      .slice(before)
      .find((record) => record.event === 'send' && record.messages.includes('requestVote'));
    expect(vote!.atMs - crashMs).to.be.below(5000);
  });

  it('is skipped between the rings of a daily timer, also when the actor is evicted', async () => {
    const days = isLong ? 365 : 20;
    await using system = await reminderWorld('raft', { timersMax: 2000 + 150 * days });
    const { rings } = await system.arm('a', DAY_MS, days);
    await system.advance((days + 1) * DAY_MS);
    expect(rings.map((ms) => Math.floor(ms / DAY_MS))).to.deep.equal(
      Array.from({ length: days }, (_, day) => day + 1),
    );
  });

  it('is skipped in the same way in every run of a seed', async () => {
    const traceOf = async () => {
      await using system = await reminderWorld('paxos');
      await system.world.run(DAY_MS);
      await system.crash(0);
      await system.world.run(MONTH_MS);
      return JSON.stringify(system.records);
    };
    expect(await traceOf()).to.equal(await traceOf());
  });

  for (const coordinator of ['single', 'replicated'] as const) {
    it(`is skipped between transactions (${coordinator} coordinator)`, async () => {
      const { trace } = timerBudget(10_000);
      const { cluster, world } = createSimulatedCluster({
        protocol: '2pc',
        coordinator,
        nodes: 3,
        seed: 1,
        trace,
      });
      await using _ = cluster;
      await world.runWhile(cluster.start(), 10_000);
      const client = await world.runWhile(cluster.client(), 10_000);
      await world.runWhile(client.put('colour', 'blue'), 10_000);
      await world.run(MONTH_MS);
      expect(await world.runWhile(client.get('colour'), 100)).to.equal('blue');
    });
  }

  it('is skipped once eventually consistent servers have converged', async () => {
    const { trace } = timerBudget(10_000);
    const { cluster, world } = createSimulatedCluster({ protocol: 'eventual', nodes: 3, seed: 1, trace });
    await using _ = cluster;
    const run = driverOf(world, 10_000);
    await run(cluster.start());
    await run(cluster.crash(2));
    await run((await run(cluster.client({ node: 0 }))).put('colour', 'blue'));
    await world.run(DAY_MS);
    await run(cluster.restart(2));
    await world.run(MONTH_MS);
    expect(await run((await run(cluster.client({ node: 2 }))).get('colour'))).to.equal('blue');
  });
});

describe('actors in a simulation that skips idle time', () => {
  const STEP_MS = 10_000;
  const STEPS = 8;

  /**
   * Runs random steps, one every 10 s, and returns what each subscriber saw and in which second. Delays expire
   * between the steps, so latencies, which differ between the runs, cannot change the order.
   */
  async function outcomesOf(kind: Kind, seed: number, skipIdle: boolean): Promise<string[][]> {
    await using system = await reminderWorld(kind, { seed, skipIdle, timersMax: Number.POSITIVE_INFINITY });
    const { world } = system;
    const random = seededRandom(seed);
    const actors: Reminder[] = [await system.start('a'), await system.start('b')];
    const outcomes = actors.map((actor) => {
      const seen: string[] = [];
      const note = (what: string) => seen.push(`${Math.floor(world.clock.now() / 1000)} s: ${what}`);
      actor.subscribe({
        next: ({ value, context }) => world.clock.now() > STEP_MS && note(`${value} ${context.rings}`),
        resync: () => note('resync'),
      });
      return seen;
    });
    let down: number | undefined;
    for (let step = 1; step <= STEPS; step++) {
      await world.run(step * STEP_MS);
      const actor = actors[random.integer(0, 1)]!;
      const arm = { type: 'arm', delayMs: random.integer(0, 3) * STEP_MS + 2000, times: 2 } as const;
      const events: ReminderEvent[] = [arm, arm, arm, { type: 'cancel' }, { type: 'fail' }];
      const event = step === 1 ? arm : events[random.integer(0, events.length + 1)];
      if (event !== undefined) {
        await system.run(actor.send(event));
      } else if (down === undefined) {
        down = await system.leader();
        await system.crash(down);
        // A durable system has no replica that could take over.
        if (kind === 'durable') await system.restart(down);
      } else {
        await system.restart(down);
        down = undefined;
      }
    }
    await world.run((STEPS + 2) * STEP_MS);
    return outcomes;
  }

  for (const kind of KINDS) {
    for (const seed of seeds(kind === 'durable' ? 5 : 1, 20)) {
      it(`have the same outcomes as without skipping (${kind}, seed ${seed})`, async () => {
        const expected = await outcomesOf(kind, seed, false);
        expect(expected.flat()).to.have.length.above(0);
        expect(await outcomesOf(kind, seed, true)).to.deep.equal(expected);
      });
    }
  }
});
