import { expect } from 'chai';
import { RecordedSession } from '../../../../src/tools/inspector/sessions/recorded-session.ts';
import { traceExperiment } from '../../../../src/tools/simulation/record.ts';

describe('RecordedSession', () => {
  it('provides the charts, the history, and actor contexts at any past moment', async () => {
    const trace = await traceExperiment('seed 9', { protocol: 'raft', seed: 9, nodes: 3, faultPhaseMs: 50 });
    await using session = new RecordedSession(trace);
    const { title, world, charts, violation } = await session.introduce();
    expect([title, world, violation]).to.deep.equal(['Raft', 'recorded', undefined]);
    expect(charts).to.have.property('server');
    const records = session.history.from(0, Number.POSITIVE_INFINITY);
    expect(records.map(({ event }) => event))
      .to.include.members(['start', 'send', 'state'])
      .and.not.to.include('turn');
    const leads = records.findIndex(
      (record) => record.event === 'state' && JSON.stringify(record.after).startsWith('{"leader"'),
    );
    const { node } = records[leads] as { readonly node: string };
    const termAt = async (at: number) => {
      const answer = await session.look({ at, roles: ['server'], path: ['term'] });
      return answer?.[node]?.[0];
    };
    expect(await termAt(leads)).to.deep.include({ address: `${node}/server`, context: 1 });
    expect((await termAt(leads))?.value).to.have.property('leader');
    expect((await termAt(leads - 1))?.value).to.have.property('candidate');
  });

  it('reports the invariant that the recorded run violated', async () => {
    const trace = await traceExperiment('seed 1', { protocol: 'raft', seed: 1, nodes: 1, faultPhaseMs: 1 });
    const outcome = { violated: true, invariant: 'x', message: 'x: y' } as const;
    await using session = new RecordedSession({ ...trace, outcome });
    expect((await session.introduce()).violation).to.deep.equal({ invariant: 'x', message: 'x: y' });
  });
});
