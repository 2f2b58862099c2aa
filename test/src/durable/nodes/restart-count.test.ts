import { expect } from 'chai';
import { type AnyStateMachine, createMachine, fromCallback, fromPromise, setup } from 'xstate';
import { withRetry } from '../../../../src/durable/logic/index.ts';
import { createTestSystem } from '../../../../src/durable/testing/index.ts';

const SLOW_MS = 15_000;
const HOUR_MS = 3_600_000;
const fail = () => {
  throw new Error('bug');
};

/** Runs a machine that may restart twice, and sends it an event every 20 s. */
async function afterAnHour(machine: AnyStateMachine, type = 'ping') {
  let failures = 0;
  await using system = await createTestSystem({
    machines: { machine },
    supervision: { restartsMax: 2 },
    onActorFailed: () => failures++,
  });
  const actor = await system.start('machine', { id: 'a' });
  for (let round = 0; round < 8; round++) {
    await system.advance(20_000);
    await actor.send({ type }, { timeoutMs: HOUR_MS }).catch(() => {});
    // Loading must not forget why the actor has restarted.
    if (round === 0) await system.crash();
  }
  await system.advance(HOUR_MS);
  return { status: (await actor.describe()).status, failures };
}

describe('the count of supervised restarts', () => {
  const timesOut = withRetry(
    fromPromise(() => new Promise(() => {})),
    { attemptsMax: 1, timeoutMs: SLOW_MS },
  );
  const base = setup({ actors: { timesOut } });

  it('reaches the limit if an invocation always fails slowly, although other events succeed', async () => {
    const machine = base.createMachine({ invoke: { src: 'timesOut' }, on: { ping: {} } });
    expect(await afterAnHour(machine)).to.deep.equal({ status: 'error', failures: 3 });
  });

  it('reaches the limit if a nested invocation and a delay fail in turns', async () => {
    const machine = createMachine({
      invoke: { src: base.createMachine({ invoke: { src: 'timesOut' } }) },
      after: { [2 * SLOW_MS]: { actions: fail } },
    });
    expect(await afterAnHour(machine)).to.deep.equal({ status: 'error', failures: 3 });
  });

  it('reaches the limit if a callback that never sends an event fails slowly', async () => {
    let throwNow = (): void => {};
    const connection = fromCallback(({ self }) => {
      throwNow = () => self._parent!.send({ type: 'broken' });
    });
    const machine = createMachine({ invoke: { src: connection }, on: { broken: { actions: fail } } });
    await using system = await createTestSystem({
      machines: { machine },
      supervision: { restartsMax: 2 },
      onActorFailed() {},
    });
    const actor = await system.start('machine', { id: 'a' });
    for (let failure = 0; failure < 3; failure++) {
      throwNow();
      await system.advance(SLOW_MS);
    }
    expect(await actor.describe()).to.include({ status: 'error' });
  });

  it('resets as soon as the failed invocation succeeds', async () => {
    let runs = 0;
    const flaky = fromPromise(async () => (++runs % 3 === 0 ? runs : fail()));
    const machine = createMachine({
      initial: 'working',
      states: {
        working: {
          invoke: {
            src: flaky,
            onDone: [{ guard: () => runs < 12, target: 'working', reenter: true }, 'done'],
          },
        },
        done: { type: 'final' },
      },
    });
    expect(await afterAnHour(machine)).to.deep.equal({ status: 'done', failures: 8 });
  });

  it('resets as soon as the failed delay succeeds', async () => {
    let runs = 0;
    const flaky = () => ++runs % 3 === 0 || fail();
    const machine = createMachine({
      initial: 'first',
      states: {
        first: { after: { 10: { target: 'second', actions: flaky } } },
        second: { after: { 10: { target: 'done', actions: flaky } } },
        done: { type: 'final' },
      },
    });
    expect(await afterAnHour(machine)).to.deep.equal({ status: 'done', failures: 4 });
  });

  it('resets after ten seconds for the events of callers', async () => {
    const machine = createMachine({ on: { bad: { actions: fail } } });
    expect(await afterAnHour(machine, 'bad')).to.deep.equal({ status: 'active', failures: 8 });
  });
});
