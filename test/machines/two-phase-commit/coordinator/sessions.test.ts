import { expect } from 'chai';
import { SessionTable } from '../../../../machines/two-phase-commit/coordinator/sessions.ts';

describe('SessionTable', () => {
  it('assigns different session ids in different incarnations', () => {
    const first = new SessionTable(1, 10).open('clients/a');
    const second = new SessionTable(2, 10).open('clients/a');
    expect(first.id).not.to.equal(second.id);
  });

  it('does not recognize a session from an earlier incarnation', () => {
    const { id } = new SessionTable(1, 10).open('clients/a');
    const table = new SessionTable(2, 10);
    table.open('clients/a');
    expect(table.use(id, 'clients/a', 1)).to.equal(undefined);
  });

  it('evicts the least recently used session when it is full', () => {
    const table = new SessionTable(1, 2);
    const [a, b] = [table.open('clients/a'), table.open('clients/b')];
    table.use(a.id, 'clients/a', 1);
    table.open('clients/c');
    expect(table.use(b.id, 'clients/b', 1)).to.equal(undefined);
    expect(table.use(a.id, 'clients/a', 1)).to.equal(a);
  });

  it('evicts a session only after all its transactions are decided', () => {
    const table = new SessionTable(1, 1);
    const a = table.open('clients/a');
    a.outcomes.set(1, undefined);
    const b = table.open('clients/b');
    expect(table.use(a.id, 'clients/a', 1)).to.equal(a);
    a.outcomes.set(1, [1, 'committed', 1]);
    table.open('clients/c');
    for (const { id, client } of [a, b]) expect(table.use(id, client, 1)).to.equal(undefined);
  });

  it('drops the outcomes that the client has confirmed, however large the confirmed number is', () => {
    const table = new SessionTable(1, 2);
    const session = table.open('clients/a');
    for (const number of [1, 2, 3, 9]) session.outcomes.set(number, [number, 'unknown']);
    table.use(session.id, 'clients/a', 3);
    expect([...session.outcomes.keys()]).to.deep.equal([3, 9]);
    table.use(session.id, 'clients/a', 2);
    expect(session.below).to.equal(3);
    table.use(session.id, 'clients/a', Number.MAX_SAFE_INTEGER);
    expect(session.outcomes.size).to.equal(0);
  });

  it('keeps one inherited session for each session id from another coordinator', () => {
    const { id } = new SessionTable(1, 10).open('clients/a');
    const table = new SessionTable(2, 10);
    const session = table.inherit(id, 'clients/a');
    session.outcomes.set(3, undefined);
    expect(table.inherit(id, 'clients/a')).to.equal(session);
    expect(table.use(id, 'clients/a', 1)).to.equal(session);
    expect(session.isInherited).to.equal(true);
  });
});
