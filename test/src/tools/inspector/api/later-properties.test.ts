import { expect } from 'chai';
import { toJson } from '../../../../../src/tools/inspector/api/json-values.ts';

const long = Array.from({ length: 1000 }, (_, index) => ({ role: 'user', text: `message ${index}` }));

describe('the JSON form of an object with a long array', () => {
  it('keeps the later properties at every level, within a quarter more than the limit', () => {
    const json = toJson(
      { chat: { long, other: long, topic: 'refund' }, more: long, calls: [{ id: 7 }] },
      4000,
    );
    expect(json).to.deep.nested.include({ 'chat.topic': 'refund', 'more[0]': long[0], calls: [{ id: 7 }] });
    expect(JSON.stringify(json)).to.have.length.below(5000);
  });

  it('omits the later properties if there are too many', () => {
    expect(toJson({ long, ...Object.fromEntries(long.map(({ text }) => [text, 1])) }, 4000)).to.include({
      $truncated: 1000,
    });
  });
});
