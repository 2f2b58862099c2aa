import { expect } from 'chai';
import type { ParticipantStatus } from '../../../../machines/two-phase-commit/client-messages.ts';
import { PRESUMPTIONS, type TwoPhaseCommitSettings } from '../../../../machines/two-phase-commit/settings.ts';
import type { Write } from '../../../../machines/two-phase-commit/transaction.ts';
import { Violation } from '../../../../src/tools/simulation/violation.ts';
import { isLong } from '../../../long.ts';
import { seeds } from '../../../seeds.ts';
import { storeRareBug } from '../../tools/simulation/support/store-rare-bugs.ts';
import {
  TwoPhaseWorld,
  type TwoPhaseWorldOptions,
} from '../../tools/simulation/support/two-phase/two-phase-world.ts';

const SETTINGS: Partial<TwoPhaseCommitSettings> = {
  voteTimeoutMs: 120,
  decisionTimeoutMs: 50,
  learnerTimeoutMs: 300,
  // Split even a small store into many pages.
  pageBytesMax: 200,
};
const KEYS = Array.from({ length: 40 }, (_, key) => `key ${String(key).padStart(2, '0')}`);
const JOIN_MS_MAX = 20_000;

interface Load {
  stop(): Promise<void>;
}

/** Starts clients that write and delete keys until they are stopped. */
function loadOn(world: TwoPhaseWorld, clients: number): Load {
  const state = { isOver: false };
  const work = async (client: number): Promise<void> => {
    for (let number = 1; !state.isOver; number++) {
      const key = (step: number) => KEYS[(client * 11 + number * 7 + step) % KEYS.length]!;
      const writes: Write[] = [
        [key(0), `${client}.${number}`],
        [key(5), null],
      ];
      await world.attempt(`client-${client}`, { writes });
    }
  };
  const working = Array.from({ length: clients }, (_, client) => work(client));
  return {
    async stop() {
      state.isOver = true;
      await world.runWhile(Promise.all(working), 5000);
    },
  };
}

async function worldWith(
  settings: Partial<TwoPhaseCommitSettings> = {},
  seed = 1,
  followers = 2,
): Promise<TwoPhaseWorld> {
  const world = new TwoPhaseWorld({ seed, followers, settings: { ...SETTINGS, ...settings } });
  await world.start();
  const writes = KEYS.map((key): Write => [key, `first value of ${key}`]);
  await world.runWhile(world.attempt('first', { writes }), 1000);
  return world;
}

async function isMember(world: TwoPhaseWorld, node: string): Promise<boolean> {
  const report = (await world.reports()).get(node) as ParticipantStatus | undefined;
  return report?.isMember === true;
}

async function untilMember(world: TwoPhaseWorld, node: string): Promise<void> {
  const untilMs = world.host.clock.now() + JOIN_MS_MAX;
  while (!(await isMember(world, node))) {
    if (world.host.clock.now() > untilMs)
      throw new Violation('who asks is taken in', JSON.stringify([...(await world.reports())]));
  }
}

async function conclude(world: TwoPhaseWorld): Promise<void> {
  await world.settle(JOIN_MS_MAX);
  const [, outcome] = await world.runWhile(world.attempt('last', { writes: [['last', 'of all']] }), 1000);
  expect(outcome).to.equal('committed');
  await world.settle();
  world.checkState();
}

for (const presume of PRESUMPTIONS) {
  describe(`a joining follower with presume: '${presume}'`, () => {
    it('receives all data while clients keep writing', async () => {
      for (const seed of seeds(3)) {
        await using world = await worldWith({ presume }, seed);
        const load = loadOn(world, 3);
        await world.add('3');
        await untilMember(world, '3');
        await world.run(50);
        await load.stop();
        await conclude(world);
      }
    });

    it('receives all data again after losing its disks, while clients keep writing', async () => {
      for (const seed of seeds(3)) {
        await using world = await worldWith({ presume }, seed, 3);
        const load = loadOn(world, 3);
        await world.run(20 + (seed % 20));
        await world.kill('2');
        world.forget('2');
        await world.restart('2');
        await untilMember(world, '2');
        await load.stop();
        await conclude(world);
      }
    });
  });
}

describe('a joining follower', () => {
  it('serves no reads before it is a member', async () => {
    await using world = await worldWith();
    await world.add('3');
    await world.run(2);
    world.send('3', 'participant', { type: 'read', id: 1, keys: ['key 00'] });
    const value = world.client('reader').read(['key 00'], '3');
    expect(await isMember(world, '3')).to.equal(false);
    // The value comes from another follower.
    expect(await world.runWhile(value, 1000)).to.deep.equal([[2 ** 32 + 1, 'first value of key 00']]);
  });

  it('becomes a member when another node joins concurrently', async () => {
    await using world = await worldWith();
    await world.add('3');
    await world.add('4');
    await untilMember(world, '3');
    await untilMember(world, '4');
    await conclude(world);
  });

  it('rejoins from scratch after losing only its store', async () => {
    await using world = await worldWith({}, 1, 3);
    await world.settle();
    await world.kill('2');
    const store = world.host.storeDiskOf('2');
    store.rot([...store.records.from('')][0]!.key);
    await world.restart('2');
    expect(await isMember(world, '2')).to.equal(false);
    await untilMember(world, '2');
    await conclude(world);
  });

  it('remains a member after it and the leader restart', async () => {
    await using world = await worldWith();
    await world.add('3');
    await untilMember(world, '3');
    for (const node of ['3', '0']) {
      await world.kill(node);
      await world.restart(node);
    }
    expect(await isMember(world, '3')).to.equal(true);
    await conclude(world);
    await world.kill('3');
    const [, outcome, reason] = await world.runWhile(world.attempt('a', { writes: [['x', 'no']] }), 1000);
    expect([outcome, reason]).to.deep.equal(['aborted', 'timeout']);
  });

  it('stops delaying commits within learnerTimeoutMs if it crashes while joining', async () => {
    await using world = await worldWith();
    await world.add('3');
    await world.run(5);
    await world.kill('3');
    await world.run(SETTINGS.learnerTimeoutMs! + 50);
    const [, outcome] = await world.runWhile(world.attempt('a', { writes: [['x', 'yes']] }), 1000);
    expect(outcome).to.equal('committed');
  });

  for (const [crash, victims] of Object.entries({
    'it crashes': ['3'],
    'the leader crashes': ['0'],
    'a source follower crashes': ['1'],
    'every node crashes': ['0', '1', '2', '3'],
  })) {
    it(`becomes a member if ${crash} at any point during the join`, async () => {
      const start = async (): Promise<{ world: TwoPhaseWorld; load: Load }> => {
        const world = await worldWith({ pageBytesMax: 1000 });
        const load = loadOn(world, 2);
        await world.add('3');
        return { world, load };
      };
      let events = 0;
      {
        const { world } = await start();
        await using _ = world;
        while (!(await isMember(world, '3'))) events += 1;
        // Each status poll spans many events, so scale the count.
        events *= 60;
      }
      for (let event = 0; event < events; event += isLong ? 3 : 42) {
        const { world, load } = await start();
        await using _ = world;
        try {
          for (let step = 0; step < event; step++) await world.step();
          for (const victim of victims) await world.kill(victim);
          await world.run(event % 2 === 0 ? 1 : 100);
          for (const victim of victims) await world.restart(victim);
          await world.run(100);
          await load.stop();
          await untilMember(world, '3');
          await conclude(world);
        } catch (cause) {
          throw new Error(`${victims} at event ${event}: ${String(cause)}`, { cause });
        }
      }
    });
  }
});

describe('a follower that joins over slow links', () => {
  /** Creates a cluster in which node 3 joins over links with the given latency. */
  async function worldWithNewcomer(
    delayMs: number,
    options: TwoPhaseWorldOptions = {},
  ): Promise<TwoPhaseWorld> {
    const settings: Partial<TwoPhaseCommitSettings> = { pageBytesMax: 500, ...options.settings };
    const world = new TwoPhaseWorld({ ...options, settings });
    await world.start();
    const writes = KEYS.map((key): Write => [key, `first value of ${key}`]);
    await world.runWhile(world.attempt('first', { writes }), 1000);
    const { nodes } = world;
    await world.add('3');
    for (const node of nodes)
      for (const [a, b] of [[node, '3'] as const, ['3', node] as const])
        await world.host.changeLink(a, b, { delayMs });
    return world;
  }

  for (const delayMs of [60, 100, 250, 500]) {
    it(`becomes a member with a latency of ${delayMs} ms`, async () => {
      await using world = await worldWithNewcomer(delayMs);
      const load = loadOn(world, 3);
      await untilMember(world, '3');
      await load.stop();
    });
  }

  it('becomes a member despite lost, duplicated and reordered frames', async () => {
    for (const seed of seeds(5)) {
      const network = {
        lossProbability: 0.1,
        duplicateProbability: 0.2,
        reorderProbability: 0.2,
        reorderMsMax: 100,
      };
      await using world = await worldWithNewcomer(100, { seed, network });
      const load = loadOn(world, 3);
      await untilMember(world, '3');
      await load.stop();
    }
  });

  it('becomes a member even with a long write-behind delay', async () => {
    await using world = await worldWithNewcomer(60, { settings: { writeBehindMs: 60_000 } });
    await untilMember(world, '3');
  });

  it('does not cause concurrent writes to abort', async () => {
    await using world = await worldWithNewcomer(250, { settings: { groupsOpenMax: 8 } });
    const load = loadOn(world, 3);
    await untilMember(world, '3');
    await load.stop();
    expect(world.attempts.filter(({ outcome }) => outcome?.[1] !== 'committed')).to.deep.equal([]);
  });

  it('never becomes a member if an injected bug restarts the join on every retried request', async () => {
    const { instrument } = storeRareBug('a repeated join request restarts the state transfer');
    await using world = await worldWithNewcomer(100, { instruments: [instrument] });
    const error = await untilMember(world, '3').catch((reason: unknown) => reason);
    expect(error).to.be.instanceOf(Violation);
  });
});
