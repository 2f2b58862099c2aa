import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import { createMachine } from 'xstate';
import { DataCodec } from '../../../../src/durable/data/codec/data-codec.ts';
import { inputDigestOf } from '../../../../src/durable/data/input-digest.ts';
import { fromJob, fromSteps, startActor } from '../../../../src/durable/logic/index.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { type Any, started } from './harness.ts';

const CONFLICT = 'SYNOD_IDEMPOTENCY_CONFLICT';
const ANN = { name: 'ann', cents: 1 };
const BEN = { name: 'ben', cents: 1 };

async function withPayments(exported: object = {}, options: object = {}) {
  const paid: string[] = [];
  function pay({ name }: Any): string {
    paid.push(name);
    return `paid ${name}`;
  }
  const machines = {
    payment: fromSteps(({ input, step }: Any) => step('pay', () => pay(input))),
    job: fromJob(({ input }: Any) => pay(input), { queue: 'payments' }),
    queues: { payments: { total: { concurrencyMax: 5 } } },
    chart: createMachine({ context: ({ input }: Any) => input }),
    checkout: fromSteps(({ input, call }: Any) => call('pay', 'payment', input)),
    starter: createMachine({
      on: { go: { actions: ({ self, event }: Any) => void startActor(self, event.machine, event.options) } },
    }),
    ...exported,
  };
  const { system, letters } = await started(() => {}, { threads: 2, machines, ...options });
  return { system, letters, paid };
}

describe('an id that is reused with another input', () => {
  for (const machine of ['payment', 'job'])
    it(`makes the start of a ${machine} reject, also after a crash, until the actor is deleted`, async () => {
      const { system, paid, letters } = await withPayments();
      const start = (input: object) => system.start(machine, { id: 'a', input });
      const [actor, code] = await Promise.all([start(ANN), codeOf(start(BEN))]);
      expect(code).to.equal(CONFLICT);
      await actor.output();
      await system.crash();
      expect(await codeOf(start(BEN))).to.equal(CONFLICT);
      expect(await (await start({ cents: 1, note: undefined, name: 'ann' })).output()).to.equal('paid ann');
      await Promise.all([actor.delete(), start(BEN), start(BEN)]);
      expect(await actor.output()).to.equal('paid ben');
      expect([paid, letters]).to.deep.equal([['ann', 'ben'], []]);
    });

  it('makes `enqueue` reject after it has started the other jobs', async () => {
    const { system } = await withPayments();
    await system.queue('payments').pause();
    await system.enqueue('job', [{ id: '0', input: ANN }]);
    const jobs = Array.from({ length: 300 }, (_, id) => ({ id: String(id), input: BEN }));
    expect(await codeOf(system.enqueue('job', jobs))).to.equal(CONFLICT);
    await system.advance(0);
    expect(await system.queue('payments').describe()).to.include({ waiting: 300 });
  });

  it('makes `enqueue` start nothing if two of its own jobs conflict', async () => {
    const { system, paid } = await withPayments();
    const jobs = [ANN, BEN].map((input) => ({ id: 'a', input }));
    expect(await codeOf(system.enqueue('job', jobs))).to.equal(CONFLICT);
    await system.advance(0);
    expect(paid).to.deep.equal([]);
  });

  it('makes a `call` reject, and its retries too, until the id is free', async () => {
    const { system, letters } = await withPayments();
    const checkOut = (id: string, input: object) =>
      system.start('checkout', { id, input: { id: 'a', input } });
    for (const id of ['first', 'again'])
      expect(await (await checkOut(id, ANN)).output()).to.equal('paid ann');
    const ben = await checkOut('ben', BEN);
    expect((await rejectionOf(ben.output())).cause).to.include({ code: CONFLICT });
    await ben.retry().catch(() => {});
    expect((await rejectionOf(ben.output())).cause).to.include({ code: CONFLICT });
    await system.get('payment', 'a').delete();
    await ben.retry();
    expect(await ben.output()).to.equal('paid ben');
    expect(letters.filter(({ reason }) => reason === 'conflict')).to.deep.equal([]);
  });

  it('makes `startActor` leave a dead letter with the input', async () => {
    const { system, letters, paid } = await withPayments();
    const starter = await system.start('starter', { id: 's' });
    for (const input of [ANN, ANN, BEN])
      await starter.send({ type: 'go', machine: 'payment', options: { id: 'a', input } });
    await system.advance(0);
    const event = { type: 'synod.start', input: BEN };
    expect([paid, letters]).to.deep.equal([['ann'], [{ event, reason: 'conflict' }]]);
    expect((await Array.fromAsync<Any>(system.deadLetters()))[0].event).to.deep.equal(event);
  });

  it('is noticed in a burst of starts whose actors wait to be loaded', async () => {
    const burst = createMachine({
      entry({ self }) {
        for (const input of [ANN, ANN, BEN])
          for (let id = 0; id < 40; id++) startActor(self, 'payment', { id: String(id), input });
      },
    });
    const { system, letters, paid } = await withPayments({ burst }, { threads: 1, inMemoryMax: 2 });
    await system.start('burst', { id: 'b' });
    await system.advance(10_000);
    expect([paid.length, letters.length]).to.deep.equal([40, 40]);
  });

  it('is accepted with `keepExisting`, and for a statechart', async () => {
    const { system, letters, paid } = await withPayments();
    const options = { id: 'a', input: BEN, keepExisting: true };
    await system.start('payment', { ...options, input: ANN });
    await system.start('payment', options);
    const jobs = [BEN, ANN].map((input) => ({ id: 'a', input }));
    await system.enqueue('payment', jobs, { keepExisting: true });
    await (await system.start('starter', { id: 's' })).send({ type: 'go', machine: 'payment', options });
    expect(await (await system.start('checkout', { id: 'c', input: options })).output()).to.equal('paid ann');
    expect(await codeOf(system.start('payment', { id: 'a', input: BEN }))).to.equal(CONFLICT);
    for (const input of [ANN, BEN]) await system.start('chart', { id: 'a', input });
    await system.advance(0);
    expect([paid, letters]).to.deep.equal([['ann'], []]);
  });

  it('is not confused with the defaults of a schema, or with the output of a random codec', async () => {
    class Secret {}
    const validate = (value: Any) => ({ value: { ...value, nonce: randomUUID() } });
    const { system } = await withPayments({
      schemas: { payment: { input: { '~standard': { version: 1, vendor: 'test', validate } } } },
      codecs: {
        secret: {
          test: (value: unknown) => value instanceof Secret,
          encode: () => randomUUID(),
          decode: () => new Secret(),
        },
      },
    });
    const start = (input: object) =>
      system.start('payment', { id: 'a', input: { ...input, card: new Secret() } });
    await start(ANN);
    await start(ANN);
    expect(await codeOf(start(BEN))).to.equal(CONFLICT);
  });

  it('is detected by a digest that never changes, because it is stored', () => {
    expect(inputDigestOf(new DataCodec().pack(ANN))).to.equal('zxZpHA-VR9F9Odfv');
  });
});
