import { AsyncLocalStorage } from 'node:async_hooks';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'chai';
import { createActor } from 'xstate';
import { codeOf } from '../../errors.ts';
import { PATIENT } from '../../timeouts.ts';
import { until } from '../../until.ts';
import { shipment } from './acceptance-machines.ts';
import { linesOf, type ModeSuite, release } from './harness.ts';

const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY };
const numbers = (length: number) => Array.from({ length }, (_, number) => number);

/** Defines the tests of calls. They are quick, except in a mode that needs a server. */
export function defineCalls({ harness, newPath }: ModeSuite): void {
  const start = (id: string) => harness().system.start('ledger', { id });

  it('resolves each of many concurrent asks with the snapshot after its own event', async () => {
    const ledger = await start('concurrent');
    const snapshots = await Promise.all(numbers(50).map((value) => ledger.ask({ type: 'add', value })));
    expect(snapshots.map(({ context }) => context.entries)).to.deep.equal(
      numbers(50).map((n) => numbers(n + 1)),
    );
  });

  it('keeps the requests, asks and subscriptions of a growing actor in step', async () => {
    const ledger = await start('growing');
    const texts = numbers(12).map((number) => `${number} `.repeat(500));
    let published: unknown;
    const subscription = ledger.subscribe(({ context }) => (published = context.entries));
    const rounds = await Promise.all(
      texts.map((value) =>
        Promise.all([ledger.ask({ type: 'add', value }), ledger.request({ type: 'count' })]),
      ),
    );
    expect(rounds.map(([{ context }, count]) => [context.entries, count])).to.deep.equal(
      numbers(12).map((number) => [texts.slice(0, number + 1), number + 1]),
    );
    await until(() => isDeepStrictEqual(published, texts));
    subscription.unsubscribe();
  });

  it('accepts one event for each idempotency key, and repeats the first reply', async () => {
    const ledger = await start('keyed');
    const add = (value: number) => ledger.send({ type: 'add', value }, { idempotencyKey: 'add' });
    const count = () => ledger.request({ type: 'count' }, { idempotencyKey: 'count' });
    const [, , ...counts] = await Promise.all([add(1), add(1), count(), count()]);
    expect(await codeOf(add(2))).to.equal('SYNOD_IDEMPOTENCY_CONFLICT');
    await ledger.delete();
    expect([...counts, await count()]).to.deep.equal([1, 1, 1]);
  });

  it('preserves the order of sends and reads that are not awaited', async () => {
    const ledger = await start('ordered');
    const rounds = numbers(30).map((value) =>
      Promise.all([ledger.send({ type: 'add', value }), ledger.getSnapshot()]),
    );
    const counts = (await Promise.all(rounds)).map(([, { context }]) => context.entries.length);
    expect(counts).to.deep.equal(numbers(30).map((n) => n + 1));
  });

  it('preserves the order of a start, a stop and a second start that are not awaited', async () => {
    const ledger = harness().system.get('ledger', 'reborn');
    const [, first, , between, , second] = await Promise.all([
      start('reborn'),
      ledger.ask({ type: 'add', value: 'first' }),
      ledger.delete(),
      codeOf(ledger.getSnapshot()),
      start('reborn'),
      ledger.ask({ type: 'add', value: 'second' }),
    ]);
    expect([first.context.entries, between, second.context.entries]).to.deep.equal([
      ['first'],
      'SYNOD_NO_SUCH_ACTOR',
      ['second'],
    ]);
  });

  it("delivers the same snapshots to a subscriber as XState's createActor does", async () => {
    const events = ['pay', 'unknown', 'pack', 'ship', 'sign'].map((type) => ({ type }));
    const observerOf = (seen: unknown[]) => ({
      next: ({ value }: { value: unknown }) => seen.push(value),
      complete: () => seen.push('complete'),
    });
    const expected: unknown[] = [];
    const oracle = createActor(shipment);
    oracle.subscribe(observerOf(expected));
    oracle.start();
    for (const event of events) oracle.send(event);

    const seen: unknown[] = [];
    const actor = await harness().system.start('shipment', { id: 'observed' });
    actor.subscribe({ ...observerOf(seen), resync: () => seen.push('resync') });
    await Promise.all(events.map((event) => actor.send(event)));
    await until(() => seen.includes('complete'));
    expect(seen).to.deep.equal(expected);
  });

  it('resolves waitFor with a matching snapshot even if the next event immediately replaces it', async () => {
    const actor = await harness().system.start('shipment', { id: 'fleeting' });
    const [paid] = await Promise.all([
      actor.waitFor((snapshot) => snapshot.matches('paid')),
      actor.send({ type: 'pay' }),
      actor.send({ type: 'pack' }),
    ]);
    expect(paid.value).to.equal('paid');
  });

  it('completes subscribers and rejects waitFor and output when the actor is stopped', async () => {
    const ledger = await start('stopped');
    const seen: string[] = [];
    ledger.subscribe({ error: () => seen.push('error'), complete: () => seen.push('complete') });
    const codes = Promise.all([codeOf(ledger.waitFor(() => false, PATIENT)), codeOf(ledger.output(PATIENT))]);
    await ledger.delete();
    expect(await codes).to.deep.equal(['SYNOD_ACTOR_ENDED', 'SYNOD_ACTOR_ENDED']);
    await until(() => seen.length > 0);
    expect(seen).to.deep.equal(['complete']);
  });

  it("reports SYNOD_NO_SUCH_ACTOR to waitFor, output and a subscriber's error callback for an unknown actor", async () => {
    const ledger = harness().system.get('ledger', 'unknown');
    const codes = await Promise.all([
      codeOf(ledger.waitFor(() => true, PATIENT)),
      codeOf(ledger.output(PATIENT)),
      codeOf(new Promise((next, error) => ledger.subscribe({ next, error }))),
    ]);
    expect(codes).to.deep.equal(Array(3).fill('SYNOD_NO_SUCH_ACTOR'));
  });

  it('keeps `on` and a subscriber without an error callback waiting until the actor is started', async () => {
    const ledger = harness().system.get('ledger', 'expected');
    const snapshots: unknown[] = [];
    const announced: unknown[] = [];
    ledger.subscribe(({ context }) => snapshots.push(context.entries));
    ledger.on('announced', ({ value }) => announced.push(value));
    expect(await codeOf(ledger.getSnapshot())).to.equal('SYNOD_NO_SUCH_ACTOR');
    await start('expected');
    await ledger.send({ type: 'add', value: 1 });
    await ledger.send({ type: 'announce', value: 'open' });
    await until(() => snapshots.length >= 3 && announced.length >= 1);
    expect(snapshots).to.deep.equal([[], [1], [1]]);
    expect(announced).to.deep.equal(['open']);
  });

  it('calls each observer in the async context in which it subscribed', async () => {
    const ledger = await start('contexts');
    const request = new AsyncLocalStorage<string>();
    const seen = new Set<string>();
    for (const name of ['first', 'second'])
      request.run(name, () => {
        const note = (call: string) => () => void seen.add(`${call} of ${name} in ${request.getStore()}`);
        ledger.on('announced', note('on'));
        ledger.subscribe({ next: note('next'), complete: note('complete') });
      });
    await request.run('sender', async () => {
      await ledger.send({ type: 'announce', value: 1 });
      await ledger.send({ type: 'finish' });
    });
    await until(() => [...seen].filter((call) => call.startsWith('complete')).length === 2);
    expect([...seen]).to.have.members(
      ['on', 'next', 'complete'].flatMap((call) => [
        `${call} of first in first`,
        `${call} of second in second`,
      ]),
    );
  });

  it('rejects a call whose signal is already aborted, without executing it', async () => {
    const ledger = await start('aborted');
    const options = { signal: AbortSignal.abort() };
    const calls = [
      ledger.send({ type: 'add', value: 1 }, options),
      ledger.ask({ type: 'add', value: 2 }, options),
      ledger.getSnapshot(options),
      ledger.waitFor(() => true, options),
      ledger.output(options),
      ledger.delete(options),
      harness().system.start('ledger', { id: 'never started', ...options }),
    ];
    expect(await Promise.all(calls.map(codeOf))).to.deep.equal(calls.map(() => 'SYNOD_GIVEN_UP'));
    expect((await ledger.getSnapshot()).context.entries).to.deep.equal([]);
  });

  it('rejects calls in flight when their signal aborts, and serves later calls', async () => {
    const ledger = await start('abandoned');
    const file = newPath();
    const controller = new AbortController();
    const options = { ...FOREVER, signal: controller.signal };
    const codes = [
      ledger.ask({ type: 'misbehave', how: 'block', file }, options),
      ledger.getSnapshot(options),
      ledger.output(options),
    ].map(codeOf);
    try {
      await until(() => linesOf(file).length > 0);
      controller.abort();
      expect(await Promise.all(codes)).to.deep.equal(Array(3).fill('SYNOD_GIVEN_UP'));
    } finally {
      release(file);
    }
    expect((await ledger.ask({ type: 'add', value: 1 })).context.entries).to.deep.equal(['block', 1]);
  });

  it('does not time out immediately when the timeout exceeds 2^31 ms', async () => {
    const options = { timeoutMs: 2 ** 31 + 1000 };
    const timer = await harness().system.start('timer', {
      id: 'patient',
      input: { delayMs: 30 },
      ...options,
    });
    const ledger = await start('patient');
    const [output] = await Promise.all([
      ledger.output(options),
      timer.output(options).then(() => ledger.ask({ type: 'finish' }, options)),
    ]);
    expect(output).to.deep.equal([]);
  });

  for (const name of ['constructor', '__proto__', 'a/b'] as const)
    it(`runs a machine that is exported as ${name}`, async () => {
      const actor = await harness().system.start(name, { id: 'odd' });
      expect((await actor.ask({ type: 'add', value: name })).context.entries).to.deep.equal([name]);
      const machines: string[] = [];
      for await (const { machine, id } of harness().system.list()) if (id === 'odd') machines.push(machine);
      expect(machines).to.include(name);
    });

  it('distinguishes actors whose machine name and id concatenate to the same string', async () => {
    const first = await harness().system.start('a/b', { id: 'c' });
    const other = await harness().system.start('a', { id: 'b/c' });
    await first.send({ type: 'add', value: 'one' });
    expect((await other.ask({ type: 'add', value: 'other' })).context.entries).to.deep.equal(['other']);
  });

  it('rejects a machine name that is only inherited from Object.prototype', async () => {
    const starting = (async () => harness().system.start('toString' as 'ledger', { id: 'inherited' }))();
    expect(await codeOf(starting)).to.equal('SYNOD_BAD_OPTION');
  });
}
