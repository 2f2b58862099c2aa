import { setup } from 'xstate';
import { fromSteps, type Provide, type Reply, type Steps } from '../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../src/durable/testing/index.ts';

type StockEvent = ({ type: 'count' } & Reply<number>) | { type: 'add'; amount: number };
const stock = setup({ types: { events: {} as StockEvent } }).createMachine({});

type Event = { type: 'confirm'; code: number } | ({ type: 'ask' } & Reply<string>);
interface Services {
  mail(address: string): Promise<boolean>;
}

const signUp = fromSteps(async (steps: Steps<{ email: string }, Event, Services>) => {
  const { input, services, step, receive, request, reply, send, actorOf } = steps;
  const isSent: boolean = await step('mail', () => services.mail(input.email));
  await (({ sleep }: Steps) => sleep('in a helper', 1))(steps);
  const code: number = (await receive('confirmation', { type: 'confirm' })).code;
  // @ts-expect-error A wait with a timeout may end without an event.
  void (await receive('confirmation', { type: 'confirm', timeoutMs: 1 })).code;
  // @ts-expect-error The function has no such event.
  await receive('other', { type: 'other' });
  const target = actorOf<typeof stock>('stock', '1');
  const count: number = await request('count', target, { type: 'count' });
  // @ts-expect-error The event declares no reply.
  const added: number = await request('add', target, { type: 'add', amount: 1 });
  await request('untyped', actorOf('stock', '1'), { type: 'anything', value: 1 });
  // @ts-expect-error The amount is missing.
  await send('add', target, { type: 'add' });
  const asked = await receive('request', { type: 'ask' });
  await reply('reply', asked, 'yes');
  // @ts-expect-error The reply is a string.
  await reply('reply', asked, 1);
  return { isSent, total: code + count + added };
});

const machines = { signUp, stock };
export const provide: Provide<typeof machines> = () => ({ signUp: { services: { mail: async () => true } } });
// @ts-expect-error The service has another result.
export const wrong: Provide<typeof machines> = () => ({ signUp: { services: { mail: async () => 1 } } });

export const parent = setup({
  actors: { signUp, deaf: fromSteps((_: Steps<void, never>) => 1) },
}).createMachine({
  invoke: { src: 'signUp', input: { email: 'a' }, onDone: { guard: ({ event }) => event.output.isSent } },
});

const system = await createTestSystem({
  machines,
  provide: { signUp: { steps: { mail: ({ input }) => input.email } } },
});
const actor = await system.start('signUp', { id: '1', input: { email: 'a' } });
// @ts-expect-error The input is wrong.
await system.start('signUp', { id: '2', input: { email: 1 } });
export const replied: string = await actor.request({ type: 'ask' });
export const total: number = (await actor.output()).total;
await actor.waitFor((snapshot) => snapshot.matches('confirmation'));
await system.count({ machine: 'signUp', matches: 'confirmation' });
