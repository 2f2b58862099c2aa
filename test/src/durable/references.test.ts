import { expect } from 'chai';
import { type ActorSystem, createActorSystem, fromReference } from 'synod';
import { assign, createActor, createMachine, sendTo, setup, toPromise, waitFor } from 'xstate';
import { moduleBeside } from '../../files.ts';

type Machines = typeof import('./machines.ts');

describe('using references with XState', () => {
  let system: ActorSystem<Machines>;
  before(async () => {
    const machines = moduleBeside('./machines', import.meta.url);
    system = await createActorSystem<Machines>({ machines, threads: 1, onActorFailed: () => {} });
  });
  after(() => system[Symbol.asyncDispose]());

  it('wraps a reference as an ActorRef that works with waitFor, toPromise and select', async () => {
    const counter = await system.start('counter', { id: 'a' });
    const actor = createActor(fromReference(counter)).start();
    const seen: unknown[] = [];
    actor.select(({ context }) => context.count).subscribe((count) => void seen.push(count));
    await waitFor(actor, (snapshot) => snapshot.matches('counting'));
    actor.send({ type: 'add', by: 2 });
    await waitFor(actor, ({ context }) => context.count === 2);
    const output = toPromise(actor);
    actor.send({ type: 'end' });
    expect(await output).to.equal(2);
    expect(seen).to.deep.equal([0, 2]);
  });

  it('delivers snapshots, output and errors to a local machine that invokes a reference', async () => {
    const [good, bad] = await Promise.all([
      system.start('counter', { id: 'good' }),
      system.start('counter', { id: 'bad' }),
    ]);
    const host = createActor(
      setup({ actors: { good: fromReference(good), bad: fromReference(bad) } }).createMachine({
        context: { seen: 0, output: 0, error: '' },
        type: 'parallel',
        states: {
          good: {
            invoke: {
              src: 'good',
              id: 'good',
              onSnapshot: { actions: assign({ seen: ({ event }) => event.snapshot.context.count ?? 0 }) },
              onDone: { actions: assign({ output: ({ event }) => event.output as number }) },
            },
          },
          bad: {
            invoke: {
              src: 'bad',
              id: 'bad',
              onError: { actions: assign({ error: ({ event }) => String(event.error) }) },
            },
          },
        },
        on: {
          add: { actions: sendTo('good', { type: 'add' }) },
          end: { actions: [sendTo('good', { type: 'end' }), sendTo('bad', { type: 'throw' })] },
        },
      }),
    ).start();
    host.send({ type: 'add' });
    await waitFor(host, ({ context }) => context.seen === 1);
    host.send({ type: 'end' });
    const { context } = await waitFor(host, ({ context: { output, error } }) => output === 1 && error !== '');
    expect(context.error).to.equal('Error: as the test will have it');
  });

  it('lets a local machine send events through a reference in its context', async () => {
    const counter = await system.start('counter', { id: 'c' });
    const host = createActor(
      createMachine({
        context: { counter },
        on: { go: { actions: ({ context }) => context.counter.send({ type: 'add' }) } },
      }),
    ).start();
    host.send({ type: 'go' });
    expect((await counter.waitFor(({ context }) => context.count === 1)).value).to.equal('counting');
  });
});
