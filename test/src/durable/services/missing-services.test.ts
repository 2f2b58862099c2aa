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
  '`Promise.any` in a step': {
    run: fromSteps(({ services, step }: Any) =>
      step('charge', () => Promise.any([Promise.try(() => services.billing.charge())])).catch(declined),
    ),
  },
  'a step that looks up an optional service too': {
    run: fromSteps(({ services, step }: Any) =>
      step('charge', () => {
        const { billing, audit } = services;
        audit?.log();
        return billing.charge();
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

  const bugs: Record<string, (response: Any) => unknown> = {
    'a read': (response) => response.shipment.id,
    'a call': (response) => response.json(),
    'a method that the service has too': (response) => response.logger.log(),
  };
  for (const [title, bug] of Object.entries(bugs))
    it(`that is optional leaves the TypeError of ${title} to the retries and to \`catch\``, async () => {
      for (const services of [undefined, { mail: {} }]) {
        let attempts = 0;
        const body: Body = ({ services, step }) => {
          const ship = (): unknown => {
            attempts += 1;
            if (services?.audit) services.audit.log();
            return bug({});
          };
          return step('ship', ship, { attemptsMax: 2 }).catch(({ name }) => name);
        };
        const { output } = await started(body, { services });
        expect([await output(), attempts]).to.deep.equal(['TypeError', 2]);
      }
    });
});
