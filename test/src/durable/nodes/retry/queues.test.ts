import { expect } from 'chai';
import { createActor, fromPromise, toPromise } from 'xstate';
import {
  fromSteps,
  type StepOptions,
  type Steps,
  withRetry,
} from '../../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../../src/durable/testing/index.ts';

const DAY_MS = 86_400_000;

/** A job's id starts with its tenant. One that ends with `!` is urgent. */
const termsOf = (id: string) => ({ key: id[0]!, priority: id.endsWith('!') ? -1 : 0 });

/** Enqueues jobs behind one that has the only permit for a day. */
async function queueOf(ids: string, limits: () => StepOptions, fails?: string) {
  const starts: string[] = [];
  let loads = 0;
  const job = fromSteps(({ self: { id }, step }: Steps) => {
    loads += 1;
    const work = ({ attempt }: { attempt: number }): void => {
      starts.push(id);
      if (id === fails && attempt === 1) throw new Error('down');
    };
    return step('work', work, { ...limits(), ...termsOf(id), backOffMs: 1 });
  });
  const system = await createTestSystem({ machines: { job }, threads: 3 });
  for (const id of ['z', ...ids.split(' ')]) {
    await system.start('job', { id });
    await system.advance(1);
  }
  const served = async (days: number): Promise<string> => {
    await system.advance(days * DAY_MS);
    return starts.slice(1).join(' ');
  };
  return { job, system, served, loads: () => loads, [Symbol.asyncDispose]: () => system.close() };
}

const DAILY = { count: 1, perMs: DAY_MS };

describe('a queue with `total` and `priority`', () => {
  it('serves urgent jobs first, lets keys take turns, and puts a retry at the end of its key', async () => {
    await using queue = await queueOf('a1 a2 a3 b1 b2 c1 a4!', () => ({ total: { rate: DAILY } }), 'b1');
    expect(await queue.served(9)).to.equal('a4! b1 c1 a1 b2 a2 b1 a3');
  });

  it('lets no key at its limit block another', async () => {
    const rate = { count: 1, perMs: 5 * DAY_MS };
    await using queue = await queueOf('a1! a2! b1 c1', () => ({ rate, total: { rate: DAILY } }));
    expect(await queue.served(7)).to.equal('a1! b1 c1 a2!');
  });

  it('keeps its order across a restart, and loads each waiter once in the background', async () => {
    const ids = ['a9', 'a8', 'a7', 'a6', 'a5', 'a4', 'a3', 'a2', 'a1', 'a0'].flatMap((id) => [`${id}x`, id]);
    await using queue = await queueOf(`${ids.join(' ')} b!`, () => ({ total: { rate: DAILY } }));
    const before = queue.loads();
    await queue.system.crash();
    expect(await queue.served(0.5)).to.equal('');
    expect(queue.loads() - before).to.equal(ids.length + 1);
    expect(await queue.served(22)).to.equal(`b! ${ids.join(' ')}`);
  });

  it('applies a changed limit to the jobs that have waited through a restart', async () => {
    let count = 1;
    await using queue = await queueOf('a1 a2 a3 a4 a5 a6 a7 a8', () => ({
      total: { rate: { count, perMs: DAY_MS } },
    }));
    count = 100;
    await queue.system.deploy({ machines: { job: queue.job } });
    expect((await queue.served(0.1)).split(' ')).to.have.length(8);
  });

  it('has the same order under plain XState', async () => {
    const starts: string[] = [];
    const logic = withRetry(
      fromPromise<number, string>(async ({ input }) => starts.push(input)),
      {
        key: ({ input }) => termsOf(input).key,
        priority: ({ input }) => termsOf(input).priority,
        total: { concurrencyMax: 1 },
      },
    );
    await Promise.all(
      ['a1', 'a2', 'b1', 'b2', 'c!'].map((input) => toPromise(createActor(logic, { input }).start())),
    );
    expect(starts.join(' ')).to.equal('c! a1 b1 a2 b2');
  });

  it('rejects a priority without a limit, and one that is no number', async () => {
    const work = fromPromise(async () => {});
    for (const options of [
      { priority: 1 },
      { priority: 1, total: {} },
      { priority: Number.NaN, concurrencyMax: 1 },
    ])
      expect(() => withRetry(work, options))
        .to.throw()
        .with.property('code', 'SYNOD_BAD_OPTION');
    const actor = createActor(withRetry(work, { priority: () => 'high' as never, concurrencyMax: 1 }));
    expect(await toPromise(actor.start()).catch(({ code }) => code)).to.equal('SYNOD_BAD_OPTION');
  });
});
