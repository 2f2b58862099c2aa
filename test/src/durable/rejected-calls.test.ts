import { expect } from 'chai';
import { assign, createMachine, setup } from 'xstate';
import { DataCodec } from '../../../src/durable/data/codec/data-codec.ts';
import { actorOf, fromRequest } from '../../../src/durable/logic/index.ts';
import { ActorSystem } from '../../../src/durable/system/actor-system.ts';
import { createTestSystem } from '../../../src/durable/testing/index.ts';
import { actorPrompt } from '../../../src/tools/shell/page-prompt.ts';
import { rejectionOf } from '../../errors.ts';
import { ShardWorld } from './nodes/shard-world.ts';

const STOP = { type: 'xstate.stop' };

class Secret {}
class Box {
  readonly content: unknown;

  constructor(content: unknown) {
    this.content = content;
  }
}

let nonce = 0;
const codecs = {
  box: {
    test: (value: unknown) => value instanceof Box,
    encode: ({ content }: Box) => [content],
    decode: ([content]: unknown[]) => new Box(content),
  },
  secret: {
    test: (value: unknown) => value instanceof Secret,
    encode: () => ++nonce,
    decode: () => new Secret(),
  },
};

const counter = createMachine({
  context: { count: 0 },
  on: {
    add: { actions: assign({ count: ({ context }) => context.count + 1 }) },
    stopOther: { actions: ({ self }) => actorOf(self, 'counter', 'a').send(STOP) },
  },
});
const requester = setup({ actors: { request: fromRequest() } }).createMachine({
  invoke: { src: 'request', input: ({ self }) => ({ to: actorOf(self, 'counter', 'a'), event: STOP }) },
});

async function start() {
  const reports: string[] = [];
  const system = await createTestSystem({
    machines: { counter, requester, codecs },
    onDeadLetter: (_, { type }, reason) => reports.push(`${type} ${reason}`),
    onActorFailed: (_, error) => reports.push((error as Error).message),
    onWarning: ({ message }) => reports.push(message),
  });
  const actor = await system.start('counter', { id: 'a' });
  /** Resolves with the count after one more event. */
  const add = async (): Promise<number> => (await actor.ask({ type: 'add' })).context.count;
  return Object.assign(system, { actor, add, reports });
}

describe('the event xstate.stop', () => {
  it('is rejected by every call', async () => {
    await using system = await start();
    const { actor } = system;
    for (const call of [actor.send(STOP), actor.ask(STOP), actor.request(STOP)])
      expect((await rejectionOf(call)).message).to.include("'xstate.stop' is reserved");
    expect(await system.add()).to.equal(1);
  });

  it('becomes a dead letter if another actor sends it', async () => {
    await using system = await start();
    await (await system.start('counter', { id: 'b' })).send({ type: 'stopOther' });
    await system.advance(1000);
    expect(system.reports).to.have.length(2).and.include('xstate.stop rejected');
    expect(await system.add()).to.equal(1);
  });

  it('fails the actor that makes a request with it', async () => {
    await using system = await start();
    await system.start('requester', { id: 'r' });
    await system.advance(1000);
    expect(system.reports.join()).to.include("'xstate.stop' is reserved");
    expect(await system.add()).to.equal(1);
  });

  it('becomes a dead letter if an earlier release has sent it', async () => {
    const reasons: string[] = [];
    await using world = await ShardWorld.start({ onDeadLetter: (_, __, reason) => reasons.push(reason) });
    const desk = await world.until(world.system.start('desk', { id: 'a' }));
    const data = new DataCodec().pack(STOP);
    const { client } = ActorSystem.actorsOf(world.system);
    await world.until(
      client.submit({ kind: 'post', machine: 'desk', id: 'a', data, path: [] }, { timeoutMs: 1000 }),
    );
    expect(await world.until(desk.request({ type: 'count' }))).to.equal(1);
    await world.pass(1000);
    expect(reasons).to.deep.equal(['noActor']);
  });
});

describe('a call with a codec whose encoding is random', () => {
  it('is rejected before it takes effect if it has a key, and the error names that codec', async () => {
    await using system = await start();
    const { actor } = system;
    const event = { type: 'add', value: new Box(new Secret()), other: new Box(1) };
    const options = { idempotencyKey: 'key' };
    const transaction = { query: () => expect.fail('the transaction was used') };
    for (const call of [
      actor.send(event, options),
      actor.request(event, options),
      actor.send(event, { ...options, transaction }),
    ])
      expect((await rejectionOf(call)).message).to.include("the codec 'secret'");
    await actor.send(event);
    for (const _ of [1, 2]) await actor.send({ type: 'add', value: new Box(1) }, options);
    expect(await system.add()).to.equal(3);
  });
});

describe('a pool as the `transaction` of a call', () => {
  it('is rejected without a query', async () => {
    await using system = await start();
    const transaction = { totalCount: 0, idleCount: 0, query: () => expect.fail('the pool was used') };
    for (const call of [
      system.actor.send({ type: 'add' }, { transaction }),
      system.start('counter', { id: 'b', transaction }),
    ])
      expect((await rejectionOf(call)).message).to.include('received a pool');
  });
});

describe("an integer that would be rounded, at the inspector's prompt", () => {
  it('is rejected', async () => {
    await using system = await start();
    const line = 'send counter a add {"id": 9007199254740993}';
    expect(
      await actorPrompt(system as never)
        .run(line)
        .catch(String),
    ).to.include('would round');
    expect(await system.add()).to.equal(1);
  });
});
