import { expect } from 'chai';
import { unpack } from 'msgpackr';
import { DataCodec } from '../../../../machines/actor-system/data/codec/data-codec.ts';
import { applyPatches, isPatch } from '../../../../machines/actor-system/data/patches/patch.ts';
import { PatchWriter } from '../../../../machines/actor-system/data/patches/patch-writer.ts';
import { fixed } from '../../../../machines/actor-system/data/patches/shadow.ts';
import {
  codecs,
  edit,
  initialContext,
} from '../../../../src/tools/simulation/protocols/actors/growth/random-edits.ts';
import { isLong } from '../../../long.ts';

const codec = new DataCodec(codecs);

const write = (writer: PatchWriter, context: unknown) =>
  writer.write((sink) => codec.walk({ context }, sink));

const loadedFrom = (bytes: Uint8Array) => new PatchWriter({ bytes, value: codec.unpack(bytes) as object });

/** Equal bytes mean equal values, with the same order of keys and the same shared objects. */
function expectToHold(bytes: Uint8Array, context: unknown, message?: string): void {
  const stored = codec.unpack(bytes) as { context: unknown };
  expect(Buffer.compare(codec.pack(stored.context), codec.pack(context)), message).to.equal(0);
}

describe('PatchWriter', () => {
  it('reproduces the value after random edits, in place and to copies, also when it resumes from bytes', () => {
    let patches = 0;
    for (let seed = 1; seed <= (isLong ? 2000 : 25); seed++) {
      let writer = new PatchWriter();
      let context = initialContext(seed);
      let base: Uint8Array = write(writer, context);
      let unapplied: Uint8Array[] = [];
      for (let step = 1; step <= 30; step++) {
        context = edit(context, 100 * seed + step);
        const data = write(writer, context);
        if (isPatch(data)) patches += unapplied.push(data) && 1;
        else [base, unapplied] = [data, []];
        const bytes = applyPatches(base, unapplied);
        expect(bytes.length).to.equal(writer.size);
        expectToHold(bytes, context, `seed ${seed}, step ${step}`);
        // Earlier releases decode the tokens with msgpackr, which checks their count.
        unpack(Buffer.from(bytes.subarray(1)));
        if (step % 7 === 0) writer = loadedFrom(bytes);
      }
    }
    expect(patches).to.be.above(300);
  });

  const message = (id: number) => ({ id, role: 'user', isRead: false, tags: [], text: `text ${id % 3}` });
  const range = (length: number) => Array.from({ length }, (_, index) => index);
  const large = () => ({
    draft: null as unknown,
    messages: range(2000).map(message),
    numbers: range(2000).map((number) => number / 3),
    byKey: Object.fromEntries(range(2000).map((id) => [`key-${id}`, id])),
    map: new Map(range(2000).map((id) => [id, message(id)])),
    dated: range(500).map((id) => ({ at: new Date(id), path: [] })),
    text: range(5000).join(' '),
    samples: new Float64Array(range(5000)),
  });
  const EDITS: Record<string, (context: ReturnType<typeof large>) => unknown> = {
    'appending to an array': ({ messages }) => messages.push(message(-1)),
    'removing from the front of an array': ({ messages, numbers }) => [messages.shift(), numbers.shift()],
    'removing most of an array while appending': ({ messages }) => [
      messages.splice(0, 1800),
      messages.push(message(-1)),
    ],
    'inserting at the front of an array': ({ messages }) => messages.unshift(message(-1)),
    'replacing an element': ({ messages }) => messages.splice(900, 1, message(-1)),
    'setting a key of an object': ({ byKey }) => Object.assign(byKey, { 'key-900': 'x' }),
    'adding a key to an object': ({ byKey }) => Object.assign(byKey, { added: 1 }),
    'deleting a key of an object': ({ byKey }) => delete byKey['key-900'],
    'setting and deleting keys of a Map': ({ map }) =>
      map.set(900, message(-1)).set(-1, message(-1)).delete(0),
    'adding an object with new keys before all others': (context) =>
      Object.assign(context, { draft: { to: 'x' } }),
    'appending to a string': (context) => Object.assign(context, { text: `${context.text} more` }),
    'changing a typed array': ({ samples }) => samples.fill(-1, 100, 101).fill(-1, 4000, 4001),
    'copying small objects that lie between other values': ({ dated }) =>
      dated.map((entry) => Object.assign(entry, { path: [] })),
    'replacing everything with a copy': (context) => Object.assign(context, structuredClone(context)),
  };
  for (const [title, change] of Object.entries(EDITS))
    it(`writes a small patch for ${title}, also after a load`, () => {
      const context = large();
      const writer = new PatchWriter();
      const base = write(writer, context);
      change(context);
      for (const patch of [write(writer, context), write(loadedFrom(base), context)]) {
        expect(patch.length).to.be.below(200);
        expectToHold(applyPatches(base, [patch]), context);
      }
    });

  type Item = Record<string | symbol, unknown> & { list: unknown[] };
  const IN_PLACE: Record<string, (item: Item, other: Item) => unknown> = {
    'a zero that becomes negative': (item) => Object.assign(item, { zero: -0 }),
    'a negative zero that becomes the number of its tag': (item) => Object.assign(item.list, [-2]),
    'a renamed key': (item) => delete item.last && Object.assign(item, { other: undefined }),
    'a deleted key without a value': (item) => delete item.last,
    'a hole': ({ list }) => delete list[1] && Object.assign(list, { name: undefined }),
    'a property of an array': ({ list }) => Object.assign(list, { name: 1 }),
    'a new prototype': (item) => Object.setPrototypeOf(item, null),
    'a part that becomes shared with a later object': (item, other) =>
      Object.assign(item, { last: other.list }),
    'a part that becomes shared with an earlier object': (item, other) =>
      Object.assign(other, { last: item.list }),
    'a function': (item) => Object.assign(item, { last: () => {} }),
    'a symbol key': (item) => Object.assign(item, { [Symbol('key')]: 1 }),
  };
  for (const [title, change] of Object.entries(IN_PLACE))
    it(`notices ${title} in an object that it has packed before`, () => {
      const itemOf = (): Item => ({
        zero: 0,
        list: [title.includes('tag') ? -0 : 0, undefined],
        last: undefined,
      });
      const context = { items: [itemOf(), itemOf()] as const, text: 'x'.repeat(5000) };
      const writer = new PatchWriter();
      const base = write(writer, context);
      change(...context.items);
      const [expected, reported]: [unknown[], unknown[]] = [[], []];
      codec.pack({ context }, (loss) => expected.push(loss));
      const patch = writer.write((sink) => codec.walk({ context }, sink, (loss) => reported.push(loss)));
      expectToHold(applyPatches(base, [patch]), context);
      expect(reported).to.deep.equal(expected);
    });

  it('reads a fixed object only until it has proved exact, but still checks the objects and losses within it', () => {
    let reads = 0;
    const constant = fixed({
      list: fixed([1]),
      get counted() {
        return ++reads && 1;
      },
    });
    const output = { count: 0 };
    const context = {
      constant,
      entries: [fixed({ output }), fixed({ input: () => {} })],
      output: [output],
      text: 'x'.repeat(5000),
    };
    const writer = new PatchWriter();
    let bytes: Uint8Array = write(writer, context);
    let losses = 0;
    for (const count of [0, 0, 0, 1, 1, 1, 2]) {
      output.count = count;
      bytes = applyPatches(bytes, [writer.write((sink) => codec.walk({ context }, sink, () => losses++))]);
      const stored = (codec.unpack(bytes) as { context: typeof context }).context;
      expect(stored.entries[0]).to.have.property('output', stored.output[0]);
      expect(stored.output).to.deep.equal([{ count }]);
    }
    expect({ reads, losses }).to.deep.equal({ reads: 2, losses: 7 });
  });

  it('does not keep a deleted key in the snapshot', () => {
    const context = { ...large(), emails: { 'ada@example.com': 1 } as object };
    const writer = new PatchWriter();
    const base = write(writer, context);
    const bytes = applyPatches(base, [write(writer, { ...context, emails: {} })]);
    expect(Buffer.from(bytes).includes('ada@')).to.equal(false);
  });
});
