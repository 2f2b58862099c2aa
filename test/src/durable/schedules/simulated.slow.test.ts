import { expect } from 'chai';
import { pause } from '../../../../actors/core/world.ts';
import { TABLES } from '../../../../src/durable/data/records.ts';
import type { ActorSystem } from '../../../../src/index.ts';
import { moduleBeside } from '../../../files.ts';
import { type Mode, useMachines, worldOf } from '../combinations/worlds.ts';
import { echo } from './machines.ts';

const DAY_MS = 86_400_000;
const WAIT = { timeoutMs: 60_000 };

async function inWorld(
  mode: Mode,
  doneMs: number,
  script: (system: ActorSystem, world: ReturnType<typeof worldOf>) => Promise<void>,
): Promise<void> {
  const machines = String(moduleBeside('./machines', import.meta.url));
  const nodes = mode === 'raft' ? ['0', '1', '2'] : ['0'];
  await using world = worldOf({
    mode,
    seed: 1,
    nodes,
    machines,
    release: () => 1,
    retention: true,
    doneMs,
    idleMs: DAY_MS,
    inMemoryMax: 1000,
  });
  await world.host.runWhile(
    world.start().then(() => script(world.owner as unknown as ActorSystem, world)),
    8 * DAY_MS,
  );
  world.violations.throwFirst();
}

describe('a schedule in the simulator', () => {
  useMachines({ echo });

  for (const mode of ['durable', 'postgres', 'raft'] as const)
    it(`makes up for downtime with one run of its earlier definition: ${mode}`, () =>
      inWorld(mode, DAY_MS, async (system, world) => {
        const schedule = system.schedule('s');
        await schedule.set({ machine: 'echo', input: 'old', cron: '*/10 * * * * *' }, WAIT);
        const { nextAt } = await schedule.describe(WAIT);
        await Promise.all(world.nodes.map((node) => world.group.crash(Number(node))));
        await pause(world.host.clock, nextAt! + 31_000 - world.host.timeMs);
        await Promise.all(world.nodes.map((node) => world.restart(node)));
        await schedule.set({ machine: 'echo', input: 'new', cron: '@yearly' }, WAIT);
        await pause(world.host.clock, 11_000);
        const { lastRun } = await schedule.describe(WAIT);
        expect([
          lastRun!.at,
          (await system.count()).total,
          await system.get('echo', lastRun!.id).output(),
        ]).to.deep.equal([nextAt, 1, 'old']);
      }));

  it('runs every minute for a week in constant space', () =>
    inWorld('durable', 600_000, async (system, world) => {
      await system.schedule('s').set({ machine: 'echo', cron: '* * * * *' });
      const sizes: number[] = [];
      for (let day = 0; day < 7; day++) {
        await pause(world.host.clock, DAY_MS);
        const { journal } = world.storedOn()[0]!;
        const records = Object.values(TABLES).flatMap((table) => [...journal.range([table])]);
        sizes.push(records.reduce((sum, [key, bytes]) => sum + `${key}`.length + bytes.byteLength, 0));
        expect((await system.count({ status: 'done' })).total).to.be.within(9, 12);
      }
      expect(Math.max(...sizes)).to.be.below(1.25 * sizes[0]!);
    }));
});
