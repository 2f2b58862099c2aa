import { expect } from 'chai';
import {
  type AckSet,
  addAck,
  type Incarnations,
  isMajority,
  mergeIncarnations,
  NO_ACKS,
} from '../../../../machines/paxos/leader/ack-set.ts';

type Reply = readonly [node: string, testimony?: Incarnations];

function ackSetOf(...replies: readonly Reply[]): AckSet {
  return replies.reduce(
    (acks, [node, incarnations]) => addAck(acks, { from: `${node}/acceptor`, ...incarnations }),
    NO_ACKS,
  );
}

function counted(...replies: readonly Reply[]): string[] {
  return [...ackSetOf(...replies).answered.keys()].sort();
}

describe('an ack set', () => {
  it('counts each acceptor once and requires more than half of all nodes', () => {
    expect(counted(['a'], ['a'], ['b'])).to.deep.equal(['a', 'b']);
    expect(isMajority(ackSetOf(['a'], ['b']), ['a', 'b', 'c'])).to.equal(true);
    expect(isMajority(ackSetOf(['a'], ['a']), ['a', 'b', 'c'])).to.equal(false);
    expect(isMajority(ackSetOf(['a'], ['b']), ['a', 'b', 'c', 'd']), 'half').to.equal(false);
  });

  it('discards the reply of a previous incarnation once another reply reports a later one, in either order', () => {
    const previous: Reply = ['a'];
    const witness: Reply = ['b', { incarnations: { a: 1 } }];
    expect(counted(previous, witness)).to.deep.equal(['b']);
    expect(counted(witness, previous)).to.deep.equal(['b']);
    expect(counted(witness, previous, ['c'])).to.deep.equal(['b', 'c']);
  });

  it('counts the reply of an incarnation unless another reply reports a later one', () => {
    expect(counted(['a'], ['c'])).to.deep.equal(['a', 'c']);
    expect(counted(['a'], ['c', { incarnations: { b: 3 } }])).to.deep.equal(['a', 'c']);
  });

  it("counts the reply of an acceptor's latest known incarnation", () => {
    const witness: Reply = ['b', { incarnations: { a: 1 } }];
    expect(counted(witness, ['a', { incarnation: 1 }])).to.deep.equal(['a', 'b']);
    expect(counted(['a', { incarnation: 1 }], ['b', { incarnations: { a: 2 } }])).to.deep.equal(['b']);
    expect(counted(['a', { incarnation: 2 }], witness)).to.deep.equal(['a', 'b']);
  });

  it('keeps a reply when a delayed reply from a previous incarnation arrives', () => {
    expect(counted(['a', { incarnation: 1 }], ['a'])).to.deep.equal(['a']);
    expect(ackSetOf(['a', { incarnation: 1 }], ['a']).answered.get('a')).to.equal(1);
  });

  it("learns incarnations both from an acceptor's own reply and from other replies", () => {
    expect([
      ...ackSetOf(['a', { incarnation: 2 }], ['b', { incarnations: { c: 1, a: 1 } }]).incarnations,
    ]).to.deep.equal([
      ['a', 2],
      ['c', 1],
    ]);
  });
});

describe('mergeIncarnations', () => {
  it('keeps the later incarnation of each node and omits first incarnations', () => {
    const known = new Map([
      ['a', 2],
      ['b', 1],
    ]);
    expect([...mergeIncarnations(known, { a: 1, b: 3, c: 0, d: 1 })]).to.deep.equal([
      ['a', 2],
      ['b', 3],
      ['d', 1],
    ]);
    expect(mergeIncarnations(known, { a: 2, c: 0 }), 'the same map is returned if nothing changed').to.equal(
      known,
    );
    expect([...known.keys()], 'the input is not mutated').to.deep.equal(['a', 'b']);
  });
});
