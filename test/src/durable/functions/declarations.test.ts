import { expect } from 'chai';
import { createActor, createMachine, toPromise } from 'xstate';
import { fromSteps, type Steps, type StepsContext } from '../../../../src/durable/logic/index.ts';
import { rejectionOf } from '../../../errors.ts';
import { type Body, fails, hangs, recorder, started } from './harness.ts';

const GO = { type: 'go' };

/** Starts a function that runs `reserve` and `charge`, and then waits for an event. */
async function waiting() {
  const { ran, does } = recorder();
  /** Returns that function, with further code before `charge`. */
  const withCode =
    (code: Body): Body =>
    async (steps) => {
      await steps.step('reserve', does('reserve'));
      const early = await code(steps);
      if (early !== undefined) return early;
      await steps.step('charge', does('charge'));
      await steps.receive('wait', GO);
      return 'shipped';
    };
  const original = withCode(() => undefined);
  const run = await started(original);
  ran.length = 0;
  const finish = async () => {
    await run.actor.send(GO);
    return run.output();
  };
  return { ...run, ran, does, withCode, original, finish };
}

describe('an undeclared edit', () => {
  it('strands a run before an inserted step starts, and shows what to write', async () => {
    const { deploy, withCode, original, does, ran, whyStranded, finish, warnings } = await waiting();
    await deploy(withCode(({ step }) => step('screen', does('screen'))));
    const message = await whyStranded();
    expect(message)
      .to.contain("would start the step 'screen' before it has reached the stored step 'charge' (done)")
      .and.contain('{ added: true }')
      .and.contain('if (patched("screen"))')
      .and.contain('steps.map((s) => s.name === "charge" ? { ...s, name: "screen" } : s)');
    expect(warnings.map((warning) => warning.message)).to.deep.equal([message]);
    await deploy(original);
    expect([await finish(), ran]).to.deep.equal(['shipped', []]);
  });

  it('runs the function only once for a deploy, without made-up results', async () => {
    const { deploy, withCode, whyStranded } = await waiting();
    const results: unknown[] = [];
    await deploy(withCode(async ({ step }) => void results.push(await step('screen', () => 'real'))));
    await whyStranded();
    expect(results).to.deep.equal([]);
  });

  for (const [deviation, body] of Object.entries<Body>({
    waits: ({ receive }) => receive('wait', GO),
    ends: () => 'early',
    throws: fails('typo'),
  }))
    it(`strands a run that ${deviation} without having reached a completed step`, async () => {
      const { deploy, whyStranded } = await waiting();
      await deploy(body);
      expect(await whyStranded()).to.match(new RegExp(`${deviation} .*reached the stored step 'reserve'`));
    });

  it('strands a run that would start an aborted step again', async () => {
    const { ran, does } = recorder();
    const racing =
      (aborts: boolean): Body =>
      async ({ step, sleep, receive }) => {
        const race = new AbortController();
        await Promise.race([
          step('charge', hangs(does('charge')), { signal: race.signal }),
          sleep('limit', 100),
        ]);
        if (aborts) race.abort();
        await receive('wait', GO);
      };
    const { system, deploy, whyStranded } = await started(racing(true));
    await system.advance(100);
    await deploy(racing(false));
    expect(await whyStranded()).to.contain("would start the stored step 'charge' (aborted) again");
    expect(ran).to.deep.equal(['charge']);
  });

  it('strands a run whose decided race an undeclared wait would reverse', async () => {
    const racing =
      (pauses: boolean): Body =>
      async ({ step, sleep, receive }) => {
        const wait = receive('wait', GO);
        const pay = step('pay', () => {}).then(() => pauses && sleep('pause', 5000));
        await Promise.race([pay, sleep('limit', 100)]);
        await wait;
      };
    const { system, deploy, whyStranded } = await started(racing(false));
    await system.advance(100);
    await deploy(racing(true));
    expect(await whyStranded()).to.contain("would start the sleep 'pause'");
  });

  it('suggests a migration that spares the steps that the function still reaches', async () => {
    const shipping =
      (...ids: string[]): Body =>
      async ({ step, receive }) => {
        for (const id of ids) await step('ship', () => {}, { id });
        await receive('wait', GO);
      };
    const { deploy, whyStranded } = await started(shipping('x', 'y'));
    await deploy(shipping('x'));
    expect(await whyStranded()).to.contain('steps.filter((s) => !(s.name === "ship" && s.id === "y"))');
  });

  it('runs no `onError` of a statechart whose function is stranded', async () => {
    const { ran, does } = recorder();
    const parent = (name: string) =>
      createMachine({
        invoke: {
          id: 'work',
          src: fromSteps(({ sleep }) => sleep(name, 5000)),
          onError: { actions: does('onError') },
        },
        version: name,
      });
    const { system } = await started(() => 1, { machines: { parent: parent('a') } });
    await system.start('parent', { id: 'p' });
    await system.advance(0);
    await system.deploy({ machines: { parent: parent('b'), run: fromSteps(() => 1) } });
    expect((await rejectionOf(system.get('parent', 'p').send(GO))).code).to.equal('SYNOD_ACTOR_UNREADABLE');
    expect(ran).to.deep.equal([]);
  });
});

describe('the export `strictDeploys`', () => {
  it('may be true', async () => {
    const { output } = await started(() => 1, { machines: { strictDeploys: true } });
    expect(await output()).to.equal(1);
  });

  for (const value of [false, 'yes'])
    it(`must not be ${value}`, async () => {
      const error = await rejectionOf(started(() => 1, { machines: { strictDeploys: value } }));
      expect(error.code).to.equal('SYNOD_BAD_OPTION');
      expect(error.message).to.contain('Synod checks every deploy');
    });
});

describe('the declarations of a deploy', () => {
  describe('`patched`', () => {
    it('is false for a run that is past it, also after a crash, and true for a new run', async () => {
      const { system, actor, deploy, withCode, does, ran, finish, warnings } = await waiting();
      await deploy(
        withCode(({ patched, step }) => (patched('fraud') ? step('fraud', does('fraud')) : undefined)),
      );
      await system.crash();
      expect((await actor.describe()).steps).to.have.length(3);
      expect([await finish(), ran]).to.deep.equal(['shipped', []]);
      await system.start('run', { id: '2' });
      await system.advance(0);
      expect([ran, warnings]).to.deep.equal([['reserve', 'fraud', 'charge'], []]);
    });

    for (const hasId of [true, false])
      it(
        hasId
          ? 'is false for the past rounds of a loop, and true for later ones, if each has an id'
          : 'keeps its first answer in the later rounds of a loop',
        async () => {
          const rounds =
            (asks: boolean): Body =>
            async ({ patched, receive }) => {
              const answers = [];
              for (let round = 0; round < 4; round++) {
                answers.push(asks && patched('new', hasId ? { id: round } : {}));
                await receive('round', GO);
              }
              return answers;
            };
          const { system, actor, deploy, output } = await started(rounds(false));
          await actor.ask(GO);
          await deploy(rounds(true));
          await actor.ask(GO);
          await system.crash();
          await Promise.all([actor.send(GO), actor.send(GO)]);
          expect(await output()).to.deep.equal([false, false, hasId, hasId]);
        },
      );

    it('keeps the differing answers that an earlier release has stored, and repeats the last', async () => {
      const { actor, deploy, output } = await started(({ receive }) => receive('wait', GO));
      const first = { kind: 'patched', name: 'new', isPatched: false };
      const patches = [first, { ...first, number: 2, isPatched: true }];
      const run = (snapshot: { context: StepsContext }) => ({
        ...snapshot,
        context: { ...snapshot.context, patches },
      });
      await deploy(
        async (steps) => {
          const answers = [steps.patched('new'), steps.patched('new')];
          await steps.receive('wait', GO);
          return [...answers, steps.patched('new')];
        },
        '2',
        { migrations: { run } },
      );
      await actor.send(GO);
      expect(await output()).to.deep.equal([false, true, true]);
    });

    const price =
      (code: (patched: (name: string) => boolean) => number): Body =>
      async ({ patched, receive }) => {
        const rate = code(patched);
        await receive('first', GO);
        await receive('second', GO);
        return rate;
      };
    const [older, during, newer] = [
      price(() => 19),
      price((patched) => (patched('vat') ? 21 : 19)),
      price(() => 21),
    ];

    it('keeps its answers through a rollback and the deploys after it', async () => {
      const { system, actor, deploy, output } = await started(older);
      const unrelated: Body = (steps) => older(steps);
      await deploy(unrelated);
      await deploy(during);
      const later = await system.start('run', { id: '2' });
      await system.advance(0);
      await deploy(unrelated);
      await Promise.all([actor.ask(GO), later.ask(GO)]);
      await deploy((steps) => older(steps));
      await deploy(during);
      await Promise.all([actor.ask(GO), later.ask(GO)]);
      expect([await output(), await later.output()]).to.deep.equal([19, 21]);
    });

    it('strands only the runs that got false when the call is deleted', async () => {
      const { system, deploy, whyStranded } = await started(older);
      await deploy(during);
      const later = await system.start('run', { id: '2' });
      await system.advance(0);
      await deploy(newer);
      expect(await whyStranded()).to.contain('received false from patched("vat")');
      await Promise.all([later.send(GO), later.send(GO)]);
      expect(await later.output()).to.equal(21);
    });

    it('does not run its step for such a run after the call is deleted', async () => {
      const { deploy, withCode, does, ran, whyStranded } = await waiting();
      await deploy(
        withCode(({ patched, step }) => (patched('fraud') ? step('fraud', does('fraud')) : undefined)),
      );
      await deploy(withCode(({ step }) => step('fraud', does('fraud'))));
      expect(await whyStranded()).to.contain('patched("fraud")');
      expect(ran).to.deep.equal([]);
    });
  });

  describe('`added`', () => {
    it('runs each kind of call for a run that is past it, once, and warns of nothing', async () => {
      const { system, actor, deploy, withCode, does, ran, value, warnings } = await waiting();
      const added = true;
      await deploy(
        withCode(async ({ step, sleep, receive, send, start, output, self }) => {
          await step('audit', does('audit'), { added });
          await sleep('cool', 1000, { added });
          await send('tell', self, { type: 'told' }, { added });
          await receive('told', { type: 'told', added });
          await output('result', await start('open', 'other', { id: 'o', added }), { added });
        }),
        undefined,
        { other: fromSteps(does('other')) },
      );
      expect(await value()).to.equal('cool');
      await actor.send(GO);
      await system.crash();
      await system.advance(1000);
      expect([await actor.output(), ran.slice(0, 2), warnings]).to.deep.equal([
        'shipped',
        ['audit', 'other'],
        [],
      ]);
    });

    it('runs for every past round of a loop', async () => {
      const { ran, does } = recorder();
      const rounds =
        (audits: boolean): Body =>
        async ({ step, receive }) => {
          for (const round of [1, 2, 3]) {
            if (audits) await step('audit', does(`audit ${round}`), { added: true });
            await receive('round', GO);
          }
        };
      const { actor, deploy } = await started(rounds(false));
      await actor.ask(GO);
      await deploy(rounds(true));
      expect(ran).to.deep.equal(['audit 1', 'audit 2']);
    });

    it('lets the function end on its result', async () => {
      const { deploy, withCode, output } = await waiting();
      await deploy(withCode(({ step }) => step('screen', () => 'refused', { added: true })));
      expect(await output()).to.equal('refused');
    });

    it('excuses no ending that a later deploy puts behind it', async () => {
      const { deploy, withCode, whyStranded } = await waiting();
      const auditing = (ending?: string) =>
        withCode(({ step }) => step('audit', () => {}, { added: true }).then(() => ending));
      await deploy(auditing());
      await deploy(auditing('invalid'));
      expect(await whyStranded()).to.contain('ends without having reached');
    });

    const waits: Record<string, (steps: Steps, added: Promise<unknown> | undefined) => Promise<unknown>> = {
      'its timeout': async ({ receive }, added) => {
        await added;
        return receive('wait', { ...GO, timeoutMs: 1000 });
      },
      'a sleep of another branch': async ({ receive, sleep }, added) =>
        Promise.race([Promise.resolve(added).then(() => receive('wait', GO)), sleep('limit', 1000)]),
    };
    for (const [rival, wait] of Object.entries(waits))
      for (const [sentMs, expected] of [
        [500, GO],
        [1500, undefined],
      ] as const)
        it(`lets an event ${expected ? 'win against' : 'lose to'} ${rival} as it would have without the step`, async () => {
          const { system, actor, deploy, output } = await started((steps) => wait(steps, undefined));
          const slow = ({ attempt }) => (attempt < 3 ? fails('busy')() : undefined);
          await deploy((steps) => wait(steps, steps.step('audit', slow, { added: true, backOffMs: 2000 })));
          await system.advance(sentMs);
          await actor.send(GO);
          await system.advance(1000 - (sentMs % 1000));
          await system.crash();
          expect(await output()).to.deep.equal(expected);
        });

    it('continues after a crash while another branch waits to start its next step', async () => {
      const branches =
        (pauses: boolean): Body =>
        ({ sleep, step }) =>
          Promise.all([
            sleep('first', 100).then(() => step('ship', () => 'shipped')),
            Promise.resolve(pauses && sleep('pause', 1000, { added: true })).then(() => sleep('second', 200)),
          ]);
      const { system, deploy, output } = await started(branches(false));
      await deploy(branches(true));
      await system.advance(500);
      await system.crash();
      expect(await output()).to.deep.equal(['shipped', undefined]);
    });

    it('lets one retry repeat the failed step behind it', async () => {
      const { actor, deploy, output } = await started(({ step }) =>
        step('ship', fails('down'), { attemptsMax: 1 }),
      );
      await deploy(({ step }) =>
        step('audit', () => {}, { added: true }).then(() => step('ship', () => 'shipped')),
      );
      await actor.retry();
      expect(await output()).to.equal('shipped');
    });

    it('lets the function fail on its error, and be retried', async () => {
      const { actor, deploy, withCode, finish } = await waiting();
      let isDown = true;
      const screen = () => (isDown ? fails('down')() : undefined);
      await deploy(withCode(({ step }) => step('screen', screen, { added: true, attemptsMax: 1 })));
      expect((await actor.describe()).status).to.equal('error');
      isDown = false;
      await actor.retry();
      expect(await finish()).to.equal('shipped');
    });

    it('excuses no other step, and keeps its result and the events of the stranded run', async () => {
      const { system, actor, deploy, withCode, does, ran, whyStranded, output } = await waiting();
      const screening = (refunds: boolean) =>
        withCode(async ({ step, sleep }) => {
          await sleep('cool', 1000, { added: true });
          await step('screen', does('screen'), { added: true });
          return refunds ? step('refund', does('refund')).then(() => 'refunded') : undefined;
        });
      await deploy(screening(true));
      await actor.send(GO);
      await system.advance(1000);
      expect(await whyStranded()).to.contain("would start the step 'refund'");
      await system.crash();
      await whyStranded();
      await deploy(screening(false));
      expect([await output(), ran]).to.deep.equal(['shipped', ['screen']]);
    });

    it('keeps the requests and the unreceived events of a run that it strands', async () => {
      const other = fromSteps(({ receive }) => receive('wait', GO).then(() => 'finished'));
      const awaiting =
        (edit?: 'audits' | 'leaves'): Body =>
        async ({ output, step, receive, actorOf }) => {
          const result = output('other', actorOf('other', 'o'));
          if (edit) await step('audit', () => {}, { added: true });
          if (edit === 'leaves') await step('leave', () => {}).then(fails('left'));
          return [await receive('first', GO), await receive('second', { type: 'later' }), await result];
        };
      const run = await started(() => 1, { machines: { other } });
      await run.system.start('other', { id: 'o' });
      await run.deploy(awaiting());
      const actor = await run.system.start('run', { id: '2' });
      await actor.ask({ type: 'later' });
      await run.deploy(awaiting('leaves'));
      expect((await actor.describe()).isStranded).to.equal(true);
      await run.deploy(awaiting('audits'));
      await Promise.all([actor.send(GO), run.system.get('other', 'o').send(GO)]);
      expect([await actor.output(), run.letters]).to.deep.equal([[GO, { type: 'later' }, 'finished'], []]);
    });

    it('makes the next step of another branch wait until the stored steps are reached', async () => {
      const { ran, does } = recorder();
      const items =
        (asks: boolean): Body =>
        ({ step, receive }) =>
          Promise.all(
            ['a', 'b'].map(async (id) => {
              if (asks) await receive('approval', { type: `approve ${id}`, id, added: true });
              await receive('packed', { type: `pack ${id}`, id });
              await step('ship', does(id), { id });
            }),
          );
      const { system, actor, deploy, output, warnings } = await started(items(false));
      await deploy(items(true));
      for (const type of ['approve a', 'pack a']) await actor.ask({ type });
      await system.crash();
      expect(ran).to.deep.equal([]);
      expect(warnings[0].message).to.contain(
        "starts the step 'ship:a' only once the added receive 'approval:b'",
      );
      for (const type of ['approve b', 'pack b']) await actor.ask({ type });
      await output();
      expect(ran).to.deep.equal(['a', 'b']);
    });
  });

  describe('`previous`', () => {
    const versionOf = (name: string, options?: object) =>
      fromSteps(async ({ step, receive, services }) => {
        await receive(`wait ${name}`, GO);
        return step(name, () => `${name} ${services}`);
      }, options);
    const migrations = { run: fails('must not migrate'), work: fails('must not migrate') };

    it("keeps each run on its version's code, with the export's services, through crashes", async () => {
      const [first, second] = [versionOf('first'), versionOf('second', { version: '2' })];
      const { system, actor } = await started(() => 1, {
        machines: { run: first },
      });
      const deploy = (run: object) =>
        system.deploy({
          machines: { run, migrations: { run: migrations.run } },
          provide: { run: { services: 'provided' } },
        });
      await deploy(versionOf('second', { version: '2', previous: [first] }));
      const later = await system.start('run', { id: '2' });
      await system.advance(0);
      await deploy(versionOf('third', { version: '3', previous: [second, first] }));
      await actor.ask({ type: 'other' });
      await later.ask({ type: 'other' });
      await system.crash();
      expect([(await actor.describe()).version, (await later.describe()).version]).to.deep.equal([
        undefined,
        '2',
      ]);
      await Promise.all([actor.send(GO), later.send(GO)]);
      expect([await actor.output(), await later.output()]).to.deep.equal([
        'first provided',
        'second provided',
      ]);
    });

    it('is not transitive, and removing an entry is a deploy for its runs', async () => {
      const first = versionOf('first', { version: '1' });
      const second = versionOf('second', { version: '2', previous: [first] });
      const { system, whyStranded } = await started(() => 1, { machines: { run: first } });
      await system.deploy({
        machines: {
          run: versionOf('third', { version: '3', previous: [second, first] }),
        },
      });
      await system.deploy({
        machines: {
          run: versionOf('third', { version: '3', previous: [second] }),
        },
      });
      expect(await whyStranded()).to.contain("stored receive 'wait first'");
    });

    it('keeps the code with which a run has continued during a rollback', async () => {
      const functionWith = (name: string, options: object) =>
        fromSteps(
          ({ receive }) =>
            receive('first', GO)
              .then(() => receive(name, GO))
              .then(() => name),
          options,
        );
      const first = functionWith('old', { version: '1' });
      const second = functionWith('new', { version: '2', previous: [first] });
      const { system, actor, output } = await started(() => 1, { machines: { run: second } });
      for (const run of [first, second]) {
        await system.deploy({ machines: { run } });
        await actor.ask(GO);
      }
      expect(await output()).to.equal('old');
    });

    it('applies to an invoked function', async () => {
      const first = versionOf('first', { version: '1' });
      const moduleOf = (work: typeof first) => ({
        work,
        run: createMachine({
          invoke: { id: 'work', src: work },
          on: { go: { actions: ({ self }) => self.getSnapshot().children.work!.send(GO) } },
        }),
      });
      const { system, actor } = await started(() => 1, { machines: moduleOf(first) });
      const second = versionOf('second', { version: '2', previous: [first] });
      await system.deploy({
        machines: { ...moduleOf(second), migrations: { work: migrations.work } },
        provide: { work: { steps: { first: hangs(() => {}) } } },
      });
      await actor.ask(GO);
      await system.crash();
      expect((await actor.describe()).invocations[0]).to.include({ version: '1', value: 'first' });
    });
  });
});

describe('the option `previous`', () => {
  const first = fromSteps(({ receive }) => receive('wait', GO).then(() => 'first'), { version: '1' });

  for (const [title, options] of Object.entries({
    'a statechart': { version: '2', previous: [createMachine({})] },
    "the function's own version": { version: '1', previous: [first] },
    'a repeated version': { version: '2', previous: [first, first] },
    'no version on both sides': { previous: [fromSteps(() => 1)] },
  }))
    it(`rejects ${title}`, () => {
      expect(() => fromSteps(() => 1, options))
        .to.throw()
        .with.property('code', 'SYNOD_BAD_OPTION');
    });

  it('applies to a snapshot of plain XState', async () => {
    const actor = createActor(first).start();
    await new Promise(setImmediate);
    const snapshot = JSON.parse(JSON.stringify(actor.getPersistedSnapshot()));
    const restored = createActor(
      fromSteps(() => 'second', { version: '2', previous: [first] }),
      { snapshot },
    ).start();
    restored.send(GO);
    expect(await toPromise(restored)).to.equal('first');
  });
});

describe('a function that `0275c026` has stored', () => {
  it('continues with an inserted step that was running, and with the steps behind it', async () => {
    const { ran, does } = recorder();
    const body =
      (screens: boolean): Body =>
      async ({ step, sleep, receive }) => {
        const pay = async () => {
          if (screens) await sleep('screen', 1000, { added: true });
          return step('pay', does('pay', 'pay'));
        };
        const winner = await pay();
        await receive('wait', GO);
        return winner;
      };
    const { system, actor, deploy, output } = await started(body(false));
    await deploy(body(true));
    // That release marked the unreached steps as detached, and gave the inserted one its order when it started.
    const toOldForm = ({ context, signature, ...snapshot }: { context: StepsContext; signature: string }) => {
      const steps = context.steps.map(({ insertedAtOrder, ...step }) =>
        insertedAtOrder === undefined ? { ...step, isDetached: true } : { ...step, order: 2 ** -20 },
      );
      return { ...snapshot, context: { ...context, steps } };
    };
    await deploy(body(true), '2', { migrations: { run: toOldForm } });
    await system.advance(1000);
    await actor.send(GO);
    expect([await output(), ran]).to.deep.equal(['pay', ['pay']]);
  });
});
