import { expect } from 'chai';
import { createTestSystem, type TestSystemOptions } from '../../../../src/durable/testing/index.ts';
import type { StreamedEvent } from '../../../../src/index.ts';
import { follow } from './follow.ts';
import { chat, executions } from './machines.ts';

async function start(options: Partial<TestSystemOptions<{ chat: typeof chat }>> = {}) {
  executions.length = 0;
  const system = await createTestSystem({
    machines: { chat },
    emitted: { eventsMax: 5 },
    realWaitMs: 0,
    onActorFailed: () => {},
    ...options,
  });
  const actor = await system.start('chat', { id: 'c' });
  return Object.assign(system, { actor, settle: () => system.advance(1) });
}

/** Replaces each run with the index of its first event. */
function runsOf({ items }: { items: StreamedEvent[] }): number[] {
  return items.map((item) => items.findIndex(({ run }) => run === item.run));
}

describe('actor.events', () => {
  it('follows the events of the actor and its descendants, replays them, and ends with the actor', async () => {
    await using system = await start({ emitted: { eventsMax: 100 } });
    const { actor } = system;
    const live = follow(actor);
    const handled: string[] = [];
    actor.on('*', ({ type }) => handled.push(type));
    await actor.send({ type: 'answer' });
    executions[0]!.emit('a', 'b');
    await system.settle();
    expect(live.lines).to.deep.equal(['1 answer a', '2 answer b']);
    await actor.send({ type: 'write' });
    await actor.send({ type: 'end' });
    const replay = follow(actor, { after: 2 });
    await system.settle();
    expect(replay.lines).to.have.members(['3 writer/greeter hello', '4 writer writing', '5 root noted']);
    expect(live.items.slice(2)).to.deep.equal(replay.items);
    expect([live.end, replay.end, handled]).to.deep.equal(['done', 'done', ['noted']]);
  });

  it('changes the run of a promise that is retried, restarted or invoked again, but not that of a machine', async () => {
    await using system = await start({ emitted: { eventsMax: 100 } });
    const { actor } = system;
    const reader = follow(actor);
    const emit = async (text: string): Promise<void> => {
      // All executions but the last have ended.
      for (const execution of executions) execution.emit(text);
      await system.settle();
    };
    await actor.send({ type: 'note' });
    await actor.send({ type: 'retried' });
    await emit('first');
    await emit('first');
    await system.advance(62_000);
    await emit('timed out');
    await system.crash();
    await emit('crashed');
    await actor.send({ type: 'answer' });
    await emit('bare');
    await actor.send({ type: 'answer' });
    await emit('again');
    await actor.send({ type: 'cancel' });
    await emit('aborted');
    await actor.send({ type: 'note' });
    expect(reader.lines).to.deep.equal([
      '1 root noted',
      '2 retried first',
      '3 retried first',
      '4 retried timed out',
      '5 retried crashed',
      '6 answer bare',
      '7 answer again',
      '8 root noted',
    ]);
    expect(runsOf(reader)).to.deep.equal([0, 1, 1, 3, 4, 5, 6, 0]);
  });

  it('omits the events of a transition that is rolled back, throws the failure, and continues after a retry', async () => {
    await using system = await start();
    const { actor } = system;
    const reader = follow(actor);
    await actor.send({ type: 'answer' });
    executions[0]!.emit('a');
    await actor.send({ type: 'throw' });
    await system.settle();
    expect(reader).to.deep.include({ lines: ['1 answer a'], end: 'SYNOD_ACTOR_FAILED' });
    await system.crash();
    const late = follow(actor);
    await system.settle();
    expect(late).to.deep.include(reader);
    await actor.retry({ skip: true });
    const resumed = follow(actor, { after: 1 });
    executions.at(-1)!.emit('b');
    await system.settle();
    expect(resumed).to.deep.include({ lines: ['2 answer b'], end: undefined });
    expect(resumed.items[0]!.run).not.to.equal(reader.items[0]!.run);
  });

  it('keeps eventsMax events, and throws SYNOD_EVENTS_GONE for an offset outside of them', async () => {
    await using system = await start();
    const { actor } = system;
    await actor.send({ type: 'answer' });
    const overtaken = follow(actor);
    await system.settle();
    executions[0]!.emit(...'abcdefgh');
    await system.settle();
    await system.crash();
    const readers = [undefined, 3, 8, 0, 2, 9].map((after) => follow(actor, { after }));
    await system.settle();
    expect(readers[0]!.lines).to.deep.equal([...'defgh'].map((text, index) => `${index + 4} answer ${text}`));
    expect([...readers, overtaken].map(({ lines, end }) => end ?? lines.length)).to.deep.equal([
      ...[5, 5, 0],
      ...Array(4).fill('SYNOD_EVENTS_GONE'),
    ]);
  });

  it('never applies an offset of a deleted actor to the next actor with its id', async () => {
    await using system = await start();
    const { actor } = system;
    const reader = follow(actor);
    await actor.send({ type: 'note' });
    await actor.delete();
    const absent = follow(actor);
    await system.settle();
    await system.crash();
    await system.start('chat', { id: 'c' });
    await actor.send({ type: 'note' });
    await actor.send({ type: 'note' });
    const [stale, whole] = [follow(actor, { after: 1 }), follow(actor, { after: 0 })];
    await system.settle();
    expect([reader.end, absent.end, stale.end]).to.deep.equal([
      'SYNOD_ACTOR_ENDED',
      'SYNOD_NO_SUCH_ACTOR',
      'SYNOD_EVENTS_GONE',
    ]);
    expect(whole.lines).to.deep.equal(['3 root noted', '4 root noted']);
  });

  it('throws from emit if the event cannot be stored, and stores an event as it was when it was emitted', async () => {
    await using system = await start({ strictData: true });
    const reader = follow(system.actor);
    await system.actor.send({ type: 'answer' });
    expect(() => executions[0]!.emit(() => {})).to.throw(/event\.text/);
    const text = ['a'];
    executions[0]!.emit(text);
    text.push('b');
    await system.settle();
    expect(reader.lines).to.deep.equal(['1 answer a']);
  });

  it('ends a waiting reader when its signal is aborted, its iterator returns, or the system closes', async () => {
    const system = await start();
    const controller = new AbortController();
    const [aborted, closed] = [follow(system.actor, { signal: controller.signal }), follow(system.actor)];
    const iterator = system.actor.events();
    const next = iterator.next();
    await system.settle();
    controller.abort();
    await iterator.return();
    await system.close();
    expect([aborted.end, closed.end]).to.deep.equal(['SYNOD_GIVEN_UP', 'SYNOD_CLOSED']);
    expect(await next).to.include({ done: true });
  });

  it('ends a waiting reader when an error is thrown into its iterator', async () => {
    await using system = await start();
    const iterator = system.actor.events();
    const next = iterator.next();
    await system.settle();
    const thrown = new Error('planned');
    expect(await iterator.throw(thrown).catch((error) => error)).to.equal(thrown);
    expect(await next).to.include({ done: true });
  });

  it('lets virtual time skip ahead while a reader waits', async () => {
    await using system = await start();
    const reader = follow(system.actor);
    await system.advance(10 * 365 * 24 * 3_600_000);
    await system.actor.send({ type: 'note' });
    await system.settle();
    expect(reader.lines).to.deep.equal(['1 root noted']);
  });

  it('rejects invalid options, and a system without the emitted option', async () => {
    await using system = await start({ emitted: false });
    const reader = follow(system.actor);
    await system.settle();
    expect(reader.end).to.equal('SYNOD_UNSUPPORTED');
    expect(() => system.actor.events({ after: '3' as never })).to.throw(/after/);
    expect(await start({ emitted: {} as never }).catch(String)).to.include('emitted.eventsMax');
  });
});
