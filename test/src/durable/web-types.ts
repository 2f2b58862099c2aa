/* Compiled, but never run: see types.slow.test.ts. */
import { useSelector } from '@xstate/react';
import { connectActorSystem, createActorSystem } from 'synod';
import { type ConnectedActorOf, connectActor } from 'synod/browser';
import { allow, createHandler, type HandlerOptions } from 'synod/http';
import { type AnyActorRef, waitFor } from 'xstate';
import type * as machines from './web/machines.ts';

type Machines = typeof machines;

const system = await createActorSystem<Machines>({ machines: './machines.ts' });
createHandler(system, {
  authorize: ({ action, machine, event }) =>
    machine === 'cart' && (action !== 'send' || event.type === 'add'),
  view: { cart: ({ context }) => ({ count: context.items.length }) },
});
createHandler(await createActorSystem<Machines>({ machines: './machines.ts', postgres: '' }), {
  // @ts-expect-error The module has no such machine.
  authorize: ({ machine }) => machine === 'order',
  // @ts-expect-error The context has no such property.
  view: { cart: ({ context }) => ({ total: context.total }) },
});
createHandler(await connectActorSystem<Machines>({ postgres: '', machines: './machines.ts' }), {
  authorize: ({ event }) => event?.type === 'add',
});
// @ts-expect-error `authorize` is required.
createHandler(system, {});

const options = { url: '/actors', machine: 'cart', id: 'c' };
const cart = connectActor<Machines['cart']>(options);
cart satisfies AnyActorRef;
export const useCount = (): number | undefined => useSelector(cart, ({ context }) => context.items?.length);
await waitFor(cart, (snapshot) => snapshot.matches({ paying: 'card' }) || snapshot.hasTag('editable'));
cart.getSnapshot().matches('open');
cart.getSnapshot().value satisfies 'open' | 'closed' | { paying: 'card' } | undefined;
// @ts-expect-error The machine has no such state.
cart.getSnapshot().matches('shipped');
// @ts-expect-error The machine has no such tag.
cart.getSnapshot().hasTag('busy');
// @ts-expect-error The event lacks its item.
await cart.send({ type: 'add' });
(await cart.request<number>({ type: 'count' }, { timeoutMs: 1 })) satisfies number;
for await (const { event } of cart.events())
  if (event.type === 'shouted') event.text satisfies string | undefined;

const viewed = connectActor<Machines['cart'], { count: number }>(options);
viewed.getSnapshot().context.count satisfies number | undefined;
// @ts-expect-error The view hides it.
viewed.getSnapshot().context.secret;
await connectActor(options).send({ type: 'anything', at: 1 });
connectActor(options).getSnapshot().matches('anything');

const handler = createHandler(system, {
  multiplex: true,
  authorize: ({ event }) =>
    event?.type === 'pay'
      ? new Response(null, { status: 401 })
      : allow({ caller: 'anna', event: event && { ...event, by: 1 } }),
  view: { cart: ({ context }, caller) => ({ count: context.items.length, isOwn: caller === 'anna' }) },
});
// @ts-expect-error The module has no such machine.
createHandler(system, { authorize: () => true, view: { cart: () => ({}), carts: () => ({}) } });
// @ts-expect-error A view is synchronous.
createHandler(system, { authorize: () => true, view: { cart: async () => ({}) } });
// @ts-expect-error Only the result of `allow` allows a call.
createHandler(system, { authorize: () => ({ caller: 'anna' }) });
createHandler<Machines>(system, {
  authorize: () => allow({ event: { type: 'add', item: 1 } }),
  view: { cart: ({ context }) => context },
});
({
  authorize: () => true,
  view: { cart: ({ context }) => context.items },
}) satisfies HandlerOptions<Machines>;

const served = connectActor<typeof handler, 'cart'>({ ...options, machine: 'cart' });
served satisfies ConnectedActorOf<typeof handler, 'cart'>;
served.getSnapshot().context satisfies { count?: number; isOwn?: boolean };
served.getSnapshot().context.count satisfies number | undefined;
// @ts-expect-error The view hides it.
served.getSnapshot().context.items;
// @ts-expect-error The event lacks its item.
await served.send({ type: 'add' });
// @ts-expect-error The machine has no such state.
useSelector(served, ({ matches }) => matches('shipped'));
// @ts-expect-error The state has no such child.
served.getSnapshot().matches({ paying: 'cash' });
// @ts-expect-error The handler has no such machine.
connectActor<typeof handler, 'order'>({ ...options, machine: 'order' });
// @ts-expect-error The option names another machine.
connectActor<typeof handler, 'cart'>({ ...options, machine: 'vault' });
// @ts-expect-error A machine without a view has an empty context.
connectActor<typeof handler, 'vault'>({ ...options, machine: 'vault' }).getSnapshot().context.secret;
