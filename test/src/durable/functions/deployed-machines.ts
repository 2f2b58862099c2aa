import { createMachine } from 'xstate';
import { fromSteps, type Provide, type Steps } from '../../../../src/durable/logic/index.ts';

interface Config {
  /** The names of the steps before the wait, by the input of the actor. */
  readonly names: Readonly<Record<string, readonly string[]>>;
}

export const order = fromSteps(
  async ({ input, services, step, receive }: Steps<string, { type: 'go' }, Config>) => {
    for (const name of services.names[input]!)
      await step(
        name,
        ({ attempt }) => {
          if (name === 'charge' && attempt > 1) return { receipt: 17 };
          throw new Error(name === 'charge' ? 'the bank is busy' : 'this step must not run');
        },
        { backOffMs: 1, added: name === 'screen' },
      );
    await receive('confirmation', { type: 'go', timeoutMs: 86_400_000 });
  },
);

export const shop = createMachine({ invoke: { id: 'work', src: order, input: 'kept' } });

export const provide: Provide<{ order: typeof order }, Config> = (services) => ({ order: { services } });
