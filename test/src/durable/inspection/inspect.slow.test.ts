import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createInspector } from '@statelyai/inspect';
import { expect } from 'chai';
import { createActorSystem } from 'synod';
import { toStately } from 'synod/inspector';
import { createActor, createMachine, waitFor } from 'xstate';
import { blocksOf } from '../../../doc-pages.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { until } from '../../../until.ts';
import { order } from './machines.ts';

const machines = moduleBeside('./machines', import.meta.url);

// biome-ignore lint/suspicious/noExplicitAny: the tests read events of several shapes.
type Seen = any;

/** Records events as an observer receives them, and as Stately's package serializes them. */
function recorder() {
  const events: Seen[] = [];
  const sent: Seen[] = [];
  const { inspect } = createInspector({ send: (event) => sent.push(JSON.parse(JSON.stringify(event))) });
  const of = (type: string, id: string) =>
    events.filter((event) => event.type === `@xstate.${type}` && event.actorRef.id === id);
  return {
    events,
    sent,
    of,
    states: (id: string) => of('snapshot', id).map(({ snapshot }) => `${snapshot.value} ${snapshot.status}`),
    next(event: Seen): void {
      events.push(event);
      inspect.next?.(event);
    },
  };
}

describe('inspecting the actors of a system', () => {
  it('reports what XState reports, and ends failed and stopped actors', async () => {
    const expected = recorder();
    const plain = createActor(order, { id: 'o-1', inspect: (event) => expected.events.push(event) }).start();
    plain.send({ type: 'pay' });
    await waitFor(plain, ({ value }) => value === 'paid');
    for (const type of ['ship', 'close']) plain.send({ type });

    const seen = recorder();
    const options = { machines, threads: 1, inspect: seen, onActorFailed() {} };
    await using system = await createActorSystem<typeof import('./machines.ts')>(options);
    const first = await system.start('order', { id: 'o-1' });
    await first.send({ type: 'pay', amount: 5n });
    await until(() => seen.states('o-1').includes('paid active'));
    for (const type of ['ship', 'close']) await first.send({ type });
    await (await system.start('order', { id: 'o-2' })).send({ type: 'explode' });
    await (await system.start('order', { id: 'o-3' })).delete();
    await until(() => seen.states('o-3').includes('open stopped') && seen.sent.length === seen.events.length);

    const { sessionId } = seen.of('actor', 'o-1')[0].actorRef;
    const story = (events: Seen[]) =>
      events
        .filter(({ type }) => /actor|event|snapshot/.test(type))
        // A child publishes its outcome before its parent receives it, because the outcome passes through the mailbox.
        .filter(({ actorRef, snapshot }) => actorRef.id !== 'charge' || snapshot?.status !== 'done')
        .map(({ type, actorRef, sourceRef, event, snapshot }) =>
          [type, actorRef.id, sourceRef?.id, event?.type, snapshot?.value, snapshot?.status].join(' '),
        );
    expect(story(seen.events.filter(({ rootId }) => rootId === sessionId))).to.deep.equal(
      story(expected.events),
    );
    expect(seen.of('snapshot', 'charge').at(-1).snapshot).to.include({ status: 'done', output: 'receipt' });
    const { snapshot, actorRef } = seen.of('snapshot', 'o-1').at(-1);
    expect(actorRef.getSnapshot()).to.equal(snapshot);
    expect(snapshot.output).to.deep.equal({ total: 10n });
    expect(snapshot.context.items).to.deep.equal(new Map([['book', 1n]]));

    const failure = seen.of('snapshot', 'o-2').at(-1);
    expect(failure.event.type).to.equal('explode');
    expect(failure.snapshot).to.include({ status: 'error', value: 'open' });
    expect(failure.snapshot.error)
      .to.be.an.instanceOf(Error)
      .and.include({ name: 'RangeError', code: 'E_BOOM' });
    expect(seen.states('courier').slice(-4)).to.deep.equal(
      ['active', 'stopped', 'active', 'stopped'].map((status) => `waiting ${status}`),
    );

    expect(
      seen.sent.find(({ type, snapshot }) => type === '@xstate.snapshot' && snapshot.value === 'paid')
        .snapshot.context,
    ).to.deep.equal({ total: '10n', items: { book: '1n' }, loop: { self: '[Circular]' } });
    const child = seen.sent.find(({ name }) => name === 'courier');
    expect(child.parentId).to.equal(sessionId);
    expect(createMachine(JSON.parse(child.definition)).states).to.have.keys('waiting', 'driving');
  });

  it('registers an actor once across evictions, and again after a restart', async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'synod-inspect-'));
    try {
      const [before, after] = [recorder(), recorder()];
      {
        await using system = await createActorSystem<typeof import('./machines.ts')>({
          machines,
          threads: 1,
          dataDir,
          idleMs: 1,
        });
        const actor = await system.start('order', { id: 'o-1' });
        await actor.ask({ type: 'ship' });
        system.inspect(toStately(before, await system.charts()));
        await until(async () => (await system.status()).threads[0]!.inMemory === 0);
        await actor.ask({ type: 'pay' });
        await until(() => before.states('o-1').includes('paid active'));
        await until(async () => (await system.status()).threads[0]!.inMemory === 0);
        await actor.ask({ type: 'other' });
      }
      expect(before.states('o-1')).to.deep.equal([
        'open active',
        'paying active',
        'paid active',
        'paid active',
      ]);
      expect(before.states('courier')).to.deep.equal(['driving active']);
      // `toStately` repeats an announcement with the same reference, whereas a new registration has a new one.
      for (const id of ['o-1', 'courier'])
        expect(new Set(before.of('actor', id).map(({ actorRef }) => actorRef))).to.have.length(1);
      {
        await using system = await createActorSystem<typeof import('./machines.ts')>({
          machines,
          dataDir,
          inspect: after.next,
        });
        await system.get('order', 'o-1').delete();
      }
      expect(after.states('o-1').at(-1)).to.equal('paid stopped');
      expect(after.events[0].rootId).to.equal(before.of('actor', 'o-1')[0].rootId);
    } finally {
      rmSync(dataDir, { recursive: true });
    }
  });

  it('rejects an `inspect` that is not an observer', async () => {
    const error = await createActorSystem({ machines, inspect: {} }).catch((thrown) => thrown);
    expect(error.message).to.contain('inspect');
    expect(error.code).to.equal('SYNOD_BAD_OPTION');
  });

  it('reports the actors of a replicated system', async () => {
    const seen = recorder();
    const replicate = { protocol: 'raft', nodes: 1 } as const;
    await using system = await createActorSystem<typeof import('./machines.ts')>({
      machines,
      replicate,
      inspect: seen,
    });
    await (await system.start('order', { id: 'o-1' })).send({ type: 'pay' });
    await until(() => seen.states('o-1').includes('paid active'));
  });

  it("sends actors over a WebSocket in the manual's example", async () => {
    const { WebSocketServer } = createRequire(import.meta.resolve('@statelyai/inspect'))('ws');
    const relay = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    await once(relay, 'listening');
    const sent: Seen[] = [];
    relay.on('connection', (socket: Seen) =>
      socket.on('message', (data: Buffer) => sent.push(JSON.parse(String(data)))),
    );
    // Stately's relay opens a browser and listens on all interfaces, so the test uses its own.
    const program = blocksOf('docs/actors/stately-inspector.md')[0]!
      .text.replace(/^.*createInspectorServer.*$/gm, '')
      .replace('localhost:8080', `127.0.0.1:${relay.address().port}`)
      .replace('./machines.ts', String(machines));
    expect(program).to.contain('127.0.0.1').and.not.to.contain('inspect/server');
    const folder = mkdtempSync(fileURLToPath(new URL('dist/stately-', ROOT)));
    writeFileSync(join(folder, 'main.mjs'), program);
    const child = spawn(process.execPath, [join(folder, 'main.mjs')], { stdio: 'inherit' });
    const exited = once(child, 'exit');
    try {
      await until(() => child.exitCode !== null || sent.some(({ snapshot }) => snapshot?.value === 'paid'));
      const { definition } = sent.find(({ name }) => name === 'o-17');
      expect(createMachine(JSON.parse(definition)).states).to.have.keys(Object.keys(order.states));
    } finally {
      child.kill();
      await exited;
      relay.close();
      rmSync(folder, { recursive: true });
    }
  });

  it('keeps the session of an actor across a failover', async () => {
    const seen = recorder();
    const replicate = { protocol: 'raft', nodes: 3 } as const;
    await using system = await createActorSystem<typeof import('./machines.ts')>({
      machines,
      replicate,
      inspect: seen,
    });
    const actor = await system.start('order', { id: 'o-1' });
    await actor.ask({ type: 'ship' });
    await system.cluster.crash((await system.status()).leader!);
    await actor.send({ type: 'pay' });
    await until(() => seen.states('o-1').includes('paid active'));
    for (const id of ['o-1', 'courier']) expect(seen.of('actor', id)).to.have.length(1);
  });
});
