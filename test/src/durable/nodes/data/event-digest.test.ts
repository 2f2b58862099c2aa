import { expect } from 'chai';
import { DataCodec } from '../../../../../src/durable/data/codec/data-codec.ts';
import { digestOf } from '../../../../../src/durable/data/event-digest.ts';
import { keyedOperation } from '../../../../../src/durable/data/key-record.ts';
import { RemoteActor } from '../../../../../src/durable/logic/remote-actor.ts';

class Euros {}
class Dollars {}

const codecOf = (type: new () => object) => ({
  test: (value: unknown) => value instanceof type,
  encode: () => 5,
  decode: () => expect.fail('user code has run'),
});
const codec = new DataCodec({ euros: codecOf(Euros), dollars: codecOf(Dollars) });
const digest = (value: unknown): string => digestOf(codec.pack({ type: 'event', value }));

function cycle(name: string): object {
  const value: Record<string, unknown> = { name };
  return Object.assign(value, { self: value });
}

describe('the digest of an event', () => {
  it('is the same for values that differ only in their representation', () => {
    const shared = { text: 'x'.repeat(1000) };
    const pairs = [
      [
        { a: 1, b: { c: 2, d: 3 } },
        { b: { d: 3, c: 2 }, a: 1, e: undefined },
      ],
      [
        [shared, shared],
        [{ ...shared }, { ...shared }],
      ],
      [new Set([1, { a: 2 }]), new Set([{ a: 2 }, 1])],
      [Object.create(null), {}],
      [Buffer.of(1), Uint8Array.of(1)],
      [new Error('planned'), new Error('planned')],
      [cycle('a'), cycle('a')],
      [-0, 0],
    ];
    for (const [one, other] of pairs) expect(digest(one)).to.equal(digest(other));
  });

  it('differs for all other values', () => {
    const values = [
      ...[undefined, null, 1, '1', 1n, true, 'true', Object(1), Object(2), 'a', '\ud800', '\ud801'],
      ...[[], {}, [undefined], new Array(1), [1, 2], [2, 1], { 0: 1 }, { a: '1,"b":2' }, { a: 1, b: 2 }],
      ...[new Map([[1, 1]]), new Map([[1, 2]]), new Set([1]), new Date(1), new Date(2), /a/, /a/g],
      ...[new URL('a:b'), new URL('a:c'), Uint8Array.of(1), Uint8Array.of(2), Int8Array.of(1)],
      ...[new ArrayBuffer(1), new ArrayBuffer(2), new Error('a'), new Error('b'), new TypeError('a')],
      ...[new Error('a', { cause: 1 }), new AggregateError([1]), new AggregateError([2])],
      ...[new RemoteActor('a', 'b'), new RemoteActor('a', 'c'), cycle('a'), cycle('b')],
      ...[new Euros(), new Dollars(), 5],
    ];
    expect(new Set(values.map(digest)).size).to.equal(values.length);
  });

  it('handles deep nesting, and objects that are shared on every level', () => {
    const nested = (leaf: number) =>
      Array.from({ length: 5000 }).reduce<unknown>((inner) => [inner, inner], leaf);
    expect(digest(nested(1))).to.not.equal(digest(nested(2)));
  });

  it('is stable, like the hash of a key, because both are stored', () => {
    const data = codec.pack({ type: 'pay', items: [{ cents: 5n }, 'é'], at: new Date(0) });
    const { hash, digest } = keyedOperation({ machine: 'order', id: 'o-17', data }, 'k', 'acceptance');
    expect([hash, digest]).to.deep.equal(['xVOUz8HejM_1YlsjAqA9vTuXAzL', 'pOC0jPxx8k_PlgKea1PU9VnsTWB']);
  });
});
