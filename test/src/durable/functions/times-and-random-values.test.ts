import { randomBytes, randomUUID } from 'node:crypto';
import { runInThisContext } from 'node:vm';
import { expect } from 'chai';
import { createActor, toPromise, waitFor } from 'xstate';
import { fromSteps } from '../../../../src/durable/logic/index.ts';
import { testCrashes } from '../../../../src/durable/testing/index.ts';
import { type Body, started } from './harness.ts';

const HOUR_MS = 3_600_000;
const GO = { type: 'go' };

function values(): string {
  const clocks = [Date.now(), new Date().toJSON(), Temporal.Now.instant(), performance.now()];
  return [...clocks, Math.random(), randomUUID(), crypto.randomUUID(), randomBytes(8).toHex()].join(' ');
}

/** Collects the distinct values that the executions of a function see at each place. */
function observer() {
  const seen = new Map<string, Set<string>>();
  return {
    see: (place: string, value = values()) => void seen.getOrInsert(place, new Set()).add(value),
    counts: () => Object.fromEntries(Array.from(seen, ([place, { size }]) => [place, size])),
  };
}

describe('the times and random values between the steps of a function', () => {
  it('are the same after an eviction and a restart', async () => {
    const { see, counts } = observer();
    let executions = 0;
    const { system, actor, output } = await started(async ({ sleep, receive }) => {
      executions += 1;
      see('start');
      await sleep('nap', HOUR_MS);
      see('rested');
      await receive('go', GO);
    });
    await system.advance(2 * HOUR_MS);
    await system.crash();
    await actor.send(GO);
    await output();
    expect(executions).to.be.above(2);
    expect(counts()).to.deep.equal({ start: 1, rested: 1 });
    await system.close();
  });

  it('do not reach a package that fills a pool with Math.random', async () => {
    const fillPool = runInThisContext('() => Math.random()', { filename: '/app/node_modules/ids/index.js' });
    const { see, counts } = observer();
    const { system, actor, output } = await started(async ({ receive }) => {
      see('pool', String(fillPool()));
      see('own');
      await receive('go', GO);
    });
    await system.crash();
    await actor.send(GO);
    await output();
    expect(counts()).to.deep.equal({ pool: 2, own: 1 });
    await system.close();
  });

  it('show the time of the last result, while steps see the current time and real random values', async () => {
    const drawn: number[] = [];
    const { system, output } = await started(async ({ step, sleep }) => {
      const startMs = Date.now();
      await sleep('nap', HOUR_MS);
      const restedMs = Date.now();
      const attempt = () => (drawn.push(Math.random()) < 2 ? Promise.reject(new Error('busy')) : Date.now());
      const stepMs = await step('work', attempt, { backOffMs: () => 5000 });
      return [restedMs - startMs, stepMs - restedMs, Date.now() - stepMs];
    });
    await system.advance(2 * HOUR_MS);
    expect(await output()).to.deep.equal([HOUR_MS, 5000, 0]);
    expect(new Set(drawn).size).to.equal(2);
    await system.close();
  });

  it('differ between draws, between results, and between runs with the same id', async () => {
    const { system, actor, output } = await started(async ({ step }) => {
      const first = [randomUUID(), randomUUID()];
      await step('work', () => {});
      return [...first, randomUUID()];
    });
    const ids = await output();
    await actor.delete();
    ids.push(...(await (await system.start('run', { id: '1' })).output()));
    expect(new Set(ids).size).to.equal(6);
    await system.close();
  });

  it('are the same for a step that a crash interrupts, at any point', async () => {
    let observed = observer();
    const run = fromSteps(async ({ step }) => {
      for (const name of ['reserve', 'ship']) {
        const value = values();
        await step(name, () => observed.see(name, value));
      }
    });
    await testCrashes({ machines: { run } }, async (system) => {
      observed = observer();
      await (await system.start('run', { id: '1' })).output();
      expect(observed.counts()).to.deep.equal({ reserve: 1, ship: 1 });
    });
  });

  it('are the same in parallel branches after a retry has changed the order of results', async () => {
    const { see, counts } = observer();
    let isBroken = true;
    const { system, actor, output } = await started(async ({ step, sleep }) => {
      see('start');
      const fragile = async () => {
        const work = () => (isBroken ? Promise.reject(new Error('broken')) : undefined);
        await step('fragile', work, { attemptsMax: 1 }).finally(values);
      };
      const steady = async () => {
        await sleep('nap', 1000);
        see('steady');
      };
      const [result] = await Promise.allSettled([fragile(), steady()]);
      if (result.status === 'rejected') throw result.reason;
    });
    await system.advance(HOUR_MS);
    isBroken = false;
    await actor.retry();
    await output();
    expect(counts()).to.deep.equal({ start: 1, steady: 1 });
    await system.close();
  });

  it('are the same after a deploy with a new version has added a step before them', async () => {
    const { see, counts } = observer();
    const body =
      (hasAdded: boolean): Body =>
      async ({ step, receive }) => {
        if (hasAdded) values();
        await step('first', () => {});
        if (hasAdded) await step('added', () => {}, { added: true });
        see('later');
        await receive('go', GO);
        await receive('go', GO);
      };
    const { system, actor, deploy, output } = await started(body(false));
    await system.advance(HOUR_MS);
    await deploy(body(true), '2');
    await actor.send(GO);
    await system.crash();
    await actor.send(GO);
    await output();
    expect(counts()).to.deep.equal({ later: 1 });
    await system.close();
  });

  it('are not consumed by a codec, which a replay does not call', async () => {
    const { see, counts } = observer();
    class Secret {}
    const secret = {
      test: (value: unknown) => value instanceof Secret,
      encode: () => randomBytes(12).toHex(),
      decode: () => new Secret(),
    };
    const body: Body = async ({ setState, step, receive }) => {
      setState(new Secret());
      see('start');
      await step('work', () => {});
      await receive('go', GO);
    };
    const { system, actor, output } = await started(body, { machines: { codecs: { secret } } });
    await system.crash();
    await actor.send(GO);
    await output();
    expect(counts()).to.deep.equal({ start: 1 });
    await system.close();
  });

  it('are the same when plain XState restores a snapshot', async () => {
    const { see, counts } = observer();
    const run = fromSteps(async ({ receive }) => {
      see('start');
      await receive('go', GO);
    });
    const first = createActor(run).start();
    await waitFor(first, ({ value }) => value === 'go');
    const second = createActor(run, { snapshot: first.getPersistedSnapshot() }).start();
    first.stop();
    second.send(GO);
    await toPromise(second);
    expect(counts()).to.deep.equal({ start: 1 });
  });
});
