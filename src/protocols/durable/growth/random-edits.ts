import { Buffer } from 'node:buffer';
import { type Random, seededRandom } from '../../../../actors/core/world.ts';
import type { Codecs } from '../../../durable/data/codec/codecs.ts';
import { pick } from '../../../tools/simulation/pick.ts';

/** A class that has a codec, and whose instances are changed in place. */
export class Amount {
  cents: number;
  constructor(cents: number) {
    this.cents = cents;
  }
}

export const codecs: Codecs = {
  amount: {
    test: (value: unknown) => value instanceof Amount,
    encode: ({ cents }: Amount) => ({ cents }),
    decode: ({ cents }: { cents: number }) => new Amount(cents),
  },
};

export type Fields = Record<string, unknown>;
type Container = Fields | unknown[] | Map<unknown, unknown> | Set<unknown>;

const PRIMITIVES = [
  0,
  -0,
  -1,
  -4,
  -32,
  -33,
  1.5,
  Number.NaN,
  2 ** 40,
  7n,
  -(10n ** 30n),
  true,
  null,
  undefined,
];
const TEXTS = ['', 'a', 'é', '\ud800', '\ufeffa', 'shapes', 'word '.repeat(20), 'é😀'.repeat(150)];
const KEYS = ['a', 'b', 'c', 'shapes', 'constructor', '\udc00', '7'];

const keyOf = (random: Random): string =>
  random.integer(0, 1) ? pick(random, KEYS) : `k${random.integer(0, 60)}`;

function randomValue(random: Random, depth: number): unknown {
  const count = random.integer(0, depth > 1 ? 25 : 4);
  const items = (): unknown[] => Array.from({ length: count }, () => randomValue(random, depth - 1));
  const leaves = [
    () => pick(random, PRIMITIVES),
    () => pick(random, TEXTS),
    () => `${random.integer(0, 999)} `.repeat(random.integer(1, 100)),
    () => new Date(random.integer(0, 999)),
    () => new Amount(random.integer(0, 999)),
    () => Buffer.alloc(random.integer(1, 700), random.integer(0, 255)),
  ];
  const containers = [
    items,
    () => Object.fromEntries(items().map((item) => [keyOf(random), item])),
    () => new Map(items().map((item) => [keyOf(random), item])),
    () => new Set(items()),
    () => items().map((item, id) => ({ id, role: 'user', item })),
  ];
  return pick<() => unknown>(random, depth > 0 && random.integer(0, 3) > 0 ? containers : leaves)();
}

/** Returns a context of a few kB. */
export function initialContext(seed: number): Fields {
  const random = seededRandom(seed);
  return Object.fromEntries(KEYS.map((key) => [key, randomValue(random, 2)]));
}

/** Makes a few random edits, each either in place or to a copy, and returns the resulting context. */
export function edit(context: Fields, seed: number): Fields {
  const random = seededRandom(seed);
  let edited = context;
  for (let count = random.integer(1, 3); count > 0; count--)
    edited = editBelow(edited, [], random.integer(0, 1) === 1, random) as Fields;
  return edited;
}

function isContainer(value: unknown): value is Container {
  const classes: unknown[] = [Object, Array, Map, Set];
  return (
    typeof value === 'object' && value !== null && classes.includes(Object.getPrototypeOf(value).constructor)
  );
}

function entriesOf(container: Container): [unknown, unknown][] {
  return container instanceof Map || container instanceof Set || Array.isArray(container)
    ? [...container.entries()]
    : Object.entries(container);
}

function editBelow(value: unknown, ancestors: Container[], isInPlace: boolean, random: Random): unknown {
  if (!isContainer(value)) return editLeaf(value, random);
  const entries = entriesOf(value);
  const index = random.integer(0, Math.max(0, entries.length - 1));
  const [key, child] = entries[index] ?? [keyOf(random), undefined];
  // A reference to an ancestor is circular, and one to the child of an ancestor is shared.
  const known = [
    ...ancestors,
    ...ancestors.flatMap((ancestor) => entriesOf(ancestor).map(([, item]) => item)),
  ];
  const added = (): [string, unknown] => [
    keyOf(random),
    known.length > 0 && random.integer(0, 5) === 0
      ? pick(random, known)
      : randomValue(random, random.integer(0, 2)),
  ];
  const edits = [
    () => entries.push(added()),
    () => entries.splice(index, 0, added()),
    () => entries.splice(index, 1, [key, added()[1]]),
    () => entries.splice(index, 1),
    () => entries.splice(0, random.integer(1, 5)),
    () => entries.reverse(),
  ];
  if (ancestors.length < 4 && random.integer(0, ancestors.length === 0 ? 9 : 1) > 0)
    entries[index] = [key, editBelow(child, [...ancestors, value], isInPlace, random)];
  else pick(random, edits)();
  return filled(isInPlace ? value : new (Object.getPrototypeOf(value).constructor)(), entries);
}

function filled(container: Container, entries: readonly [unknown, unknown][]): Container {
  if (container instanceof Map || container instanceof Set) container.clear();
  else if (Array.isArray(container)) container.length = 0;
  else for (const key of Object.keys(container)) delete container[key];
  for (const [key, item] of entries)
    if (container instanceof Map) container.set(key, item);
    else if (container instanceof Set) container.add(item);
    else if (Array.isArray(container)) container.push(item);
    else container[key as string] = item;
  return container;
}

function editLeaf(value: unknown, random: Random): unknown {
  if (value instanceof Amount) value.cents += 1;
  else if (value instanceof Date) value.setTime(value.getTime() + 1);
  else if (value instanceof Buffer) value[random.integer(0, value.length - 1)]! += 1;
  else if (typeof value !== 'string') return randomValue(random, 2);
  else return pick(random, [value + pick(random, TEXTS), value.slice(3), value.replace(' ', '-')]);
  return value;
}
