import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { type AnyActorRef, type AnyMachineSnapshot, createActor, type InspectionEvent } from 'xstate';
import { seededRandom } from '../../../../../actors/core/world.ts';
import { VirtualClock } from '../../../../../actors/hosts/simulated/virtual-clock.ts';
import type { SynodError } from '../../../../../actors/support/errors.ts';
import { TestWorld } from '../../../../../src/durable/testing/test-world.ts';
import type { TestSystem } from '../../../../../src/durable/testing/types.ts';
import { seeds } from '../../../../seeds.ts';
import { OutsideWorld } from './outside-world.ts';
import { EVENTS, RandomFamily, viewOf, withoutGeneratedIds } from './random-families.ts';

const STEPS = 16;
/** Long enough for every idle actor to be evicted. */
const PAUSE_MS = 1000;
const INPUT = { label: 'root' };

/** One implementation of an actor. */
interface Subject {
  send(type: string): Promise<void>;
  /** Waits for everything that happens within this time. */
  advance(ms: number): Promise<void>;
  crash(): Promise<void>;
  /** Lets all callbacks send chunks, and crashes when these are stored. */
  crashDuringBurst(): Promise<void>;
  getSnapshot(): Promise<AnyMachineSnapshot>;
}

/** Applies the steps of a seed, and adds the snapshots that a caller sees to the trace. */
async function runSteps(seed: number, world: OutsideWorld, subject: Subject): Promise<void> {
  const random = seededRandom(seed);
  const crashRate = (seed % 3) / 4;
  for (let step = 0; step < STEPS; step++) {
    await subject.advance(PAUSE_MS);
    if (random.next() < crashRate) {
      world.trace.push('crash');
      world.dropActions();
      await (random.next() < 0.5 ? subject.crash() : subject.crashDuringBurst());
      await subject.advance(PAUSE_MS);
    }
    const which = random.integer(0, 99);
    if (random.next() < 0.5) world.poke(which);
    else await subject.send(EVENTS[which % EVENTS.length]!);
    await subject.advance(0);
    const { status, value, children, context } = await subject.getSnapshot();
    if (status === 'error') return void world.trace.push('failed');
    const refs = [...Object.values(children), context.kept[0]?.ref, context.kept[1]?.ref] as AnyActorRef[];
    const views = refs.map((ref) => (viewOf(ref) as unknown[] | undefined)?.slice(0, 3));
    world.trace.push(withoutGeneratedIds(JSON.stringify([value, Object.keys(children), views])));
  }
}

type Internals = AnyActorRef & {
  _stop(): void;
  readonly _processingStatus: number;
  readonly system: { _unregister(actor: AnyActorRef): void };
};

/** The one intended difference: Synod stops the descendants that XState leaves running when a machine ends. */
function stopDescendantsAtEnd(): (event: InspectionEvent) => void {
  const actors: AnyActorRef[] = [];
  const stopChildrenOf = (parent: AnyActorRef): void => {
    for (const child of actors.filter(({ _parent }) => _parent === parent)) {
      (child as Internals)._stop();
      stopChildrenOf(child);
    }
  };
  return ({ type, actorRef }) => {
    if (type !== '@xstate.actor') return;
    const actor = actorRef as Internals;
    const stop = actor._stop.bind(actor);
    actor._stop = () => {
      // XState notifies no observer, and releases no `systemId`, if an actor is stopped before it starts.
      if (actor._processingStatus === 0) {
        actor.system._unregister(actor);
        stopChildrenOf(actor);
      }
      stop();
    };
    actors.push(actor);
    actor.subscribe({ complete: () => stopChildrenOf(actor), error: () => stopChildrenOf(actor) });
  };
}

async function underCreateActor(seed: number): Promise<readonly string[]> {
  const world = new OutsideWorld();
  const clock = new VirtualClock();
  const actor = createActor(new RandomFamily(seededRandom(seed), world).machine(2, true), {
    id: 'actor',
    input: INPUT,
    inspect: stopDescendantsAtEnd(),
    clock: { setTimeout: (run, ms) => clock.after(ms, run), clearTimeout: (cancel) => cancel() },
  }).start();
  await runSteps(seed, world, {
    send: async (type) => actor.send({ type }),
    async advance(ms) {
      const untilMs = clock.now() + ms;
      await setImmediate();
      while (clock.nextMs !== undefined && clock.nextMs <= untilMs) clock.step();
      clock.skipTo(untilMs);
    },
    crash: async () => {},
    crashDuringBurst: async () => {},
    getSnapshot: async () => actor.getSnapshot(),
  });
  return [...world.trace];
}

async function underSynod(seed: number): Promise<readonly string[]> {
  const world = new OutsideWorld();
  const warnings = new Set<string>();
  const test = new TestWorld({
    machines: { root: new RandomFamily(seededRandom(seed), world).machine(2, true) },
    idleMs: 1,
    seed,
    onActorFailed: () => {},
    onWarning: (warning) => warnings.add((warning as SynodError).code),
  });
  await using system = (await test.open()) as TestSystem;
  const actor = await system.start('root', { id: 'actor', input: INPUT });
  await runSteps(seed, world, {
    send: (type) => actor.send({ type }).catch(() => {}),
    advance: (ms) => system.advance(ms),
    crash: () => system.crash(),
    async crashDuringBurst() {
      if (world.streams.size === 0) return system.crash();
      const interrupted = new Promise<void>((resolve) => {
        test.onInterrupted = resolve;
      });
      test.host.interruptAt('0', 'durable', 1);
      for (const stream of world.streams.values()) stream.burst();
      await Promise.all([system.advance(0), interrupted]);
      await system.crash();
    },
    getSnapshot: () => actor.getSnapshot() as Promise<AnyMachineSnapshot>,
  });
  const overtaken = world.chunks.filter(([label, run], index) =>
    world.chunks.slice(0, index).some((earlier) => earlier[0] === label && earlier[1] > run),
  );
  expect(overtaken, `seed ${seed}: chunks that a later run of their callback overtook`).to.deep.equal([]);
  // A run may crash three times during one attempt.
  warnings.delete('SYNOD_REPEATED_INTERRUPTIONS');
  expect([...warnings], `seed ${seed}: warnings`).to.deep.equal([]);
  return [...world.trace];
}

describe('random families of actors that are evicted and restarted between their steps', () => {
  // XState warns about each event for a stopped child.
  const { warn } = console;
  before(() => Object.assign(console, { warn: () => {} }));
  after(() => Object.assign(console, { warn }));

  it('behave as under createActor', async () => {
    for (const seed of seeds(50, 5000))
      expect(await underSynod(seed), `seed ${seed}`).to.deep.equal(await underCreateActor(seed));
  });
});
