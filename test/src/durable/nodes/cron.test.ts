import { expect } from 'chai';
import { BadOptionError } from 'synod';
import { type CronDelay, cron } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import { assign, createActor, SimulatedClock, setup } from 'xstate';
import { scheduleOf } from '../../../../src/durable/logic/schedule.ts';
import fc from '../../../fast-check.ts';
import { DeployedActor } from './reconcile/deployed-actor.ts';

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const BERLIN = { timeZone: 'Europe/Berlin' };
const at = (time: string): number => Date.parse(`2030-${time}Z`);
const describeTime = (ms: number): string => new Date(ms).toISOString().slice(5, 16);

/** Records when its schedule fires, and then works for `workMs`. */
function jobOn(schedule: CronDelay | number, { workMs = 0, version = '1' } = {}) {
  return setup({
    types: { context: {} as { runs: string[] } },
    delays: { schedule, workMs },
  }).createMachine({
    version,
    context: { runs: [] },
    initial: 'waiting',
    states: {
      waiting: { after: { schedule: 'working' } },
      working: {
        entry: assign({ runs: ({ context }) => [...context.runs, describeTime(Date.now())] }),
        after: { workMs: 'waiting' },
      },
    },
  });
}

const wrapped =
  (expression: string): CronDelay =>
  (args) =>
    cron(expression)(args);

async function start(job: ReturnType<typeof jobOn>, time: string) {
  const system = await createTestSystem({ machines: { job }, startMs: at(time) });
  const actor = await system.start('job', { id: 'a' });
  return Object.assign(system, { runs: async () => (await actor.getSnapshot()).context.runs });
}

describe('cron', () => {
  for (const [title, expression, from, expected] of [
    ['an ordinary day', '30 2 * * *', '01-01T01:31', ['01-02T01:30', '01-03T01:30']],
    ['a skipped time', '30 2 * * *', '03-30T12:00', ['03-31T01:00', '04-01T00:30']],
    ['a repeated time', '30 2 * * *', '10-26T12:00', ['10-27T00:30', '10-28T01:30']],
    ['a skipped time in a list', '30 2,20 * * 0', '03-30T12:00', ['03-31T01:00', '03-31T18:30']],
    ['a repeated time in a list', '30 2,20 * * 0', '10-26T12:00', ['10-27T00:30', '10-27T19:30']],
  ] as const)
    it(`fires once at ${title}`, async () => {
      // The work ends during the second pass of a repeated hour.
      await using system = await start(jobOn(cron(expression, BERLIN), { workMs: 40 * MINUTE }), from);
      await system.advance(2 * DAY);
      expect(await system.runs()).to.deep.equal(expected);
    });

  it('has one occurrence on each day around a change of the clocks, whenever its state is entered', async () => {
    const changes = [
      ['Europe/Berlin', '03-31'],
      ['Europe/Berlin', '10-27'],
      ['America/New_York', '03-10'],
      ['America/New_York', '11-03'],
      ['America/Santiago', '04-07'],
      ['America/Santiago', '09-08'],
      ['Australia/Lord_Howe', '04-06'],
      ['Australia/Lord_Howe', '10-05'],
    ] as const;
    const times = fc.tuple(fc.constantFrom(0, 15, 30, 59), fc.constantFrom(0, 1, 2, 3, 23));
    await fc.assert(
      fc.property(fc.constantFrom(...changes), times, fc.nat(180), ([timeZone, day], time, workMinutes) => {
        const { nextMs } = scheduleOf(cron(`${time.join(' ')} * * *`, { timeZone }))!;
        for (let ms = nextMs(at(`${day}T00:00`) - 2 * DAY), count = 0; count < 4; count++) {
          const next = nextMs(ms + workMinutes * MINUTE);
          expect(next - ms).to.be.within(23 * HOUR, 25 * HOUR);
          ms = next;
        }
      }),
      { numRuns: 100 },
    );
  });

  it('uses UTC by default, and keeps its occurrence across a crash', async () => {
    await using system = await start(jobOn(cron('0 2 * * *')), '06-01T00:00');
    await system.advance(HOUR);
    await system.crash();
    await system.advance(DAY);
    expect(await system.runs()).to.deep.equal(['06-01T02:00']);
  });

  it('skips the occurrences during which the machine is in another state', async () => {
    await using system = await start(jobOn(cron('0 * * * *'), { workMs: 1.5 * HOUR }), '06-01T00:30');
    await system.advance(3 * HOUR);
    expect(await system.runs()).to.deep.equal(['06-01T01:00', '06-01T03:00']);
  });

  for (const [title, before, after, expected] of [
    ['an earlier time', cron('0 20 * * *'), cron('0 2 * * *'), '06-02T02:00'],
    ['a later time', cron('0 14 * * *'), cron('0 16 * * *'), '06-01T16:00'],
    ['the same digits', cron('11 1 * * *'), cron('1 11 * * *'), '06-02T11:01'],
    ['another time zone', cron('0 13 * * *'), cron('0 13 * * *', BERLIN), '06-02T11:00'],
    ['a schedule that a function creates', 5 * DAY, wrapped('0 3 * * *'), '06-02T03:00'],
    ['a schedule instead of a duration', 5 * DAY, cron('0 3 * * *'), '06-02T03:00'],
  ] as const)
    it(`waits for the first occurrence after a deploy with ${title}`, async () => {
      await using system = await start(jobOn(before), '06-01T01:30');
      await system.advance(11 * HOUR);
      await system.deploy({ machines: { job: jobOn(after) } });
      await system.advance(DAY);
      expect(await system.runs()).to.deep.equal([expected]);
    });

  for (const [title, before, after] of [
    ['the version', cron('0 * * * *'), cron('0 * * * *')],
    ['the version of a function that creates the schedule', wrapped('0 * * * *'), wrapped('0 * * * *')],
    ['the spelling of the expression', cron('0 * * * *'), cron('@hourly')],
    ['the set of other occurrences', cron('0 * * * *'), cron('0,10 * * * *')],
  ] as const)
    it(`fires once after downtime, even if ${title} has changed meanwhile`, async () => {
      const actor = new DeployedActor().start({ main: jobOn(before) }).stop();
      await actor.pass(5.5 * HOUR);
      actor.deploy({ main: jobOn(after, { version: '2' }) });
      await actor.pass(MINUTE);
      expect(actor.snapshot.context.runs).to.have.length(1);
    });

  it('does not skip an occurrence between a deploy and the load of an actor', async () => {
    const actor = new DeployedActor().start({ main: jobOn(cron('0 9 * * *')) }).stop();
    await actor.pass(2 * HOUR + MINUTE);
    actor.deploy({ main: jobOn(cron('0 2 * * *')) }, 2 * HOUR - MINUTE);
    await actor.pass();
    expect(actor.snapshot.context.runs).to.have.length(1);
  });

  it('does not repeat an occurrence on a host whose clock is behind', async () => {
    const module = { main: jobOn(cron('0 * * * *'), { workMs: 1000 }) };
    const actor = new DeployedActor().start(module);
    await actor.pass(HOUR);
    actor.stop().clockLagMs = MINUTE;
    actor.deploy(module);
    await actor.pass(10 * MINUTE);
    expect(actor.snapshot.value).to.equal('waiting');
    expect(actor.snapshot.context.runs).to.have.length(1);
  });

  it('does not repeat an occurrence under createActor if the timer fires early', () => {
    const { now } = Date;
    const clock = new SimulatedClock();
    try {
      Date.now = () => at('06-01T01:00') + clock.now() - Math.min(clock.now(), 1);
      const actor = createActor(jobOn(cron('0 2 * * *')), { clock }).start();
      for (const ms of [HOUR, 0, 1, MINUTE]) clock.increment(ms);
      expect(actor.getSnapshot().context.runs).to.have.length(1);
    } finally {
      Date.now = now;
    }
  });

  for (const [expression, options, message] of [
    ['61 * * * *', {}, /^expression: .*61/],
    ['every day', {}, /^expression: expected a cron expression/],
    ['0 0 30 2 *', {}, /no date matches/],
    ['*/10 2 * 3 0L', { timeZone: 'Europe/Berlin' }, /no date matches this one in Europe\/Berlin/],
    ['* * 2 * 3 0L', { timeZone: 'Europe/Berlin' }, /no date matches this one in Europe\/Berlin/],
    ['0 0 0 1 1 * 2031', {}, /^expression: /],
    ['2031-01-01T00:00:00', {}, /^expression: /],
    [undefined, {}, /^expression: /],
    ['0 2 * * *', { timeZone: 'Berlin' }, /^timeZone: expected an IANA time zone/],
    ['0 2 * * *', { timezone: 'UTC' }, /did you mean timeZone/],
  ] as const)
    it(`rejects ${expression} with ${JSON.stringify(options)} when it is called`, () => {
      expect(() => cron(expression!, options as never)).to.throw(BadOptionError, message);
    });
});
