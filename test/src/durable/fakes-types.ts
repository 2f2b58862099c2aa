import {
  fromOutput,
  fromRequest,
  type Implementations,
  type Provided,
  type Reply,
  withRetry,
} from 'synod/actor';
import { type AnyActorLogic, createMachine, fromCallback, fromPromise, fromTransition, setup } from 'xstate';

// Compile-time tests: each marked line must be a type error, and everything else must compile.

const charge = fromPromise<{ state: 'paid' | 'declined' }, { cents: number }>(async () => ({
  state: 'paid',
}));
const child = setup({ types: {} as { input: { id: string }; output: string } }).createMachine({
  output: 'r',
});
const order = setup({
  actors: {
    charge,
    child,
    retried: withRetry(charge),
    emitting: fromPromise<string, number, { type: 'token' }>(async () => ''),
    listen: fromCallback<{ type: 'ping'; id: number }, { url: string }>(() => {}),
    count: fromTransition((count) => count, { count: 0 }),
    total: fromRequest<{ type: 'total'; tax: number } & Reply<number>>(),
    untyped: fromRequest<number>(),
    result: fromOutput<string>(),
    any: charge as AnyActorLogic,
  },
}).createMachine({});
const plain = createMachine({});
const ignoresInput = fromPromise(async () => ({ state: 'paid' as const }));
declare const implementations: Implementations<typeof order>;

declare const provided: NonNullable<Fakes['order']>;
order.provide(provided);
setup({ actors: { charge: provided.actors!.charge! } });

type Fakes = Provided<{ order: typeof order; plain: typeof plain }>;

export function fakes(): readonly unknown[] {
  const actors: NonNullable<NonNullable<Fakes['order']>['actors']>[] = [
    { charge, child, retried: charge, any: child },
    { any: charge },
    { total: fromPromise(async ({ input }) => input.event.tax), untyped: fromPromise(async () => 1) },
    { untyped: fromRequest<number>(), result: fromPromise(async ({ input }) => String(input.to)) },
    // @ts-expect-error: the reply is a number.
    { total: fromPromise(async () => '') },
    { charge: ignoresInput, retried: withRetry(ignoresInput) },
    { charge: fromPromise(async ({ input }) => ({ state: input.cents > 0 ? 'paid' : 'declined' })) },
    { charge: fromPromise(() => Promise.reject(new Error('down'))) },
    { retried: withRetry(fromPromise(async ({ input }) => ({ state: input.cents ? 'paid' : 'declined' }))) },
    { emitting: fromPromise(async ({ input, emit }) => `${emit({ type: 'token' })}${input.toFixed()}`) },
    { listen: fromCallback(({ input, receive }) => receive(({ id }) => input.url.at(id))) },
    { count: fromTransition(({ count }) => ({ count: count + 1 }), { count: 1 }) },
    { child: child.provide({}) },
    // @ts-expect-error: the input has no such property.
    { charge: fromPromise(async ({ input }) => input.euros) },
    // @ts-expect-error: the output is missing.
    { charge: fromPromise(async () => undefined) },
    // @ts-expect-error: a callback has no output.
    { charge: fromCallback(() => {}) },
    // @ts-expect-error: the logic accepts other events.
    { listen: fromCallback<{ type: 'pong' }, { url: string }>(() => {}) },
    // @ts-expect-error: unknown actor.
    { chrage: charge },
  ];
  return [actors, { order: implementations, plain: { actors: { charge, child } } } satisfies Fakes];
}
