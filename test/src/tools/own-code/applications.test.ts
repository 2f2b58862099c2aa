import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import type {
  Application,
  ApplicationState,
} from '../../../../machines/replication/application/application.ts';
import { defineWorkload, type WorkloadDefinition } from '../../../../src/applications/define-workload.ts';
import { SIMULATED_PROTOCOLS } from '../../../../src/protocols/index.ts';
import { experiment } from '../../../../src/tools/simulation/experiment.ts';
import { createSimulatedCluster } from '../../../../src/tools/simulation/simulated-cluster.ts';
import { NOTHING_ACCEPTED } from '../../../../src/tools/simulation/swarm/undecided-runs.ts';
import { rejectionOf, thrownBy } from '../../../errors.ts';
import { bank, workload } from './bank.ts';

type Apply = (operation: never, state: ApplicationState) => unknown;

function simulate(apply: Apply, definition: Partial<WorkloadDefinition> = {}) {
  const application: Application = { name: 'own', module: 'missing:', apply, query: () => null };
  const workloads = [defineWorkload(application, { operations: [1], ...definition })];
  const protocol = SIMULATED_PROTOCOLS.raft.withApplications!({ applications: [application], workloads });
  return experiment({ protocol, seed: 1, nodes: 3, faultPhaseMs: 60 });
}

describe('a simulated cluster', () => {
  for (const protocol of ['raft', 'paxos'] as const)
    it(`of ${protocol} runs the given object instead of its module, also after a restart`, async () => {
      const stub = { ...bank, apply: () => 42, query: () => 43 };
      const { cluster, world } = createSimulatedCluster({ protocol, nodes: 1, application: stub, seed: 1 });
      const run = <Result>(work: Promise<Result>) => world.runWhile(work, 10_000);
      await run(cluster.start());
      const client = await run(cluster.client());
      expect(await run(client.execute(bank, { type: 'add', amount: 1 }))).to.equal(42);
      await run(cluster.crash(0));
      await run(cluster.restart(0));
      expect(await run(client.query(bank, { type: 'total' }))).to.equal(43);
    });
});

describe('the simulation of an application', () => {
  for (const name of ['raft', 'paxos'] as const)
    it(`passes a correct one on ${name}, which accepts some operations and rejects others`, async () => {
      const user = { applications: [bank as Application], workloads: [workload] };
      const protocol = SIMULATED_PROTOCOLS[name].withApplications!(user);
      const { counts, undecided } = await experiment({ protocol, seed: 1, nodes: 3, faultPhaseMs: 400 });
      expect([protocol.name, undecided]).to.deep.equal([`${name}+ledger`, undefined]);
      expect(Math.min(counts.accepted!, counts.rejected!)).to.be.above(0);
    });

  it('passes one that changes what it has read, ends a scan early, and stores bytes', async () => {
    const { counts } = await simulate(
      (operation: { seen: number[] }, state) => {
        const list = (state.get('list') ?? []) as unknown[];
        operation.seen.push(list.length);
        list.push(operation.seen, new Date(0).toISOString());
        state.put('list', list.slice(-4));
        state.put(`bytes/${state.position % 3}`, Uint8Array.of(list.length));
        for (const [key] of state.scan('bytes/')) if (key > 'bytes/0') return key;
        return state.scan('').next().value;
      },
      { operations: [() => ({ seen: [] })] },
    );
    expect(counts.accepted).to.be.above(5);
  });

  it('passes one that looks at the class of a date', async () => {
    const { counts } = await simulate(() => new Date(0).constructor === Date);
    expect(counts.accepted).to.be.above(0);
  });

  it('passes one that reads clocks and random values', async () => {
    const { counts } = await simulate((_, state) => {
      state.put('times', [Date.now(), String(Temporal.Now.plainDateISO()), String(process.hrtime.bigint())]);
      return [Math.random(), randomUUID()];
    });
    expect(counts.accepted).to.be.above(0);
  });

  let outside = 0;
  const unrepeatable: Record<string, readonly [Apply, string]> = {
    'a variable of its module': [() => ++outside, 'had another result'],
    'a counted id': [(_, state) => state.put(`id ${++outside}`, 1), 'differed in a call of state.put'],
    'a write that only the first run makes': [
      (_, state) => void (++outside % 2 && state.delete('key')),
      'differed in a call of state.delete',
    ],
  };
  for (const [source, [apply, cause]] of Object.entries(unrepeatable))
    it(`finds an apply that depends on ${source}`, async () => {
      const { message } = await rejectionOf(simulate(apply));
      expect(message)
        .to.match(/^apply is deterministic: own applied 1\. /)
        .and.include(cause);
    });

  const count: Apply = (_, state) => state.put('count', state.position);

  it('reports a broken invariant with the last operations and the state', async () => {
    const invariants = {
      'below two': (state: { get(key: string): number }) => assert.ok(state.get('count') < 2, 'too high'),
    };
    const { message } = await rejectionOf(simulate(count, { invariants }));
    expect(message).to.equal(
      'below two: too high\nthe last operations of own:\n  1: 1\n  2: 1\nits state after them:\n  "count" = 2',
    );
  });

  it('reports an error without a code as a bug', async () => {
    const { message } = await rejectionOf(simulate((operation: { a: { b: 1 } }) => operation.a.b));
    expect(message).to.match(/^applications do not fail: own was called with 1\. .*TypeError/);
  });

  it('blames the workload for an invariant that cannot be evaluated, and for an unknown operation', async () => {
    const broken = simulate(count, { invariants: { broken: (state) => state.get('none').length > 0 } });
    expect((await rejectionOf(broken)).code).to.equal('SYNOD_BAD_PROTOCOL');
    const mistyped = simulate(bank.apply, { operations: [{ type: 'ad' }] });
    expect((await rejectionOf(mistyped)).message).to.match(
      /^the workload has a mistake: .*no operation "ad"/,
    );
  });

  it('is undecided if every operation is rejected', async () => {
    const { undecided } = await simulate(bank.apply, { operations: [{ type: 'add', amount: -1 }] });
    expect(undecided).to.equal(NOTHING_ACCEPTED);
  });

  it('rejects a workload without operations, or with an unknown option', () => {
    expect(thrownBy(() => defineWorkload(bank, { operations: [] })).message).to.include(
      'at least one operation',
    );
    const misspelt = { operations: [{ type: 'touch' }], invariant: {} } as never;
    expect(thrownBy(() => defineWorkload(bank, misspelt)).message).to.include('invariants');
  });
});
