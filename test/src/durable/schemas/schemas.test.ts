import { inspect } from 'node:util';
import { type } from 'arktype';
import { expect } from 'chai';
import { createActorSystem, createCluster, InvalidDataError, openActors } from 'synod';
import { fromMachine, type Schemas } from 'synod/actor';
import { connectActor } from 'synod/browser';
import { allow, createHandler } from 'synod/http';
import { openInspector } from 'synod/inspector';
import { createTestSystem } from 'synod/testing';
import * as v from 'valibot';
import { type AnyActorRef, createActor, createMachine, sendTo, setup } from 'xstate';
import { z } from 'zod';
import { releaseOf } from '../../../../src/durable/backends/postgres/release.ts';
import { rejectionOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';
import { orders } from './application.ts';
import * as machines from './machines.ts';

const { order } = machines;
const START = { id: 'o', input: { item: 'book' } };
const PAY = { type: 'pay', card: '42' };
const BAD = { type: 'pay', card: 987654 };

async function pathsOf(call: Promise<unknown>): Promise<unknown> {
  const { code, issues } = await rejectionOf(call);
  expect(code).to.equal('SYNOD_INVALID_DATA');
  return issues.map(({ path }) => path);
}

describe('schemas', () => {
  const card = z.string();
  for (const [name, pay] of Object.entries({
    'a Zod object': z.object({ card }),
    'a strict Zod object': z.strictObject({ card }),
    'a Zod object with a type': z.strictObject({ type: z.literal('pay'), card }),
    'a Valibot object': v.object({ card: v.string() }),
    'a strict Valibot object': v.strictObject({ card: v.string() }),
    'a Valibot object with a type': v.object({ type: v.literal('pay'), card: v.string() }),
    'an ArkType object': type({ card: 'string' }),
    'a strict ArkType object': type({ '+': 'reject', card: 'string' }),
    'an ArkType object with a type': type({ type: "'pay'", card: 'string' }),
  }))
    it(`check an event with ${name}, keep its type, and print no rejected value`, async () => {
      const schemas = { order: { events: { pay } } } satisfies Schemas<{ order: typeof order }>;
      await using system = await createTestSystem({ machines: { order, schemas } });
      const actor = await system.start('order', START);
      expect(await pathsOf(actor.send(BAD))).to.deep.equal([['card']]);
      const error = await rejectionOf(actor.send(BAD));
      expect(error).to.be.instanceOf(InvalidDataError);
      expect(inspect(error) + JSON.stringify(error))
        .to.include('event.card')
        .and.not.include('987654');
      expect((await actor.ask(PAY)).context.events).to.deep.equal([PAY]);
    });

  it('reject bad calls without any effect, and deliver parsed values', async () => {
    await using system = await createActorSystem<typeof machines>({
      machines: moduleBeside('./machines', import.meta.url),
    });
    expect(await pathsOf(system.start('order', { id: 'o', input: {} }))).to.deep.equal([['item']]);
    const actor = await system.start('order', { id: 'o', input: { item: ' book ', extra: 1 } });
    const key = { idempotencyKey: 'k' };
    for (const call of [() => actor.send(BAD, key), () => actor.ask(BAD), () => actor.request(BAD, key)])
      expect(await pathsOf(call())).to.deep.equal([['card']]);
    for (const type of ['unlisted', 'constructor'])
      expect(await pathsOf(actor.send({ type }))).to.deep.equal([['type']]);
    expect(await actor.request({ ...PAY, extra: 1 }, key)).to.equal('#42');
    expect((await actor.getSnapshot()).context).to.deep.equal({
      input: { item: 'book' },
      events: [{ type: 'pay', card: '#42' }],
    });

    await using inspector = await openInspector(system);
    const body = JSON.stringify({ machine: 'order', id: 'o', event: BAD });
    const response = await fetch(`${inspector.url}api/send`, { method: 'POST', body });
    expect(response.status).to.equal(422);
    expect(await response.json()).to.have.deep.nested.property('error.issues', [{ path: ['card'] }]);
  });

  it('leave idempotency keys to compare the unparsed event', async () => {
    await using system = await createTestSystem({ machines });
    const actor = await system.start('order', START);
    const send = (extra: number) => actor.send({ type: 'stamp', at: 0, extra }, { idempotencyKey: 'k' });
    await send(1);
    await send(1);
    expect((await rejectionOf(send(2))).code).to.equal('SYNOD_IDEMPOTENCY_CONFLICT');
    expect((await actor.getSnapshot()).context.events).to.have.length(1);
  });

  it('make a dead letter of a bad event from plain XState, but do not check events between actors', async () => {
    const letters: unknown[] = [];
    await using system = await createTestSystem({
      machines,
      onDeadLetter: (_, event, reason) => letters.push([event, reason]),
    });
    const actor = await system.start('order', START);
    const other = await system.start('order', { ...START, id: 'other' });
    const target = actor as unknown as AnyActorRef;
    createActor(createMachine({ entry: [sendTo(target, BAD), sendTo(target, PAY)] })).start();
    expect((await actor.ask({ type: 'forward' })).context.events).to.deep.equal([{ ...PAY, card: '#42' }]);
    expect(letters).to.deep.equal([[BAD, 'rejected']]);
    expect((await other.getSnapshot()).context.events).to.deep.equal([{ type: 'unlisted' }]);
  });

  it('warn once of bad events from plain XState if no callback receives dead letters', async () => {
    const codes: unknown[] = [];
    await using system = await createTestSystem({
      machines,
      onWarning: ({ code, cause }) => codes.push(code, Object(cause).code),
    });
    const target = (await system.start('order', START)) as unknown as AnyActorRef;
    createActor(createMachine({ entry: [sendTo(target, BAD), sendTo(target, BAD)] })).start();
    expect(codes).to.deep.equal(['SYNOD_EVENT_DROPPED', 'SYNOD_INVALID_DATA']);
  });

  it('follow a deploy, which does not check accepted events again', async () => {
    await using system = await createTestSystem({ machines: { order } });
    const actor = await system.start('order', START);
    await actor.pause();
    await actor.send(BAD);
    await system.deploy({ machines });
    expect(await pathsOf(actor.send(BAD))).to.deep.equal([['card']]);
    await actor.resume();
    await system.deploy({ machines: { order } });
    expect((await actor.ask(BAD)).context.events).to.deep.equal([BAD, BAD]);
  });

  it('report a schema that is asynchronous, throws or returns no object', async () => {
    const fail = (): never => expect.fail();
    const events = {
      slow: v.objectAsync({}),
      zod: z.object({}).transform(fail),
      valibot: v.pipe(v.object({}), v.transform(fail)),
      text: z.object({}).transform(String),
      array: z.object({}).transform(() => []),
    };
    await using system = await createTestSystem({ machines: { order, schemas: { order: { events } } } });
    const actor = await system.start('order', START);
    for (const type of Object.keys(events))
      expect(await rejectionOf(actor.send({ type }))).to.include({ code: 'SYNOD_BAD_SCHEMAS' });
    expect((await rejectionOf(actor.send({ type: 'slow' }))).message).to.match(/events\.slow .* synchronous/);
    expect((await rejectionOf(actor.send({ type: 'zod' }))).message).to.match(/Zod .* transform .* throws/);
  });

  it('do not replace a valid event with the fallback of a schema that requires `type`', async () => {
    const pay = z.object({ type: z.literal('pay'), card }).catch({ type: 'pay', card: 'fallback' });
    await using system = await createTestSystem({
      machines: { order, schemas: { order: { events: { pay } } } },
    });
    expect(await (await system.start('order', START)).request(PAY)).to.equal('42');
  });

  it('name the listed types, but not the unlisted one', async () => {
    await using system = await createTestSystem({ machines });
    const { message } = await rejectionOf((await system.start('order', START)).send({ type: 'secret' }));
    expect(message)
      .to.match(/not listed .* pay, stamp, forward, slow/)
      .and.not.include('secret');
  });

  it('say that an earlier call may have taken effect when they reject a repetition', async () => {
    await using system = await createTestSystem({ machines: { order } });
    const start = () => system.start('order', { id: 'o', input: {} });
    const actor = await start();
    const send = () => actor.send(BAD, { idempotencyKey: 'k' });
    await send();
    await system.deploy({ machines });
    expect((await rejectionOf(send())).message).to.match(
      /^This call was not delivered .* key may have taken effect/,
    );
    expect((await rejectionOf(start())).message).to.include('An earlier call may have started the actor');
  });

  const pay = z.object({ card });
  for (const [fault, schemas] of [
    ['schemas.order.events.cancel', { order: { events: { pay, cancel: undefined } } }],
    ['schemas.order.events.pay', { order: { events: { pay: { card } } } }],
    ['schemas.order.inputs', { order: { inputs: pay } }],
    ['schemas.order.input', { order: { input: {}, events: { pay } } }],
    ['schemas.order', { order: v.object({}) }],
    ['schemas.refund', { refund: { input: pay } }],
    ['schemas', ['public']],
  ] as const)
    it(`stop the start if \`${fault}\` is a mistake`, async () => {
      const { code, message } = await rejectionOf(createTestSystem({ machines: { order, schemas } }));
      expect(code).to.equal('SYNOD_BAD_OPTION');
      expect(message)
        .to.include(`${fault} cannot validate calls`)
        .and.include('the name of a machine (order)');
    });

  it('count in the id of a PostgreSQL release by their presence', () => {
    const idOf = (entry?: object) =>
      releaseOf({ machines: { order }, provide: undefined, schemas: new Map(entry && [['order', entry]]) })
        .id;
    const entries = [
      undefined,
      { input: pay },
      { events: {} },
      { events: { pay } },
      { input: pay, events: { pay } },
    ];
    expect(new Set(entries.map(idOf)).size).to.equal(entries.length);
    expect(idOf({ events: { a: pay, b: pay } })).to.equal(idOf({ events: { b: pay, a: pay } }));
    expect(idOf({})).to.equal(idOf());
  });

  it('give a browser the status 422 and the paths after one attempt, and check the event from `allow`', async () => {
    await using system = await createActorSystem<typeof machines>({
      machines: moduleBeside('./machines', import.meta.url),
    });
    const actor = await system.start('order', START);
    let calls = 0;
    const handler = createHandler(system, {
      authorize({ event }) {
        if (event !== undefined) calls += 1;
        return event?.type === 'stamp' ? allow({ caller: 'anna', event: { ...event, at: calls } }) : true;
      },
    });
    const client = connectActor({
      url: 'http://localhost/',
      machine: 'order',
      id: 'o',
      fetch: (url, init) => handler(new Request(url, init)),
    });
    try {
      const error = await rejectionOf(client.send(BAD));
      expect(error).to.deep.include({
        code: 'SYNOD_INVALID_DATA',
        status: 422,
        issues: [{ path: ['card'] }],
      });
      expect(await pathsOf(client.request(BAD))).to.deep.equal([['card']]);
      expect(calls).to.equal(2);
      for (let count = 0; count < 2; count++) await client.send({ type: 'stamp' }, { idempotencyKey: 'k' });
    } finally {
      client.stop();
    }
    const { events } = (await actor.getSnapshot()).context;
    expect(events.map((event) => Object(event).at)).to.deep.equal([new Date(3)]);
  });

  it('apply to `openActors` as an option of `fromMachine`', async () => {
    const options = { name: 'orders', module: import.meta.url, schemas: { input: 1 as never } };
    expect(() => fromMachine(order, options)).to.throw(/schemas: expected/);
    await using cluster = await createCluster({ protocol: 'raft', nodes: 1, application: orders });
    const actor = await openActors(await cluster.client(), orders).start(START);
    expect(await pathsOf(actor.send(BAD))).to.deep.equal([['card']]);
    expect(await actor.request(PAY)).to.equal('#42');
  });
});

const typed = setup({
  types: {} as { input: { item: string }; events: { type: 'pay'; card: string } },
}).createMachine({});
type Typed = Schemas<{ typed: typeof typed }>;
({
  typed: { input: type({ item: 'string' }), events: { pay: v.object({ card: v.string() }) } },
}) satisfies Typed;
// @ts-expect-error: the output does not fit the event.
({ typed: { events: { pay: z.object({ card: z.number() }) } } }) satisfies Typed;
// @ts-expect-error: the machine has no such event.
({ typed: { events: { refund: z.object({}) } } }) satisfies Typed;
// @ts-expect-error: the output does not fit the input.
({ typed: { input: z.object({}) } }) satisfies Typed;
