import { inspect } from 'node:util';
import { expect } from 'chai';
import { fromSteps, type Steps } from 'synod/actor';
import { createTestSystem } from 'synod/testing';
import {
  type AnyStateMachine,
  and,
  assign,
  createActor,
  createMachine,
  fromTransition,
  not,
  raise,
  spawnChild,
} from 'xstate';
import { packConfig, unpackConfig } from '../../../../src/durable/executor/module/config.ts';
import { userCodeOf } from '../../../../src/durable/executor/module/machines-module.ts';
import { provideCode } from '../../../../src/durable/executor/module/provide-code.ts';
import type { AnyProvide } from '../../../../src/durable/logic/provide.ts';
import { rejectionOf } from '../../../errors.ts';

const SECRET = 'hunter2/secret';
const CONFIG = { nested: [{ key: SECRET }], url: 'postgres://app:pa%24%24word@db/orders', pin: 918273 };

const child = createMachine({ context: { by: 'nobody' }, entry: 'sign' });
const parent = createMachine({
  context: ({ spawn }) => ({ inClosure: spawn(child, { id: 'inClosure' }) }),
  entry: spawnChild(child, { id: 'inAction' }),
  invoke: [
    { id: 'inline', src: child },
    { id: 'named', src: 'child' },
  ],
  initial: 'idle',
  states: {
    idle: {},
    waiting: {
      after: {
        soon: {
          guard: and(['one', not({ type: 'two' })]),
          actions: raise({ type: 'a' }, { delay: 'late' as never }),
        },
      },
    },
  },
  on: { a: { actions: [spawnChild('worker'), { type: 'notify' }] } },
}).provide({ actors: { child } });
const code = userCodeOf({ child, parent });

const signedBy = (by: string) => () => ({ child: { actions: { sign: assign({ by }) } } });

function signaturesOf(machine: AnyStateMachine | undefined): unknown[] {
  const actor = createActor(machine!).start();
  const children = Object.values<ReturnType<typeof createActor>>(actor.getSnapshot().children);
  actor.stop();
  return children.map((one) => one.getSnapshot().context.by);
}

describe('provideCode', () => {
  it('provides for a child however its parent refers to it, separately for each call', async () => {
    const one = await provideCode(code, undefined, signedBy('one'));
    const two = await provideCode(code, undefined, signedBy('two'));
    expect(signaturesOf(one.code.machines.get('parent'))).to.deep.equal(Array(4).fill('one'));
    expect(signaturesOf(two.code.machines.get('parent'))).to.deep.equal(Array(4).fill('two'));
    expect(signaturesOf(parent)).to.deep.equal(Array(4).fill('nobody'));
  });

  it('keeps the implementations of an earlier call unless a later call replaces them', async () => {
    const first = await provideCode(code, undefined, signedBy('first'));
    const kept = await provideCode(first.code, undefined, () => ({}));
    const replaced = await provideCode(first.code, undefined, signedBy('second'));
    expect(signaturesOf(kept.code.machines.get('parent'))).to.deep.equal(Array(4).fill('first'));
    expect(signaturesOf(replaced.code.machines.get('parent'))).to.deep.equal(Array(4).fill('second'));
  });

  it('provides for a copy of a child, except where the copy has its own implementation', async () => {
    const copy = child.provide({ delays: { soon: 1 } });
    const copying = createMachine({
      invoke: [
        { id: 'copy', src: copy },
        { id: 'own', src: child.provide(signedBy('own')().child) },
      ],
    });
    await using system = await createTestSystem({ machines: { child, copying, provide: signedBy('one') } });
    const { children } = await (await system.start('copying', { id: 'a' })).getSnapshot();
    const signatures = ['copy', 'own'].map((id) => children[id]!.getSnapshot().context.by);
    expect(signatures).to.deep.equal(['one', 'own']);
  });

  it('provides for a copy of a function, also after a restart', async () => {
    const saved: unknown[] = [];
    const saving = fromSteps(async (steps: Steps<unknown, never, { name: string }>) => {
      await steps.sleep('wait', 1000);
      saved.push(
        await steps.step('first', () => 'stub'),
        await steps.step('second', () => 'stub'),
        steps.services.name,
      );
    });
    const copying = createMachine({ invoke: { src: saving.provide({ steps: { first: () => 'own' } }) } });
    const steps = { first: () => 'provided', second: () => 'provided' };
    const provide = () => ({ saving: { steps, services: { name: 'pool' } } });
    await using system = await createTestSystem({ machines: { saving, copying, provide } });
    await system.start('copying', { id: 'a' });
    await system.crash();
    await system.advance(2000);
    expect(saved).to.deep.equal(['own', 'provided', 'pool']);
  });

  it('accepts names that a machine uses without declaring them', async () => {
    await provideCode(code, undefined, () => ({
      parent: {
        actors: { worker: fromTransition(() => 0, 0) },
        actions: { notify: () => {} },
        guards: { one: () => true, two: () => true },
        delays: { soon: 1, late: () => 2 },
      },
    }));
  });

  it('treats a machine named provide as a machine', () => {
    expect(userCodeOf({ provide: child }).provide).to.equal(undefined);
    expect(() => userCodeOf({ provide: { SECRET } })).to.throw(/expected a function.*received an object$/);
  });

  const failures: Readonly<Record<string, readonly [AnyProvide, RegExp]>> = {
    'returns nothing': [() => {}, /returned undefined; expected an object with the keys child, parent/],
    'returns a string': [() => SECRET, /returned a string/],
    'misspells a machine': [() => ({ parnt: {} }), /unknown machine 'parnt'; did you mean parent\?/],
    'uses a secret as a name': [() => ({ [SECRET]: {} }), /unknown machine '\[config\]'/],
    'returns a machine': [() => ({ child }), /returned a machine in child; expected .* actors, actions/],
    'misspells a kind': [() => ({ child: { action: {} } }), /'action' in child; did you mean actions\?/],
    'names an unknown action': [
      () => ({ child: { actions: { charge() {} } } }),
      /unknown action 'charge' in child.actions; valid names are sign. Declare others in setup/,
    ],
    'returns a function as an actor': [() => ({ parent: { actors: { child() {} } } }), /fromPromise/],
    'returns a string as a delay': [
      () => ({ parent: { delays: { soon: SECRET } } }),
      /a string in parent.delays.soon/,
    ],
    'throws an error with secrets': [
      () => Promise.reject(new Error(`no ${SECRET}, pa$$word or 918273`, { cause: CONFIG })),
      /threw: no \[config\], \[config\] or \[config\] \(at .*provide-code\.test/,
    ],
    'throws the config': [(config) => Promise.reject(config), /threw: \{ nested/],
    'passes a promise to onClose': [
      (_, { onClose }) => onClose(Promise.resolve() as never),
      /expects a function/,
    ],
  };
  for (const [title, [provide, expected]] of Object.entries(failures))
    it(`closes what is open and reports no config value if provide ${title}`, async () => {
      let isClosed = false;
      const error = await rejectionOf(
        provideCode(code, CONFIG, (config, context) => {
          context.onClose(() => (isClosed = true));
          return provide(config, context);
        }),
      );
      expect(error.code).to.equal('SYNOD_PROVIDE_FAILED');
      expect(error.message).to.match(expected);
      expect(inspect(error, { depth: null })).not.to.match(/hunter2|pa.*word|918273/);
      expect(isClosed).to.equal(true);
    });

  it('runs the other closers if one hangs, and reports it', async () => {
    let isClosed = false;
    const { close } = await provideCode(code, CONFIG, (_, { onClose }) => {
      onClose(() => (isClosed = true));
      onClose(() => new Promise(() => {}));
      return {};
    });
    expect((await rejectionOf(close(10))).message).to.match(/failed: [^;]*call 2 did not finish[^;]*$/);
    expect(isClosed).to.equal(true);
  });

  it('runs each closer once and in reverse order, even if one throws', async () => {
    const closed: string[] = [];
    const { close } = await provideCode(code, CONFIG, (_, { onClose }) => {
      onClose(() => closed.push('pool'));
      onClose(() => Promise.reject(new Error(SECRET)));
      onClose(async () => closed.push(await Promise.resolve('client')));
      return {};
    });
    expect((await rejectionOf(close())).message).to.include('failed: [config]');
    await close();
    expect(closed).to.deep.equal(['client', 'pool']);
  });
});

describe('packConfig', () => {
  const provide = () => ({});

  it('copies plain data', () => {
    const config = {
      key: Buffer.from('k'),
      at: new Date(1),
      ids: new Set([1n]),
      by: new Map([['a', [null]]]),
    };
    const copy = unpackConfig(packConfig({ ...config, env: process.env }, provide)) as typeof config;
    expect(copy).to.deep.equal({ ...config, env: { ...process.env } });
    expect(Buffer.isBuffer(copy.key)).to.equal(true);
  });

  it('rejects other values by path and type, without printing them', () => {
    const circular: Record<string, unknown> = {};
    circular.self = circular;
    for (const [value, expected] of [
      [new URL(CONFIG.url), 'config.a[0]: expected plain data; received an instance of URL.'],
      [() => SECRET, 'config.a[0]: expected plain data; received a function.'],
      [circular, 'config.a[0].self: expected plain data; received a circular reference.'],
    ] as const)
      expect(() => packConfig({ a: [value] }, provide)).to.throw(expected);
  });

  it('rejects a config that no provide function receives', () => {
    expect(() => packConfig(CONFIG, undefined)).to.throw('Export `provide`');
  });
});
