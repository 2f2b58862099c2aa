import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { Child } from '../../../../child.ts';
import { ScriptedHost } from '../scripted-host.ts';

const HUNG_MS = 300;
const OWNER = Number.MAX_SAFE_INTEGER;
const owned = (script: string): string => `context.runAs(${OWNER}, 7, () => { ${script} })`;
const counter = (): Int32Array => new Int32Array(new SharedArrayBuffer(4));

async function outputOf(scenario: string): Promise<string[]> {
  const child = new Child('run-worker', scenario);
  const lines: string[] = [];
  for await (const line of child.lines()) lines.push(line);
  expect(await child.exitCode()).to.equal(0);
  return lines;
}

describe('ThreadWorker', () => {
  describe('while running', () => {
    let bench: ScriptedHost;
    before(async () => {
      bench = await new ScriptedHost({ hungMs: HUNG_MS }, { memoryMbMax: 64 }).start();
    });
    after(() => bench[Symbol.asyncDispose]());

    for (const [source, script] of Object.entries({
      'the call itself': 'fail()',
      'a timer': 'setTimeout(fail)',
      'an I/O callback': "stat('.', fail)",
      'a tick': 'process.nextTick(fail)',
      'a microtask': 'queueMicrotask(fail)',
      'a promise': 'Promise.resolve().then(fail)',
      'an alarm': 'context.runAs(1, 1, () => context.alarm(0, () => {})); context.alarm(0, fail)',
      'a nested call that has returned': 'context.runAs(1, 1, () => {}); setImmediate(fail)',
    }))
      it(`blames the owner for an error from ${source}`, async () => {
        bench.onWorker(owned(`const fail = () => { throw new Error('oops'); }; ${script}`));
        expect(await bench.next()).to.deep.equal([{ uncaught: 'oops', owner: OWNER }]);
      });

    it('reports an error outside of runAs without an owner', async () => {
      bench.onWorker(`${owned('')}; throw new Error('oops')`);
      expect(await bench.next()).to.deep.equal([{ uncaught: 'oops', owner: 0 }]);
    });

    it('leaves an uncaught error to a listener that user code has installed', async () => {
      bench.onWorker("process.once('uncaughtException', () => say('mine')); throw new Error('oops')");
      expect(await bench.next()).to.deep.equal(['mine']);
      bench.onWorker(
        "process.once('unhandledRejection', () => say('mine')); Promise.reject(new Error('oops'))",
      );
      expect(await bench.next()).to.deep.equal(['mine']);
    });

    for (const [what, script, reason, owner, step] of [
      ['an endless loop', owned('for (;;);'), 'hung', OWNER, 7],
      ['a blocking wait', owned('block(Infinity)'), 'hung', OWNER, 7],
      ['endless microtasks', owned('(async () => { while (true) await 0; })()'), 'hung', OWNER, 0],
      [
        'endless nested callbacks',
        owned("for (;;) new AsyncResource('x').runInAsyncScope(() => block(50))"),
        'hung',
        OWNER,
        7,
      ],
      ['an endless loop without an owner', 'for (;;);', 'hung', 0, 0],
      ['process.exit()', owned('process.exit(1)'), 'exited', OWNER, 7],
      ['process.exit() without an owner', `${owned('')}; setTimeout(process.exit)`, 'exited', 0, 0],
    ] as const)
      it(`replaces the worker after ${what}, and delivers its last frames first`, async () => {
        const startMs = performance.now();
        bench.onWorker(`say(1); say(2); ${script}`);
        expect(await bench.next(3)).to.deep.equal([1, 2, { reason, owner, step }]);
        if (reason === 'hung') expect(performance.now() - startMs).to.be.at.least(HUNG_MS);
        expect(await bench.next()).to.deep.equal(['replaced']);
      });

    it('reports no hang when different owners each block briefly in one run of microtasks', async () => {
      bench.onWorker(`
        for (let i = 1; i <= 6; i++) context.runAs(i, 1, () => Promise.resolve().then(() => block(${HUNG_MS / 3})));
        setImmediate(say, 'done')`);
      expect(await bench.next()).to.deep.equal(['done']);
    });

    it('reports no hang while the worker is idle, and calls whenIdle after pending timers and I/O', async () => {
      bench.onWorker(`
        setTimeout(() => stat('.', () => say('work')), ${1.5 * HUNG_MS});
        context.alarm(Date.now() + 1e9, () => {});
        context.whenIdle(() => say('idle'))`);
      expect(await bench.next(2)).to.deep.equal(['work', 'idle']);
    });
  });

  it('replaces a worker that runs out of memory', async () => {
    await using bench = await new ScriptedHost({}, { memoryMbMax: 48 }).start();
    bench.onWorker(owned('const all = []; for (;;) all.push(Array.from({ length: 1000 }, Math.random))'));
    expect(await bench.next(2)).to.deep.equal([{ reason: 'outOfMemory', owner: OWNER, step: 7 }, 'replaced']);
  });

  for (const [what, options, code] of [
    ['is missing', { module: 'file:///missing.js' }, 'SYNOD_MODULE_FAILED'],
    ['starts a cluster', { script: 'assertNotOnNodeThread()' }, 'SYNOD_NESTED_CLUSTER'],
    ['exits', { script: 'process.exit()' }, 'SYNOD_START_FAILED'],
  ] as const)
    it(`fails the start with ${code} if the worker's module ${what}`, async () => {
      await using bench = new ScriptedHost(options);
      expect(await bench.start().catch((error: unknown) => error)).to.have.property('code', code);
    });

  it("fails the start with the worker's own time limit if the worker never finishes loading", async () => {
    await using bench = new ScriptedHost({ script: 'return new Promise(() => {})' }, { loadingMsMax: 2000 });
    const error = await bench.start().catch((reason: unknown) => reason);
    expect(error).to.have.property('code', 'SYNOD_START_FAILED');
    expect(error).to.have.property('message').that.includes('its worker was not ready');
  });

  it('fails the node if a replacement worker cannot load', async () => {
    const script = "if (Atomics.add(shared, 0, 1) > 0) throw new Error('second load')";
    await using bench = await new ScriptedHost({ script, shared: counter() }).start();
    bench.onWorker('process.exit()');
    expect((await bench.failure)?.message).to.include('second load');
  });

  it('stops loading workers when their node is stopped during startup', async () => {
    for (const afterMs of [0, 100, 200, 300, 450]) {
      await using bench = new ScriptedHost({ workers: 2, script: 'for (;;);' });
      const started = bench.start().catch(() => 'rejected');
      await sleep(afterMs);
      await bench.host[Symbol.asyncDispose]();
      expect(await started).to.equal('rejected');
    }
  });

  it('reports no hang at a debugger breakpoint, but does for an endless loop under the debugger', async () => {
    expect(await outputOf('debugger')).to.deep.equal([
      'paused',
      '["resumed"]',
      '[{"reason":"hung","owner":2,"step":1}]',
    ]);
  });

  it('prints everything that a worker logged just before the host closed', async () => {
    expect(await outputOf('output')).to.deep.equal(
      Array.from({ length: 2000 }, (_, index) => `line ${index}`),
    );
  });

  it('does not keep the process alive after the host is unreferenced', async () => {
    expect(await outputOf('unref')).to.deep.equal([]);
  });
});

describe('an idle node with paused time', () => {
  it('resumes time when an alarm is due, and not before', async () => {
    await using bench = await new ScriptedHost({ canRest: true, hungMs: HUNG_MS }).start();
    // The node's clock is paused after 3 s of idleness.
    bench.onNode(`
      const startMs = context.clock.now();
      context.alarm(Date.now() + 4500, () => say(context.clock.now() - startMs))`);
    const [runningMs] = await bench.next();
    expect(runningMs).to.be.below(4200);
  });
});

describe('closing a thread host', () => {
  it('drains all nodes at the same time, and waits for each', async () => {
    const shared = counter();
    const script = `
      Atomics.add(shared, 0, 1);
      const wait = () => {
        if (Atomics.load(shared, 0) < 2) return context.clock.after(1, wait);
        Atomics.add(shared, 0, 10);
        done();
      };
      wait()`;
    const drain = { graceMs: Number.POSITIVE_INFINITY, script };
    const bench = await new ScriptedHost({ workers: 0, shared, drain }, { nodes: ['a', 'b'] }).start();
    await bench[Symbol.asyncDispose]();
    expect(shared[0]).to.equal(22);
  });

  it('stops a blocked node after its grace period, and does not drain a killed node', async () => {
    const shared = counter();
    const drain = { graceMs: 500, script: 'Atomics.add(shared, 0, 1); for (;;);' };
    const bench = await new ScriptedHost({ workers: 0, shared, drain }, { nodes: ['a', 'b'] }).start();
    await bench.host.kill('b');
    await bench[Symbol.asyncDispose]();
    expect(shared[0]).to.equal(1);
  });
});
