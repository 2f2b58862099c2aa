import { expect } from 'chai';
import { Registry } from 'prom-client';
import { createActor, createMachine, fromPromise, toPromise } from 'xstate';
import {
  fromSteps,
  idempotencyKey,
  type RetryOptions,
  type Steps,
  withRetry,
} from '../../../../src/durable/logic/index.ts';
import { StartRecords } from '../../../../src/durable/shard/activations/start-records.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';
import { shownLines } from '../../cli/actors/description-text.ts';
import { type Any, never } from '../functions/harness.ts';

const EXCEEDED = 'SYNOD_TOO_MANY_INTERRUPTIONS';
const QUEUED = { queue: 'work' };

/** Starts an actor whose attempts hang until `outcome` is set. */
async function open(machine: string, options: RetryOptions, outcome: () => unknown = never) {
  const world = { keys: [] as string[], handled: [] as string[], warnings: [] as Any[], outcome };
  const work = async (key: string): Promise<unknown> => world.keys.push(key) && world.outcome();
  const code = (context: Any) => work(context.idempotencyKey);
  const machines = {
    queues: { work: { concurrencyMax: 2 } },
    step: fromSteps(({ step }: Steps) =>
      step('work', code, options).catch((error) => step('undo', () => world.handled.push(error.outcome))),
    ),
    pair: fromSteps(({ step }: Steps) =>
      Promise.all(['one', 'other'].map((name) => step(name, code, options))),
    ),
    withRetry: createMachine({
      initial: 'working',
      states: {
        working: {
          invoke: {
            id: 'work',
            src: withRetry(
              fromPromise(({ self }) => work(idempotencyKey(self))),
              options,
            ),
            onDone: 'done',
            onError: { actions: () => world.handled.push('error') },
          },
        },
        done: { type: 'final' },
      },
    }),
  };
  const system: Any = await createTestSystem({
    machines,
    threads: 1,
    supervision: { restartsMax: 5 },
    onWarning: (warning) => warning.code.includes('INTERRUPTIONS') && world.warnings.push(warning),
    onActorFailed() {},
  });
  const actor = await system.start(machine, { id: 'a' });
  await system.advance(0);
  const restart = (how: 'crash' | 'deploy') =>
    how === 'crash' ? system.crash() : system.deploy({ machines });
  /** The long pause keeps the system from suspecting the actor. */
  async function interrupt(how: 'crash' | 'deploy', times = 1): Promise<void> {
    for (let time = 0; time < times; time++) {
      await system.advance(70_000);
      await restart(how);
      await system.advance(0);
    }
  }
  async function state(): Promise<unknown[]> {
    await system.advance(0);
    const { status, error, steps, invocations } = await actor.describe();
    return [error?.code ?? status, world.keys.length, (steps ?? invocations)[0]?.interruptions];
  }
  return Object.assign(world, {
    system,
    actor,
    restart,
    interrupt,
    state,
    [Symbol.asyncDispose]: () => system.close(),
  });
}

/** Records whether each write of a start stores or deletes it. */
function watchWrites() {
  const { collect } = StartRecords.prototype;
  const kinds: string[] = [];
  StartRecords.prototype.collect = function (this: StartRecords, writes = []) {
    const { length } = writes;
    collect.call(this, writes);
    for (const { value } of writes.slice(length)) kinds.push(value ? 'put' : 'delete');
  };
  return { kinds, [Symbol.dispose]: () => void Object.assign(StartRecords.prototype, { collect }) };
}

for (const machine of ['step', 'withRetry'])
  for (const limit of [{}, QUEUED])
    describe(`the interruptions of ${machine} ${limit === QUEUED ? 'in a queue' : 'without a limit'}`, () => {
      it('cost no write for an attempt below a second, and two for a longer one', async () => {
        for (const [timeoutMs, expected] of [
          [999, []],
          [1001, ['put', 'delete']],
        ] as const) {
          using writes = watchWrites();
          await using world = await open(machine, { ...limit, timeoutMs, backOffMs: 60_000 });
          await world.system.advance(10_000);
          expect(writes.kinds).to.deep.equal(expected);
        }
      });

      it('are counted, also in the metric of a later run, and cause a warning at the third crash', async () => {
        await using world = await open(machine, limit);
        await world.interrupt('deploy', 3);
        await world.interrupt('crash', 2);
        expect(world.warnings).to.deep.equal([]);
        await world.interrupt('crash', 2);
        expect(await world.state()).to.deep.equal(['active', 8, 7]);
        expect(shownLines(await world.actor.describe()).join()).to.include('interrupted 7 times');
        expect(world.warnings).to.have.length(1);
        expect(world.warnings[0].message)
          .to.include(`'work' of ${machine}/a`)
          .and.include('interruptionsMax');
        const registry = new Registry();
        world.system.registerMetrics(registry);
        for (const count of [7, 8]) {
          const [metrics] = await Promise.all([registry.metrics(), world.system.advance(10)]);
          expect(metrics).to.include(`{machine="${machine}",kind="interruption"} ${count}\n`);
          await world.interrupt('crash');
        }
      });

      it('fail the actor beyond the bound, past all handlers, until a retry continues with the same key', async () => {
        await using world = await open(machine, { ...limit, interruptionsMax: 2 });
        await world.interrupt('deploy', 3);
        await world.interrupt('crash', 4);
        expect(await world.state()).to.deep.equal([EXCEEDED, 6, 6]);
        await world.actor.retry();
        await world.interrupt('crash');
        world.outcome = () => {};
        await world.interrupt('crash');
        expect((await world.state()).slice(0, 2)).to.deep.equal(['done', 9]);
        expect([new Set(world.keys).size, world.handled, world.warnings]).to.deep.equal([1, [], []]);
      });

      it('add up over the attempts', async () => {
        await using world = await open(machine, { ...limit, interruptionsMax: 1, timeoutMs: 100_000 });
        await world.interrupt('crash');
        await world.system.advance(101_000);
        await world.interrupt('crash');
        expect(await world.state()).to.deep.equal([EXCEEDED, 3, 2]);
      });

      for (const how of ['crash', 'deploy'] as const)
        it(`never repeat an attempt with a bound of 0 after an immediate ${how}, or after a skip`, async () => {
          await using world = await open(machine, { ...limit, interruptionsMax: 0 });
          await world.restart(how);
          expect(await world.state()).to.deep.equal([EXCEEDED, 1, 1]);
          await world.actor.retry({ skip: true });
          await world.interrupt('crash');
          expect((await world.state()).slice(0, 2)).to.deep.equal([
            machine === 'step' ? 'done' : 'active',
            1,
          ]);
        });

      it('leave no record of a deleted actor', async () => {
        using writes = watchWrites();
        await using world = await open(machine, { ...limit, interruptionsMax: 0 });
        await world.interrupt('crash');
        await world.actor.delete();
        expect(writes.kinds.at(-1)).to.equal('delete');
      });
    });

describe('interruptionsMax', () => {
  it('makes the operator skip each of several interrupted steps', async () => {
    await using world = await open('pair', { interruptionsMax: 0 });
    await world.interrupt('crash');
    for (const name of ['one', 'other']) {
      expect((await world.actor.describe()).error.message).to.include(`'${name}'`);
      await world.actor.retry({ skip: true });
      await world.system.advance(0);
    }
    expect((await world.state()).slice(0, 2)).to.deep.equal(['done', 2]);
  });

  it('lets a cancelled function clean up after a step with an unknown outcome', async () => {
    await using world = await open('step', { interruptionsMax: 0 });
    await world.actor.pause();
    await world.actor.cancel();
    await world.interrupt('crash');
    await world.actor.resume();
    expect([await world.state(), world.handled]).to.deep.equal([['done', 1, 1], ['unknown']]);
  });

  it('does not count a job that was only waiting', async () => {
    await using world = await open('step', { concurrencyMax: 1, interruptionsMax: 0 });
    const waiting = await world.system.start('step', { id: 'b' });
    world.outcome = () => 'served';
    await world.interrupt('crash');
    expect(await waiting.output()).to.equal('served');
  });

  it('is checked, and has no effect under plain XState', async () => {
    const logic = fromPromise(async () => 7);
    for (const interruptionsMax of [-1, 0.5])
      expect(() => withRetry(logic, { interruptionsMax })).to.throw('interruptionsMax');
    expect(await toPromise(createActor(withRetry(logic, { interruptionsMax: 0 })).start())).to.equal(7);
  });
});
