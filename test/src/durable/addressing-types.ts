import type { ActorReference, ActorSystem, ReplicatedActorSystem } from 'synod';
import {
  actorOf,
  fromOutput,
  fromRequest,
  type RemoteActor,
  referenceOf,
  reply,
  startActor,
  watch,
} from 'synod/actor';
import { type AnyActorRef, assign, sendTo, setup } from 'xstate';

// Compile-time tests: each marked line must be a type error, and everything else must compile.

type AccountEvent = { type: 'deposit'; cents: number } | { type: 'getBalance' };

export const account = setup({
  types: {} as { context: { cents: number }; events: AccountEvent; input: { cents: number }; output: number },
}).createMachine({
  context: ({ input }) => input,
  output: ({ context }) => context.cents,
  on: { getBalance: { actions: ({ context, event }) => reply(event, context.cents) } },
});

type Account = typeof account;

export const customer = setup({
  types: {} as {
    context: { other: RemoteActor; account: RemoteActor<Account>; cents: number };
    input: { other: RemoteActor };
  },
  actors: {
    getBalance: fromRequest<number, Account>(),
    closed: fromOutput<Account>(),
    untyped: fromRequest(),
  },
}).createMachine({
  context: ({ self, input }) => ({ ...input, account: actorOf(self, 'account', 'a'), cents: 0 }),
  entry: [
    sendTo(({ context }) => context.other, { type: 'anything', with: 1 }),
    sendTo(({ self }) => actorOf(self, 'account', 'a'), { type: 'anything', with: 1 }),
    sendTo(
      ({ context }) => context.other,
      ({ self }) => ({ type: 'anything', replyTo: referenceOf(self) }),
    ),
    sendTo(({ context }) => context.account, { type: 'deposit', cents: 1 }),
    sendTo(
      ({ self }) => actorOf<Account>(self, 'account', 'a'),
      ({ context }) => ({ type: 'deposit', cents: context.cents }),
    ),
    assign({ account: ({ self }) => startActor(self, 'account', { id: 'a', input: { cents: 1 } }) }),
    // @ts-expect-error: unknown event.
    sendTo(({ context }) => context.account, { type: 'withdraw' }),
    // @ts-expect-error: the payload has the wrong type.
    sendTo(({ self }) => actorOf<Account>(self, 'account', 'a'), { type: 'deposit', cents: 'one' }),
  ],
  initial: 'asking',
  states: {
    asking: {
      invoke: {
        src: 'getBalance',
        input: ({ self }) => ({ to: actorOf(self, 'account', 'a'), event: { type: 'getBalance' } }),
        onDone: { actions: assign({ cents: ({ event }) => event.output }) },
      },
    },
    waiting: {
      invoke: {
        src: 'closed',
        input: ({ self }) => ({ to: startActor(self, 'account', { id: 'a', input: { cents: 1 } }) }),
        onDone: { actions: assign({ cents: ({ event }) => event.output }) },
      },
    },
    untyped: {
      invoke: {
        src: 'untyped',
        input: ({ context }) => ({ to: context.account, event: { type: 'any', with: 1 } }),
      },
    },
    wrong: {
      // @ts-expect-error: unknown event.
      invoke: {
        src: 'getBalance',
        input: ({ context }) => ({ to: context.account, event: { type: 'withdraw' } }),
      },
    },
  },
});

// Machines that refer to each other name their events.
type PingEvent = { type: 'ping'; from: RemoteActor<PongEvent> };
type PongEvent = { type: 'pong'; from: RemoteActor<PingEvent> };

export const ping = setup({ types: {} as { events: PingEvent } }).createMachine({
  on: {
    ping: {
      actions: sendTo(
        ({ event }) => event.from,
        ({ self }) => ({ type: 'pong', from: referenceOf(self) }),
      ),
    },
  },
});

export const pong = setup({ types: {} as { events: PongEvent } }).createMachine({
  on: { pong: { actions: ({ self, event }) => event.from.send({ type: 'ping', from: referenceOf(self) }) } },
});

export function typesOf(self: AnyActorRef, caller: ActorReference<Account>): RemoteActor[] {
  const typed = startActor<Account>(self, 'account', { id: 'a', input: { cents: 1 } });
  const byMachine: RemoteActor<Account> = caller;
  const byEvents: RemoteActor<AccountEvent> = typed;
  const fromUntyped: RemoteActor<Account> = referenceOf(self);
  watch(self, typed);
  // @ts-expect-error: this machine requires an input.
  startActor<Account>(self, 'account', { id: 'a' });
  // @ts-expect-error: the input has the wrong type.
  startActor<Account>(self, 'account', { id: 'a', input: { cents: 'one' } });
  // @ts-expect-error: the id is required.
  startActor(self, 'account', {});
  // @ts-expect-error: unknown event.
  typed.send({ type: 'withdraw' });
  // @ts-expect-error: a machine cannot read the snapshot of another actor.
  typed.getSnapshot();
  // @ts-expect-error: a machine cannot stop another actor.
  typed.stop();
  // @ts-expect-error: the actor accepts other events.
  const wrong: RemoteActor<typeof ping> = typed;
  return [caller, byMachine, byEvents, fromUntyped, wrong];
}

/** Only a system without `replicate` has the methods for faults, so they tell the two kinds apart. */
export function crashFirst(system: ActorSystem | ReplicatedActorSystem): Promise<void> {
  return 'crash' in system ? system.crash(0) : system.cluster.crash(0);
}
