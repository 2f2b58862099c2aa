import type { ActorReference, ActorSystem, MachineActors } from 'synod';
import {
  actorOf,
  fromRequest,
  type RemoteActor,
  type Reply,
  type ReplyOf,
  type RequestLogic,
  reply,
} from 'synod/actor';
import type { ConnectedActor } from 'synod/browser';
import { createTestSystem } from 'synod/testing';
import { type AnyEventObject, assertEvent, assign, createMachine, type EventObject, setup } from 'xstate';

// Compile-time tests: each marked line must be a type error, and everything else must compile.

type Any = ReturnType<typeof JSON.parse>;
type IsSame<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function typeOf<Actual>(value: Actual): {
  is<Expected>(...mismatch: IsSame<Actual, Expected> extends true ? [] : [never]): void;
};

type GetTotal = { type: 'getTotal' } & Reply<number>;
interface Find extends Reply<string | undefined> {
  type: 'find' | 'search';
  sku: string;
}
type CartEvent = GetTotal | Find | ({ type: 'clear' } & Reply<void>) | { type: 'add'; cents: number };

export const cart = setup({
  types: {} as { context: { waiting: GetTotal[] }; events: CartEvent },
  actions: {
    named({ event }) {
      reply(event, 'any value, because the event may be one that declares no reply');
      assertEvent(event, 'getTotal');
      reply(event, 1);
      // @ts-expect-error: the reply is a number.
      reply(event, 'one');
    },
  },
}).createMachine({
  context: { waiting: [] },
  on: {
    getTotal: {
      actions: [
        assign({ waiting: ({ context, event }) => [...context.waiting, event] }),
        ({ event }) => reply(event, 1),
        // @ts-expect-error: the reply is a number.
        ({ event }) => reply(event, 'one'),
        // @ts-expect-error: the reply is missing.
        ({ event }) => reply(event),
        // @ts-expect-error: the reply cannot be undefined.
        ({ event }) => reply(event, undefined),
        // @ts-expect-error: a copy keeps the declaration.
        ({ event }) => reply({ ...event }, 'one'),
      ],
    },
    clear: { actions: ({ event }) => reply(event) },
    add: {
      actions: [
        ({ event }) => reply(event, 'anything'),
        ({ context }) => reply(context.waiting[0]!, 1),
        // @ts-expect-error: a stored event keeps the declaration.
        ({ context }) => reply(context.waiting[0]!, 'one'),
      ],
    },
  },
});

type Cart = typeof cart;

export const copyOf = (event: GetTotal) => ({ ...event });

export function replyToAny<Event extends EventObject>(generic: Event, open: AnyEventObject, any: Any): void {
  reply(generic, 1);
  reply(generic);
  reply(open, 1);
  reply(any, 1);
  typeOf(any as ReplyOf<Find>).is<string | undefined>();
  typeOf(any as ReplyOf<{ type: 'add' }>).is<unknown>();
  typeOf(any as ReplyOf<AnyEventObject>).is<unknown>();
  typeOf(any as ReplyOf<Any>).is<unknown>();
}

export async function request(actor: ActorReference<Cart>, find: Find, event: CartEvent): Promise<unknown> {
  typeOf(await actor.request({ type: 'getTotal' }, { timeoutMs: 1 })).is<number>();
  typeOf(await actor.request({ type: 'search', sku: 'a' })).is<string | undefined>();
  typeOf(await actor.request(find)).is<string | undefined>();
  typeOf(await actor.request(event)).is<unknown>();
  typeOf(await actor.request({ type: 'add', cents: 1 })).is<unknown>();
  typeOf(await actor.request<string>({ type: 'getTotal' })).is<string>();
  typeOf(await actor.request<Any>({ type: 'getTotal' })).is<Any>();
  const fromContext: boolean = await actor.request({ type: 'add', cents: 1 });
  // @ts-expect-error: the reply is a number.
  const wrong: string = await actor.request({ type: 'getTotal' });
  // @ts-expect-error: the payload is missing.
  await actor.request({ type: 'find' });
  // @ts-expect-error: unknown property.
  await actor.request({ type: 'getTotal', extra: 1 });
  await actor.send({ type: 'getTotal' });
  return [fromContext, wrong, actor satisfies RemoteActor<Cart>, actor satisfies ActorReference];
}

export async function requestElsewhere(page: ConnectedActor<Cart>, untyped: ActorSystem): Promise<void> {
  typeOf(await page.request({ type: 'getTotal' })).is<number>();
  typeOf(await page.request<string>({ type: 'getTotal' })).is<string>();
  typeOf(await page.request({ type: 'add', cents: 1 })).is<unknown>();
  typeOf(await untyped.get('cart', 'c').request({ type: 'getTotal' })).is<unknown>();
  const system = await createTestSystem({ machines: { cart, plain: createMachine({}) } });
  typeOf(await system.get('cart', 'c').request({ type: 'getTotal' })).is<number>();
  typeOf(await system.get('plain', 'p').request({ type: 'getTotal' })).is<unknown>();
}

export async function requestOpened(opened: MachineActors<Cart>): Promise<void> {
  typeOf(await opened.get('c').request({ type: 'getTotal' })).is<number>();
}

export function invoke<Value>(): RequestLogic<Value, Cart> {
  typeOf(fromRequest<CartEvent, 'find'>()).is<RequestLogic<string | undefined, Find>>();
  typeOf(fromRequest<GetTotal | { type: 'add' }>()).is<RequestLogic<number, GetTotal>>();
  typeOf(fromRequest()).is<RequestLogic>();
  typeOf(fromRequest<Any>()).is<RequestLogic<Any>>();
  typeOf(fromRequest<Value, Any>()).is<RequestLogic<Value, Any>>();
  typeOf(fromRequest<Value>()).is<RequestLogic<Value>>();
  typeOf(fromRequest<{ type: 'receipt' }>()).is<RequestLogic<{ type: 'receipt' }>>();
  typeOf(fromRequest<string, Cart>()).is<RequestLogic<string, Cart>>();
  return fromRequest<Value, Cart>();
}

export const checkout = setup({
  types: {} as { context: { cart: RemoteActor<Cart> } },
  actors: { getTotal: fromRequest<Cart, 'getTotal'>() },
}).createMachine({
  context: ({ self }) => ({ cart: actorOf(self, 'cart', 'c') }),
  initial: 'typed',
  states: {
    typed: {
      invoke: {
        src: 'getTotal',
        input: ({ context }) => ({ to: context.cart, event: { type: 'getTotal' } }),
        onDone: { actions: ({ event }) => typeOf(event.output).is<number>() },
      },
    },
    untyped: {
      invoke: {
        src: 'getTotal',
        input: ({ self }) => ({ to: actorOf(self, 'cart', 'c'), event: { type: 'getTotal' } }),
      },
    },
    wrong: {
      // @ts-expect-error: this event has another reply.
      invoke: { src: 'getTotal', input: ({ context }) => ({ to: context.cart, event: { type: 'clear' } }) },
    },
  },
});
