import nodeCrypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { performance } from 'node:perf_hooks';
import util from 'node:util';
import type { RandomStream } from '../support/random-stream.ts';
import { noteOriginal, unwrapped } from './originals.ts';

/*
 * Code that runs more than once, on several replicas or in a replay, must see the same times and random values each time.
 * So Synod wraps the global clocks and random functions of a thread that runs such code. Without an ambient, each wrapper
 * calls its original. The wrappers stay, because modules keep references to them.
 */

/** What the global functions return to the running code. A function whose member is missing returns its real result. */
export interface Ambient {
  /** For `Date`, `Temporal.Now` and `Intl.DateTimeFormat`: the milliseconds since 1970. */
  timeMs?(): number;
  /** For `performance.now`, `process.hrtime` and `process.uptime`. */
  monotonicMs?(): number;
  /** For `Math.random`, and for `randomUUID`, `randomUUIDv7`, `randomInt`, `randomBytes`, `randomFillSync` and `getRandomValues` of `crypto`. */
  readonly random?: RandomStream;
}

/** The global functions that an ambient controls. `Date`, `Temporal.Now` and `crypto` stand for several. */
export type AmbientFunction =
  'Date' | 'Temporal.Now' | 'performance.now' | 'process.hrtime' | 'Math.random' | 'crypto';

/** Returns the ambient of the code that is calling a function, if it has one. */
export type FindAmbient = (called: AmbientFunction) => Ambient | undefined;

type AnyFunction = (...args: never[]) => unknown;

/**
 * With the ambient of a source, longer requests get real random bytes. Libraries such as nanoid keep those in a pool, from which a replay would make them
 * give the same bytes to other callers again.
 */
const SEEDED_BYTES_MAX = 128;

const ZONED_NOW = {
  zonedDateTimeISO: (now) => now,
  plainDateTimeISO: (now) => now.toPlainDateTime(),
  plainDateISO: (now) => now.toPlainDate(),
  plainTimeISO: (now) => now.toPlainTime(),
} satisfies Record<string, (now: Temporal.ZonedDateTime) => unknown>;

interface Ambients {
  readonly sources: FindAmbient[];
  readonly wrappers: WeakSet<object>;
  /** The wrapper of each `Date`. There is more than one if a test installs fake timers. */
  readonly dates: WeakMap<DateConstructor, DateConstructor>;
  current: Ambient | undefined;
  /** The global functions as {@link wrapGlobals} has left them. */
  wrapped: { readonly Date: unknown; readonly now: unknown; readonly random: unknown } | undefined;
}

/** All copies of this module share their state, or they would wrap each other's wrappers without end. */
const AMBIENTS = Symbol.for('synod.ambients');
const globals = globalThis as { [AMBIENTS]?: Ambients };
globals[AMBIENTS] ??= {
  sources: [],
  wrappers: new WeakSet(),
  dates: new WeakMap(),
  current: undefined,
  wrapped: undefined,
};
const ambients = globals[AMBIENTS];

/** Calls `run` with an ambient, which ends when `run` returns. It takes precedence over all sources. */
export function withAmbient<Result>(ambient: Ambient, run: () => Result): Result {
  wrapGlobals();
  const outer = ambients.current;
  ambients.current = ambient;
  try {
    return run();
  } finally {
    ambients.current = outer;
  }
}

/**
 * Adds a source of ambients for asynchronous code, and returns a function that removes it. The source takes precedence over
 * those that were added earlier.
 */
export function addAmbientSource(find: FindAmbient): () => void {
  const { sources } = ambients;
  sources.unshift(find);
  return () => {
    if (sources.includes(find)) sources.splice(sources.indexOf(find), 1);
  };
}

/** Returns the ambient that {@link withAmbient} has set. */
export function currentAmbient(): Ambient | undefined {
  return ambients.current;
}

/**
 * Wraps the global functions, unless they are wrapped. Call this before a module loads that may keep references to them,
 * and before code runs that needs a source, because a test may have installed or removed its fakes since.
 */
export function wrapGlobals(): void {
  const { wrapped } = ambients;
  if (wrapped?.Date === Date && wrapped.now === Date.now && wrapped.random === Math.random) return;
  wrapDate();
  wrapTemporal();
  if (wrapped === undefined) wrapDateFormats();
  wrapMonotonicClocks();
  wrapRandom();
  // Another call would also export the fake timers of a test from `node:timers`, where they would outlast that test.
  if (wrapped === undefined) syncBuiltinESMExports();
  ambients.wrapped = { Date, now: Date.now, random: Math.random };
}

function ambientWith<Member extends keyof Ambient>(
  member: Member,
  called: AmbientFunction,
): Pick<Required<Ambient>, Member> | undefined {
  const { current, sources } = ambients;
  if (current?.[member] !== undefined) return current as Required<Ambient>;
  for (const find of sources) {
    const ambient = find(called);
    if (ambient?.[member] !== undefined) return ambient as Required<Ambient>;
  }
  return undefined;
}

function timeMs(called: AmbientFunction): number | undefined {
  const ambient = ambientWith('timeMs', called);
  return ambient && Math.floor(ambient.timeMs());
}

/** Replaces a method with one that returns the result of `virtual`, or the real result if that is undefined. */
function wrap(owner: object, name: string, virtual: AnyFunction): void {
  const found: AnyFunction | undefined = Reflect.get(owner, name);
  if (found === undefined || ambients.wrappers.has(found)) return;
  // Jest gives each test file its own globals, but the same built-in modules.
  const original = unwrapped(found);
  function wrapper(this: unknown, ...args: never[]): unknown {
    return virtual(...args) ?? original.apply(this, args);
  }
  noteOriginal(wrapper, original);
  ambients.wrappers.add(wrapper);
  Reflect.set(owner, name, Object.assign(wrapper, original));
}

function wrapDate(): void {
  wrap(Date, 'now', () => timeMs('Date'));
  if (!ambients.wrappers.has(Date)) globalThis.Date = ambients.dates.getOrInsertComputed(Date, wrapperOfDate);
}

function wrapperOfDate(original: DateConstructor): DateConstructor {
  const wrapper: DateConstructor = new Proxy(original, {
    apply: () => new wrapper().toString(),
    construct(target, values, newTarget) {
      const nowMs = values.length === 0 ? timeMs('Date') : undefined;
      return Reflect.construct(
        target,
        nowMs === undefined ? values : [nowMs],
        newTarget === wrapper ? target : newTarget,
      );
    },
  });
  // Some libraries recognize a date by its constructor.
  if (original.prototype?.constructor === original) Reflect.set(original.prototype, 'constructor', wrapper);
  ambients.wrappers.add(wrapper);
  return wrapper;
}

function wrapTemporal(): void {
  // Not every runtime has Temporal.
  if (globalThis.Temporal === undefined) return;
  const instant = (): Temporal.Instant | undefined => {
    const nowMs = timeMs('Temporal.Now');
    return nowMs === undefined ? undefined : Temporal.Instant.fromEpochMilliseconds(nowMs);
  };
  wrap(Temporal.Now, 'instant', instant);
  for (const [name, convert] of Object.entries(ZONED_NOW))
    wrap(Temporal.Now, name, (zone?: Temporal.TimeZoneLike) => {
      const now = instant()?.toZonedDateTimeISO(zone ?? Temporal.Now.timeZoneId());
      return now && convert(now);
    });
}

/** Without an argument, these methods format the current time. */
function wrapDateFormats(): void {
  const { prototype } = Intl.DateTimeFormat;
  const { formatToParts } = prototype;
  const format = Object.getOwnPropertyDescriptor(prototype, 'format')!;
  prototype.formatToParts = function (this: Intl.DateTimeFormat, date = timeMs('Date')) {
    return formatToParts.call(this, date);
  } as typeof formatToParts;
  Object.defineProperty(prototype, 'format', {
    ...format,
    get(this: Intl.DateTimeFormat) {
      const bound: (date?: number) => string = format.get!.call(this);
      return (date = timeMs('Date')) => bound(date);
    },
  });
}

function wrapMonotonicClocks(): void {
  const nanoseconds = (): bigint | undefined => {
    const ambient = ambientWith('monotonicMs', 'process.hrtime');
    return ambient && BigInt(Math.round(ambient.monotonicMs() * 1000)) * 1000n;
  };
  wrap(performance, 'now', () => ambientWith('monotonicMs', 'performance.now')?.monotonicMs());
  wrap(process, 'hrtime', ([seconds, rest]: readonly [number, number] = [0, 0]) => {
    const nowNs = nanoseconds();
    if (nowNs === undefined) return undefined;
    const elapsedNs = nowNs - BigInt(seconds) * 1_000_000_000n - BigInt(rest);
    return [Number(elapsedNs / 1_000_000_000n), Number(elapsedNs % 1_000_000_000n)];
  });
  wrap(process.hrtime, 'bigint', nanoseconds);
  wrap(process, 'uptime', () => {
    const nowNs = nanoseconds();
    return nowNs === undefined ? undefined : Number(nowNs) / 1e9;
  });
}

/**
 * A package may fill a pool with `Math.random`, as `uid` does. A replay would fill it with the same values, which the steps of other
 * runs would then get again. So the ambient of a source does not apply to packages.
 */
function seededFraction(): number | undefined {
  const ambient = ambientWith('random', 'Math.random');
  if (ambient === undefined) return undefined;
  // The first two frames are this function and the wrapper. Not every runtime can list them.
  const caller = ambient === ambients.current ? undefined : util.getCallSites?.(3)[2];
  return /[\\/]node_modules[\\/]/.test(caller?.scriptName ?? '') ? undefined : ambient.random.fraction();
}

/** The real functions of `crypto` run first, so that they reject invalid arguments. */
function wrapRandom(): void {
  const stream = (): RandomStream | undefined => ambientWith('random', 'crypto')?.random;
  const randomBytes = unwrapped(nodeCrypto.randomBytes);
  const randomFillSync = unwrapped(nodeCrypto.randomFillSync);
  const randomInt = unwrapped(nodeCrypto.randomInt);
  const getRandomValues = unwrapped(crypto.getRandomValues).bind(crypto) as (
    view: ArrayBufferView,
  ) => ArrayBufferView;
  const seeded = (view: ArrayBufferView): ArrayBufferView => {
    if (view.byteLength <= SEEDED_BYTES_MAX || ambients.current?.random !== undefined)
      stream()?.fill(new Uint8Array(view.buffer, view.byteOffset, view.byteLength));
    return view;
  };
  wrap(Math, 'random', seededFraction);
  for (const owner of [crypto, nodeCrypto]) wrap(owner, 'randomUUID', () => stream()?.uuid());
  wrap(nodeCrypto, 'randomUUIDv7', () => stream()?.timeOrderedUuid(Date.now()));
  // The function of `node:crypto` with this name calls the global one.
  wrap(crypto, 'getRandomValues', (view: ArrayBufferView) => stream() && seeded(getRandomValues(view)));
  wrap(nodeCrypto, 'randomFillSync', (view: ArrayBufferView, ...part: number[]) =>
    part.length === 0 && ArrayBuffer.isView(view)
      ? stream() && seeded(randomFillSync(view as Uint8Array))
      : undefined,
  );
  wrap(nodeCrypto, 'randomBytes', (size: number, callback?: unknown) =>
    callback === undefined ? stream() && seeded(randomBytes(size)) : undefined,
  );
  wrap(nodeCrypto, 'randomInt', (...bounds: number[]) => {
    const random = stream();
    if (random === undefined || typeof bounds.at(-1) === 'function') return undefined;
    const [min, max] = (bounds[1] === undefined ? [0, bounds[0]] : bounds) as [number, number];
    randomInt(min, max);
    return min + Math.floor(random.fraction() * (max - min));
  });
}
