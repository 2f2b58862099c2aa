import { expect } from 'chai';
import { LinkStateTable } from '../../../../machines/eventual/routing/link-states.ts';
import { shortestRoutes } from '../../../../machines/eventual/routing/routes.ts';

/** Builds links that both ends advertise. */
function linksOf(...pairs: readonly (readonly [number, number])[]): Map<number, number[]> {
  const links = new Map<number, number[]>();
  for (const [a, b] of pairs) {
    links.set(a, [...(links.get(a) ?? []), b]);
    links.set(b, [...(links.get(b) ?? []), a]);
  }
  return links;
}

const routes = (from: number, links: ReadonlyMap<number, readonly number[]>) =>
  Object.fromEntries(shortestRoutes(from, links));

describe('shortestRoutes', () => {
  it('finds the next hop to every server of a chain', () => {
    const chain = linksOf([0, 1], [1, 2], [2, 3]);
    expect(routes(0, chain)).to.deep.equal({ 1: 1, 2: 1, 3: 1 });
    expect(routes(2, chain)).to.deep.equal({ 0: 1, 1: 1, 3: 3 });
  });

  it('chooses the shortest route, and breaks ties by the lowest ids', () => {
    expect(routes(0, linksOf([0, 9], [0, 1], [1, 2], [9, 3], [2, 3]))).to.deep.equal({
      1: 1,
      2: 1,
      3: 9,
      9: 9,
    });
    expect(routes(0, linksOf([0, 2], [0, 1], [2, 3], [1, 3]))).to.deep.equal({ 1: 1, 2: 2, 3: 1 });
  });

  it('returns no route to an unreachable server or to the source itself', () => {
    expect(routes(0, linksOf([0, 1], [2, 3]))).to.deep.equal({ 1: 1 });
    expect(routes(0, new Map())).to.deep.equal({});
    expect(routes(0, linksOf([0, 1], [1, 2], [2, 0]))).to.deep.equal({ 1: 1, 2: 2 });
  });

  it('ignores a link that only one end advertises', () => {
    const links = linksOf([0, 1], [1, 2]);
    links.set(2, []);
    expect(routes(0, links)).to.deep.equal({ 1: 1 });
  });
});

describe('LinkStateTable', () => {
  const state = (server: number, sequence: number, ...neighbours: number[]) => ({
    server,
    sequence,
    neighbours,
  });

  it('keeps the link state with the highest sequence number for each server', () => {
    const table = new LinkStateTable(0);
    expect(table.receive(state(1, 5, 0))).to.equal('new');
    expect(table.receive(state(1, 5, 0))).to.equal('known');
    expect(table.receive(state(1, 4, 0, 2))).to.equal('older');
    expect(table.of(1)).to.deep.equal(state(1, 5, 0));
    expect(table.receive(state(1, 6, 2))).to.equal('new');
    expect(table.links.get(1)).to.deep.equal([2]);
  });

  it('keeps its own neighbours but advances its sequence when it receives its link state from before a restart', () => {
    const table = new LinkStateTable(0);
    expect(table.announce([1])).to.deep.equal(state(0, 1, 1));
    expect(table.receive(state(0, 1, 1)), 'its current link state').to.equal('known');
    expect(table.receive(state(0, 57, 1, 2))).to.equal('mine');
    expect(table.own).to.deep.equal(state(0, 58, 1));
    expect(table.receive(state(0, 57, 1, 2)), 'once').to.equal('known');
    expect(table.announce([2]).sequence).to.equal(59);
  });

  it('expires a link state that is not refreshed', () => {
    const table = new LinkStateTable(0);
    table.announce([1]);
    table.receive(state(1, 1, 0));
    table.receive(state(2, 1, 1));
    expect(table.age(60, 100)).to.equal(false);
    table.receive(state(2, 2, 1));
    expect(table.age(60, 100)).to.equal(true);
    expect([...table.links.keys()]).to.deep.equal([0, 2]);
  });

  it('omits the servers beyond hopsMax', () => {
    const chain = new Map([
      [0, [1]],
      [1, [0, 2]],
      [2, [1, 3]],
      [3, [2]],
    ]);
    expect([...shortestRoutes(0, chain, 2).keys()]).to.deep.equal([1, 2]);
  });
});
