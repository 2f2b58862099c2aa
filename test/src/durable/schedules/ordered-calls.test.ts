import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { type Clock, pause } from '../../../../actors/core/world.ts';
import { OrderedCalls } from '../../../../src/durable/schedules/ordered-calls.ts';
import { rejectionOf } from '../../../errors.ts';

describe('the calls for one schedule', () => {
  it('stay in order, and give up waiting for an earlier call at their own timeout or signal', async () => {
    let nowMs = 0;
    const timers = new Map<() => void, number>();
    const clock = {
      now: () => nowMs,
      after(ms: number, run: () => void) {
        timers.set(run, nowMs + ms);
        return () => void timers.delete(run);
      },
    } as Clock;
    const calls = new OrderedCalls(clock);
    const log: string[] = [];
    const call = (name: string, options: object) =>
      calls.inOrder('s', options, ({ timeoutMs }) => {
        log.push(`${name} begins at ${clock.now()} with ${timeoutMs}`);
        return pause(clock, 300);
      });
    const controller = new AbortController();
    const all = Promise.all([
      call('first', { timeoutMs: 500 }),
      rejectionOf(call('hasty', { timeoutMs: 100 })).then(({ code }) =>
        log.push(`${code} at ${clock.now()}`),
      ),
      rejectionOf(call('aborted', { signal: controller.signal })).then(({ name }) => log.push(name)),
      call('last', { timeoutMs: 1000 }),
    ]);
    controller.abort();
    for (; nowMs <= 600; nowMs += 100) {
      for (const [run, dueMs] of timers) if (dueMs === nowMs && timers.delete(run)) run();
      await setImmediate();
    }
    await all;
    expect(timers.size).to.equal(0);
    expect(log).to.deep.equal([
      'first begins at 0 with 500',
      'AbortError',
      'SYNOD_TIMEOUT at 100',
      'last begins at 300 with 700',
    ]);
  });

  it('do not overtake a waiting call, however soon after the end of the first one they are made', async () => {
    for (let microtasks = 0; microtasks < 20; microtasks++) {
      const calls = new OrderedCalls({ now: () => 0, after: () => () => {} } as never);
      const log: string[] = [];
      const first = calls.inOrder('s', undefined, async () => log.push('set'));
      const second = calls.afterEarlier('s', undefined, async () => log.push('pause'));
      await first;
      for (let count = 0; count < microtasks; count++) await undefined;
      await Promise.all([second, calls.afterEarlier('s', undefined, async () => log.push('resume'))]);
      expect(log).to.deep.equal(['set', 'pause', 'resume']);
    }
  });
});
