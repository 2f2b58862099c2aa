import { expect } from 'chai';
import { fromPromise, setup } from 'xstate';
import { fromSteps, withRetry } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { type Any, type Body, fails, started } from '../functions/harness.ts';

const REFUSED = 'SYNOD_BAD_SERVICE_CALL';
const declined = (): string => 'declined';

const invoking = (pay: Any) =>
  setup({ actors: { pay } }).createMachine({
    initial: 'paying',
    states: { paying: { invoke: { src: 'pay', onDone: 'ended', onError: 'ended' } }, ended: {} },
  });
const providing = (logicOf: (services: Any) => unknown) => ({
  run: invoking(fromPromise(async () => {})),
  provide: (_: unknown, { services }: Any) => ({ run: { actors: { pay: logicOf(services) } } }),
});
const pay = fromSteps(({ services: { billing }, step }: Any) => step('charge', () => billing.charge()));

const USES: Record<string, object> = {
  'a step': {
    run: fromSteps(({ services, step }: Any) =>
      step('charge', () => services.billing.charge()).catch(declined),
    ),
  },
  'a step that wraps the error': {
    run: fromSteps(({ services, step }: Any) =>
      step('charge', async () => {
        try {
          await services.billing.charge();
        } catch (cause) {
          throw new Error('no payment', { cause });
        }
      }).catch(declined),
    ),
  },
  'an invoked function that looks the service up in its body': { run: invoking(pay) },
  'a callee': { pay, run: fromSteps(({ call }) => call('pay', 'pay').catch(declined)) },
  'an invoked promise': providing((services) => fromPromise(() => services.billing.charge())),
  'a promise for which `provide` looks the service up': providing(({ billing }) =>
    fromPromise(async () => billing.charge()),
  ),
  '`withRetry`': providing((services) => withRetry(fromPromise(() => services.billing.charge()))),
};

describe('a missing service', () => {
  for (const [use, machines] of Object.entries(USES))
    it(`fails the actor without a fallback in ${use}`, async () => {
      for (const [services, problem] of [
        [undefined, 'has no `services`'],
        [{ mail: {} }, "lack 'billing'"],
        [{ billing: {} }, 'services.billing.charge is undefined'],
      ] as const) {
        await using system: Any = await createTestSystem({
          machines,
          services,
          onActorFailed() {},
          onDeadLetter() {},
        } as Any);
        const actor = await system.start('run', { id: '1' });
        await system.advance(0);
        const { status, error } = await actor.describe();
        expect(status, problem).to.equal('error');
        expect(error.message).to.include(problem);
      }
    });

  it('lets a retry repeat the step with its key once the method exists', async () => {
    const billing: { charge?: () => string } = {};
    const keys: string[] = [];
    const body: Body = ({ services, step }) =>
      step('charge', ({ idempotencyKey }) => keys.push(idempotencyKey) && services.billing.charge()).catch(
        declined,
      );
    const { actor, failures, output } = await started(body, { services: { billing } });
    expect(failures.map(({ code }) => code)).to.deep.equal([REFUSED]);
    billing.charge = () => 'paid';
    await actor.retry();
    expect([await output(), keys]).to.deep.equal(['paid', [keys[0], keys[0]]]);
  });

  it('can be optional, and leaves other errors to `catch`', async () => {
    const { output } = await started(({ services, step }) =>
      step('charge', () => services?.audit?.log() ?? fails('no funds')()).catch(declined),
    );
    expect(await output()).to.equal('declined');
  });
});
