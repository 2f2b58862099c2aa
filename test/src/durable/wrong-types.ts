import { type ActorSystem, fromReference } from 'synod';
import { createActor } from 'xstate';

type Machines = typeof import('./machines.ts');

/** Compile-time tests: the function is never called, and each marked line must be a type error. */
export async function typesOf(system: ActorSystem<Machines>): Promise<void> {
  const counter = await system.start('counter', { id: 'a', input: { from: 1 } });
  // @ts-expect-error: unknown machine.
  await system.start('countr', { id: 'a' });
  // @ts-expect-error: the input has the wrong type.
  await system.start('counter', { id: 'a', input: { from: 'one' } });
  // @ts-expect-error: this machine requires an input.
  await system.start('job', { id: 'a' });
  // @ts-expect-error: unknown event.
  await counter.send({ type: 'subtract' });
  // @ts-expect-error: the payload has the wrong type.
  await counter.send({ type: 'add', by: 'one' });
  await counter.send({ type: 'add', by: 1 }, { idempotencyKey: 'key' });
  // @ts-expect-error: a key is a string.
  await counter.request({ type: 'add', by: 1 }, { idempotencyKey: 17 });
  // @ts-expect-error: `ask` has no keys.
  await counter.ask({ type: 'add', by: 1 }, { idempotencyKey: 'key' });
  // @ts-expect-error: unknown state.
  await counter.waitFor((snapshot) => snapshot.matches('cuonting'), { timeout: 5_000 });
  // @ts-expect-error: unknown context property.
  await counter.waitFor(({ context }) => context.cuont === 1);
  // @ts-expect-error: the output is a number.
  const output: string = await counter.output();
  // @ts-expect-error: unknown emitted event.
  counter.on('subtracted', () => output);
  // @ts-expect-error: unknown event.
  createActor(fromReference(counter)).send({ type: 'subtract' });
}
