import { expect } from 'chai';
import { fromJob, fromSteps, type Job, type Steps } from 'synod/actor';
import { createTestSystem, testCrashes, testRaces } from 'synod/testing';
import { z } from 'zod';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { TestSdk } from '../monitoring/sdk.ts';

const HOUR_MS = 3_600_000;
const START_MS = Date.UTC(2030, 0, 1);
const HOURLY = { machine: 'job', input: 'a', cron: '0 * * * *' };
const idAt = (hour: number): string => `s@2030-01-01T0${hour}:00:00Z`;

describe('system.schedule', () => {
  let runs: string[];
  let reports: unknown[];
  let isBroken: boolean;
  beforeEach(() => {
    runs = [];
    reports = [];
    isBroken = false;
  });
  const work = (id: string, input: unknown): void => {
    if (isBroken) throw new Error('the bucket is full');
    runs.push(`${id} ${input}`);
  };
  const job = fromJob(({ self, input }: Job) => work(self.id, input), { queue: 'work', attemptsMax: 1 });
  const waiter = fromSteps(async ({ self, input, step, receive }: Steps) => {
    await step('work', () => work(self.id, input), { attemptsMax: 1 });
    await receive('end', { type: 'end' });
  });
  const machines = { job, waiter, queues: { work: {} } };
  const { job: _, ...withoutJob } = machines;
  const open = (options: object = {}) =>
    createTestSystem({
      machines,
      threads: 2,
      onWarning: ({ code }) => reports.push(code),
      onActorFailed: ({ id }) => reports.push(id),
      onDeadLetter: (_actor, event, reason) => reason !== 'threw' && reports.push(event),
      ...options,
    });

  for (const replicate of [undefined, { protocol: 'raft', nodes: 3 }])
    it(`starts one run for each occurrence, through a crash${replicate ? ', on Raft' : ''}`, async () => {
      await using system = await open({ replicate });
      await system.schedule('s').set(HOURLY);
      await system.advance(1.5 * HOUR_MS);
      await system.crash();
      await system.advance(HOUR_MS);
      expect([runs, reports]).to.deep.equal([[`${idAt(1)} a`, `${idAt(2)} a`], []]);
      const lastRun = { id: idAt(2), at: START_MS + 2 * HOUR_MS };
      expect(await Array.fromAsync(system.schedules())).to.deep.equal([
        { id: 's', ...HOURLY, timeZone: 'UTC', isPaused: false, nextAt: START_MS + 3 * HOUR_MS, lastRun },
      ]);
    });

  it('is left out of counts, lists and bulk actions', async () => {
    await using system = await open();
    await system.schedule('s').set(HOURLY);
    for (const filter of [{}, { idPrefix: 's' }, { isStranded: true }, { enteredBefore: 2 * START_MS }])
      expect([(await system.count(filter)).total, await Array.fromAsync(system.list(filter))]).to.deep.equal([
        0,
        [],
      ]);
    expect({ ...(await system.pause({})), ...(await system.cancel({})) }).to.deep.equal({
      paused: 0,
      cancelled: 0,
      unhandled: 0,
    });
  });

  for (const state of ['waiting', 'paused', 'stranded'])
    it(`skips its occurrences while the last run is ${state}`, async () => {
      await using system = await open();
      await system.queue('work').pause();
      await system.schedule('s').set(HOURLY);
      await system.advance(1.5 * HOUR_MS);
      if (state === 'paused') await system.pause({});
      if (state === 'stranded') await system.deploy({ machines: { job } });
      await system.advance(2 * HOUR_MS);
      expect((await system.schedule('s').describe()).skipped).to.deep.equal({
        count: 2,
        lastAt: START_MS + 3 * HOUR_MS,
        activeRun: { id: idAt(1), at: START_MS + HOUR_MS },
      });
      await system.deploy({ machines });
      await system.resume({});
      await system.queue('work').resume();
      await system.advance(HOUR_MS);
      expect(runs).to.deep.equal([`${idAt(1)} a`, `${idAt(4)} a`]);
      expect(await system.schedule('s').describe()).to.not.have.property('skipped');
    });

  for (const method of ['set', 'resume'] as const)
    it(`continues with ${method} after a bulk pause has included its actor`, async () => {
      await using system = await open();
      const schedule = system.schedule('s');
      await schedule.set(HOURLY);
      await system.pause({ machine: 'synod.schedule' });
      expect((await schedule.describe()).blocked?.message).to.include('Set or resume');
      await (method === 'set' ? schedule.set(HOURLY) : schedule.resume());
      await system.advance(1.5 * HOUR_MS);
      expect(runs).to.deep.equal([`${idAt(1)} a`]);
    });

  it('is not blocked by a failed or a deleted run, but by a retried one, unless it overlaps', async () => {
    await using system = await open();
    await system.schedule('s').set({ ...HOURLY, machine: 'waiter' });
    isBroken = true;
    await system.advance(2.5 * HOUR_MS);
    isBroken = false;
    await system.get('waiter', idAt(2)).retry();
    await system.advance(HOUR_MS);
    await system.get('waiter', idAt(2)).delete();
    await system.advance(2 * HOUR_MS);
    await system.schedule('s').set({ ...HOURLY, machine: 'waiter', overlaps: true });
    await system.advance(HOUR_MS);
    expect([runs, reports]).to.deep.equal([[2, 4, 6].map((hour) => `${idAt(hour)} a`), [idAt(1), idAt(2)]]);
  });

  it('keeps the order of calls and a pause through set, and makes up for no paused occurrence', async () => {
    await using system = await open();
    const schedule = system.schedule('s');
    await Promise.all([schedule.set(HOURLY), schedule.pause(), schedule.set({ ...HOURLY, input: 'b' })]);
    await system.advance(2.5 * HOUR_MS);
    expect(await schedule.describe()).to.include({ isPaused: true, nextAt: undefined });
    await schedule.resume();
    await system.advance(HOUR_MS);
    expect(runs).to.deep.equal([`${idAt(3)} b`]);
  });

  it('always runs on request, waits for all such runs, and leaves them alone when it is deleted', async () => {
    await using system = await open();
    const schedule = system.schedule('s');
    await schedule.set({ ...HOURLY, machine: 'waiter' });
    await schedule.pause();
    const first = await schedule.runNow();
    const second = await schedule.runNow();
    await second.send({ type: 'end' });
    await schedule.resume();
    await system.advance(1.5 * HOUR_MS);
    expect(await schedule.describe()).to.nested.include({
      'lastRun.id': second.id,
      'skipped.activeRun.id': first.id,
    });
    for (let count = 0; count < 2; count++) await schedule.delete();
    await first.send({ type: 'end' });
    await system.advance(2 * HOUR_MS);
    for (const method of ['describe', 'pause', 'resume', 'runNow'] as const)
      expect(await codeOf(schedule[method]())).to.equal('SYNOD_NO_SUCH_ACTOR');
    expect([
      (await system.count()).byStatus.done,
      reports,
      await Array.fromAsync(system.schedules()),
    ]).to.deep.equal([2, [], []]);
  });

  for (const remedy of ['the machine returns', 'set names another'])
    it(`warns of a missing machine, and starts one due run when ${remedy}`, async () => {
      await using system = await open();
      await system.schedule('s').set(HOURLY);
      await system.deploy({ machines: withoutJob });
      await system.advance(1000);
      expect([reports.splice(0), await codeOf(system.schedule('s').runNow())]).to.deep.equal([
        ['SYNOD_SCHEDULE_BLOCKED'],
        'SYNOD_SCHEDULE_BLOCKED',
      ]);
      await system.advance(3.5 * HOUR_MS);
      expect((await system.schedule('s').describe()).blocked!.message).to.include("does not export 'job'");
      await (remedy === 'the machine returns'
        ? system.deploy({ machines })
        : system.schedule('s').set({ ...HOURLY, machine: 'waiter' }));
      await system.advance(1000);
      expect([runs, reports]).to.deep.equal([[`${idAt(1)} a`], ['SYNOD_SCHEDULE_BLOCKED']]);
      expect(await system.schedule('s').describe()).to.not.have.property('blocked');
    });

  it('adds nothing to the trace of set', async () => {
    using sdk = new TestSdk();
    await using system = await open();
    await sdk.inSpan('request', () => system.schedule('s').set(HOURLY));
    await system.advance(2.5 * HOUR_MS);
    expect(sdk.paths).to.deep.equal(['request']);
  });

  it('lets testRaces reorder a pause and a resume, and has no uncovered transitions', async () => {
    const seen = new Set<boolean>();
    const { uncovered } = await testRaces({ machines, runs: 10 }, async (system) => {
      await system.schedule('s').set(HOURLY);
      await Promise.all([system.client().schedule('s').pause(), system.client().schedule('s').resume()]);
      seen.add((await system.schedule('s').describe()).isPaused);
    });
    expect([seen.size, uncovered]).to.deep.equal([2, []]);
  });

  it('rejects a bad definition, and keeps the earlier one', async () => {
    await using system = await open({ machines: { ...machines, schemas: { job: { input: z.string() } } } });
    const schedule = system.schedule('s');
    await schedule.set(HOURLY);
    for (const bad of [
      { cron: '61 * * * *' },
      { cron: '0 0 30 2 *' },
      { timeZone: 'Berlin' },
      { machine: 'jobs' },
      { overlap: true },
      { input: 'x'.repeat(2 ** 20) },
    ])
      expect(await codeOf(schedule.set({ ...HOURLY, ...bad }))).to.equal('SYNOD_BAD_OPTION');
    expect(await codeOf(schedule.set({ ...HOURLY, input: 5 }))).to.equal('SYNOD_INVALID_DATA');
    expect(await schedule.describe()).to.include(HOURLY);
  });

  it('rejects an expression or a zone that would be misread, and says what to write', async () => {
    await using system = await open();
    const schedule = system.schedule('s');
    for (const method of ['set', 'set', 'update'] as const) {
      for (const [bad, advice] of [
        [{ cron: '0 12 * * ? *' }, "Write '0 12 * * *'"],
        [{ cron: '0 0 8 ? * 2' }, '1 is Monday'],
        [{ timeZone: 'BST' }, "'Europe/London'"],
        [{ timeZone: 'IST' }, "'Asia/Kolkata'"],
      ] as const) {
        const { code, message } = await rejectionOf(schedule[method]({ ...HOURLY, ...bad }));
        expect(`${code} ${message}`).to.include('SYNOD_BAD_OPTION').and.include(advice);
      }
      await schedule.set(HOURLY);
    }
    expect(await schedule.describe()).to.include({ ...HOURLY, timeZone: 'UTC' });
    expect(reports).to.deep.equal([]);
  });

  it('changes only the given fields in update, also during a pause and beside another update', async () => {
    const input = z.string().transform((text) => `${text}!`);
    await using system = await open({ machines: { ...machines, schemas: { job: { input } } } });
    const schedule = system.schedule('s');
    expect(await codeOf(schedule.update({ cron: '@daily' }))).to.equal('SYNOD_NO_SUCH_ACTOR');
    await schedule.set({ ...HOURLY, timeZone: 'Europe/Berlin' });
    await schedule.pause();
    await Promise.all([
      system.client().schedule('s').update({ cron: '30 * * * *' }),
      system.client().schedule('s').update({ overlaps: true }),
    ]);
    for (const bad of [{ cron: 'never' }, { machine: 'jobs' }, { zone: 'UTC' }])
      expect(await codeOf(schedule.update(bad))).to.equal('SYNOD_BAD_OPTION');
    expect(await codeOf(schedule.update({ input: 5 }))).to.equal('SYNOD_INVALID_DATA');
    expect(await schedule.describe()).to.include({
      input: 'a!',
      cron: '30 * * * *',
      timeZone: 'Europe/Berlin',
      overlaps: true,
      isPaused: true,
    });
    await schedule.resume();
    await system.crash();
    await system.advance(HOUR_MS);
    await schedule.update({ input: 'b' });
    await system.advance(HOUR_MS);
    expect(runs).to.deep.equal(['s@2030-01-01T00:30:00Z a!', 's@2030-01-01T01:30:00Z b!']);
  });

  it('warns at the third and the thirtieth skip in a row', async () => {
    await using system = await open();
    await system.schedule('s').set({ ...HOURLY, machine: 'waiter' });
    const counts: number[] = [];
    for (const hours of [3.5, 1, 26, 1]) {
      await system.advance(hours * HOUR_MS);
      counts.push(reports.length);
    }
    expect([counts, reports[0]]).to.deep.equal([[0, 1, 1, 2], 'SYNOD_SCHEDULE_SKIPPING']);
  });

  it('starts each occurrence once under testCrashes and testRaces', async () => {
    const run = async (system: Awaited<ReturnType<typeof open>>): Promise<void> => {
      await system.schedule('s').set(HOURLY);
      await system.advance(2.5 * HOUR_MS);
      await system.schedule('s').pause();
      expect((await Array.fromAsync(system.list())).map(({ id }) => id)).to.have.members([idAt(1), idAt(2)]);
    };
    await testCrashes({ machines }, run);
    await testRaces({ machines, runs: 10 }, run);
  });
});
