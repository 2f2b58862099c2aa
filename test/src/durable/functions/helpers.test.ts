import { expect } from 'chai';
import { type Any, type Body, fails, never, started } from './harness.ts';

type Mail = (name: string) => Promise<unknown>;
const NAMES = ['ann', 'ben'];
const inHelper = async (code: () => Promise<unknown>): Promise<unknown> => await code();

describe('a function that returns while a step is unfinished', () => {
  /** The mail to Ben never ends. */
  const mailing =
    (use: (mail: Mail, steps: Any) => unknown): Body =>
    async (steps) => {
      await use((id) => steps.step('mail', id === 'ben' ? never : () => {}, { id }), steps);
      await steps.sleep('rest', 1000);
      return 'ended';
    };

  const mistakes: Record<string, (mail: Mail, steps: Any) => unknown> = {
    'an unawaited `Promise.all`': (mail) => void Promise.all(NAMES.map(mail)),
    'an unawaited `Promise.allSettled`': (mail) => void Promise.allSettled([mail('ben')]),
    'an unawaited `Promise.all` of caught steps': (mail) => void Promise.all([mail('ben').catch(() => {})]),
    'an async `forEach`': (mail) => NAMES.forEach(async (name) => void (await mail(name))),
    'an async `forEach` that returns its steps': (mail) => NAMES.forEach(async (name) => mail(name)),
    'an async `forEach` beside a helper that returns a sleep': (mail, { sleep }) => {
      NAMES.forEach(async (name) => void (await mail(name)));
      return (async () => sleep('pause', 100))();
    },
    'an unawaited `finally`': (mail) => void mail('ben').finally(() => {}),
    'an unawaited `then`': (mail) => void mail('ben').then(() => {}),
    'an unawaited helper beside a race that a helper has won': (mail, { sleep }) => {
      void inHelper(() => mail('ben'));
      return Promise.race([inHelper(() => mail('ann')), sleep('limit', 100)]);
    },
  };
  for (const [title, use] of Object.entries(mistakes))
    it(`fails for ${title}`, async () => {
      const { system, failures } = await started(mailing(use));
      await system.advance(2000);
      expect(failures[0].message).to.contain("the step 'mail:ben' was not awaited");
    });

  it('fails for an unawaited `Promise.all` just before the return', async () => {
    const { failures } = await started(({ step }) => void Promise.all([step('mail', () => {})]));
    expect(failures[0].message).to.contain('returned before it could start');
  });

  const losers: Record<string, (mail: Mail, steps: Any) => unknown> = {
    'has lost a race inside a helper': (mail, { sleep }) =>
      Promise.race([inHelper(() => mail('ben')), sleep('limit', 100)]),
    'has lost a race in `new Promise`': (mail, { sleep }) =>
      new Promise((resolve, reject) => {
        mail('ben').then(resolve, reject);
        void inHelper(async () => resolve(await sleep('limit', 100)));
      }),
    'is in a helper that has lost to a sleep in `new Promise`': (mail, { sleep }) =>
      new Promise((resolve, reject) => {
        inHelper(() => mail('ben')).then(resolve, reject);
        sleep('limit', 100).then(() => resolve('late'));
      }),
    'is in a helper that has lost to a step in `new Promise`': (mail) =>
      new Promise((resolve, reject) => {
        for (const member of [inHelper(() => mail('ben')), mail('ann')]) member.then(resolve, reject);
      }),
    'is optional and has a `finally`': (mail) =>
      void mail('ben')
        .catch(() => {})
        .finally(() => {}),
    'has lost a race to a helper': (mail) => Promise.any([mail('ben'), inHelper(() => mail('ann'))]),
    'follows a lost race in its helper': (mail, { sleep }) =>
      Promise.race([sleep('first', 200).then(() => mail('ben')), sleep('limit', 100)]),
    'is in a helper of a `Promise.all` that has rejected': (mail, { step }) =>
      Promise.all([inHelper(() => mail('ben')), step('check', fails('no'), { attemptsMax: 1 })]).catch(
        () => {},
      ),
  };
  for (const [title, use] of Object.entries(losers))
    it(`ends if the step ${title}`, async () => {
      const { system, output } = await started(mailing(use));
      await system.advance(500);
      await system.crash();
      expect(await output()).to.equal('ended');
    });
});

describe('a `receive` in a helper that has lost a race', () => {
  const GO = { type: 'go' };

  /** Sends one event to a function, and returns its output and its dead letters. */
  async function sentAt(ms: number, body: Body): Promise<unknown[]> {
    const { system, actor, output, letters } = await started(body);
    await system.advance(ms);
    await system.crash();
    await actor.send(GO);
    await system.advance(1);
    await system.crash();
    return [await output(), letters.map(({ event }) => event)];
  }

  const rounds =
    (idOf: (round: number) => number | undefined): Body =>
    async ({ receive, sleep }) => {
      for (let round = 1; round <= 3; round++) {
        const decision = inHelper(() => receive('decision', { ...GO, id: idOf(round) }));
        if (await Promise.race([decision, sleep('limit', 1000)])) return round;
        await sleep('pause', 1000);
      }
      return 'expired';
    };

  it('leaves an event to the current round, with or without ids', async () => {
    for (const idOf of [Number, () => undefined])
      expect(await sentAt(4500, rounds(idOf))).to.deep.equal([3, []]);
  });

  it('makes a dead letter of an event between two rounds', async () => {
    expect(await sentAt(1500, rounds(Number))).to.deep.equal(['expired', [GO]]);
  });

  it('makes no dead letter if the function awaits the helper later', async () => {
    const body: Body = async ({ receive, sleep }) => {
      const decision = inHelper(() => receive('decision', GO));
      await Promise.race([decision, sleep('limit', 1000)]);
      await sleep('pause', 1000);
      const event = await decision;
      await sleep('rest', 1000);
      return event;
    };
    expect(await sentAt(1500, body)).to.deep.equal([GO, []]);
  });

  it('makes no dead letter if the loser sets a variable on which the function acts', async () => {
    const flagging =
      (changesOutput: boolean): Body =>
      async ({ receive, sleep, step }) => {
        let isApproved = false;
        const decision = receive('decision', GO).then(() => {
          isApproved = true;
        });
        await Promise.race([decision, sleep('limit', 1000)]);
        await sleep('pause', 1000);
        if (changesOutput) return isApproved;
        if (isApproved) await step('pay', () => {});
        return true;
      };
    for (const changesOutput of [true, false])
      expect(await sentAt(1500, flagging(changesOutput))).to.deep.equal([true, []]);
  });

  it('leaves an event to a later call if only the winner is a helper', async () => {
    const body: Body = async ({ receive, sleep }) => {
      await Promise.race([receive('early', GO), inHelper(() => sleep('limit', 1000))]);
      await sleep('pause', 1000);
      return receive('late', { ...GO, timeoutMs: 1000 });
    };
    expect(await sentAt(1500, body)).to.deep.equal([GO, []]);
  });
});
