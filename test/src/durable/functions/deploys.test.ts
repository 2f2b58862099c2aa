import { expect } from 'chai';
import { createMachine } from 'xstate';
import { cron, fromSteps, type StepsContext } from '../../../../src/durable/logic/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { type Body, fails, hangs, never, recorder, started } from './harness.ts';

/** Starts a function that runs `reserve` and `charge`, and then waits for an event. */
async function waiting() {
  const { ran, does } = recorder();
  /** Returns a function with these steps in sequence. `wait` stands for the `receive`, and `+` marks an added step. */
  const sequence =
    (...names: string[]): Body =>
    async ({ step, receive }) => {
      const results: unknown[] = [];
      for (const name of names)
        if (name === 'wait') await receive(name, { type: 'go' });
        else {
          const own = name.replace('+', '');
          results.push(await step(own, does(own, `${own} ${names.length}`), { added: own !== name }));
        }
      return results;
    };
  const run = await started(sequence('reserve', 'charge', 'wait', 'ship'));
  ran.length = 0;
  const finish = async () => {
    await run.actor.send({ type: 'go' });
    return run.output();
  };
  return { ...run, ran, does, sequence, finish };
}

const editing = (edit: (steps: StepsContext['steps']) => unknown) => ({
  migrations: {
    run: (snapshot: { context: StepsContext }) => ({
      ...snapshot,
      context: { ...snapshot.context, steps: edit(snapshot.context.steps) },
    }),
  },
});

describe('a deploy that changes steps with the same name', () => {
  /** Starts a function that has notified the customer, and is notifying the warehouse. */
  async function notifying() {
    const ran: string[] = [];
    let isSlow = true;
    const codes = {
      legal: () => void ran.push('legal'),
      customer: () => void ran.push('customer'),
      warehouse: () => (isSlow ? never() : void ran.push('warehouse')),
      carrier: () => void ran.push('carrier'),
    };
    const notifies =
      (...receivers: (keyof typeof codes)[]): Body =>
      async ({ step }) => {
        for (const receiver of receivers) await step('notify', codes[receiver]);
      };
    const run = await started(notifies('customer', 'warehouse'));
    isSlow = false;
    ran.length = 0;
    return { ...run, ran, notifies };
  }

  for (const [edit, receivers, shift] of [
    ['inserts one', ['legal', 'customer', 'warehouse'], 'notify'],
    ['removes one', ['warehouse', 'carrier'], 'notify#2'],
    ['swaps them', ['warehouse', 'customer'], 'notify'],
  ] as const)
    it(`strands the run if it ${edit}, until a rollback`, async () => {
      const { deploy, notifies, whyStranded, output, ran } = await notifying();
      await deploy(notifies(...receivers));
      expect(await whyStranded()).to.contain(`in the place of the stored step '${shift}'`);
      await deploy(notifies('customer', 'warehouse'));
      await output();
      expect(ran).to.deep.equal(['warehouse']);
    });

  it('strands the run before it repeats a running step behind an inserted one', async () => {
    const { deploy, notifies, whyStranded, ran } = await notifying();
    await deploy(notifies('customer', 'legal', 'warehouse'));
    expect(await whyStranded()).to.contain("in the place of the stored step 'notify#2'");
    expect(ran).to.not.include('warehouse');
  });

  const charge = createMachine({});
  const toCharge: Body = ({ call }) => call('run', 'charge');
  for (const [edit, before, after] of [
    [
      'removes a step whose successor has not started',
      async ({ step }) => [await step('mail', never), await step('mail', () => 'second')],
      async ({ step }) => [await step('mail', () => 'second')],
    ],
    [
      'inserts a call',
      toCharge,
      async ({ call }) => [await call('run', 'fraud'), await call('run', 'charge')],
    ],
    [
      'inserts a call in minified code',
      ({ call }) => call('run', 'charge', { input: 'price' }),
      // biome-ignore format: a call with one string precedes the next call on its line
      async ({ call }) => [await call('run', 'charge', { input: 'fee' }), String('paid'), await call('run', 'charge', { input: 'price' })],
    ],
    [
      'inserts a message',
      async ({ send, self, step }) => [await send('tell', self, { type: 'old' }), await step('wait', never)],
      async ({ send, self }) => [
        await send('tell', self, { type: 'new' }),
        await send('tell', self, { type: 'old' }),
      ],
    ],
    [
      'inserts a call of the same machine with another input',
      ({ call }) => call('run', 'charge', { input: 'price' }),
      async ({ call }) => [
        await call('run', 'charge', { input: 'fee' }),
        await call('run', 'charge', { input: 'price' }),
      ],
    ],
    [
      'removes a sleep',
      async ({ sleep }) => [await sleep('wait', 1e6), await sleep('wait', 1e9)],
      ({ sleep }) => sleep('wait', 1e9),
    ],
    [
      'inserts a receive',
      ({ receive }) => receive('wait', { type: 'go' }),
      async ({ receive }) => [
        await receive('wait', { type: 'approve' }),
        await receive('wait', { type: 'go' }),
      ],
    ],
  ] satisfies [string, Body, Body][])
    it(`strands the run at once if it ${edit}`, async () => {
      const { system, whyStranded } = await started(never as never, {
        machines: { run: fromSteps(before), charge },
      });
      await system.deploy({ machines: { run: fromSteps(after), charge, fraud: charge } });
      await system.advance(0);
      expect(await whyStranded()).to.contain('has another call in the place of');
    });

  it('continues the run if the edited code of a step mentions the name of that step', async () => {
    const { ran, does } = recorder();
    const log = (..._: unknown[]): void => {};
    const before = fromSteps(({ step }) => step('charge', never));
    const after = fromSteps(({ step }) =>
      step('charge', ({ attempt }) => {
        log('charge', attempt);
        does('charge')();
      }),
    );
    const { system, output } = await started(never as never, { machines: { run: before } });
    await system.deploy({ machines: { run: after } });
    await output();
    expect(ran).to.deep.equal(['charge']);
  });

  it('continues the run if it only edits their code, or adds one at the end', async () => {
    const { deploy, notifies, output, ran } = await notifying();
    await deploy(notifies('legal', 'warehouse', 'carrier'));
    await output();
    expect(ran).to.deep.equal(['warehouse', 'carrier']);
  });

  it('continues a loop whose step it edits and then restores', async () => {
    const polls =
      (code: () => string): Body =>
      async ({ step, sleep }) => {
        const results: string[] = [];
        while (results.push(await step('poll', code)) < 3) await sleep('pause', 1000);
        return results;
      };
    const original = polls(() => 'old');
    const { system, deploy, output } = await started(original);
    await deploy(polls(() => 'new'));
    await system.advance(1000);
    await deploy(original);
    await system.advance(1000);
    expect(await output()).to.deep.equal(['old', 'new', 'old']);
  });
});

describe('a deploy that changes a durable function', () => {
  it('keeps the results of completed steps, and runs the new code of the others', async () => {
    const { deploy, sequence, finish, ran } = await waiting();
    await deploy(sequence('reserve', 'charge', 'wait', 'ship', 'thank'));
    expect(await finish()).to.deep.equal(['reserve 4', 'charge 4', 'ship 5', 'thank 5']);
    expect(ran).to.deep.equal(['ship', 'thank']);
  });

  it('runs a step that it has added before completed ones, and repeats none of them', async () => {
    const { system, deploy, sequence, finish, ran, value } = await waiting();
    await deploy(sequence('reserve', '+screen', 'charge', 'wait', 'ship'));
    expect([ran, await value()]).to.deep.equal([['screen'], 'wait']);
    await system.crash();
    expect(await finish()).to.deep.equal(['reserve 4', 'screen 5', 'charge 4', 'ship 5']);
  });

  it('ignores a step that an earlier release has marked as removed, also after later steps and a crash', async () => {
    const { system, actor, deploy, sequence, finish, ran } = await waiting();
    const detach = editing((steps) =>
      steps.map((step) => (step.name === 'reserve' ? { ...step, isDetached: true } : step)),
    );
    await deploy(sequence('charge', 'wait', 'ship', 'wait'), '2', detach);
    await actor.send({ type: 'go' });
    await system.advance(0);
    await system.crash();
    expect([await finish(), ran]).to.deep.equal([['charge 4', 'ship 4'], ['ship']]);
  });

  for (const [title, names] of Object.entries({
    inserted: ['reserve', 'screen', 'charge', 'wait'],
    removed: ['charge', 'wait'],
    'renamed and moved behind the wait': ['reserve', 'wait', 'capture'],
    'renamed, and another takes its name': ['reserve', 'capture', 'charge', 'wait'],
  }))
    it(`strands the actor if a step is ${title} without a declaration`, async () => {
      const { deploy, sequence, ran, whyStranded } = await waiting();
      await deploy(sequence(...names));
      expect(await whyStranded()).to.contain('reached the stored step');
      expect(ran).to.deep.equal([]);
    });

  for (const handling of ['a step', 'a return', 'nothing'])
    it(`strands a sleeping run whose cron expression is now rejected, if its catch has ${handling}`, async () => {
      const { ran, does } = recorder();
      const sleeping =
        (timeZone: string): Body =>
        async ({ sleep, step }) => {
          try {
            await sleep('morning', cron('0 9 * * *', { timeZone }));
          } catch (error) {
            if (handling === 'nothing') throw error;
            if (handling === 'a step') await step('refund', does('refund'));
          }
        };
      const { deploy, whyStranded, value } = await started(sleeping('Asia/Dhaka'));
      await deploy(sleeping('BST'));
      expect(await whyStranded()).to.contain("'morning'");
      await deploy(sleeping('Europe/London'));
      expect([await value(), ran]).to.deep.equal(['morning', []]);
    });

  it('finds reordered steps by their names', async () => {
    const { deploy, sequence, finish, ran } = await waiting();
    await deploy(sequence('charge', 'reserve', 'wait'));
    expect([await finish(), ran]).to.deep.equal([['charge 4', 'reserve 4'], []]);
  });

  it('strands the actor before a renamed step runs, until the name is back', async () => {
    const { deploy, sequence, finish, ran, whyStranded } = await waiting();
    await deploy(sequence('reserve', 'bill', 'wait', 'ship'));
    expect(await whyStranded()).to.contain(
      "would start the step 'bill' before it has reached the stored step 'charge' (done)",
    );
    await deploy(sequence('reserve', 'charge', 'wait'));
    expect([await finish(), ran]).to.deep.equal([['reserve 4', 'charge 4'], []]);
  });

  it('lets a migration rename a stored step', async () => {
    const { deploy, sequence, finish, ran } = await waiting();
    const rename = editing((steps) =>
      steps.map((step) => (step.name === 'charge' ? { ...step, name: 'bill' } : step)),
    );
    await deploy(sequence('reserve', 'bill', 'wait'), '2', rename);
    expect([await finish(), ran]).to.deep.equal([['reserve 4', 'charge 4'], []]);
  });

  it('lets a migration drop a stored step, so that its replacement runs', async () => {
    const { deploy, sequence, finish, ran } = await waiting();
    const drop = editing((steps) => steps.filter(({ name }) => name !== 'charge'));
    await deploy(sequence('reserve', '+bill', 'wait'), '2', drop);
    expect([await finish(), ran]).to.deep.equal([['reserve 4', 'bill 3'], ['bill']]);
  });

  for (const names of [
    ['reserve', 'charge', 'ship'],
    ['reserve', 'charge'],
  ])
    it(`strands a run that no longer reaches its wait, but ends with ${names.at(-1)}`, async () => {
      const { deploy, sequence, ran, whyStranded } = await waiting();
      await deploy(sequence(...names));
      expect(await whyStranded()).to.contain("reached the stored receive 'wait' (running)");
      expect(ran).to.deep.equal([]);
    });

  it('lets a migration drop a wait', async () => {
    const { deploy, sequence, output } = await waiting();
    await deploy(
      sequence('charge', 'ship'),
      '2',
      editing((steps) => steps.filter(({ name }) => name === 'charge')),
    );
    expect(await output()).to.deep.equal(['charge 4', 'ship 2']);
  });

  it('strands the actor if a migration returns anything but steps', async () => {
    const { deploy, sequence, whyStranded } = await waiting();
    await deploy(
      sequence('reserve', 'charge', 'wait'),
      '2',
      editing((steps) => steps.map(({ name }) => name)),
    );
    expect(await whyStranded()).to.contain('context.steps');
  });

  it('strands the actor, instead of failing it, if the new code throws before it has caught up', async () => {
    const { deploy, sequence, finish, whyStranded } = await waiting();
    await deploy(fails('typo'));
    expect(await whyStranded()).to.contain('typo');
    await deploy(sequence('reserve', 'charge', 'wait'));
    expect(await finish()).to.deep.equal(['reserve 4', 'charge 4']);
  });

  it('strands the actor if the function becomes a statechart', async () => {
    const { system, whyStranded } = await waiting();
    await system.deploy({ machines: { run: createMachine({}) } });
    await system.advance(0);
    expect(await whyStranded()).to.contain('saved by a function');
  });

  it('lets an old run keep its path, by a flag in its input or in a migration', async () => {
    const { system, deploy, sequence, finish, ran } = await waiting();
    const migrations = {
      run: (snapshot) => ({ ...snapshot, context: { ...snapshot.context, input: 'old' } }),
    };
    const patched: Body = (steps) =>
      sequence('reserve', steps.input === 'old' ? 'charge' : 'bill', 'wait')(steps);
    await deploy(patched, '2', { migrations });
    await finish();
    await system.start('run', { id: '2' });
    await system.advance(0);
    expect(ran).to.deep.equal(['reserve', 'bill']);
  });

  const racers: Record<string, (step: (name: string) => Promise<unknown>) => Promise<unknown>[]> = {
    'before the winner': (step) => [step('log').then(() => step('pay'))],
    'after the winner': (step) => [
      step('pay')
        .then(() => step('log'))
        .then(() => step('log'))
        .then(() => 'pay'),
    ],
    'as a further racer': (step) => [step('pay'), step('log')],
  };
  for (const [title, changed] of Object.entries(racers))
    it(`keeps the winner of a race if it adds a step ${title}`, async () => {
      const racing =
        (branches: typeof changed): Body =>
        async ({ step, sleep, receive }) => {
          const slowly = (name: string) =>
            step(name, ({ attempt }) => (attempt > 1 ? name : fails('busy')()), {
              backOffMs: 100,
              added: name === 'log',
            });
          const winner = await Promise.race([...branches(slowly), sleep('limit', 500)]);
          await receive('wait', { type: 'go' });
          return winner;
        };
      const { system, actor, deploy, output } = await started(racing((step) => [step('pay')]));
      await system.advance(1000);
      await deploy(racing(changed));
      await system.crash();
      await system.advance(1000);
      await system.crash();
      await actor.send({ type: 'go' });
      expect(await output()).to.equal('pay');
    });

  const uses: Record<string, (result: never) => boolean> = {
    'compares it with a string': ({ status }) => status === 'approved',
    'follows it in a loop': (node: { parent: never }) => {
      while (node.parent) node = node.parent;
      return true;
    },
  };
  for (const [title, isApproved] of Object.entries(uses))
    it(`runs an added step if the function ${title}`, async () => {
      const { system, finish, ran, does } = await waiting();
      const run = fromSteps(async ({ step, receive }) => {
        if (!isApproved((await step('screen', () => ({ status: 'approved' }), { added: true })) as never))
          return 'refused';
        await step('reserve', does('reserve'));
        await step('charge', does('charge'));
        await receive('wait', { type: 'go' });
        return 'finished';
      });
      await system.deploy({ machines: { run } });
      expect([await finish(), ran]).to.deep.equal(['finished', []]);
    });

  it('counts a timeout that it adds from the start of the wait', async () => {
    const { system, deploy, value } = await started(({ receive }) => receive('wait', { type: 'go' }));
    await system.advance(4000);
    await deploy(({ receive }) => receive('wait', { type: 'go', timeoutMs: 5000 }));
    await system.advance(1000);
    expect(await value()).to.equal('done');
  });

  it('cancels a timeout that it removes', async () => {
    const { system, deploy, value } = await started(({ receive }) =>
      receive('wait', { type: 'go', timeoutMs: 5000 }),
    );
    await deploy(({ receive }) => receive('wait', { type: 'go' }));
    await system.advance(60_000);
    expect(await value()).to.equal('wait');
  });

  it('keeps the end of a sleep that has started', async () => {
    const { system, deploy, value } = await started(({ sleep }) => sleep('rest', 5000));
    await deploy(({ sleep }) => sleep('rest', 60_000));
    await system.advance(5000);
    expect(await value()).to.equal('done');
  });

  it('runs the new code of a step that is backing off, with the same key', async () => {
    let key: string | undefined;
    const { deploy, output } = await started(({ step }) =>
      step('ship', ({ idempotencyKey }) => {
        key = idempotencyKey;
        throw new Error('bug');
      }),
    );
    await deploy(({ step }) => step('ship', ({ idempotencyKey }) => idempotencyKey));
    expect(await output()).to.equal(key);
  });

  it('lets `retry` continue a function that had a bug', async () => {
    const { actor, deploy, output } = await started(async ({ step }) => (await step('load', () => null))!.id);
    expect((await actor.describe()).status).to.equal('error');
    await deploy(async ({ step }) => [await step('load', () => 'again')]);
    await actor.retry();
    expect(await output()).to.deep.equal([null]);
  });

  it('strands a statechart whose invoked function has a renamed step', async () => {
    const parent = (name: string) =>
      createMachine({
        invoke: {
          id: 'work',
          src: fromSteps(async ({ step, sleep }) => {
            await step(name, () => 1);
            await sleep('rest', 5000);
          }),
        },
      });
    const { system } = await started(() => 1, { machines: { parent: parent('charge') } });
    await system.start('parent', { id: 'p' });
    await system.deploy({ machines: { parent: parent('bill'), run: fromSteps(() => 1) } });
    expect((await rejectionOf(system.get('parent', 'p').send({ type: 'go' }))).message).to.contain(
      "reached the stored step 'charge'",
    );
  });
});

describe('the idempotency key of a step', () => {
  const GO = { type: 'go' };
  const insertions: Record<string, Body> = {
    step: ({ step }) => step('screen', () => {}),
    sleep: ({ sleep }) => sleep('delay', 1000),
  };
  for (const [kind, insert] of Object.entries(insertions))
    for (const round of [1, 2])
      it(`survives a crash before the step is stored, if a ${kind} is then inserted in round ${round} of a loop`, async () => {
        const keys: string[] = [];
        let crash: Promise<void> | undefined;
        let hasInserted = false;
        const { system, actor, output } = await started(async (steps) => {
          for (const current of [1, 2]) {
            await steps.receive('wait', GO);
            await steps.step('reserve', () => {});
            if (crash && current === round && steps.patched('insertion')) {
              hasInserted = true;
              await insert(steps);
            }
            await steps.step('charge', ({ idempotencyKey }) => {
              keys.push(idempotencyKey);
              if (current === round) crash ??= system.crash();
            });
          }
        });
        await system.crash();
        for (const _ of [1, 2]) {
          await actor.send(GO);
          await system.advance(5000);
          await crash;
        }
        await output();
        expect({ hasInserted, attempts: keys.length, keys: new Set(keys).size }).to.deep.equal({
          hasInserted: true,
          attempts: 3,
          keys: 2,
        });
      });

  it('differs between steps with the same label', async () => {
    const key = ({ idempotencyKey }) => idempotencyKey;
    const { output } = await started(async ({ step }) => [
      await step('a:1', key),
      await step('a', key, { id: 1 }),
      await step('a', key, { id: 1 }),
      await step('a', key, { id: '1#2' }),
    ]);
    expect(new Set(await output()).size).to.equal(4);
  });

  it('differs between ids or names that differ only in a lone surrogate, as do the ids of callees', async () => {
    const strings = ['\ud83d', '\ud83e', '\ufffd'];
    const callee = fromSteps(({ self }) => self.id);
    const { system, output } = await started(
      async ({ step, call }) => {
        const found: unknown[] = [];
        for (const id of strings) found.push(await step('a', ({ idempotencyKey }) => idempotencyKey, { id }));
        for (const name of strings) found.push(await call(name, 'callee'));
        return found;
      },
      { machines: { callee } },
    );
    await system.advance(1000);
    expect(new Set(await output()).size).to.equal(6);
  });

  it('stays with a running step that a migration renames, and is new for a step that takes the name', async () => {
    const keys: string[] = [];
    const { deploy, output } = await started(({ step }) =>
      step(
        'payment',
        hangs(({ idempotencyKey }) => keys.push(idempotencyKey)),
      ),
    );
    const key = ({ idempotencyKey }) => idempotencyKey;
    await deploy(
      ({ step }) => Promise.all([step('charge', key), step('payment', key)]),
      '2',
      editing((steps) => steps.map((step) => ({ ...step, name: 'charge' }))),
    );
    const [charge, payment] = await output();
    expect([charge === keys[0], payment === keys[0]]).to.deep.equal([true, false]);
  });

  it('is new for a step that a migration has dropped', async () => {
    const keys = new Set<string>();
    const body: Body = ({ step }) =>
      step(
        'charge',
        hangs(({ idempotencyKey }) => keys.add(idempotencyKey)),
      );
    const { deploy } = await started(body);
    for (const version of ['2', '3'])
      await deploy(
        body,
        version,
        editing(() => []),
      );
    expect(keys.size).to.equal(3);
  });
});
