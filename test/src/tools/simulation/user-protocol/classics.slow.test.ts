import { expect } from 'chai';
import { type DefinedProtocol, exploreSmallWorld } from 'synod/simulation';
import { isLong } from '../../../../long.ts';
import { lease, paxos, raftElection, ricartAgrawala } from './classics.ts';

/** A small part of the states that the command's default minute visits. */
const STATES = isLong ? 1_500_000 : 160_000;

const exploreByDefault = (protocol: DefinedProtocol) =>
  exploreSmallWorld({
    protocol,
    alternates: true,
    surprises: Number.POSITIVE_INFINITY,
    isOver: ({ states }) => states > STATES,
  });

describe('the default exploration', () => {
  for (const [title, protocol, invariant] of [
    ['Paxos with a promise that is not stored', paxos('promise not stored'), 'agreement'],
    ['Paxos with a promise that accepting does not raise', paxos('promise not raised'), 'agreement'],
    ['a Raft election that counts a stale vote', raftElection('stale vote'), 'election safety'],
    ['Ricart-Agrawala in which both nodes defer', ricartAgrawala('both defer'), 'deadlock'],
  ] as const)
    it(`finds the bug of ${title}`, async () => {
      expect((await exploreByDefault(protocol)).found?.story.violation?.invariant).to.equal(invariant);
    });

  for (const define of [paxos, raftElection, ricartAgrawala, lease])
    it(`raises no alarm for a correct ${define.name}, and completes both kinds of search`, async () => {
      const { found, passes } = await exploreByDefault(define());
      expect(found?.story).to.equal(undefined);
      expect(passes.some(({ anyOrder, isWhole }) => anyOrder && isWhole)).to.equal(true);
      expect(passes.some(({ bySurprises }) => bySurprises.length > 1)).to.equal(true);
    });

  it('differs from a search with independent clocks, which breaks the lease', async () => {
    expect((await exploreSmallWorld({ protocol: lease() })).found?.story.violation?.invariant).to.equal(
      'exclusion',
    );
  });
});
