import { pause } from '../../../../actors/core/world.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { schedulesFireOnce } from '../invariants/delays-end-when-due.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import { PERIOD_MS, TICKS, type ticker } from './schedule-machines.ts';

type ScheduleClient = Pick<Actors<{ readonly ticker: typeof ticker }>, 'start' | 'get'>;

/** One ticker waits again within the millisecond of an occurrence, and one misses every other occurrence. */
const WORK_MS = [0, 300, 1.2 * PERIOD_MS];

/** Runs actors on a cron schedule. */
export class ScheduleWorkload extends OptionalWorkload<ScheduleClient> {
  readonly counts: Readonly<Record<string, number>> = { schedules: WORK_MS.length };

  async run(): Promise<void> {
    for (const workMs of WORK_MS)
      await this.client.start('ticker', {
        id: String(workMs),
        input: { run: this.runName, workMs },
        ...NO_TIMEOUT,
      });
  }

  /** @throws Violation if a schedule has fired wrongly, or not at all. */
  async check(patienceMs: number): Promise<void> {
    // Reading a ticker loads it, which would hide a lost wake-up.
    if (patienceMs > 0) await pause(this.clock, 2 * TICKS * PERIOD_MS);
    for (const workMs of WORK_MS) {
      const { context } = await this.client.get('ticker', String(workMs)).getSnapshot(NO_TIMEOUT);
      assertInvariants([schedulesFireOnce], context);
    }
  }
}
