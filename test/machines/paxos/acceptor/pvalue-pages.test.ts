import { expect } from 'chai';
import { FIRST_PAGE, pageOf } from '../../../../machines/paxos/acceptor/pvalue-pages.ts';
import { scout } from '../../../../machines/paxos/leader/scout.ts';
import { RoleDriver } from '../../role-driver.ts';

const ballot = { round: 1, leader: 'a' };
const accepted = new Map(
  [5, 1, 4, 2, 3].map((slot) => [slot, { ballot, slot, batch: [new Uint8Array(500)] }]),
);
const acceptor = { accepted, incarnation: 0, settings: { catchUpBytesMax: 100 } };
const slotsOf = (...asked: Parameters<typeof pageOf>) => pageOf(...asked).accepted.map(({ slot }) => slot);

describe('paging of pvalues', () => {
  const first = pageOf(acceptor, { cursor: FIRST_PAGE }, 2);
  const cursor = first.next!;

  it('returns pvalues page by page', () => {
    expect(slotsOf(acceptor, { cursor: FIRST_PAGE }, 2)).to.deep.equal([2, 3]);
    expect(slotsOf(acceptor, { cursor }, 2)).to.deep.equal([4, 5]);
  });

  it('restarts from the first page if the acceptor has lost its journal in the meantime', () => {
    expect(slotsOf({ ...acceptor, incarnation: 1 }, { cursor }, 2)).to.deep.equal([2, 3]);
  });

  it('makes a scout count a promise only with the last page, and request each page once', () => {
    const role = new RoleDriver(scout, 'a/scout/1', {
      ballot,
      nodes: ['a', 'b', 'c'],
      fromSlot: 2,
      retryMs: 60,
    });
    const answer = (page: object, node: string) =>
      role.receive({ type: 'p1b', ballot, floor: 1, ...page }, `${node}/acceptor`);
    expect(answer(first, 'b')[0]).to.deep.include({
      to: 'b/acceptor',
      message: { type: 'p1a', ballot, fromSlot: 2, cursor },
    });
    answer({ cursor: FIRST_PAGE, accepted: [] }, 'a');
    expect(answer(first, 'b')).to.deep.equal([]);
    expect(role.is('gathering')).to.equal(true);
    answer(pageOf(acceptor, { cursor }, 2), 'b');
    expect(role.is('adopted')).to.equal(true);
    expect([...(role.output as { accepted: Map<number, unknown> }).accepted.keys()]).to.deep.equal([
      2, 3, 4, 5,
    ]);
  });

  it('keeps a scout from counting a last page without the pages before it', () => {
    const role = new RoleDriver(scout, 'a/scout/1', { ballot, nodes: ['a'], fromSlot: 2, retryMs: 60 });
    role.receive({ type: 'p1b', ballot, floor: 1, ...pageOf(acceptor, { cursor }, 2) }, 'a/acceptor');
    expect(role.is('gathering')).to.equal(true);
  });

  it('leaves a large pvalue out of the first page, whose request is repeated after each timeout', () => {
    const large = new Map([[1, { ballot, slot: 1, batch: [new Uint8Array(5000)] }]]);
    const { accepted: sent, next } = pageOf({ ...acceptor, accepted: large }, { cursor: FIRST_PAGE }, 1);
    expect(sent).to.deep.equal([]);
    expect(slotsOf({ ...acceptor, accepted: large }, { cursor: next! }, 1)).to.deep.equal([1]);
  });
});
