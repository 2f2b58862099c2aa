import { expect } from 'chai';
import {
  type AnyStateMachine,
  assign,
  createMachine,
  raise,
  sendParent,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { enteredStatesOf } from '../../../../../actors/xstate/machines.ts';
import { DeployedActor, type Module, withSource } from './deployed-actor.ts';

let actor: DeployedActor;
let log: string[];

const note = (text: string) => withSource(() => void log.push(`${text} at ${actor.clock.now()}`), text);
const receive = (text: string) => ({
  actions: withSource(
    ({ event }: { event: { output: string } }) => void log.push(`${text} got ${event.output}`),
    text,
  ),
});
const machineOf = (config: object, implementations: object = {}) =>
  setup(implementations as never).createMachine({
    id: 'm',
    ...config,
  } as never) as unknown as AnyStateMachine;
const moduleOf = (config: object, implementations?: object): Module => ({
  main: machineOf(config, implementations),
});
/** A machine that waits in the state `a`. */
const waiting = (a: object, implementations?: object, config?: object) =>
  moduleOf({ initial: 'a', states: { a, b: { entry: note('b') } }, ...config }, implementations);
const named = (...names: string[]) => ({
  actors: Object.fromEntries(names.map((name) => [name, actor.promise(name)])),
});
const migrating = (module: Module, main: (snapshot: never) => unknown) => ({
  ...module,
  migrations: { main },
});
const to = (value: unknown) => (snapshot: object) => ({ ...snapshot, value });

/** Runs `before` for 100 ms, and `after` for a long time. */
async function logOf(before: Module, after: Module, lacksDeclarations = false): Promise<string[]> {
  await actor.start(before).pass(100);
  actor.stop(lacksDeclarations).deploy(after);
  await actor.pass(10_000);
  return log;
}

describe('reconciling an actor with a changed machine', () => {
  beforeEach(() => {
    actor = new DeployedActor();
    log = [];
  });

  describe('delays', () => {
    const computed = (wait: unknown, config?: object) =>
      waiting({ after: { wait: 'b' } }, { delays: { wait } }, config);

    it('counts a new delay from the last time that the state was entered', async () => {
      const on = { again: { target: 'a', reenter: true } };
      await actor.start(waiting({ on })).pass(70);
      actor.send('again');
      await actor.pass(30);
      actor.deploy(waiting({ on, after: { 200: 'b' } }));
      await actor.pass(1000);
      expect(log).to.deep.equal(['b at 270']);
    });

    it('skips a firing in the mailbox if the delay has become longer', async () => {
      actor.start(computed(100)).clock.step();
      actor.deploy(computed(500));
      await actor.pass(1000);
      expect(log).to.deep.equal(['b at 500']);
    });

    it('keeps the due time of a random delay, even in a new version', async () => {
      let calls = 0;
      const wait = () => 200 + 100 * calls++;
      expect(await logOf(computed(wait), computed(wait, { version: '2' }))).to.deep.equal(['b at 200']);
    });

    it('notices in a new version that a function returns another constant', async () => {
      const of = (ms: number, version: string) => computed(() => ms, { version });
      expect(await logOf(of(200, '1'), of(300, '2'))).to.deep.equal(['b at 300']);
    });

    it('computes the time left until a deadline as of the entry', async () => {
      expect(
        await logOf(
          waiting({}),
          computed(() => 700 - Date.now()),
        ),
      ).to.deep.equal(['b at 700']);
    });

    it('computes the time left as of the entry with Temporal too', async () => {
      const left = computed(() => 700 - Temporal.Now.instant().epochMilliseconds);
      expect(await logOf(waiting({}), left)).to.deep.equal(['b at 700']);
    });

    it('reports a new delay that needs the event, and keeps a running one', async () => {
      const fromEvent = computed(({ event }: { event: { ms: number } }) => event.ms);
      actor.start(waiting({}));
      expect(() => actor.deploy(fromEvent)).to.throw(
        "delay 'wait' of 'a' cannot be computed: it reads the event",
      );
      actor.deploy(computed(200));
      actor.deploy(fromEvent);
      await actor.pass(1000);
      expect(log).to.deep.equal(['b at 200']);
    });

    it('fires a delay again only if it now exits the state', async () => {
      const before = waiting({ after: { 10: { actions: note('x') }, 20: { actions: note('y') } } });
      const after = waiting({ after: { 10: { actions: note('z') }, 20: 'b' } });
      expect(await logOf(before, after)).to.deep.equal(['x at 10', 'y at 20', 'b at 100']);
    });

    it('reports a fired delay whose duration and transitions have both changed', async () => {
      await actor.start(waiting({ after: { 10: { actions: note('x') } } })).pass(100);
      const edited = { actions: [note('x'), note('y')] };
      for (const after of [{ 20: edited }, { 10: { actions: note('z') }, 20: edited }])
        expect(() => actor.deploy(waiting({ after }))).to.throw("the delay 10 of 'a' has fired");
    });

    describe('with the same transitions', () => {
      const series = (...times: number[]) => ({
        after: Object.fromEntries(times.map((ms) => [ms, { actions: note('x') }])),
      });
      const reminders = (...times: number[]) => waiting(series(...times));

      it('fires a delay that is added after an unchanged one, while a fired one is removed', async () => {
        expect(await logOf(reminders(30, 700), reminders(700, 1400))).to.deep.equal([
          'x at 30',
          'x at 700',
          'x at 1400',
        ]);
      });

      it('does not fire a delay again that is postponed but keeps its position', async () => {
        expect(await logOf(reminders(30, 700), reminders(500, 700))).to.deep.equal(['x at 30', 'x at 700']);
      });

      it('follows delays that move to the parent state together', async () => {
        expect(await logOf(reminders(30, 700), waiting({}, {}, series(30, 700)))).to.deep.equal([
          'x at 30',
          'x at 700',
        ]);
      });

      it('reports a change of both their number and their durations, until it is split', async () => {
        await actor.start(reminders(30, 700)).pass(100);
        expect(() => actor.deploy(reminders(500, 1000, 1500))).to.throw(
          'change the durations in one deploy, and add or remove delays in the next',
        );
        actor.deploy(reminders(500, 1000));
        actor.deploy(reminders(500, 1000, 1500));
        await actor.pass(2000);
        expect(log).to.deep.equal(['x at 30', 'x at 1000', 'x at 1500']);
      });
    });

    it('does not fire a delay again that has moved to the parent state', async () => {
      const after = { 10: { actions: note('x') } };
      expect(await logOf(waiting({ after }), waiting({}, {}, { after }))).to.deep.equal(['x at 10']);
    });

    it('reports a running or new delay without an implementation', () => {
      for (const before of [computed(200), waiting({})])
        expect(() => actor.stop().start(before).deploy(computed(undefined))).to.throw(
          "the delay 'wait' of 'a' has no implementation",
        );
    });

    for (const [key, dueMs] of [
      ['days', 200],
      ['other', 600],
    ] as const)
      it(`fires a recomputed delay at ${dueMs} if the property '${key}' of the context has changed`, async () => {
        const of = (factor: number, version: string, source: string) =>
          computed(
            withSource(({ context }: { context: { days: number } }) => context.days * factor, source),
            { version, context: { days: 2, other: 0 }, on: { change: { actions: assign({ [key]: 50 }) } } },
          );
        actor.start(of(100, '1', 'source')).send('change');
        actor.deploy(of(100, '1', 'minified'));
        actor.deploy(of(300, '2', 'minified'));
        await actor.pass(20_000);
        expect(log).to.deep.equal([`b at ${dueMs}`]);
      });

    it('keeps an explicit delayed event and a spawned child', async () => {
      const on = { ping: { actions: note('ping') } };
      const entry = [raise({ type: 'ping' }, { delay: 300 }), spawnChild('x')];
      const after = waiting({ on, after: { 5000: {} } }, named('x'));
      expect(await logOf(waiting({ entry, on }, named('x')), after)).to.deep.equal(['ping at 300']);
      expect(actor.live.map(({ key }) => key)).to.deep.equal([actor.calls[0]!.key]);
    });
  });

  describe('invocations', () => {
    const invoking = (name: string, invocation?: object) => ({
      src: name,
      onDone: receive(name),
      ...invocation,
    });

    it('restarts with the same key and input when a promise becomes a machine, and back', async () => {
      const invoke = invoking('x', {
        id: 'job',
        input: ({ event }: { event: { type: string } }) => event.type,
      });
      const inputs: unknown[] = [];
      const x = machineOf({ context: ({ input }: { input: unknown }) => ({ count: inputs.push(input) }) });
      actor.start(waiting({ invoke }, named('x')));
      await actor.resolve();
      actor.deploy(waiting({ invoke }, { actors: { x } }));
      await actor.pass();
      actor.deploy(waiting({ invoke: invoking('x', { id: 'job' }) }, named('x')));
      expect([inputs, log]).to.deep.equal([['xstate.init'], []]);
      expect(actor.calls.map(({ key }) => key)).to.deep.equal([actor.calls[0]!.key, actor.calls[0]!.key]);
    });

    it('gives other logic under the same id a new key, and not the result of its predecessor', async () => {
      const of = (name: string) => waiting({ invoke: invoking(name, { id: 'job' }) }, named('x', 'y'));
      await actor.start(of('x')).resolve();
      actor.deploy(of('y'));
      await actor.pass();
      await actor.resolve();
      await actor.pass();
      expect(log).to.deep.equal(['y got y']);
      expect(actor.calls[1]!.key).not.to.equal(actor.calls[0]!.key);
    });

    it('reports a promise that is wrapped in a machine, or unwrapped', () => {
      const plain = waiting({ invoke: invoking('x') }, named('x'));
      const x = machineOf({ invoke: { src: 'y' } }, named('y'));
      const wrapped = waiting({ invoke: invoking('x') }, { actors: { x } });
      expect(() => actor.start(plain).deploy(wrapped)).to.throw('is now a machine with invocations');
      expect(() => actor.start(wrapped).deploy(plain)).to.throw('was a machine with invocations');
    });

    it('reports logic that is renamed and moved, until it has its id', () => {
      const of = (id?: string) =>
        waiting({}, { actors: { y: actor.promise('x') } }, { invoke: { src: 'y', id } });
      actor.start(waiting({ invoke: { src: 'x' } }, named('x')));
      expect(() => actor.deploy(of())).to.throw("`id: '0.m.a'`");
      actor.deploy(of('0.m.a'));
      expect(actor.live.map(({ key }) => key)).to.deep.equal([actor.calls[0]!.key]);
    });

    it('gives neither the key nor the input of a removed invocation to an unrelated one', () => {
      actor.start(waiting({ invoke: { id: 'x', src: 'x', input: 900 } }, named('x')));
      expect(() => actor.deploy(waiting({ invoke: { id: 'y', src: 'y' } }, named('y')))).to.throw(
        "whether `invoke[0]` ('y') of 'a' continues its running invocation 'x' of 'a'",
      );
      actor.deploy(waiting({ invoke: invoking('y', { id: 'y', input: 1 }) }, named('y')));
      expect(actor.live.map(({ input }) => input)).to.deep.equal([1]);
      expect(actor.calls[1]!.key).not.to.equal(actor.calls[0]!.key);
    });

    it('keeps the key and input of the only invocation of a named logic through several edits', () => {
      const edited = invoking('x', { input: () => 1, onError: 'b' });
      actor.start(waiting({ invoke: invoking('x', { input: 1 }) }, named('x')));
      actor.deploy(waiting({ invoke: edited }, named('x')));
      expect(actor.live.map(({ key, input }) => [key, input])).to.deep.equal([[actor.calls[0]!.key, 1]]);
    });

    for (const isFinished of [false, true])
      it(`reports other input for a ${isFinished ? 'finished' : 'running'} invocation without an id, until an id continues it`, async () => {
        actor.start(waiting({ invoke: invoking('x', { input: 'ann' }) }, named('x')));
        if (isFinished) await actor.resolve();
        await actor.pass();
        const edited = (id?: string) =>
          waiting({ invoke: invoking('x', { input: 'ben', ...(id && { id }) }) }, named('x'));
        expect(() => actor.deploy(edited())).to.throw("give the one that continues it `id: '0.m.a'`");
        actor.deploy(edited('0.m.a'));
        expect(new Set(actor.calls.map(({ key, input }) => `${key} ${input}`)).size).to.equal(1);
      });

    describe('that a rollback has removed', () => {
      const without = () => waiting({ on: { again: { target: 'a', reenter: true } } }, named('x'));
      /** Rolls back, and stores the actor twice. */
      const rollBack = () => {
        actor.deploy(without());
        actor.deploy(without());
      };

      for (const id of ['job', undefined]) {
        const added = () => waiting({ invoke: invoking('x', id === undefined ? {} : { id }) }, named('x'));
        const title = id === undefined ? 'without an id' : 'with an id';

        it(`does not repeat a finished invocation ${title}`, async () => {
          await actor.start(added()).resolve();
          await actor.pass();
          for (const _ of [1, 2]) {
            rollBack();
            actor.deploy(added());
            actor.deploy(added());
          }
          expect(actor.calls).to.have.length(1);
        });

        it(`restarts a running invocation ${title} with its key`, async () => {
          actor.start(added());
          for (const _ of [1, 2]) {
            rollBack();
            actor.deploy(added());
          }
          await actor.resolve();
          await actor.pass();
          expect([actor.calls.length, new Set(actor.calls.map(({ key }) => key)).size, log]).to.deep.equal([
            3,
            1,
            ['x got x'],
          ]);
        });

        it(`starts an invocation ${title} if its state was entered again meanwhile`, async () => {
          await actor.start(added()).resolve();
          await actor.pass();
          rollBack();
          actor.send('again');
          actor.deploy(added());
          expect(new Set(actor.calls.map(({ key }) => key)).size).to.equal(2);
        });
      }

      it('reports a cancelled machine with invocations, until it has another id', () => {
        const added = (id: string) =>
          waiting({ invoke: { id, src: machineOf({ invoke: { src: 'x' } }, named('x')) } });
        actor.start(added('job'));
        rollBack();
        expect(() => actor.deploy(added('job'))).to.throw(
          "an earlier deploy has cancelled the invocation 'job'",
        );
        actor.deploy(added('again'));
        expect(actor.live).to.have.length(1);
      });

      it('does not fire a delay again either', async () => {
        const added = () => waiting({ after: { 50: { actions: note('reminder') } } });
        await actor.start(added()).pass(100);
        rollBack();
        actor.deploy(added());
        await actor.pass(100);
        expect(log).to.deep.equal(['reminder at 50']);
      });
    });

    describe('of inactive states', () => {
      const steps = (a: object, c: object, version = '2') =>
        moduleOf({ version, initial: 'a', states: { a, c } }, named('x', 'y'));
      const check = { invoke: { src: 'y', id: 'check', onDone: 'c' } };

      for (const by of ['name', 'id', 'inline logic'])
        it(`reports a running invocation that has moved there with its ${by}, until a migration follows it`, () => {
          const charge = {
            invoke: { src: by === 'name' ? 'x' : actor.promise('x'), ...(by === 'id' && { id: 'job' }) },
          };
          actor.start(steps(charge, {}, '1'));
          expect(() => actor.deploy(steps(check, charge))).to.throw("of 'a' has moved to 'c'");
          actor.deploy(migrating(steps(check, charge), to('c')));
          expect(actor.live.map(({ key }) => key)).to.deep.equal([actor.calls[0]!.key]);
        });

      for (const form of ['named', 'inline']) {
        const chargeOf = (name: string) => ({
          invoke: { src: form === 'named' ? name : actor.promise(name) },
        });

        it(`reports a running ${form} invocation that may have moved there with an edit, until a migration cancels it`, () => {
          actor.start(steps(chargeOf('x'), {}, '1'));
          const moved = steps({}, chargeOf('y'));
          expect(() => actor.deploy(moved)).to.throw('an inactive state has a new one');
          actor.deploy(migrating(moved, (saved: object) => ({ ...saved, children: {} })));
          expect(actor.live).to.deep.equal([]);
        });

        it(`drops a finished ${form} invocation although an inactive state has a new one`, async () => {
          await actor.start(steps(chargeOf('x'), {}, '1')).resolve();
          await actor.pass();
          actor.deploy(steps({}, chargeOf('y')));
          expect(actor.calls).to.have.length(1);
        });
      }

      it('cancels a removed invocation with an id although an inactive state has a new one', () => {
        actor.start(steps({ invoke: { src: 'x', id: 'job' } }, {}, '1')).deploy(steps({}, check));
        expect(actor.live).to.deep.equal([]);
      });

      it('cancels a moved invocation whose child a migration deletes', () => {
        const charge = { invoke: { src: 'x' } };
        actor.start(steps(charge, {}, '1'));
        actor.deploy(migrating(steps(check, charge), (saved: object) => ({ ...saved, children: {} })));
        expect(actor.live.map(({ name }) => name)).to.deep.equal(['y']);
      });

      for (const form of ['named', 'inline'])
        it(`cancels a removed invocation whose ${form} logic another state already invoked`, () => {
          const charge = { invoke: { src: form === 'named' ? 'x' : actor.promise('x') } };
          actor.start(steps(charge, charge, '1')).deploy(steps({}, charge));
          expect(actor.live).to.deep.equal([]);
        });
    });

    it('keeps the key of an invocation that moves to a new child state', () => {
      actor.start(waiting({ invoke: invoking('x') }, named('x')));
      const split = waiting({ initial: 'c', states: { c: { invoke: invoking('x') } } }, named('x'), {
        version: '2',
      });
      expect(() => actor.deploy(split)).to.throw("'a' has new child states");
      actor.deploy(migrating(split, to({ a: 'c' })));
      expect(actor.live.map(({ key }) => key)).to.deep.equal([actor.calls[0]!.key]);
    });

    it('reports an invocation that could be either of two, until it has its id', () => {
      const twice = (first?: object, second?: object) =>
        waiting({ invoke: [invoking('x', first), invoking('x', second)] }, named('x'));
      actor.start(waiting({ invoke: invoking('x') }, named('x')));
      expect(() => actor.deploy(twice())).to.throw("`id: '0.m.a'`");
      actor.deploy(twice({ id: 'new' }, { id: '0.m.a' }));
      expect(actor.live.filter(({ key }) => key === actor.calls[0]!.key)).to.have.length(1);
    });

    it('keeps the address and the key of a spawned child that a migration renames', () => {
      const x = machineOf({ on: { ping: { actions: note('ping') } }, invoke: { src: actor.promise('p') } });
      actor.start(waiting({ entry: spawnChild('x', { id: 'old' }) }, { actors: { x } }));
      const after = migrating(
        waiting({}, { actors: { y: x } }, { version: '2' }),
        (saved: { children: { old: object } }) => ({
          ...saved,
          children: { new: { ...saved.children.old, src: 'y' } },
        }),
      );
      actor.deploy(after);
      actor.deploy(after);
      actor.send('ping', ['old']);
      expect(log).to.deep.equal(['ping at 0']);
      expect(actor.live.map(({ key }) => key)).to.deep.equal([actor.calls[0]!.key]);
    });

    it('does not start an invocation that an action has stopped', () => {
      const a = { invoke: invoking('x', { id: 'job' }), on: { stop: { actions: stopChild('job') } } };
      actor.start(waiting(a, named('x'))).send('stop');
      actor.deploy(waiting({ ...a, after: { 10: 'b' } }, named('x')));
      expect(actor.live).to.deep.equal([]);
    });

    it('starts nothing if the input of a new invocation needs the event or throws', () => {
      const of = (input: unknown) =>
        waiting({ invoke: [invoking('x'), invoking('y', { input })] }, named('x', 'y'));
      actor.start(waiting({ invoke: invoking('x') }, named('x')));
      expect(() => actor.deploy(of(({ event }: { event: object }) => event))).to.throw('it reads the event');
      expect(() => actor.deploy(of(() => JSON.parse('{')))).to.throw('JSON');
      expect(actor.calls).to.have.length(1);
    });

    it('finds spawned inline logic that has moved, and reports logic that is gone', () => {
      const spawning = (...names: string[]) =>
        waiting({ entry: names.map((name) => spawnChild(actor.promise(name), { id: name })) });
      actor.start(spawning('x')).deploy(spawning('y', 'x'));
      expect(actor.live.map(({ name }) => name)).to.deep.equal(['x']);
      expect(() => actor.deploy(spawning('y', 'z', 'w'))).to.throw(
        "the child 'x': its logic no longer exists",
      );
    });

    it('reports a spawned child whose logic has lost its name', () => {
      actor.start(waiting({ entry: spawnChild('x', { id: 'job' }) }, named('x')));
      expect(() => actor.deploy(waiting({}, named('y')))).to.throw(
        "the child 'job': its logic 'x' no longer exists",
      );
    });
  });

  describe('states', () => {
    const regions = (states: object, config?: object) =>
      waiting({ type: 'parallel', states, ...config }, named('x'), { version: String(Object.keys(states)) });

    it('takes a new eventless transition without starting what it exits', async () => {
      const a = { invoke: { src: 'x' }, after: { 200: { actions: note('late') } } };
      expect(await logOf(waiting(a, named('x')), waiting({ ...a, always: 'b' }, named('x')))).to.deep.equal([
        'b at 100',
      ]);
      expect(actor.calls).to.have.length(1);
    });

    it('runs no action if a later part of the catch-up throws', () => {
      actor.start(waiting({}));
      const actions = [note('early'), assign(() => JSON.parse('{'))];
      expect(() => actor.deploy(waiting({ always: { target: 'b', actions } }))).to.throw('JSON');
      expect(log).to.deep.equal([]);
    });

    it('enters a new region', async () => {
      const q = { entry: note('q'), after: { 50: { actions: note('due') } }, invoke: { src: 'x' } };
      expect(await logOf(regions({ p: {} }), regions({ p: {}, q }))).to.deep.equal([
        'q at 100',
        'due at 150',
      ]);
      expect(actor.live).to.have.length(1);
    });

    it('enters a new region in a deploy that keeps the number of states', () => {
      const of = (states: object, others: object) =>
        moduleOf({ initial: 'a', states: { a: { type: 'parallel', states }, ...others } });
      actor.start(of({ p: {} }, { b: {} })).deploy(of({ p: {}, q: {} }, {}));
      expect(enteredStatesOf(actor.snapshot).map(({ key }) => key)).to.deep.equal(['m', 'a', 'p', 'q']);
    });

    it('takes onDone when a migration removes the last unfinished region', async () => {
      const p = { initial: 'end', states: { end: { type: 'final' } } };
      const after = migrating(regions({ p }, { onDone: 'b' }), to({ a: { p: 'end' } }));
      expect(await logOf(regions({ p, q: {} }, { onDone: 'b' }), after)).to.deep.equal(['b at 100']);
    });

    it('notifies the parent when the state of a child has become final', async () => {
      const of = (a: object) =>
        waiting(
          { invoke: { src: 'x', onDone: receive('parent') } },
          { actors: { x: waiting(a, {}, { output: 'result' }).main } },
        );
      expect(await logOf(of({}), of({ type: 'final' }))).to.deep.equal(['parent got result']);
    });

    it('delivers what a child sends to its parent during a catch-up', async () => {
      const of = (a: object) =>
        waiting(
          { invoke: { src: 'x' }, on: { hello: 'b' } },
          { actors: { x: machineOf({ initial: 'a', states: { a, c: {} } }) } },
        );
      const always = { target: 'c', actions: sendParent({ type: 'hello' }) };
      expect(await logOf(of({}), of({ always }))).to.deep.equal(['b at 100']);
    });
  });

  describe('history', () => {
    const holding = (paid: string, last: string, version?: string) =>
      moduleOf({
        version,
        initial: 'a',
        states: {
          a: {
            initial: 'open',
            on: { hold: 'held' },
            states: { [last]: { type: 'history' }, open: { on: { pay: paid } }, [paid]: {} },
          },
          held: { on: { release: `a.${last}` } },
        },
      });
    beforeEach(() => {
      actor.start(holding('payed', 'last')).send('pay');
      actor.send('hold');
    });

    it('reports a remembered state that is gone, until a migration replaces it', () => {
      expect(() => actor.deploy(holding('paid', 'last'))).to.throw("remembers the state 'm.a.payed'");
      const historyValue = { 'm.a.last': [{ id: 'm.a.paid' }] };
      actor.deploy(
        migrating(holding('paid', 'last', '2'), (snapshot: object) => ({ ...snapshot, historyValue })),
      );
      actor.send('release');
      expect(actor.snapshot.value).to.deep.equal({ a: 'paid' });
    });

    it('does not assign a removed history that remembers no state to another history state', () => {
      const of = (history: object) => {
        const one = { type: 'parallel', states: { a: { on: { go: 'last' } }, last: { type: 'history' } } };
        return moduleOf({
          initial: 'on',
          states: {
            on: { type: 'parallel', states: { one, two: {}, ...history }, on: { pause: 'off' } },
            off: { on: { resume: 'other.last' } },
            other: { initial: 'a', states: { a: { entry: note('a') }, last: { type: 'history' } } },
          },
        });
      };
      actor.stop().start(of({ last: { type: 'history' } }));
      for (const type of ['go', 'pause']) actor.send(type);
      expect(actor.snapshot.historyValue['m.on.last']).to.deep.equal([]);
      actor.deploy(of({}));
      actor.send('resume');
      expect(log).to.deep.equal(['a at 0']);
    });

    it('follows a renamed history state', () => {
      actor.deploy(holding('payed', 'previous'));
      actor.send('release');
      expect(actor.snapshot.value).to.deep.equal({ a: 'payed' });
    });
  });

  describe('nested history states', () => {
    /** Each history state has the key `name`. With `hasIds`, its id does not name its parent. */
    const of = (name: string, hasIds = false, type = 'compound') => {
      const historyOf = (id: string) => ({
        type: 'history',
        history: 'deep',
        ...(hasIds && { id: `${id} ${name}` }),
      });
      const b = { initial: 'x', states: { x: { on: { next: 'y' } }, y: {}, [name]: historyOf('inner') } };
      const states = {
        a: { on: { next: 'b' } },
        b,
        [name]: historyOf('outer'),
        [`${name} child`]: { type: 'history' },
      };
      return moduleOf({
        initial: 'on',
        states: {
          on: { type, initial: 'a', on: { pause: 'off' }, states },
          off: { on: { resume: `on.${name}`, restart: `on.${name} child` } },
        },
      });
    };
    const pause = (module: Module) => {
      actor.start(module);
      for (const type of ['next', 'next', 'pause']) actor.send(type);
    };

    for (const [event, b] of Object.entries({ resume: 'y', restart: 'x' }))
      it(`all keep their states if one deploy renames them, as '${event}' shows`, () => {
        pause(of('last'));
        actor.deploy(of('previous'));
        actor.send(event);
        expect(actor.snapshot.value).to.deep.equal({ on: { b } });
      });

    it('need a migration if one deploy changes their explicit ids', () => {
      pause(of('last', true));
      expect(() => actor.deploy(of('previous', true))).to.throw("may now be 'inner previous'");
    });

    it('need a migration if their parent is no longer parallel', () => {
      pause(of('last', false, 'parallel'));
      expect(() => actor.deploy(of('last'))).to.throw('can no longer be active together');
    });
  });

  describe('states that XState has exited, but still names in the state value', () => {
    const of = (off: string, version?: string, others = {}, regions = {}) =>
      moduleOf({
        version,
        initial: off,
        states: {
          ...others,
          [off]: { initial: 'idle', states: { idle: {} }, on: { go: 'on' } },
          on: {
            type: 'parallel',
            states: { one: { on: { go: 'last' } }, last: { type: 'history' }, ...regions },
          },
        },
      });
    const entered = () => enteredStatesOf(actor.snapshot).map(({ key }) => key);
    beforeEach(() => {
      actor.start(of('off')).send('go');
      actor.send('go');
    });

    it('stay exited in a new version with an unrelated state', () => {
      expect(actor.deploy(of('off', '2', { unrelated: {} })).changes).to.deep.equal([]);
      expect(actor.snapshot.value).to.deep.equal({ off: 'idle', on: { one: {} } });
      expect(entered()).to.deep.equal(['m', 'one']);
    });

    it('need a migration if one of them gets a new region', () => {
      expect(() => actor.deploy(of('off', '2', {}, { two: {} }))).to.throw('has several active child states');
    });

    it('need a migration if one of them is renamed, whose state value then applies in full', () => {
      expect(() => actor.deploy(of('closed'))).to.throw("the state 'off' does not exist");
      actor.deploy(migrating(of('closed', '2'), to({ on: { one: {} } })));
      expect(entered()).to.deep.equal(['m', 'on', 'one']);
    });
  });

  describe('migrations of children', () => {
    type Saved = { version?: string; context: { cents: number }; children: { child: { snapshot: Saved } } };
    const scale = (saved: Saved) => ({ ...saved, context: { cents: saved.context.cents * 100 } });
    const family = (version: string, migrations: object, state = 'a'): Module => {
      const child = createMachine({
        version,
        context: { cents: 1 },
        initial: state,
        states: { [state]: {} },
      });
      const main = machineOf(
        { version, invoke: { id: 'child', src: 'child' } },
        { actors: { child: child.provide({}) } },
      );
      return { main, child, migrations };
    };
    const cents = () => actor.snapshot.children.child.getSnapshot().context.cents;

    it('runs the migration of a child once', () => {
      actor.start(family('1', {})).deploy(family('2', { child: scale }));
      actor.deploy(family('2', { child: scale }));
      expect(cents()).to.equal(100);
    });

    const scaleInPlace = (version?: string) => (saved: Saved) => {
      const { snapshot } = saved.children.child;
      snapshot.context.cents *= 100;
      if (version !== undefined) snapshot.version = version;
      return saved;
    };

    it('reports a child that both migrations change, even in place, until the parent sets its version', () => {
      actor.start(family('1', {}));
      expect(() => actor.deploy(family('2', { main: scaleInPlace(), child: scale }))).to.throw(
        "set the `version` of its snapshot to '2'",
      );
      actor.deploy(family('2', { main: scaleInPlace('2'), child: scale }));
      expect(cents()).to.equal(100);
    });

    it('lets a parent change a child that has no migration', () => {
      actor.start(family('1', {})).deploy(family('2', { main: scaleInPlace() }));
      expect(cents()).to.equal(100);
    });

    it('runs the migration of a changed child whose state does not fit', () => {
      actor.start(family('1', {})).deploy(family('2', { main: scaleInPlace(), child: to('b') }, 'b'));
      expect(cents()).to.equal(100);
    });

    it('migrates a child of unknown version only if its state does not fit', () => {
      actor
        .start(family('2', {}))
        .stop(true)
        .deploy(family('2', { child: scale }));
      expect(cents()).to.equal(1);
      actor.stop(true).deploy(family('3', { child: (saved: Saved) => to('b')(scale(saved)) }, 'b'));
      expect(cents()).to.equal(100);
    });
  });

  describe('data of earlier releases', () => {
    it('derives the entry time from a running timer', async () => {
      const after = waiting({ after: { 10: { actions: note('x') }, 300: { actions: note('y') }, 900: 'b' } });
      const before = waiting({ after: { 10: { actions: note('x') }, 200: 'b' } });
      expect(await logOf(before, after, true)).to.deep.equal(['x at 10', 'y at 300', 'b at 900']);
    });

    it('counts a new delay from the load if the entry time is unknown', async () => {
      expect(
        await logOf(waiting({}), waiting({ after: { 50: { actions: note('x') } } }), true),
      ).to.deep.equal(['x at 150']);
    });

    it('names a cancelled delay whose successor may already have fired', () => {
      actor.start(waiting({ after: { 200: { actions: note('x') } } })).stop(true);
      const { lostDelays } = actor.deploy(waiting({ after: { 50: { actions: note('x') } } }));
      expect(lostDelays).to.deep.equal(['xstate.after.200.m.a']);
    });

    it('follows the delays and invocations of a renamed state and machine', async () => {
      const state = (...names: string[]) => ({
        after: { 200: { actions: note('due') } },
        invoke: names.map((src) => ({ src, onDone: receive(src) })),
      });
      await actor.start(waiting(state('x'), named('x'))).resolve();
      const after = moduleOf(
        { id: 'n', version: '2', initial: 'c', states: { c: state('y', 'x') } },
        named('x', 'y'),
      );
      actor.stop(true).deploy(migrating(after, to('c')));
      await actor.pass(1000);
      expect(log).to.deep.equal(['x got x', 'due at 200']);
      expect(actor.calls.filter(({ name }) => name === 'x').map(({ key }) => key)).to.deep.equal([
        actor.calls[0]!.key,
        actor.calls[0]!.key,
      ]);
    });

    it('does not start an invocation again that has vanished after it used an idempotency key', () => {
      actor.start(waiting({ invoke: { src: 'x' } }, named('x'))).stop(true);
      // A cancelled invocation leaves the same snapshot as one that failed under supervision in format 4.
      actor.deploy(waiting({}));
      expect(actor.stop(true).deploy(waiting({ invoke: { src: 'x' } }, named('x'))).changes).to.deep.equal(
        [],
      );
    });

    it('reports inline logic that may have shifted', () => {
      const of = (...names: string[]) =>
        waiting({ invoke: names.map((name) => ({ src: actor.promise(name) })) });
      actor.start(of('x')).stop(true);
      expect(() => actor.deploy(of('y', 'x'))).to.throw("`id: '0.m.a'`");
    });
  });
});
