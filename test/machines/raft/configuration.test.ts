import { expect } from 'chai';
import {
  type Configuration,
  initialConfiguration,
  isJoint,
  isVoter,
  latestOf,
  membersOf,
  nextIncarnationOf,
  nodeOfMember,
} from '../../../machines/raft/configuration.ts';
import { isQuorum, quorumValue } from '../../../machines/raft/rules/quorum.ts';
import fc from '../../fast-check.ts';
import { configuration } from './values.ts';

const NODES = ['a', 'b', 'c', 'd', 'e', 'f'];

const voters = fc.uniqueArray(fc.constantFrom(...NODES), { minLength: 1 });
const configurations = fc.record({
  voters,
  nextVoters: fc.oneof(fc.constant<string[]>([]), voters),
  learners: fc.subarray(NODES),
});

/** Reference implementation: counts whether more than half of the nodes agree. */
function isMajority(nodes: readonly string[], agrees: (node: string) => boolean): boolean {
  let count = 0;
  for (const node of nodes) if (agrees(node)) count += 1;
  return count > nodes.length - count;
}

function mayDecide({ voters: old, nextVoters }: Configuration, agrees: (node: string) => boolean): boolean {
  return isMajority(old, agrees) && (nextVoters.length === 0 || isMajority(nextVoters, agrees));
}

describe('a configuration (thesis, chapter 4)', () => {
  it('requires a majority of the voters for a quorum, and both majorities if it is joint (section 4.3)', async () => {
    await fc.assert(
      fc.property(configurations, fc.subarray(NODES), (given, agreeing) => {
        const agrees = (node: string) => agreeing.includes(node);
        expect(isQuorum(given, agrees)).to.equal(mayDecide(given, agrees));
      }),
    );
  });

  it('computes the highest value that a quorum has reached', async () => {
    await fc.assert(
      fc.property(configurations, fc.array(fc.nat(9), { minLength: 6, maxLength: 6 }), (given, reached) => {
        const reachedBy = (node: string) => reached[NODES.indexOf(node)]!;
        let highest = 0;
        for (let value = 1; value <= 9; value++) {
          if (mayDecide(given, (node) => reachedBy(node) >= value)) highest = value;
        }
        expect(quorumValue(given, reachedBy)).to.equal(highest);
      }),
    );
  });

  it('has intersecting quorums, including across consecutive steps of a membership change', async () => {
    const deciding = (given: Configuration) =>
      fc.subarray(NODES).filter((group) => mayDecide(given, (node) => group.includes(node)));
    const step = fc.tuple(voters, voters).chain(([from, to]) => {
      const joint = configuration(from, { next: to });
      const steps = [configuration(from), joint, configuration(to)];
      return fc
        .constantFrom<readonly [Configuration, Configuration]>(
          [steps[0]!, steps[0]!],
          [steps[0]!, joint],
          [joint, joint],
          [joint, steps[2]!],
        )
        .chain(([now, next]) => fc.tuple(fc.constant([now, next] as const), deciding(now), deciding(next)));
    });
    await fc.assert(
      fc.property(step, ([[now, next], some, others]) => {
        expect(isQuorum(now, (node) => some.includes(node))).to.equal(true);
        expect(isQuorum(next, (node) => others.includes(node))).to.equal(true);
        expect(some.filter((node) => others.includes(node))).to.not.deep.equal([]);
      }),
    );
  });

  it('has no quorum without voters', () => {
    expect(isQuorum(initialConfiguration([]), () => true)).to.equal(false);
    expect(quorumValue(initialConfiguration([]), () => 9)).to.equal(0);
  });

  it('does not count learners toward a quorum (section 4.2.1)', () => {
    const given = configuration(['a', 'b', 'c'], { learners: ['d', 'e', 'f'] });
    expect(isQuorum(given, (node) => ['a', 'd', 'e', 'f'].includes(node))).to.equal(false);
    expect(isVoter(given, 'd')).to.equal(false);
  });

  it('lists each member exactly once', () => {
    const given = configuration(['a', 'b'], { next: ['b', 'c'], learners: ['d'] });
    expect(membersOf(given)).to.have.members(['a', 'b', 'c', 'd']);
    expect(membersOf(given)).to.have.length(4);
    expect([isJoint(given), isVoter(given, 'a'), isVoter(given, 'c')]).to.deep.equal([true, true, true]);
  });
});

describe('a member id', () => {
  it('identifies one incarnation of a node', () => {
    expect(nextIncarnationOf('2')).to.equal('2#1');
    expect(nextIncarnationOf('2#9')).to.equal('2#10');
    expect(['2', '2#1', '12#3'].map(nodeOfMember)).to.deep.equal(['2', '2', '12']);
  });

  it('finds the latest incarnation of a node among the members', () => {
    const members = ['1', '2', '2#10', '2#9', '12#11'];
    expect(latestOf(members, '2')).to.equal('2#10');
    expect(latestOf(members, '1')).to.equal('1');
    expect(latestOf(members, '3')).to.equal(undefined);
    expect(members, 'the input array is not reordered').to.deep.equal(['1', '2', '2#10', '2#9', '12#11']);
  });
});
