import { expect } from 'chai';
import { createTestSystem } from 'synod/testing';
import {
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  fromPromise,
  setup,
  spawnChild,
} from 'xstate';
import { reviveSnapshot } from '../../../src/durable/client/snapshots.ts';
import type { SavedMachine } from '../../../src/durable/data/saved-machine.ts';

/** Returns what a caller with one machine sees of an actor that runs another. */
function seenBy(caller: AnyStateMachine, running: AnyStateMachine) {
  const saved = createActor(running).getPersistedSnapshot() as SavedMachine;
  return reviveSnapshot(caller, ['order', 'a'], saved, { sent() {} }, { order: caller });
}

const inState = (state: string) =>
  createMachine({ context: { n: 1 }, initial: state, states: { [state]: { tags: 'known' } } });

describe("a snapshot whose state the caller's machine lacks", () => {
  it('has the true value, context and status, and rejects only what needs the machine', () => {
    const snapshot = seenBy(inState('payed'), inState('paid'));
    expect(snapshot.toJSON()).to.deep.include({ status: 'active', value: 'paid', context: { n: 1 } });
    expect([snapshot.matches('paid'), snapshot.matches('payed')]).to.deep.equal([true, false]);
    for (const call of [() => snapshot.can({ type: 'pay' }), () => snapshot.hasTag('known')])
      expect(call).to.throw().with.property('code', 'SYNOD_STATE_UNKNOWN');
  });

  it('has the output', () => {
    const done = createMachine({ initial: 'end', states: { end: { type: 'final' } }, output: 7 });
    expect(seenBy(inState('open'), done)).to.include({ status: 'done', output: 7 });
  });

  it("does not gain the caller's additional regions", () => {
    const caller = createMachine({ type: 'parallel', states: { a: {}, b: {} } });
    const running = createMachine({ type: 'parallel', states: { a: {} } });
    expect(seenBy(caller, running).value).to.deep.equal({ a: {} });
  });

  it('has its children, whether or not the caller knows their logic and states', () => {
    const parentOf = (child: AnyStateMachine) =>
      setup({ actors: { child } }).createMachine({ invoke: { id: 'child', src: 'child' } });
    for (const caller of [parentOf(inState('payed')), createMachine({}), inState('other')])
      expect(
        seenBy(caller, parentOf(inState('paid')))
          .children.child.getSnapshot()
          .matches('paid'),
      ).to.equal(true);
  });
});

describe('the snapshot of an actor that spawned an exported machine', () => {
  it('includes the child and its invocation', async () => {
    const child = setup({ actors: { wait: fromPromise(() => new Promise(() => {})) } }).createMachine({
      tags: 'waiting',
      invoke: { id: 'wait', src: 'wait' },
    });
    const parent: AnyStateMachine = createMachine({ entry: spawnChild(child, { id: 'child' }) });
    await using system = await createTestSystem({ machines: { child, parent }, realWaitMs: 0 });
    const { children } = await (await system.start('parent', { id: 'a' })).getSnapshot();
    const snapshot = children.child.getSnapshot();
    expect([snapshot.hasTag('waiting'), snapshot.children.wait.getSnapshot().status]).to.deep.equal([
      true,
      'active',
    ]);
  });
});

describe('later snapshots of a state without children', () => {
  const machine = createMachine({
    type: 'parallel',
    context: ({ input }) => ({ n: input as number }),
    states: {
      a: { tags: 'a', meta: 1, on: { go: { guard: ({ context }) => context.n > 1, actions: () => {} } } },
      b: { initial: 'x', states: { x: { on: { next: 'y' } }, y: { tags: 'y' } } },
    },
  });

  function snapshotsOf(input: number, ...types: string[]) {
    const actor = createActor(machine, { input }).start();
    for (const type of types) actor.send({ type });
    const saved = structuredClone(actor.getPersistedSnapshot()) as SavedMachine;
    const revived = reviveSnapshot(machine, ['m', 'a'], saved, { sent() {} }, {}, false);
    return { revived, expected: createActor(machine, { snapshot: saved as never, input }).getSnapshot() };
  }

  it('equal those that XState restores', () => {
    for (const input of [1, 2, 3])
      for (const { revived, expected } of [snapshotsOf(input), snapshotsOf(input, 'next')]) {
        expect(Object.entries(revived)).to.deep.equal(Object.entries(expected));
        expect(revived.can({ type: 'go' })).to.equal(input > 1);
      }
  });

  it('are restored without XState, and are unaffected by changes to earlier ones', () => {
    const { revived: earlier } = snapshotsOf(1);
    const saved = structuredClone(machine.getPersistedSnapshot(earlier as never)) as SavedMachine;
    const expected = JSON.stringify(earlier);
    earlier.tags.clear();
    earlier._nodes.length = 0;
    Object.assign(earlier.value, { b: 'y' });
    Object.assign(earlier.children, { child: 1 });
    Object.assign(machine, { restoreSnapshot: () => expect.fail() });
    try {
      const later = reviveSnapshot(machine, ['m', 'a'], saved, { sent() {} }, {}, false);
      expect([JSON.stringify(later), later.getMeta()]).to.deep.equal([expected, { '(machine).a': 1 }]);
    } finally {
      Reflect.deleteProperty(machine, 'restoreSnapshot');
    }
  });
});

describe('a snapshot that refers to its own actor', () => {
  it('exposes the state of the actor, also after snapshots without references', async () => {
    const keeper: AnyStateMachine = createMachine({
      context: { me: undefined as unknown },
      on: { keep: { actions: assign({ me: ({ self }) => self }) } },
    });
    await using system = await createTestSystem({ machines: { keeper }, realWaitMs: 0 });
    const actor = await system.start('keeper', { id: 'a' });
    await actor.getSnapshot();
    const snapshot = await actor.ask({ type: 'keep' });
    expect(snapshot.context.me.getSnapshot()).to.equal(snapshot);
  });
});
