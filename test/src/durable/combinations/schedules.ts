import { pause } from '../../../../actors/core/world.ts';
import { ScheduleClient } from '../../../../src/durable/schedules/schedule-client.ts';
import { ActorSystem } from '../../../../src/durable/system/actor-system.ts';
import { type Deployment, WAIT } from './deployment.ts';
import type { Operator } from './operator.ts';
import type { ScheduleScript } from './scenarios.ts';

const PERIOD_MS = 1000;
const FREE = { machine: 'occurrence', cron: '* * * * * *', input: 0, overlaps: true };
const SERIAL = { ...FREE, input: 1.5 * PERIOD_MS, overlaps: false };

/** Checks the promises about schedules, while the trees of a scenario are in any state. */
export class Schedules {
  readonly #deployment: Deployment;
  readonly #operator: Operator;

  constructor(deployment: Deployment, operator: Operator) {
    this.#deployment = deployment;
    this.#operator = operator;
  }

  async run({ afterMs, actions }: ScheduleScript): Promise<void> {
    const deployment = this.#deployment;
    const { ledger } = deployment;
    const isRestored = actions.includes('restore');
    await deployment.recovered();
    await this.#setConcurrently();
    await this.#nearOccurrence(-15);
    await this.#setConcurrently();
    // The next `set` must end this pause, whatever disrupts it.
    if (!isRestored && afterMs % 2 === 1) await deployment.system.pause({ machine: 'synod.schedule' }, WAIT);
    await this.#nearOccurrence(afterMs);
    // A restore closes the client.
    await Promise.all([this.#operator.disrupt(actions), isRestored || this.#setConcurrently()]);
    await deployment.recovered();
    // Some disruptions take no time, and a gap shows only between occurrences.
    await pause(ledger.clock, 2 * PERIOD_MS);
    await this.#nearOccurrence(PERIOD_MS / 2);
    const untilMs = ledger.clock.now();
    for (const id of ['free', 'serial']) await deployment.system.schedule(id).delete(WAIT);
    await pause(ledger.clock, PERIOD_MS);
    this.#check(untilMs, isRestored);
    ledger.tally.add('a disrupted schedule');
  }

  #nearOccurrence(afterMs: number): Promise<void> {
    const { clock, timeMs } = this.#deployment.world.host;
    return pause(clock, PERIOD_MS - ((timeMs - afterMs) % PERIOD_MS));
  }

  /** Each client orders only its own calls, as a process does. */
  async #setConcurrently(): Promise<void> {
    const { client, reader } = ActorSystem.actorsOf(this.#deployment.system);
    const setAfter = async (ms: number): Promise<void> => {
      const schedules = new ScheduleClient({ client, reader, makeId: undefined, checkMachine() {} });
      await pause(this.#deployment.ledger.clock, ms);
      await Promise.all([
        schedules.set('free', { ...FREE, input: ms }, WAIT),
        schedules.set('serial', SERIAL, WAIT),
      ]);
      if (ms === 0) await this.#update(schedules);
    };
    await Promise.all([0, 4, 9].map(setAfter));
  }

  /** Runs beside the calls of `set` of the other clients. */
  async #update(schedules: ScheduleClient): Promise<void> {
    const { ledger } = this.#deployment;
    await schedules.update('free', { input: 1 }, WAIT);
    const { cron, overlaps } = await schedules.describe('free', WAIT);
    ledger.check(
      cron === FREE.cron && overlaps === true,
      'an update keeps the other fields',
      `${cron} ${overlaps}`,
    );
    ledger.tally.add('an update of a schedule');
  }

  #check(untilMs: number, isRestored: boolean): void {
    const { ledger, world } = this.#deployment;
    const originMs = world.host.timeMs - ledger.clock.now();
    const all = ledger.occurrences;
    const firstOf = (id: string) => all.find((start) => start.id === id)!;
    const runsOf = (schedule: string) =>
      [...new Set(all.map(({ id }) => id).filter((id) => id.startsWith(schedule)))]
        .sort()
        .map((id) => ({ ...firstOf(id), dueMs: Date.parse(id.split('@')[1]!) - originMs }));
    for (const { id, key } of isRestored ? [] : all)
      ledger.check(key === firstOf(id).key, 'no occurrence starts twice', id);
    const free = runsOf('free');
    ledger.check(free.length >= 3, 'no occurrence is lost', free.length);
    // A late run makes up for the occurrences before its start.
    for (const [index, { id, startMs }] of free.entries())
      ledger.check(
        (free[index + 1]?.dueMs ?? untilMs) <= startMs + PERIOD_MS + 10,
        'no occurrence is lost',
        `after ${id}`,
      );
    const serial = runsOf('serial');
    for (const [index, { id, startMs }] of serial.slice(1).entries())
      ledger.check(
        isRestored || startMs >= serial[index]!.startMs + SERIAL.input,
        'the runs of a schedule do not overlap',
        id,
      );
  }
}
