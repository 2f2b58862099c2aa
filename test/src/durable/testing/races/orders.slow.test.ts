import { expect } from 'chai';
import { actorOf, fromSteps, idempotencyKey, type Steps, startActor, watch, withRetry } from 'synod/actor';
import type { RaceOptions, TestSystem } from 'synod/testing';
import { assign, createMachine, enqueueActions, fromPromise, sendTo, setup } from 'xstate';
import { isLong } from '../../../../long.ts';
import { testRaces } from '../patient.ts';

interface Note {
  readonly type: 'note';
  readonly from: string;
  readonly number?: number;
  readonly sentMs?: number;
}

/** Keeps every event with the time of its arrival. */
const log = setup({ types: {} as { context: { notes: (Note & { atMs: number })[] } } }).createMachine({
  context: { notes: [] },
  on: {
    '*': {
      actions: assign({
        notes: ({ context, event }) => [...context.notes, { ...(event as Note), atMs: Date.now() }],
      }),
    },
  },
});

const note = (from: string) => ({ type: 'note', from }) as const;
const sendNote = (from: string) => sendTo(({ self }) => actorOf(self, 'log', 'l'), note(from));

/** Resolves with the distinct results of a test, sorted. */
async function outcomesOf<Module extends object>(
  options: RaceOptions<Module>,
  test: (system: TestSystem<Module>) => Promise<unknown>,
): Promise<unknown[]> {
  const outcomes = new Set<unknown>();
  await testRaces({ runs: 60, ...options }, async (system) => void outcomes.add(await test(system)));
  return [...outcomes].sort();
}

async function sendersTo(system: TestSystem<{ log: typeof log }>): Promise<string> {
  await system.advance(60_000);
  return (await system.get('log', 'l').getSnapshot()).context.notes.map(({ from }) => from).join('');
}

describe('the orders of testRaces', () => {
  it('interleave the calls of two clients in every way that keeps the order of each', async () => {
    const outcomes = await outcomesOf({ machines: { log } }, async (system) => {
      const [own, other] = [await system.start('log', { id: 'l' }), system.client().get('log', 'l')];
      await Promise.all([
        own.send(note('a')),
        own.ask(note('b')),
        other.send(note('c'), { idempotencyKey: 'k' }),
      ]);
      return sendersTo(system);
    });
    expect(outcomes).to.deep.equal(['abc', 'acb', 'cab']);
  });

  it("let a client's calls to different actors, and a relayed event, overtake each other", async () => {
    const relay = createMachine({ on: { go: { actions: sendNote('b') } } });
    const outcomes = await outcomesOf({ machines: { log, relay } }, async (system) => {
      const [first, second] = [
        await system.start('log', { id: 'l' }),
        await system.start('relay', { id: 'r' }),
      ];
      await Promise.all([first.send(note('a')), second.send({ type: 'go' })]);
      return sendersTo(system);
    });
    expect(outcomes).to.deep.equal(['ab', 'ba']);
  });

  it('vary the timers of different actors that are due at one instant, but not those of one actor', async () => {
    const delayed = (from: string, ms = 100) => ({ after: { [ms]: { actions: sendNote(from) } } });
    const both = createMachine({ type: 'parallel', states: { a: delayed('a'), b: delayed('b') } });
    const one = createMachine(delayed('c'));
    const outcomes = await outcomesOf({ machines: { log, both, one }, delayMsMax: 0 }, async (system) => {
      await system.start('log', { id: 'l' });
      await Promise.all([system.start('both', { id: 'x' }), system.start('one', { id: 'x' })]);
      return sendersTo(system);
    });
    expect(outcomes).to.deep.equal(['abc', 'acb', 'cab']);
  });

  const effects: string[] = [];
  const effect = (name: string) => fromPromise(async () => void effects.push(name));
  const parallel = (wrap: (logic: ReturnType<typeof effect>) => ReturnType<typeof effect>) =>
    createMachine({
      invoke: ['a', 'b'].map((name) => ({ src: wrap(effect(name)), onDone: { actions: sendNote(name) } })),
    });
  const kinds = {
    promises: parallel((logic) => logic),
    attempts: parallel((logic) => withRetry(logic) as never),
    steps: fromSteps(async ({ step, send, actorOf }: Steps) => {
      const run = (name: string) =>
        step(name, () => void effects.push(name)).then(() => send(name, actorOf('log', 'l'), note(name)));
      await Promise.all([run('a'), run('b')]);
    }),
  };
  for (const [kind, worker] of Object.entries(kinds))
    it(`vary the effects and the results of ${kind} independently`, async () => {
      const outcomes = await outcomesOf({ machines: { log, worker } }, async (system) => {
        effects.length = 0;
        await system.start('log', { id: 'l' });
        await system.start('worker', { id: 'w' });
        const results = await sendersTo(system);
        return `${effects.join('')} ${results}`;
      });
      expect(outcomes).to.deep.equal(['ab ab', 'ab ba', 'ba ab', 'ba ba']);
    });

  it('start the code of a promise before they abort it, with its own idempotency key', async () => {
    const keys = new Set<string>();
    const src = fromPromise(async ({ signal, self }) => {
      keys.add(idempotencyKey(self));
      effects.push(signal.aborted ? 'aborted at the start' : 'start');
      signal.addEventListener('abort', () => effects.push('abort'));
    });
    const job = createMachine({
      initial: 'a',
      states: { a: { invoke: { src, onDone: 'b' }, on: { stop: 'b' } }, b: {} },
    });
    const outcomes = await outcomesOf({ machines: { job }, delayMsMax: 0 }, async (system) => {
      effects.length = 0;
      await (await system.start('job', { id: 'j' })).send({ type: 'stop' });
      await system.advance(0);
      return effects.join();
    });
    expect(outcomes).to.deep.equal(['start', 'start,abort']);
    expect(keys.size).to.equal(1);
  });

  for (const crashesMax of [0, 3])
    it(`keep the documented guarantees and delayMsMax, with up to ${crashesMax} crashes`, async () => {
      const delayMsMax = 300;
      const numbered = (from: string, number: number): Note => ({
        ...note(from),
        number,
        sentMs: Date.now(),
      });
      const sendTwo = (first: number) =>
        enqueueActions(({ enqueue, self }) => {
          for (const number of [first, first + 1])
            enqueue.sendTo(actorOf(self, 'log', 'l'), numbered(self.id, number));
        });
      const timings: number[] = [];
      const source = createMachine({
        initial: 'working',
        states: {
          working: {
            entry: [sendTwo(1), () => {}],
            invoke: { src: fromPromise(async () => {}), onDone: 'waiting' },
          },
          waiting: {
            entry: [sendTwo(3), assign({ sinceMs: () => Date.now() })],
            after: {
              200: { target: 'done', actions: ({ context }) => timings.push(Date.now() - context.sinceMs) },
            },
          },
          done: { type: 'final', entry: sendTwo(5) },
        },
      });
      const starter = createMachine({
        entry: ({ self }) => void ['x', 'y'].map((id) => startActor(self, 'source', { id })),
      });
      const watching = createMachine({
        ...log.config,
        on: {
          ...log.config.on,
          watch: { actions: ({ self }) => void watch(self, actorOf(self, 'source', 'z')) },
        },
      } as never) as typeof log;
      const delays = new Set<number>();
      const machines = { log: watching, source, starter };
      const { orders } = await testRaces(
        { machines, delayMsMax, crashesMax, runs: isLong ? 5000 : 60 },
        async (system) => {
          const actor = await system.start('log', { id: 'l' });
          await Promise.all([system.start('starter', { id: 's' }), system.start('source', { id: 'z' })]);
          const calls = [system, system.client()].flatMap((client, index) =>
            [1, 2, 3, 4, 5, 6].map((number) =>
              client.get('log', 'l').send({ ...note(`${index}`), number, sentMs: system.now() }),
            ),
          );
          await Promise.all([...calls, actor.send({ type: 'watch' })]);
          await system.advance(10_000);
          const { notes } = (await actor.getSnapshot()).context;
          for (const sender of ['x', 'y', 'z', '0', '1'])
            expect(
              notes.filter(({ from }) => from === sender).map(({ number }) => number),
              sender,
            ).to.deep.equal([1, 2, 3, 4, 5, 6]);
          const end = notes.findIndex(({ type }) => type !== 'note');
          expect(end, 'the end of z follows its events').to.be.above(
            notes.findLastIndex(({ from }) => from === 'z'),
          );
          for (const { sentMs, atMs } of notes) if (sentMs !== undefined) delays.add(atMs - sentMs);
        },
      );
      expect(orders).to.be.above(50);
      expect([Math.min(...delays), Math.max(...delays)]).to.deep.equal([0, delayMsMax]);
      expect(new Set(timings)).to.deep.equal(new Set([200]));
    });
});
