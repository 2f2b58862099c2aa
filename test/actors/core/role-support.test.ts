import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import {
  type AnyActorRef,
  assign,
  createMachine,
  enqueueActions,
  forwardTo,
  fromCallback,
  fromPromise,
  fromTransition,
  sendParent,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { send } from '../../../actors/core/effects.ts';
import { RoleUnsupportedError } from '../../../actors/support/errors.ts';
import { asRole } from './lone-role.ts';

const GO = { type: 'go' };
const child = createMachine({});
const say = (type: string) => send('peer/role', { type });

/** Creates a machine whose state `busy.waiting` runs the named action `act` on `go`. */
function acting(act: unknown) {
  return setup({ actions: { act: act as () => void, answer: () => say('answer') } }).createMachine({
    context: {},
    initial: 'busy',
    on: { result: { actions: 'answer' } },
    states: { busy: { initial: 'waiting', states: { waiting: { on: { go: { actions: 'act' } } } } } },
  });
}

function afterGo(act: unknown): ReturnType<typeof asRole> {
  const role = asRole(acting(act));
  role.send(GO);
  return role;
}

describe('unsupported features of roles', () => {
  const AT_LOAD: readonly (readonly [string, unknown, string])[] = [
    ['spawnChild', spawnChild(child), 'spawn(role, key, input)'],
    ['spawn', assign({ child: ({ spawn }) => spawn(child) }), 'spawn(role, key, input)'],
    ['stopChild', stopChild('child'), 'stop(role, key)'],
    ['sendParent', sendParent(GO), 'send(address, message)'],
    ['sendTo', sendTo('peer/role', GO), 'send(address, message)'],
    ['forwardTo', forwardTo('child'), 'send(address, message)'],
  ];
  for (const [feature, action, remedy] of AT_LOAD) {
    it(`rejects ${feature} at load`, () => {
      expect(() => asRole(acting(action)))
        .to.throw(RoleUnsupportedError, 'role "subject": the state "busy.waiting" uses')
        .that.includes({ code: 'SYNOD_ROLE_UNSUPPORTED' })
        .and.has.property('message')
        .that.includes(feature)
        .and.includes(remedy);
    });
  }

  it('rejects invoke of any logic at load', () => {
    for (const src of [
      child,
      fromPromise(async () => {}),
      fromCallback(() => {}),
      fromTransition(() => 0, 0),
    ])
      expect(() => asRole(createMachine({ invoke: { src } }))).to.throw(/its root state uses invoke/);
  });

  it('rejects spawn in the initial context, and logic that is not a machine, at load', () => {
    const spawning = createMachine({ context: ({ spawn }) => ({ child: spawn(child) }) });
    expect(() => asRole(spawning)).to.throw(RoleUnsupportedError, 'its context uses');
    expect(() => asRole(fromTransition(() => 0, 0) as never)).to.throw(/not a state machine/);
  });

  const AT_FIRST_USE: readonly (readonly [string, unknown])[] = [
    ['spawn', assign((args) => ({ child: args.spawn(child) }))],
    ['spawnChild', enqueueActions(({ enqueue }) => enqueue.spawnChild(child))],
    ['stopChild', enqueueActions(({ enqueue }) => enqueue.stopChild('child'))],
    ['sendParent', enqueueActions(({ enqueue }) => enqueue.sendParent(GO))],
    ['sendTo', sendTo(() => 'peer/role', GO)],
    ['forwardTo', forwardTo(() => ({}) as AnyActorRef)],
    ['method of self', ({ self }: { self: AnyActorRef }) => self.subscribe(() => {})],
  ];
  for (const [feature, action] of AT_FIRST_USE) {
    it(`rejects ${feature} inside a function when it runs`, () => {
      const [failure] = afterGo(action).failures;
      expect(failure).to.be.instanceOf(RoleUnsupportedError);
      expect(failure?.message).to.include('role "subject"').and.include(feature);
    });
  }

  it('rejects self.getSnapshot() while the role starts', () => {
    const { failures } = asRole(createMachine({ entry: ({ self }) => self.getSnapshot() }));
    expect(failures[0]?.message).to.include('role "subject"').and.include('getSnapshot');
  });
});

describe('results of the actions of roles', () => {
  it('ignores values that are not effects', () => {
    const cyclic: unknown[] = [];
    cyclic.push(cyclic);
    const lookalikes = [{ effect: 'send' }, [{ effect: 'persist' }], { effect: 'spawn' }];
    for (const value of [
      1,
      'text',
      null,
      true,
      {},
      () => {},
      [1, null],
      new Map([[1, 2]]),
      cyclic,
      ...lookalikes,
    ]) {
      const { failures, warnings, sent } = afterGo(() => value);
      expect([failures, warnings, sent]).to.deep.equal([[], [], []]);
    }
  });

  it('executes the effects in nested arrays and in other iterables', () => {
    expect(afterGo(() => [false, say('a'), [undefined, say('b')]]).sent).to.deep.equal(['a', 'b']);
    expect(afterGo(() => new Set([say('a'), say('b')])).sent).to.deep.equal(['a', 'b']);
  });

  it('delivers an event that an asynchronous action sends to self', async () => {
    const role = afterGo(async ({ self }: { self: AnyActorRef }) => self.send({ type: await 'result' }));
    await setImmediate();
    role.pass(0);
    expect([role.sent, role.warnings]).to.deep.equal([['answer'], []]);
  });

  it('warns if an asynchronous action rejects or returns effects', async () => {
    const rejecting = afterGo(() => Promise.reject(new Error('no route')));
    const late = afterGo(async () => [say('late')]);
    await setImmediate();
    expect(rejecting.warnings[0]?.message).to.match(/"act" of n\/subject\/1 was rejected.*no route/);
    expect(late.warnings[0]?.message).to.match(/role "subject".*"act" returned effects/);
    expect([rejecting.failures, late.failures, late.sent]).to.deep.equal([[], [], []]);
  });
});
