import { expect } from 'chai';
import { RemoteActor } from '../../../../../src/durable/logic/remote-actor.ts';
import { fromJson, toJson } from '../../../../../src/tools/inspector/api/json-values.ts';

describe('the JSON form of values', () => {
  it('converts values that JSON lacks in both directions', () => {
    for (const [value, json] of [
      [
        [undefined, Number.NaN, -0],
        [{ $undefined: true }, { $number: 'NaN' }, { $number: '-0' }],
      ],
      [new Map([[1n, new Set(['a'])]]), { $map: [[{ $bigint: '1' }, { $set: ['a'] }]] }],
      [new Date(0), { $date: '1970-01-01T00:00:00.000Z' }],
      [Buffer.of(1, 2, 3), { $bytes: 'AQID' }],
      [new RemoteActor('order', 'a'), { $actor: { machine: 'order', id: 'a', path: [] } }],
      [
        { $date: 1, $$: 2, $: 3 },
        { $$date: 1, $$$: 2, $$: 3 },
      ],
      [JSON.parse('{"__proto__":{"a":1}}'), JSON.parse('{"__proto__":{"a":1}}')],
    ]) {
      expect(toJson(value)).to.deep.equal(json);
      expect(fromJson(json, 'event')).to.deep.equal(value);
    }
  });

  it('shows errors, instances and cycles', () => {
    const error = Object.assign(new TypeError('a', { cause: 1n }), { code: 7, stack: 'frames' });
    expect(toJson(error)).to.deep.equal({
      $error: { name: 'TypeError', message: 'a', cause: { $bigint: '1' }, code: 7, stack: 'frames' },
    });
    expect(toJson([new URL('a:b'), Int8Array.of(-1)])).to.deep.equal([
      { $instance: { class: 'URL', value: 'a:b' } },
      { $instance: { class: 'Int8Array', value: [-1] } },
    ]);
    const parent = { children: [] as object[] };
    parent.children.push(parent);
    expect(toJson(parent)).to.deep.equal({ children: [{ $cycle: 2 }] });
  });

  it('truncates long, deep and exponentially large values', () => {
    expect(toJson({ text: 'a'.repeat(100), other: 1 }, 30)).to.deep.equal({
      text: { $truncated: 90, $start: 'a'.repeat(10) },
      $truncated: 1,
    });
    let [shared, deep]: unknown[] = [];
    for (let level = 0; level < 60; level++) shared = [shared, shared];
    for (let level = 0; level < 100_000; level++) deep = [deep];
    for (const value of [shared, deep, new Array(1e9), Buffer.alloc(1e5)])
      expect(JSON.stringify(toJson(value, 1000)))
        .to.include('$truncated')
        .and.have.length.below(3000);
  });

  it('rejects malformed and unknown tags with their path', () => {
    for (const a of [{ $bigint: 1 }, { $map: [1] }, { $actor: null }, { $truncated: 1 }, { $set: [], b: 1 }])
      expect(() => fromJson({ a }, 'event')).to.throw(/^event\.a/);
  });
});
