import { expect } from 'chai';
import { createActor, SimulatedClock } from 'xstate';
import { type WatchdogReport, watchdog } from '../../../machines/shared/watchdog.ts';

/** Creates a watchdog for a fake server whose starts and stops the test completes manually. */
function guarded() {
  const clock = new SimulatedClock();
  const reports: WatchdogReport[] = [];
  const open: { readonly what: 'start' | 'stop'; done(): void; fail(error: Error): void }[] = [];
  const serve = (what: 'start' | 'stop') => () =>
    new Promise<void>((resolve, reject) => open.push({ what, done: resolve, fail: reject }));
  const actor = createActor(watchdog, {
    clock,
    input: {
      server: 7,
      startServer: serve('start'),
      stopServer: serve('stop'),
      onReport: (report) => void reports.push(report),
      settings: { backOffMsMin: 50, backOffMsMax: 200, steadyMs: 1000 },
    },
  }).start();
  const settle = () => new Promise<void>((resolve) => setImmediate(resolve));
  return {
    actor,
    clock,
    reports,
    open,
    state: () => actor.getSnapshot().value,
    settle,
    /** Completes the most recent start or stop request. */
    async done() {
      open.at(-1)!.done();
      await settle();
    },
    async fail(error = new Error('no')) {
      open.at(-1)!.fail(error);
      await settle();
    },
    async running() {
      actor.send({ type: 'start' });
      await this.done();
      return this;
    },
  };
}

describe('the watchdog', () => {
  it('starts its server on request, and reports when it is running', async () => {
    const dog = guarded();
    expect(dog.state()).to.equal('stopped');
    dog.actor.send({ type: 'start' });
    expect(dog.state()).to.equal('starting');
    expect(dog.reports).to.deep.equal([]);
    await dog.done();
    expect(dog.state()).to.equal('running');
    expect(dog.reports).to.deep.equal([{ type: 'running', server: 7 }]);
  });

  it('restarts a failed server with exponential back-off, up to backOffMsMax', async () => {
    const dog = await guarded().running();
    const error = new Error('it died');
    for (const ms of [50, 100, 200, 200]) {
      dog.actor.send({ type: 'ended', error });
      expect(dog.reports.at(-1)).to.deep.equal({ type: 'failed', server: 7, error, againMs: ms });
      dog.clock.increment(ms - 1);
      expect(dog.state()).to.equal('waiting');
      dog.clock.increment(1);
      expect(dog.state()).to.equal('starting');
      await dog.done();
    }
  });

  it('resets the back-off after the server has run for steadyMs', async () => {
    const dog = await guarded().running();
    dog.actor.send({ type: 'ended', error: undefined });
    dog.clock.increment(50);
    await dog.done();
    dog.clock.increment(1000);
    dog.actor.send({ type: 'ended', error: undefined });
    expect(dog.reports.at(-1)).to.include({ type: 'failed', againMs: 50 });
  });

  it('retries when the server fails to start', async () => {
    const dog = guarded();
    dog.actor.send({ type: 'start' });
    const error = new Error('no folder');
    await dog.fail(error);
    expect(dog.reports).to.deep.equal([{ type: 'failed', server: 7, error, againMs: 50 }]);
    dog.clock.increment(50);
    await dog.done();
    expect(dog.state()).to.equal('running');
  });

  it('reports a stop only after the server has stopped', async () => {
    const dog = await guarded().running();
    dog.actor.send({ type: 'stop' });
    await dog.settle();
    expect(dog.state()).to.deep.equal({ stopping: 'asking' });
    dog.actor.send({ type: 'ended', error: new Error('stopped on request') });
    expect(dog.state(), 'an exit while stopping is not a failure').to.deep.equal({ stopping: 'asking' });
    await dog.done();
    expect(dog.state()).to.equal('stopped');
    expect(dog.reports.at(-1)).to.deep.equal({ type: 'stopped', server: 7 });
    dog.clock.increment(100_000);
    expect(dog.state(), 'the server stays stopped').to.equal('stopped');
  });

  for (const state of ['starting', 'waiting'] as const) {
    it(`stops the server from the ${state} state`, async () => {
      const dog = guarded();
      dog.actor.send({ type: 'start' });
      if (state === 'waiting') await dog.fail();
      expect(dog.state()).to.equal(state);
      dog.actor.send({ type: 'stop' });
      expect(dog.open.at(-1)!.what).to.equal('stop');
      // The outcome of the abandoned start is ignored.
      dog.open[0]!.done();
      await dog.done();
      expect(dog.state()).to.equal('stopped');
      expect(dog.reports.filter(({ type }) => type === 'running')).to.deep.equal([]);
    });
  }

  it('restarts the server after it has stopped, if a start is requested during the stop', async () => {
    const dog = await guarded().running();
    dog.actor.send({ type: 'stop' });
    dog.actor.send({ type: 'start' });
    await dog.done();
    expect(dog.reports.at(-1)).to.deep.equal({ type: 'stopped', server: 7 });
    expect(dog.state()).to.equal('starting');
    await dog.done();
    expect(dog.state()).to.equal('running');
  });

  it('retries when the server fails to stop', async () => {
    const dog = await guarded().running();
    dog.actor.send({ type: 'stop' });
    await dog.fail();
    expect(dog.state()).to.deep.equal({ stopping: 'failed' });
    dog.clock.increment(50);
    await dog.done();
    expect(dog.state()).to.equal('stopped');
  });
});
