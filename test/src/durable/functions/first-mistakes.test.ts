import { expect } from 'chai';
import { actorOf, fromJob, fromSteps, type Job, type Steps, startActor } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import { createMachine } from 'xstate';
import { rejectionOf } from '../../../errors.ts';

type Services = { mailer: { send(): Promise<void> } };
const ONCE = { attemptsMax: 1 };

describe('first mistakes with functions', () => {
  it('accepts the imported actorOf, and explains the imported startActor', async () => {
    const machines = {
      inbox: fromSteps(async ({ receive }: Steps) => [
        await receive('a', { type: 'a' }),
        await receive('b', { type: 'b' }),
      ]),
      sender: fromSteps(({ self, send }: Steps) => send('send', actorOf(self, 'inbox', 'i'), { type: 'a' })),
      job: fromJob(({ self }) => actorOf(self, 'inbox', 'i').send({ type: 'b' })),
      starter: fromJob(({ self }) => startActor(self, 'inbox', { id: 'j' }), ONCE),
    };
    await using system = await createTestSystem({ machines, onActorFailed() {} });
    for (const machine of ['inbox', 'sender', 'job', 'starter'] as const)
      await system.start(machine, { id: 'i' });
    expect(await system.get('inbox', 'i').output()).to.deep.equal([{ type: 'a' }, { type: 'b' }]);
    expect((await rejectionOf(system.get('starter', 'i').output())).message).to.include(
      'its own `actorOf` and `start`',
    );
  });

  const job = fromJob(({ services }: Job<unknown, Services>) => services.mailer.send(), ONCE);
  const inBody = fromSteps(({ services: { mailer }, step }: Steps<unknown, never, Services>) =>
    step('send', () => mailer.send(), ONCE),
  );
  const unrelated = fromJob(({ input }: Job<Services>) => input.mailer, ONCE);
  for (const [name, machine, services, pattern] of [
    ['names the missing services of a job', job, undefined, /has no `services`/],
    ['names the missing services of a function', inBody, undefined, /has no `services`/],
    ['names one missing service', job, { other: { send() {} } }, /lack 'mailer'/],
    ['does not blame services for another error', unrelated, undefined, /^(?!.*services)/],
  ] as const)
    it(name, async () => {
      await using system = await createTestSystem({
        machines: { machine },
        services,
        onActorFailed() {},
      });
      const actor = await system.start('machine', { id: 'a' });
      expect((await rejectionOf(actor.output())).message).to.match(pattern);
    });

  it('names the missing services of a statechart', async () => {
    const chart = createMachine({ entry: 'send' });
    const provide = (_: unknown, { services }: { services: Services }) => ({
      chart: { actions: { send: () => services.mailer.send() } },
    });
    await using system = await createTestSystem({ machines: { chart, provide }, onActorFailed() {} });
    const actor = await system.start('chart', { id: 'a' });
    expect((await rejectionOf(actor.output())).message).to.include('has no `services`');
  });

  for (const [fakes, fails] of [
    [['sendMail'], true],
    [['Emailsend'], true],
    [['sendEmail'], false],
    [['refund'], false],
    [['sendMail', 'sendEmail'], false],
    [['resendEmail'], false],
    [['part2'], false],
  ] as const)
    it(`${fails ? 'fails before' : 'runs'} the step sendEmail with the fakes ${fakes}`, async () => {
      const failures: unknown[] = [];
      let realRuns = 0;
      await using system = await createTestSystem({
        machines: {
          order: fromSteps(async (steps: Steps) => {
            await steps.step('sendEmail', () => void realRuns++).catch(() => {});
            await steps.step('resendEmail', () => {});
            for (const part of [1, 2]) await steps.step(`part${part}`, () => {});
          }),
        },
        provide: { order: { steps: Object.fromEntries(fakes.map((fake) => [fake, () => {}])) } },
        onActorFailed: (_, error) => void failures.push(Object(error).code),
      });
      await system.start('order', { id: 'o' });
      await system.advance(0);
      expect(failures).to.deep.equal(fails ? ['SYNOD_FAKE_UNUSED'] : []);
      if (fails) expect(realRuns).to.equal(0);
    });
});
