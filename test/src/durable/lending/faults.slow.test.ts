import { expect } from 'chai';
import { codeOf } from '../../../errors.ts';
import { seeds } from '../../../seeds.ts';
import { FAULTS, LEASE_MS, NODES, type Tick, WAIT } from '../closing/fleet.ts';
import { useMachines } from '../combinations/worlds.ts';
import { a, b, c, d, inbox } from './simulated-machines.ts';
import { ROLES, type Setup, Workers } from './workers.ts';

const WORK = { ms: 100, ticks: 1 };
const SERIAL = { concurrencyMax: 1 };
/** Requests within this time count as one point. */
const POINT_MS = 1;

type Actor = Awaited<ReturnType<Workers['start']>>;
type Event = (workers: Workers, first: Actor) => unknown;

/** Lends two jobs of one key. An event may hit the first loan. Checks what holds despite any fault. */
async function lendTwo(workers: Workers, atMs = 0, event?: Event) {
  const { fleet, queue } = workers;
  await queue.pause();
  const actors = [await workers.start(WORK), await workers.start(WORK)];
  const times = workers.watchPoints();
  await Promise.all([
    queue.resume(WAIT),
    event && fleet.wait(atMs - fleet.nowMs).then(() => event(workers, actors[0]!)),
  ]);
  const outputs = await Promise.all(actors.map((actor) => actor.output(WAIT).catch(({ code }) => code)));
  for (const [index, actor] of actors.entries()) {
    const output = outputs[index];
    if (typeof output !== 'number') continue;
    const starts = fleet.startsOf(actor.id);
    expect(starts.at(-1)).to.equal(fleet.starts[output]);
    expect(new Set(starts.flatMap(({ key }) => key ?? [])).size).to.equal(1);
    const ticks = (await Array.fromAsync(actor.events())).map((entry) => entry.event as Tick);
    expect(ticks.filter(({ start }) => start === output)).to.have.length(1);
    expect((await actor.describe(WAIT)).steps![0]!.interruptions ?? 0).to.be.at.least(starts.length - 1);
  }
  expect(workers.nodes).to.match(/^2*$/);
  await workers.expectNoPermits();
  expect(await Array.fromAsync(fleet.system.deadLetters({}, WAIT))).to.deep.equal([]);
  const order = fleet.starts.map(({ name }) => actors.findIndex(({ id }) => id === name)).join('');
  return { outputs, order, times, starts: fleet.starts };
}

function pointsAmong(times: readonly number[]): number[] {
  const points = times.slice(0, 1);
  for (const atMs of times) if (atMs - points.at(-1)! >= POINT_MS) points.push(atMs);
  return points;
}

async function atEveryPoint(
  setup: Setup,
  event: Event,
  check: (result: Awaited<ReturnType<typeof lendTwo>>) => void,
): Promise<void> {
  for (const seed of seeds(1, 10)) {
    const run = (atMs?: number) =>
      Workers.run({ queue: SERIAL, ...setup, seed }, (workers) =>
        lendTwo(workers, atMs, atMs ? event : undefined),
      );
    const { times, starts, order } = await run();
    const points = pointsAmong(times.filter((atMs) => atMs < starts[0]!.endMs! + 15));
    expect(order).to.equal('01');
    expect(points.length).to.be.above(8);
    for (const atMs of points)
      await run(atMs)
        .then(check)
        .catch((cause) => {
          throw new Error(`seed ${seed}, at ${atMs} ms: ${cause.message}`, { cause });
        });
  }
}

describe('a loan on simulated PostgreSQL', () => {
  useMachines({ a, b, c, d, inbox });

  for (const [role, node] of Object.entries(ROLES)) {
    for (const [name, fault] of Object.entries(FAULTS))
      it(`has one result and keeps its order if you ${name} the ${role} at any point`, () =>
        atEveryPoint(
          {},
          async ({ fleet }) => {
            await fault(fleet, node);
            await fleet.join(node);
          },
          ({ outputs, order }) => {
            for (const output of outputs) expect(output).to.be.a('number');
            expect(order).to.match(role === 'borrower' ? /^0+1+$/ : /^01$/);
          },
        ));

    it(`runs once, also with a bound of 0, if you close the ${role} at any point`, () =>
      atEveryPoint(
        { job: { interruptionsMax: 0 } },
        (workers) => workers.replace(node),
        ({ outputs }) => expect(outputs).to.deep.equal([0, 1]),
      ));
  }

  it('starts at most once with a bound of 0 if you kill the borrower at any point', () =>
    atEveryPoint(
      { job: { interruptionsMax: 0 } },
      ({ fleet }) => fleet.world.group.crash(2).then(() => fleet.join('2')),
      ({ order }) => expect(order).to.match(/^0?1?$/),
    ));

  it('runs once if you pause its job at any point', () =>
    atEveryPoint(
      {},
      async ({ fleet }, actor) => {
        await actor.pause().catch(({ code }) => expect(code).to.equal('SYNOD_ACTOR_ENDED'));
        await fleet.wait(LEASE_MS);
        await fleet.system.resume({});
      },
      ({ outputs }) => expect(outputs).to.have.members([0, 1]),
    ));

  for (const method of ['cancel', 'delete'] as const)
    it(`lets the next job follow if you ${method} its job at any point`, () =>
      atEveryPoint(
        {},
        (_, actor) => actor[method]().catch(({ code }) => expect(code).to.equal('SYNOD_ACTOR_ENDED')),
        ({ order, starts: [first, second] }) => {
          expect(order).to.match(/^0?1$/);
          if (second !== undefined) expect(second.startMs).to.be.at.least(first!.abortMs ?? first!.endMs!);
        },
      ));

  for (const [job, starts] of [
    [{ interruptionsMax: 2 }, 3],
    [{}, 8],
    [{ interruptionsMax: 9 }, 10],
  ] as const)
    it(`fails after ${starts} dead borrowers with the options ${JSON.stringify(job)}, until it is retried`, () =>
      Workers.run({ job }, async (workers, fleet) => {
        const actor = await workers.start({ ms: 3000 });
        for (let kills = 0; kills < starts; kills++) {
          while (fleet.starts.length === kills) await fleet.wait(100);
          await fleet.world.group.crash(2);
          await fleet.join('2');
        }
        expect(await codeOf(actor.output(WAIT))).to.equal('SYNOD_ACTOR_FAILED');
        expect((await actor.describe()).error).to.include({ code: 'SYNOD_TOO_MANY_INTERRUPTIONS' });
        await actor.retry();
        expect(await actor.output(WAIT)).to.equal(starts);
      }));

  it('does not count the closes of its borrowers against a bound', () =>
    Workers.run({}, async (workers, fleet) => {
      const actor = await workers.start({ ms: 3000 });
      for (let closes = 0; closes < 9; closes++) {
        while (fleet.starts.length === closes) await fleet.wait(100);
        await fleet.close('2', 0);
        await fleet.join('2');
      }
      expect(await actor.output(WAIT)).to.equal(9);
    }));

  it('is aborted and runs again if the database goes back in time', () =>
    Workers.run({}, async (workers, fleet) => {
      const actor = await workers.start({ ms: 4 * LEASE_MS });
      await fleet.wait(LEASE_MS);
      const backup = await fleet.world.backUp();
      await Promise.all(NODES.map((node) => workers.start(WORK, node, 'inbox')));
      await fleet.wait(LEASE_MS / 3);
      await fleet.world.restore(backup, () => {});
      await fleet.wait(LEASE_MS);
      expect(await actor.output(WAIT)).to.equal(1);
      expect(fleet.starts[0]!.abortMs).to.be.at.most(fleet.starts[1]!.startMs);
      await workers.expectNoPermits();
    }));
});
