import { rmSync } from 'node:fs';
import { expect } from 'chai';
import { actorOf } from 'synod/actor';
import { createMachine, sendTo } from 'xstate';
import { race } from '../../../../../fixtures/races/race.ts';
import { RaceSearch } from '../../../../../src/durable/testing/races/race-search.ts';
import { searchStrategy, UniformStrategy } from '../../../../../src/durable/testing/races/strategies.ts';
import { isLong } from '../../../../long.ts';
import { WAIT_MS_MAX } from '../../../../timeouts.ts';
import { CLASSIC_RACES } from './classic.ts';

const SEEDS = isLong ? 40 : 2;
const RUNS = 200;

/** The race needs one event to stay behind a relay through this many actors. */
const HOPS = 12;

const to = (machine: string, id: string, type: string) =>
  sendTo(({ self }) => actorOf(self, machine, id), { type });
const machines = {
  goal: createMachine({
    initial: 'open',
    states: { open: { on: { direct: 'right', relayed: 'wrong' } }, right: {}, wrong: {} },
  }),
  relay: createMachine({
    on: {
      go: { actions: [to('goal', 'g', 'direct'), to('relay', '1', 'relayed')] },
      relayed: {
        actions: sendTo(
          ({ self }) =>
            Number(self.id) < HOPS
              ? actorOf(self, 'relay', `${Number(self.id) + 1}`)
              : actorOf(self, 'goal', 'g'),
          { type: 'relayed' },
        ),
      },
    },
  }),
};
const longRelay = race({
  racy: machines,
  fixed: machines,
  async scenario(system) {
    const goal = await system.start('goal', { id: 'g' });
    for (let id = 0; id <= HOPS; id++) await system.start('relay', { id: `${id}` });
    await system.get('relay', '0').send({ type: 'go' });
    return (await goal.waitFor(({ value }) => value !== 'open')).value;
  },
  check: (value) => expect(value).to.equal('right'),
});

type Subject = (typeof CLASSIC_RACES)[number][1];

/** Returns the mean number of runs until a race is found. A seed that finds none counts as all its runs. */
async function runsToFind(
  subject: Subject,
  strategyOf: typeof searchStrategy,
  delayMsMax: number,
): Promise<number> {
  const { racy: machines, invariant, scenario, check } = subject;
  let total = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const options = {
      machines,
      ...(invariant && { invariant }),
      seed,
      delayMsMax,
      runs: RUNS,
      runMsMax: WAIT_MS_MAX,
    };
    const test = async (system: never) => check(await scenario(system, 'a'));
    const search = new RaceSearch(async () => options as never, test, strategyOf);
    total += await search.search().then(
      ({ runs }) => runs,
      ({ message, traceFile }) => {
        rmSync(traceFile, { force: true });
        return Number(/^in run (\d+)/.exec(message)![1]);
      },
    );
  }
  return total / SEEDS;
}

describe('the search of testRaces, compared with uniform choice', () => {
  const uniform: typeof searchStrategy = (_, limits) => new UniformStrategy(limits);

  async function compare(name: string, subject: Subject, delayMsMax: number): Promise<[number, number]> {
    const runs = await runsToFind(subject, searchStrategy, delayMsMax);
    const uniformRuns = await runsToFind(subject, uniform, delayMsMax);
    if (isLong)
      console.log(
        `      ${name}: ${runs.toFixed(1)} runs, and ${uniformRuns.toFixed(1)} with uniform choice`,
      );
    return [runs, uniformRuns];
  }

  it('needs a fraction of the runs if an event must stay behind many others', async () => {
    const [runs, uniformRuns] = await compare('longRelay without delays', longRelay as never, 0);
    expect(runs).to.be.below(uniformRuns / 5);
  });

  it('needs about as few runs for the classic races', async () => {
    const totals = [0, 0];
    for (const [name, subject] of [...CLASSIC_RACES, ['longRelay', longRelay as never] as const])
      for (const [index, runs] of (await compare(name, subject, 1000)).entries()) totals[index]! += runs;
    expect(totals[0]).to.be.below(totals[1]! * 1.5);
  });
});
