import { expect } from 'chai';
import { WallAlarms } from '../../../../actors/hosts/threads/wall-alarms.ts';
import { ProcessHold } from '../../../../actors/platform/process-hold.ts';

describe('WallAlarms', () => {
  let release: () => void;
  beforeEach(() => {
    release = new ProcessHold().take();
  });
  afterEach(() => release());

  it('fires alarms in deadline order and never early, and skips cancelled ones', async () => {
    const alarms = new WallAlarms();
    const startMs = Date.now();
    const fired: number[] = [];
    for (const [index, ms] of [20, 10, 10, -5, Number.POSITIVE_INFINITY].entries())
      alarms.set(startMs + ms, () => fired.push(Date.now() >= startMs + ms ? index : -1));
    for (let count = 0; count < 3000; count++) alarms.set(startMs + 15, () => fired.push(-2))();
    expect(fired).to.deep.equal([]);
    await new Promise<void>((resolve) => alarms.set(startMs + 20, resolve));
    expect(fired).to.deep.equal([3, 1, 2, 0]);
  });

  it('fires an alarm when the wall clock jumps past its deadline', async () => {
    let wallMs = 0;
    const alarms = new WallAlarms(() => wallMs);
    const fired = new Promise<void>((resolve) => alarms.set(2 ** 40, resolve));
    wallMs = 2 ** 40;
    await fired;
  });

  it('fires an alarm once when the wall clock is set back beyond its earliest time, unless it is cancelled', async () => {
    let wallMs = 1000;
    const alarms = new WallAlarms(() => wallMs);
    const fired: string[] = [];
    alarms.set(Number.POSITIVE_INFINITY, () => fired.push('cancelled'), 500)();
    alarms.set(2000, () => fired.push('due'), 0);
    alarms.set(2000, () => fired.push('set back'), 500);
    const setBack = new Promise<void>((resolve) => alarms.set(Number.POSITIVE_INFINITY, resolve, 500));
    wallMs = 100;
    await setBack;
    wallMs = 2000;
    await new Promise<void>((resolve) => alarms.set(2000, resolve));
    expect(fired).to.deep.equal(['set back', 'due']);
  });

  it('postpones an alarm when the wall clock is set back', async () => {
    let offsetMs = 0;
    const now = (): number => Date.now() + offsetMs;
    const dueMs = now() + 10;
    const fired = new Promise<number>((resolve) => new WallAlarms(now).set(dueMs, () => resolve(now())));
    offsetMs = -50;
    expect(await fired).to.be.at.least(dueMs);
  });
});
