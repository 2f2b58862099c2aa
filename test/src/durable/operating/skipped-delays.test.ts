import { expect } from 'chai';
import { cron } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import { type AnyStateMachine, assign, fromPromise, raise, setup } from 'xstate';

const MINUTE = 60_000;
const START_MS = Date.parse('2030-01-01T00:00Z');

/** The minutes at which `work` has run. Its first run throws. */
let runs: number[];

const machineOf = (config: object): AnyStateMachine =>
  setup({
    actions: {
      work: assign(() => {
        if (runs.push(Math.round((Date.now() - START_MS) / MINUTE)) === 1) throw new Error('planned');
        return {};
      }),
      tickLater: raise({ type: 'tick' }, { delay: 'hour' }),
    },
    actors: { job: fromPromise(async () => {}) },
    delays: {
      hourly: cron('0 * * * *'),
      wrapped: (args) => cron('0 * * * *')(args),
      hour: 60 * MINUTE,
      byEvent: ({ event }) => (event.type === 'hurry' ? MINUTE : 60 * MINUTE),
      deadline: () => START_MS + 60 * MINUTE - Date.now(),
    },
  }).createMachine(config as never);

const cycleOf = (delay: string | number, working: object): AnyStateMachine =>
  machineOf({
    initial: 'waiting',
    states: { waiting: { after: { [delay]: 'working' } }, working: { entry: 'work', ...working }, other: {} },
  });

const loopOf = (transition: object): AnyStateMachine =>
  machineOf({ initial: 'a', states: { a: { after: { hour: { actions: 'work', ...transition } } } } });

const tickerOf = (action: unknown): AnyStateMachine =>
  machineOf({ entry: action, on: { tick: { actions: ['work', action] } } });

const RETURNS = { invoke: { src: 'job', onDone: 'waiting' } };
const [ON_SCHEDULE, AFTER_SKIP, DROPPED] = [[60, 120, 180], [60, 150, 210], [60]];

describe('skipping a delay that has failed an actor', () => {
  const CASES: readonly (readonly [string, AnyStateMachine, number[], string[]?])[] = [
    ['continues a cron schedule', cycleOf('hourly', RETURNS), ON_SCHEDULE],
    ['continues a computed cron schedule that needs an event to repeat', cycleOf('wrapped', {}), [60, 120]],
    [
      'continues the cron schedule of a child',
      setup({ actors: { child: cycleOf('hourly', RETURNS) } }).createMachine({ invoke: { src: 'child' } }),
      ON_SCHEDULE,
    ],
    ['restarts a delay that reenters its state', loopOf({ target: 'a', reenter: true }), AFTER_SKIP],
    ['restarts a delay that returns through an invocation', cycleOf(60 * MINUTE, RETURNS), AFTER_SKIP],
    [
      'restarts a delay that returns through a final state',
      cycleOf('hour', {
        initial: 'a',
        states: { a: { always: 'b' }, b: { type: 'final' } },
        onDone: 'waiting',
      }),
      AFTER_SKIP,
    ],
    ['restarts an event that raises itself with a delay', tickerOf('tickLater'), AFTER_SKIP],
    [
      'continues an event that raises itself on a schedule',
      tickerOf(raise({ type: 'tick' }, { delay: 'hourly' } as never)),
      ON_SCHEDULE,
    ],
    ['drops a delay without a target', loopOf({}), DROPPED],
    ['drops a delay that does not reenter its state', loopOf({ target: 'a' }), DROPPED],
    ['drops a delay that returns only on an event', cycleOf('hour', { on: { back: 'waiting' } }), DROPPED],
    [
      'drops a delay that returns only on an error',
      cycleOf('hour', { invoke: { src: 'job', onDone: 'other', onError: 'waiting' } }),
      DROPPED,
    ],
    [
      'warns of a delay whose deadline has passed',
      cycleOf('deadline', RETURNS),
      DROPPED,
      ['SYNOD_DELAY_LOST'],
    ],
    ['warns of a delay that needs its event', cycleOf('byEvent', RETURNS), DROPPED, ['SYNOD_DELAY_LOST']],
  ];
  for (const [title, job, expected, codes = []] of CASES)
    it(title, async () => {
      runs = [];
      const warnings: string[] = [];
      await using system = await createTestSystem({
        machines: { job },
        startMs: START_MS,
        onActorFailed() {},
        onWarning: ({ code }) => warnings.push(code),
      });
      const actor = await system.start('job', { id: 'a' });
      await system.advance(90 * MINUTE);
      await actor.retry({ skip: true });
      await system.crash();
      await system.advance(125 * MINUTE);
      expect(runs).to.deep.equal(expected);
      expect(warnings).to.deep.equal(codes);
    });
});
