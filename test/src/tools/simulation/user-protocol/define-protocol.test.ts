import { expect } from 'chai';
import {
  checkProtocol,
  defineProtocol,
  experiment,
  type ProtocolDefinition,
  Violation,
} from 'synod/simulation';
import { simulatedProgramSession } from '../../../../../src/tools/inspector/sessions/simulated-program-session.ts';
import { UndecidedRuns } from '../../../../../src/tools/simulation/swarm/undecided-runs.ts';
import { rejectionOf } from '../../../../errors.ts';
import { moduleBeside } from '../../../../files.ts';
import { definition, protocol, type Register } from './forgetful-register.ts';

function run(changes: Partial<ProtocolDefinition>, faults = {}) {
  return experiment({
    protocol: defineProtocol({ ...definition, ...changes }),
    seed: 1,
    faultPhaseMs: 200,
    faults,
  });
}

describe('defineProtocol', () => {
  it('runs the workload on a cluster of one of the sizes', async () => {
    const { nodes, counts } = await run({ sizes: [2] });
    expect(nodes).to.equal(2);
    expect(counts.operations).to.be.above(3);
  });

  it('names an invalid option', () => {
    const wrong = {
      name: 'a/b',
      program: 1,
      messages: [],
      workload: undefined,
      invariants: { a: 1 },
      sizes: [0],
      faults: ['amnesia'],
      model: 'queue',
      invariant: {},
    };
    for (const [name, value] of Object.entries(wrong))
      expect(() => defineProtocol({ ...definition, [name]: value })).to.throw(new RegExp(`\\b${name}\\b`));
  });

  it('reports the message of an invariant that throws', async () => {
    const error = await rejectionOf(run({ invariants: { never: () => expect.fail('the detail') } }));
    expect(error).to.be.instanceOf(Violation).and.to.include({ message: 'never: the detail' });
  });

  it('creates invariants that remember earlier states once for each run', async () => {
    let runs = 0;
    const invariants: ProtocolDefinition['invariants'] = () => {
      runs += 1;
      let wasWritten = false;
      return {
        'a value stays'({ actors }) {
          const actor = actors<Register>('register').find(({ node }) => node === '0');
          wasWritten ||= actor?.context.value === 1;
          return !wasWritten || actor?.context.value !== null;
        },
      };
    };
    const workload: ProtocolDefinition['workload'] = ({ request }) =>
      request('0/register', operations++ === 0 ? { type: 'write', value: 1 } : { type: 'read' });
    let operations = 0;
    expect(await rejectionOf(run({ invariants, workload, faults: ['crash'] }))).to.include({
      invariant: 'a value stays',
    });
    expect(runs).to.equal(1);
  });

  it('fails an invariant that could never be violated', async () => {
    const misspelled = run({ invariants: { a: ({ actors }) => actors('registr').length < 9 } });
    expect((await rejectionOf(misspelled)).message).to.match(/role: expected one of 'register'/);
    const asynchronous = run({ invariants: { a: (async () => false) as never } });
    expect((await rejectionOf(asynchronous)).message).to.include('true, false or undefined');
  });

  it('checks the recorded operations against the model, including those after the last restart', async () => {
    let isFirst = true;
    const workload: ProtocolDefinition['workload'] = async ({ request, invoke }) => {
      const call = isFirst ? { f: 'write', value: 1 } : { f: 'read' };
      isFirst = false;
      const end = invoke(call);
      const { value = 1 } = await request<Partial<Register>>('0/register', { type: call.f, value: 1 });
      end('ok', { value });
    };
    expect(await rejectionOf(run({ model: 'register', workload, faults: ['crash'] }))).to.include({
      invariant: 'linearizability',
    });
    expect((await rejectionOf(run({ workload }))).message).to.match(/^model: /);
  });

  it('repeats requests that are lost', async () => {
    await run({ faults: ['client-loss', 'crash'], clients: 3 }, { 'client-loss': 1, crash: 3 });
  });

  it('reports a request without a response as a violation of liveness', async () => {
    const running = run({
      recoveryMsMax: 300,
      workload: ({ request }) => request('0/register', { type: 'other' }),
    });
    expect(await rejectionOf(running)).to.include({ invariant: 'liveness' });
  });

  it('fails if a role throws', async () => {
    const error = await rejectionOf(
      run({ workload: ({ request }) => request('0/register', { type: 'fail' }) }),
    );
    expect(error.message).to.include('the role is broken');
  });

  it('runs the workload in a simulated inspector session with the charts of the roles', async () => {
    await using session = await simulatedProgramSession(protocol, 1);
    expect((await session.introduce()).charts).to.have.keys('register');
    for (let step = 0; step < 10; step++) await session.order({ do: 'step' });
    expect((await session.look({}))[0]![0]!.context).to.deep.equal({ value: 1 });
  });
});

describe('checkProtocol', () => {
  it('rejects a model for which no operation was recorded', async () => {
    const module = moduleBeside('./unrecorded-register', import.meta.url);
    const error = await rejectionOf(checkProtocol(module, { seeds: 1 }));
    expect(error).to.include({ code: 'SYNOD_BAD_OPTION' });
    expect(error.message).to.match(/^model: .*invoke/);
  });

  it('rejects as undecided if no operation succeeds in any run', async () => {
    const error = await rejectionOf(
      checkProtocol(moduleBeside('./failing-register', import.meta.url), { seeds: 2 }),
    );
    expect(error).to.include({ code: 'SYNOD_UNDECIDED' });
    expect(error.message).to.include('no operation succeeded in any run');
  });

  it('tolerates one run without a success, but none whose history is too hard to check', () => {
    const runs = new UndecidedRuns();
    runs.add({ seed: 1, undecided: 'no operation succeeded' });
    runs.add({ seed: 2 });
    expect(runs.missing).to.equal(undefined);
    runs.add({ seed: 3, undecided: 'the limit on memory' });
    expect(runs.missing).to.include('in 1 of 3 runs, first with seed 3');
  });

  it('rejects with the violation and a command for the failing seed', async () => {
    const module = moduleBeside('./forgetful-register', import.meta.url);
    const error = await rejectionOf(checkProtocol(module, { seedFrom: 4 }));
    expect(error).to.include({ invariant: 'nothing is written' });
    expect(error.message).to.include(`npx synod replay --protocol ${module.href} --seed 4 --inspect`);
  });
});
