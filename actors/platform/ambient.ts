import nodeCrypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { performance } from 'node:perf_hooks';
import type { RandomStream } from '../support/random-stream.ts';
// That module must take the real functions before they are wrapped.
import './real-time.ts';

/*
 * Code that runs more than once, on several replicas or in a replay, must see the same times and random values each time.
 * So Synod wraps the global clocks and random functions of a thread that runs such code. Without an ambient, each wrapper
 * calls its original. The wrappers stay, because modules keep references to them.
 */

/** What the global functions return to the running code. A function whose member is missing returns its real result. */
export interface Ambient {
  /** For `Date` and `Temporal.Now`: the milliseconds since 1970. */
  timeMs?(): number;
  /** For `performance.now` and `process.hrtime`. */
  monotonicMs?(): number;
  /** For `Math.random`, and for `randomUUID`, `randomUUIDv7`, `randomInt`, `randomBytes` and `getRandomValues` of `crypto`. */
  readonly random?: RandomStream;
}

/** Returns the ambient of the running code, if it has one. */
export type FindAmbient = () => Ambient | undefined;

type AnyFunction = (...args: never[]) => unknown;

/**
 * Longer requests get real random bytes. Libraries such as nanoid keep those in a pool, from which a replay would make them
 * give the same bytes to other callers again.
 */
const SEEDED_BYTES_MAX = 128;

const ZONED_NOW = {
  zonedDateTimeISO: (now) => now,
  plainDateTimeISO: (now) => now.toPlainDateTime(),
  plainDateISO: (now) => now.toPlainDate(),
  plainTimeISO: (now) => now.toPlainTime(),
} satisfies Record<string, (now: Temporal.ZonedDateTime) => unknown>;

const sources: FindAmbient[] = [];
const wrappedDates = new WeakSet<DateConstructor>();
let current: Ambient | undefined;
let isWrapped = false;

/** Calls `run` with an ambient, which ends when `run` returns. It takes precedence over all sources. */
export function withAmbient<Result>(ambient: Ambient, run: () => Result): Result {
  wrapGlobals();
  const outer = current;
  current = ambient;
  try {
    return run();
  } finally {
    current = outer;
  }
}

/** Adds a source of ambients for asynchronous code. It takes precedence over the sources that were added earlier. */
export function addAmbientSource(find: FindAmbient): void {
  sources.unshift(find);
}

/** Returns the ambient that {@link withAmbient} has set. */
export function currentAmbient(): Ambient | undefined {
  return current;
}

/**
 * Wraps the global functions, unless they are wrapped. Call this before a module loads that may keep references to them,
 * and before code runs that needs a source, because fake timers may have replaced `Date` since.
 */
export function wrapGlobals(): void {
  if (!wrappedDates.has(Date)) wrapDate();
  if (isWrapped) return;
  isWrapped = true;
  wrapTemporal();
  wrapMonotonicClocks();
  wrapRandom();
  syncBuiltinESMExports();
}

function ambientWith<Member extends keyof Ambient>(
  member: Member,
): Pick<Required<Ambient>, Member> | undefined {
  if (current?.[member] !== undefined) return current as Required<Ambient>;
  for (const find of sources) {
    const ambient = find();
    if (ambient?.[member] !== undefined) return ambient as Required<Ambient>;
  }
  return undefined;
}

function timeMs(): number | undefined {
  const ambient = ambientWith('timeMs');
  return ambient && Math.floor(ambient.timeMs());
}

/** Replaces a method with one that returns the result of `virtual`, or the real result if that is undefined. */
function wrap(owner: object, name: string, virtual: AnyFunction): void {
  const original: AnyFunction = Reflect.get(owner, name);
  function wrapper(this: unknown, ...args: never[]): unknown {
    return virtual(...args) ?? original.apply(this, args);
  }
  Reflect.set(owner, name, Object.assign(wrapper, original));
}

function wrapDate(): void {
  const original = Date;
  wrap(original, 'now', timeMs);
  const wrapper: DateConstructor = new Proxy(original, {
    apply: () => new wrapper().toString(),
    construct(target, values, newTarget) {
      const nowMs = values.length === 0 ? timeMs() : undefined;
      return Reflect.construct(
        target,
        nowMs === undefined ? values : [nowMs],
        newTarget === wrapper ? target : newTarget,
      );
    },
  });
  // Some libraries recognize a date by its constructor.
  if (original.prototype.constructor === original) Reflect.set(original.prototype, 'constructor', wrapper);
  wrappedDates.add(wrapper);
  globalThis.Date = wrapper;
}

function wrapTemporal(): void {
  // Not every runtime has Temporal.
  if (globalThis.Temporal === undefined) return;
  const instant = (): Temporal.Instant | undefined => {
    const nowMs = timeMs();
    return nowMs === undefined ? undefined : Temporal.Instant.fromEpochMilliseconds(nowMs);
  };
  wrap(Temporal.Now, 'instant', instant);
  for (const [name, convert] of Object.entries(ZONED_NOW))
    wrap(Temporal.Now, name, (zone?: Temporal.TimeZoneLike) => {
      const now = instant()?.toZonedDateTimeISO(zone ?? Temporal.Now.timeZoneId());
      return now && convert(now);
    });
}

function wrapMonotonicClocks(): void {
  const nanoseconds = (): bigint | undefined => {
    const ambient = ambientWith('monotonicMs');
    return ambient && BigInt(Math.round(ambient.monotonicMs() * 1000)) * 1000n;
  };
  wrap(performance, 'now', () => ambientWith('monotonicMs')?.monotonicMs());
  wrap(process, 'hrtime', ([seconds, rest]: readonly [number, number] = [0, 0]) => {
    const nowNs = nanoseconds();
    if (nowNs === undefined) return undefined;
    const elapsedNs = nowNs - BigInt(seconds) * 1_000_000_000n - BigInt(rest);
    return [Number(elapsedNs / 1_000_000_000n), Number(elapsedNs % 1_000_000_000n)];
  });
  wrap(process.hrtime, 'bigint', nanoseconds);
}

/** The real functions of `crypto` run first, so that they reject invalid arguments. */
function wrapRandom(): void {
  const stream = (): RandomStream | undefined => ambientWith('random')?.random;
  const { randomBytes, randomInt } = nodeCrypto;
  const getRandomValues = crypto.getRandomValues.bind(crypto) as (view: ArrayBufferView) => ArrayBufferView;
  const seeded = (view: ArrayBufferView): ArrayBufferView => {
    if (view.byteLength <= SEEDED_BYTES_MAX)
      stream()?.fill(new Uint8Array(view.buffer, view.byteOffset, view.byteLength));
    return view;
  };
  wrap(Math, 'random', () => stream()?.fraction());
  for (const owner of [crypto, nodeCrypto]) wrap(owner, 'randomUUID', () => stream()?.uuid());
  wrap(nodeCrypto, 'randomUUIDv7', () => stream()?.timeOrderedUuid(Date.now()));
  // The function of `node:crypto` with this name calls the global one.
  wrap(crypto, 'getRandomValues', (view: ArrayBufferView) => stream() && seeded(getRandomValues(view)));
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
