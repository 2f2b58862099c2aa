import { expect } from 'chai';
import { unpack } from 'msgpackr';
import { type Random, seededRandom } from '../../../../../actors/core/world.ts';
import { DataCodec } from '../../../../../src/durable/data/codec/data-codec.ts';
import { applyPatches, isPatch } from '../../../../../src/durable/data/patches/patch.ts';
import { PatchWriter } from '../../../../../src/durable/data/patches/patch-writer.ts';
import { fixed, SNAPSHOTS_PER_FREEZE_CHECK } from '../../../../../src/durable/data/patches/shadow.ts';
import { objectsIn } from '../../../../../src/durable/logic/references.ts';
import {
  Amount,
  codecs,
  edit,
  type Fields,
  initialContext,
} from '../../../../../src/protocols/durable/growth/random-edits.ts';
import { seeds } from '../../../../seeds.ts';

const codec = new DataCodec(codecs);

const write = (writer: PatchWriter, context: unknown) =>
  writer.write((sink) => codec.walk({ context }, sink));

const loadedFrom = (bytes: Uint8Array) => new PatchWriter({ bytes, value: codec.unpack(bytes) as object });

/** Equal bytes mean equal values, with the same order of keys and the same shared objects. */
function expectToHold(bytes: Uint8Array, context: unknown, message?: string): void {
  const stored = codec.unpack(bytes) as { context: unknown };
  expect(Buffer.compare(codec.pack(stored.context), codec.pack(context)), message).to.equal(0);
}

/** Writes an unchanged context until the writer has noticed its frozen objects. Returns the resulting snapshot. */
function settle(writer: PatchWriter, context: unknown, base: Uint8Array = Uint8Array.of()): Uint8Array {
  let bytes = base;
  for (let count = 0; count <= SNAPSHOTS_PER_FREEZE_CHECK; count++)
    bytes = applied(bytes, write(writer, context));
  return bytes;
}

const applied = (bytes: Uint8Array, data: Uint8Array) => (isPatch(data) ? applyPatches(bytes, [data]) : data);

/** Freezes each object but the context itself with a probability. */
function freezeSome(context: object, percent: number, random: Random): void {
  for (const object of objectsIn(context))
    if (object !== context && !ArrayBuffer.isView(object) && random.integer(1, 100) <= percent)
      Object.freeze(object);
}

/** Like `edit`, but stops at the first attempt to change a frozen object. */
function editUnlessFrozen(context: Fields, seed: number): Fields {
  try {
    return edit(context, seed);
  } catch (error) {
    if (error instanceof TypeError) return context;
    throw error;
  }
}

describe('PatchWriter', () => {
  it('reproduces the value after random edits, in place and to copies, also when it resumes from bytes', () => {
    let patches = 0;
    for (const seed of seeds(25, 2000)) {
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

  for (const percent of [10, 100])
    it(`reproduces the value after random edits if each step freezes ${percent}% of the objects`, () => {
      for (const seed of seeds(6, 500)) {
        const random = seededRandom(seed);
        const writer = new PatchWriter();
        let context = initialContext(seed);
        let bytes: Uint8Array = write(writer, context);
        for (let step = 1; step <= 30; step++) {
          if (step % 8 === 2) bytes = settle(writer, context, bytes);
          context = editUnlessFrozen(context, 100 * seed + step);
          freezeSome(context, percent, random);
          bytes = applied(bytes, write(writer, context));
          expectToHold(bytes, context, `seed ${seed}, step ${step}`);
        }
      }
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

  it('stops reading the objects that have been frozen since it first packed them', () => {
    const context = { messages: range(200).map(message) };
    const writer = new PatchWriter();
    // A getter or a proxy would itself prevent the shortcut, but every read of an object includes this call.
    const countReads = (): number => {
      const { getPrototypeOf } = Object;
      const objects = objectsIn(context);
      let reads = 0;
      Object.getPrototypeOf = (object) => {
        if (objects.has(object)) reads += 1;
        return getPrototypeOf(object);
      };
      try {
        write(writer, context);
      } finally {
        Object.getPrototypeOf = getPrototypeOf;
      }
      return reads;
    };
    const countLaterReads = () =>
      range(SNAPSHOTS_PER_FREEZE_CHECK + 1)
        .map(countReads)
        .at(-1);
    expect(countLaterReads()).to.equal(402);
    freezeSome(context, 100, seededRandom(1));
    expect(countLaterReads()).to.equal(2);
  });

  const { freeze } = Object;
  /** Each function returns a frozen value, and a change to it or to the properties around it. */
  const FROZEN: Record<string, () => [value: unknown, change: (context: Fields) => unknown]> = {
    'a mutable part': (part = { count: 0 }) => [freeze({ list: freeze([part]) }), () => part.count++],
    'a getter': (count = 0) => [
      freeze(Object.defineProperty({}, 'count', { enumerable: true, get: () => count })),
      () => count++,
    ],
    'a Map': (map = new Map()) => [freeze([freeze(map)]), () => map.set(1, 1)],
    'a Date': (date = new Date(0)) => [freeze([freeze(date)]), () => date.setTime(1)],
    'a buffer': (buffer = new ArrayBuffer(1)) => [
      freeze([freeze(buffer)]),
      () => new Uint8Array(buffer).fill(1),
    ],
    'an instance whose codec reads hidden state': (cents = 0) => [
      freeze([freeze(Object.create(Amount.prototype, { cents: { get: () => cents } }))]),
      () => cents++,
    ],
    'an instance whose toJSON reads hidden state': (count = 0) => [
      freeze([freeze(Object.create({ toJSON: () => count }))]),
      () => count++,
    ],
    'a proxy that reorders its keys': (keys = ['a', 'b']) => [
      new Proxy(freeze({ a: 1, b: 2 }), { ownKeys: () => keys }),
      () => keys.reverse(),
    ],
    'the length of a sealed empty array': (list: unknown[] = Object.seal([])) => [
      freeze({ list }),
      () => Object.assign(list, { length: 1 }),
    ],
    'a part that becomes shared with an earlier property': (part = freeze({})) => [
      freeze([freeze([part])]),
      (context) => Object.assign(context, { earlier: part }),
    ],
    'a part that becomes shared with a later property': (part = freeze({})) => [
      freeze([freeze([part])]),
      (context) => Object.assign(context, { earlier: [], later: part }),
    ],
  };
  for (const [title, create] of Object.entries(FROZEN))
    it(`notices a change in frozen data through ${title}`, () => {
      const [value, change] = create();
      const context = { earlier: null, value, later: null, text: 'x'.repeat(5000) };
      const writer = new PatchWriter();
      const base = settle(writer, context);
      change(context);
      expectToHold(applyPatches(base, [write(writer, context)]), context);
    });

  it('restores the shape of a frozen object that returns to the context', () => {
    const context = { item: freeze({ returns: true }), text: 'x'.repeat(5000) };
    const writer = new PatchWriter();
    let bytes = settle(writer, context);
    for (const next of [{ ...context, item: { other: 1 } }, context])
      bytes = applied(bytes, write(writer, next));
    expectToHold(bytes, context);
  });

  it('reports the losses of a frozen object in every snapshot', () => {
    const context = [freeze({ call: () => {} }), freeze({ [Symbol('key')]: 1 })];
    const writer = new PatchWriter();
    settle(writer, context);
    let losses = 0;
    writer.write((sink) => codec.walk({ context }, sink, () => losses++));
    expect(losses).to.equal(2);
  });

  it('does not keep a deleted key in the snapshot', () => {
    const context = { ...large(), emails: { 'ada@example.com': 1 } as object };
    const writer = new PatchWriter();
    const base = write(writer, context);
    const bytes = applyPatches(base, [write(writer, { ...context, emails: {} })]);
    expect(Buffer.from(bytes).includes('ada@')).to.equal(false);
  });
});
