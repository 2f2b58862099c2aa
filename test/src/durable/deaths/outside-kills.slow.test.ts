import { expect } from 'chai';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import { hasTypicalSeeds, seeds } from '../../../seeds.ts';
import { NO_TIMEOUT, open } from './virtual-world.ts';

const KILLS = 20;
const GAP_MS = { min: 200, max: 60_000 };

interface Population {
  /** Functions whose step only waits. */
  readonly jobs: number;
  /** Statecharts with a running promise. Each receives an event at every restart, and has a neighbour with a timer. */
  readonly charts: number;
}

const POPULATIONS: readonly Population[] = [
  { jobs: 1, charts: 0 },
  { jobs: 5, charts: 0 },
  { jobs: 0, charts: 2 },
];

/** Returns the gaps between the kills: uniform for an even seed, and log-uniform for an odd one. */
function gapsOf(seed: number): number[] {
  const random = derivedRandom(seed, 'gaps');
  const { min, max } = GAP_MS;
  return Array.from({ length: KILLS }, () =>
    seed % 2 === 0 ? min + (max - min) * random.next() : min * (max / min) ** random.next(),
  );
}

/**
 * Kills a process after each gap.
 * @returns Whether an actor has failed, and for each restart the time until all actors were running again. That time
 * continues across later kills.
 */
async function suffer(gapsMs: readonly number[], { jobs, charts }: Population) {
  await using world = await open('durable');
  const { system, run } = world;
  const idsOf = (length: number) => Array.from({ length }, (_, id) => String(id));
  for (const id of idsOf(jobs)) await run(system.start('job', { id, input: { ...world.input(), id } }));
  for (const id of idsOf(charts)) await run(system.start('ticker', { id }));
  const patients = await run(Promise.all(idsOf(charts).map(world.start)));
  for (const patient of patients) await run(patient.ask({ type: 'work' }));

  const waitsMs: number[] = [];
  const restartsMs: number[] = [];
  const silent = new Set<unknown>();
  const noteRunning = (actor: unknown): void => {
    if (silent.delete(actor) && silent.size === 0)
      for (const restartMs of restartsMs.splice(0)) waitsMs.push(world.now() - restartMs);
  };
  world.onStep = noteRunning;
  for (const gapMs of gapsMs) {
    await world.pass(gapMs);
    const killed = world.kill();
    restartsMs.push(world.now());
    for (const id of idsOf(jobs)) silent.add(id);
    for (const patient of patients) {
      const call = patient.ask({ type: 'count' }, NO_TIMEOUT);
      silent.add(call);
      call.then(
        () => noteRunning(call),
        () => {},
      );
    }
    await run(killed);
  }
  for (;;) {
    await world.pass(1000);
    const hasFailed = (await run(system.count({ status: 'error' }))).total > 0;
    if (hasFailed || silent.size === 0) return { hasFailed, waitsMs };
  }
}

describe('kills from outside, in virtual time', () => {
  it('fail an innocent actor in at most one of 1,000 random schedules', async () => {
    const failed: number[] = [];
    const waitsMs: number[] = [];
    let schedules = 0;
    for (const seed of seeds(6, 1000)) {
      schedules += 1;
      const result = await suffer(gapsOf(seed), POPULATIONS[seed % POPULATIONS.length]!);
      if (result.hasFailed) failed.push(seed);
      waitsMs.push(...result.waitsMs);
    }
    waitsMs.sort((a, b) => a - b);
    const waitMs = (share: number) => Math.round(waitsMs[Math.floor(share * (waitsMs.length - 1))]!);
    console.log(
      `      ${failed.length} of ${schedules} schedules failed an actor. Waits after a restart: median ${waitMs(0.5)} ms,`,
      `90% ${waitMs(0.9)} ms, 99% ${waitMs(0.99)} ms, maximum ${waitMs(1)} ms`,
    );
    // At exactly that rate, six new seeds include one failure in 1 of 170 runs, but two in only 1 of 67,000.
    const failuresMax = hasTypicalSeeds ? schedules / 1000 : Math.ceil(schedules / 1000);
    expect(failed.length, `the seeds ${failed}`).to.be.at.most(failuresMax);
    if (hasTypicalSeeds) expect(waitMs(0.5)).to.be.below(1000);
  });

  const schedules: Record<string, readonly number[]> = {
    'uneven gaps': [200, 200, 3000, 2000, 2000, 6000, 10_000, 3000],
    'gaps that grow by 300 ms': Array.from({ length: KILLS }, (_, index) => 200 + 300 * index),
    'gaps that grow by a third': Array.from({ length: KILLS }, (_, index) => 200 * (4 / 3) ** index),
    'gaps that double': Array.from({ length: 9 }, (_, index) => 200 * 2 ** index),
    'the regular gaps of a liveness probe': Array(KILLS).fill(10_000),
  };
  for (const [name, gapsMs] of Object.entries(schedules))
    it(`fail no waiting function with ${name}`, async () => {
      expect((await suffer(gapsMs, { jobs: 1, charts: 0 })).hasFailed).to.equal(false);
    });

  for (const lifetimeMs of [300, 1500])
    it(`delay 30 waiting functions only briefly after twenty crashes, ${lifetimeMs} ms apart`, async () => {
      const { hasFailed, waitsMs } = await suffer(Array(KILLS).fill(lifetimeMs), { jobs: 30, charts: 0 });
      expect(hasFailed).to.equal(false);
      expect(waitsMs.at(-1)).to.be.below(6000);
    });
});
