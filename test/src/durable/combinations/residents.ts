import { isDeepStrictEqual } from 'node:util';
import { createActor } from 'xstate';
import { pause } from '../../../../actors/core/world.ts';
import { type Deployment, WAIT } from './deployment.ts';
import { chartsOf, RETRY_AFTER_MS, THROTTLED_ATTEMPTS } from './resident-machines.ts';
import { POLL_MS } from './runs.ts';

const ID = 'resident';
const CHARTS = [
  ['remembering', 'a deploy that renames a history state'],
  ['inconsistent', 'a deploy of an inconsistent state'],
] as const;
const FIRST_EVENTS = [{ type: 'go' }, { type: 'hold' }];
const LAST_EVENT = { type: 'leave' };
/** Stored times are rounded, and an attempt that no fault delays still waits for a commit or a load. */
const TOLERANCE = { earlyMs: 1, lateMs: 100 };

/** Starts actors before the first fault of a scenario, and checks them after its last deploy. */
export class Residents {
  readonly #deployment: Deployment;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  async start(): Promise<void> {
    const { system } = this.#deployment;
    await system.start('throttled', { id: ID });
    for (const [machine] of CHARTS) {
      const actor = await system.start(machine, { id: ID });
      for (const event of FIRST_EVENTS) await actor.ask(event);
    }
  }

  async check(): Promise<void> {
    await this.#checkCharts();
    await this.#checkBackOffs();
  }

  /** Compares each statechart with a plain XState actor of the first release. */
  async #checkCharts(): Promise<void> {
    const { system, ledger } = this.#deployment;
    for (const [machine, situation] of CHARTS) {
      const model = createActor(chartsOf(1)[machine]).start();
      for (const event of [...FIRST_EVENTS, LAST_EVENT]) model.send(event);
      const expected = model.getSnapshot();
      const actor = system.get(machine, ID);
      await actor.ask(LAST_EVENT, WAIT);
      const { value, context } = await actor.describe(WAIT);
      ledger.check(
        isDeepStrictEqual([value, context], [expected.value, expected.context]),
        'a statechart continues as in XState',
        JSON.stringify({ machine, value, context }),
      );
      ledger.tally.add(situation);
    }
  }

  async #checkBackOffs(): Promise<void> {
    const { ledger } = this.#deployment;
    const { throttledMs, clock, tally } = ledger;
    const untilMs = clock.now() + THROTTLED_ATTEMPTS * RETRY_AFTER_MS;
    while (throttledMs.length < THROTTLED_ATTEMPTS && clock.now() < untilMs) await pause(clock, POLL_MS);
    ledger.check(throttledMs.length === THROTTLED_ATTEMPTS, 'every back-off ends', throttledMs);
    for (let attempt = 1; attempt < throttledMs.length; attempt++) {
      const lateMs = throttledMs[attempt]! - throttledMs[attempt - 1]! - attempt * RETRY_AFTER_MS;
      ledger.check(lateMs >= -TOLERANCE.earlyMs, 'no attempt precedes its chosen back-off', throttledMs);
      if (lateMs < TOLERANCE.lateMs) tally.add('a punctual chosen back-off');
    }
  }
}
