import { readPayload } from '../../../actors/storage/cache/record-payload.ts';
import { RunReader } from '../../../machines/eventual/encoding/run.ts';
import { VarintReader } from '../../../machines/eventual/encoding/varint.ts';
import { supersededBy } from '../../../machines/eventual/versions/causality.ts';
import { compareOrigins, type Origin } from '../../../machines/eventual/versions/origin.ts';
import {
  counterOf,
  type VectorClock,
  withCounter,
  withoutOrigin,
} from '../../../machines/eventual/versions/vector-clock.ts';

/** A put or a delete, with the origin and counter that its server assigned. */
export interface Write {
  readonly origin: Origin;
  readonly counter: number;
  readonly key: string;
  /** Undefined for a delete. */
  readonly value: unknown;
  readonly isTombstone: boolean;
  /** The writes that this one is ordered after, and those that it supersedes. The dot supplies the write's own origin. */
  readonly order: VectorClock;
  readonly superseded: VectorClock;
}

/** Returns whether `write` supersedes another write to its key. */
export function follows(write: Write, other: Write): boolean {
  if (write.origin === other.origin) return write.counter > other.counter;
  return counterOf(write.superseded, other.origin) >= other.counter;
}

/** Returns the clock that covers a write and everything that it is ordered after. */
export function clockOf({ order, origin, counter }: Write): VectorClock {
  return withCounter(order, origin, counter);
}

/** Returns whether reads prefer `write` to `other`: its clock is ahead for the highest server for which they differ. */
export function winsOver(write: Write, other: Write): boolean {
  const [clock, otherClock] = [clockOf(write), clockOf(other)];
  const origins = [...clock, ...otherClock].filter((_, at) => at % 2 === 0);
  const leads = origins
    .sort(compareOrigins)
    .map((origin) => counterOf(clock, origin) - counterOf(otherClock, origin));
  return (leads.findLast((lead) => lead !== 0) ?? 0) > 0;
}

export function nameOf({ origin, counter, key, value, isTombstone }: Write): string {
  return `${origin}:${counter} (${isTombstone ? `${key} deleted` : `${key} = ${String(value)}`})`;
}

/** Decodes the writes in a run. */
export function writesIn(run: Uint8Array): Write[] {
  const writes: Write[] = [];
  const version = new RunReader(run);
  while (version.next()) {
    const { origin, counter, key, isTombstone, context } = version;
    const { order } = context;
    const superseded = withoutOrigin(supersededBy(version), origin);
    writes.push({ origin, counter, key, value: valueIn(version), isTombstone, order, superseded });
  }
  return writes;
}

function valueIn({ bytes, contents, isTombstone }: RunReader): unknown {
  if (isTombstone) return undefined;
  const reader = new VarintReader(bytes, contents + 1);
  const payloadBytes = reader.next();
  return readPayload(bytes, reader.position, reader.position + payloadBytes);
}

/** All writes that have ever been persisted by the servers that made them. */
export class WriteHistory {
  readonly #byOrigin = new Map<Origin, Write[]>();
  readonly #byKey = new Map<string, Write[]>();
  readonly #byValue = new Map<unknown, Write>();
  #size = 0;

  /** Adds the next write of an origin. */
  add(write: Write): void {
    const ofOrigin = this.#byOrigin.get(write.origin) ?? [];
    this.#byOrigin.set(write.origin, ofOrigin);
    ofOrigin.push(write);
    const ofKey = this.#byKey.get(write.key) ?? [];
    this.#byKey.set(write.key, ofKey);
    ofKey.push(write);
    if (!write.isTombstone) this.#byValue.set(write.value, write);
    this.#size += 1;
  }

  get size(): number {
    return this.#size;
  }

  get all(): Write[] {
    return [...this.#byOrigin.values()].flat();
  }

  find(origin: Origin, counter: number): Write | undefined {
    return this.#byOrigin.get(origin)?.[counter - 1];
  }

  /** Returns the number of writes of an origin. */
  upTo(origin: Origin): number {
    return this.#byOrigin.get(origin)?.length ?? 0;
  }

  get keys(): readonly string[] {
    return [...this.#byKey.keys()];
  }

  ofKey(key: string): readonly Write[] {
    return this.#byKey.get(key) ?? [];
  }

  /** Finds the put that wrote a value. Clients put each value only once. */
  putOf(value: unknown): Write | undefined {
    return this.#byValue.get(value);
  }
}
