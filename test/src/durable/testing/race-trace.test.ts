import { readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { assign, createMachine, fromPromise } from 'xstate';
import { cancelledPayment, oppositeTransfers } from '../../../../fixtures/races/index.ts';
import { RaceFoundError } from '../../../../src/durable/testing/errors.ts';
import { testRaces } from '../../../../src/durable/testing/index.ts';
import { readTrace, toMermaid } from '../../../../src/traces/index.ts';
import { search, traceOf } from './race-traces.ts';

function read(path: string) {
  const trace = readTrace(path, readFileSync(path, 'utf8'));
  return { trace, steps: trace.records.filter((record) => record.event === 'step') };
}

describe('the trace of a race', () => {
  it('records each input with its cause, the marked decision, the states and the failure', async () => {
    using file = await traceOf(search(cancelledPayment, 'a'));
    const { trace, steps } = read(file.path);
    const [marked, ...others] = steps.filter(({ isMarked }) => isMarked);
    expect(others).to.deep.equal([]);
    expect(marked).to.include({ from: 'order/a', to: 'services', label: "charge 'a'" });
    const cause = steps[marked!.cause - 1]!;
    expect(cause).to.include({ from: 'the test', to: 'order/a', label: 'pay' });
    expect(cause.actors[0]).to.deep.include({
      chart: 'order',
      value: 'charging',
      taken: [['order.open', 0]],
    });
    expect(trace.outcome).to.include({
      message: 'the test fails: the order is cancelled, and charged: true',
    });
    expect(toMermaid(trace, {}).text)
      .to.match(/participant p\d as services/)
      .and.match(/p\d->>p\d: cancel/);
  });

  it('lists the steps of a durable function instead of a chart', async () => {
    using file = await traceOf(search(oppositeTransfers, 'a'));
    const last = read(file.path)
      .steps.flatMap(({ actors }) => actors)
      .at(-1)!;
    expect(last).not.to.have.property('chart');
    expect(last.context).to.include({ 'request paying': 'running' });
  });

  it('is private, and is the same file when the failure recurs', async () => {
    using first = await traceOf(search(cancelledPayment, 'a'));
    using second = await traceOf(search(cancelledPayment, 'a'));
    expect(second.path).to.equal(first.path);
    if (process.platform !== 'win32') expect(statSync(first.path).mode & 0o777).to.equal(0o600);
  });

  it('shortens any value, and records an input that never arrived', async () => {
    const odd = { big: 1n, map: new Map([['a', 1]]), long: 'x'.repeat(100_000), list: Array(10_000).fill(0) };
    const cycle: Record<string, unknown> = { run() {} };
    for (let index = 0; index < 50; index++) cycle[`self${index}`] = cycle;
    const work = { src: fromPromise(async () => {}), input: () => cycle, onDone: 'over' };
    const machine = createMachine({
      context: {},
      initial: 'idle',
      states: { idle: { on: { go: 'busy' } }, busy: { entry: assign(odd), invoke: [work, work] }, over: {} },
    });
    const invariant = ({ machine }: { machine: Record<string, { value: unknown }> }) =>
      machine.a?.value !== 'over';
    using file = await traceOf(
      testRaces({ machines: { machine }, invariant, runs: 1, strictData: false }, async (system) => {
        await (await system.start('machine', { id: 'a' })).send({ type: 'go' });
      }),
    );
    const { steps } = read(file.path);
    expect(steps.at(-2)!.actors[0]!.context).to.deep.include({ big: '1n', map: { a: 1 } });
    expect(steps.at(-1)).to.include({ kind: 'result', isPending: true });
    expect(statSync(file.path).size).to.be.below(20_000);
  });

  it('is omitted from the report if the temporary folder does not exist', async () => {
    const original = tmpdir();
    const name = process.platform === 'win32' ? 'TEMP' : 'TMPDIR';
    process.env[name] = join(original, 'synod-missing-folder');
    const error = await search(cancelledPayment, 'a').catch((thrown: unknown) => thrown);
    process.env[name] = original;
    expect(error).to.be.instanceOf(RaceFoundError).and.include({ traceFile: undefined });
  });
});
