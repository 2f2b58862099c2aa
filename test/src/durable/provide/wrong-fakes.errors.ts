import { type Provide, withRetry } from 'synod/actor';
import { createTestSystem, testCrashes, testRaces } from 'synod/testing';
import { fromPromise, setup } from 'xstate';

// Each call and each export at the end is a type error. types.slow.test.ts limits the length of the messages.

const charge = fromPromise<{ receipt: string }, { cents: number }>(async () => ({ receipt: 'r' }));
const order = setup({
  types: {} as { context: { cents: number }; events: { type: 'pay' } },
  actors: { charge, retried: withRetry(charge) },
}).createMachine({ context: { cents: 1 } });
const machines = { order };
const wrongOutput = fromPromise(async () => ({ receipt: 1 }));
const fakes = { order: { actors: { charge: wrongOutput } } };
const wrongInput = fromPromise(async (_: { input: { cents: string } }) => ({ receipt: 'r' }));

await createTestSystem({ machines, provide: { order: { actors: { charge: wrongOutput } } } });
await createTestSystem({ machines, provide: { order: { actors: { charge: wrongInput } } } });
await createTestSystem({ machines, provide: { order: { actors: { charge: fromPromise(async () => 1) } } } });
await createTestSystem({ machines, provide: { order: { actors: { retried: withRetry(wrongOutput) } } } });
await createTestSystem({ machines, provide: { order: { actors: { retried: wrongOutput } } } });
await createTestSystem({ machines, provide: { order: { actors: { charge: async () => 1 } } } });
await testCrashes({ machines, provide: { order: { actors: { charge: wrongOutput } } } }, async () => {});
await testCrashes(
  () => ({ machines, provide: { order: { actors: { charge: wrongOutput } } } }),
  async () => {},
);
await testRaces({ machines, provide: { order: { actors: { charge: wrongOutput } } } }, async () => {});
await testRaces(
  () => ({ machines, provide: { order: { actors: { charge: wrongOutput } } } }),
  async () => {},
);
await createTestSystem({ machines, provide: fakes });
export const provide: Provide<typeof machines> = () => ({ order: { actors: { charge: wrongOutput } } });
export const later: Provide<typeof machines> = async () => ({
  order: { actors: { charge: fromPromise(async () => 1) } },
});
