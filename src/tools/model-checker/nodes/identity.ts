import { createHash } from 'node:crypto';
import { types } from 'node:util';
import type { AnyMachineSnapshot } from 'xstate';
import type { NodeState } from '../../../../actors/core/node.ts';
import { isBinary } from '../../../../actors/encoding/plain-data.ts';
import type { SortedRecords } from '../../../../actors/storage/sorted-records.ts';
import { PRIVATE_STATE } from '../../../../actors/support/private-state.ts';
import { isObjectLiteral } from '../../../../actors/support/realms.ts';

/** The content of a node's disks after a crash. */
export interface DiskImage {
  readonly journal: SortedRecords;
  readonly store: SortedRecords;
  /** The number of times that the node has started. */
  readonly starts: number;
  /** The time at which the node starts again. It is 0 unless the protocol depends on the time. */
  readonly nowMs: number;
}

/** Describes how to compare the states of a protocol. */
export interface StateDescription {
  /** The names of the fields that hold timestamps from the node's clock. */
  readonly moments: readonly string[];
  /**
   * Returns the content of an object that has no {@link PRIVATE_STATE}, or undefined if its class is unknown.
   */
  describe(object: object): unknown;
}

/** The fields that never change or have no state. */
const CONSTANT = new Set(['settings', 'random', 'clock', 'timeouts']);

/**
 * All timestamps older than this are treated as equal, because every timeout that depends on them has
 * expired.
 */
const LONG_AGO_MS = 10_000;

/**
 * Computes fingerprints of running nodes from the contexts and states of their actors and from their timers.
 * Nodes with equal fingerprints behave identically. Timestamps are relative to the current time, so a node's
 * uptime does not matter. For disks, see {@link identityOfImage}.
 */
export class Identities {
  readonly #description: StateDescription;
  readonly #timestampFields: ReadonlySet<string>;
  readonly #isExact: boolean;

  /** @param isExact Whether to compare even the parts that never matter in the built-in protocols. */
  constructor(description: StateDescription, isExact = false) {
    this.#isExact = isExact;
    this.#description = description;
    this.#timestampFields = new Set(description.moments);
  }

  of(state: NodeState, nowMs: number): string {
    const hash = createHash('md5');
    for (const { address, snapshot } of state.actors) {
      hash.update(`${address} ${JSON.stringify(snapshot.value)}`);
      hash.update(this.#serialize(snapshot.context, nowMs, false));
      if (this.#isExact) hash.update(historyOf(snapshot));
    }
    // Timers that are due at the same time fire in the order in which they were started.
    const timers = state.timers
      .toSorted((a, b) => a.dueMs - b.dueMs)
      .map(
        ({ address, id, event, dueMs }) =>
          `${roundedMs(dueMs - nowMs)} ${address} ${id} ${this.#serialize(event, nowMs, false)}`,
      );
    hash.update((this.#isExact ? timers : timers.sort()).join());
    return hash.digest('base64');
  }

  #serialize(value: unknown, nowMs: number, isTimestamp: boolean): string {
    if (typeof value === 'number')
      return isTimestamp ? String(Math.max(value - nowMs, -LONG_AGO_MS)) : String(value);
    if (typeof value === 'string') return JSON.stringify(value);
    if (typeof value === 'bigint') return `${value}n`;
    if (typeof value !== 'object' || value === null) return String(value);
    if (isBinary(value))
      return `${value.byteLength}b${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('latin1')}`;
    if (Array.isArray(value))
      return `[${value.map((item) => this.#serialize(item, nowMs, isTimestamp)).join()}]`;
    if (types.isSet(value))
      return `{${[...value].map((item) => this.#serialize(item, nowMs, isTimestamp)).join()}}`;
    if (types.isMap(value)) {
      const entries = Array.from(
        value,
        ([key, item]) => `${this.#serialize(key, nowMs, false)}:${this.#serialize(item, nowMs, isTimestamp)}`,
      );
      return `{${entries.join()}}`;
    }
    return this.#serializeObject(value, nowMs);
  }

  #serializeObject(object: object, nowMs: number): string {
    if (Object.getPrototypeOf(object) === null || isObjectLiteral(object))
      return this.#serializeFields(object, nowMs);
    const described = this.#description.describe(object);
    if (described !== undefined) return this.#serialize(described, nowMs, false);
    if (!(PRIVATE_STATE in object))
      throw new TypeError(
        `cannot compare states: the protocol does not describe the content of a ${object.constructor.name}`,
      );
    return this.#serializeFields(object, nowMs) + this.#serialize(object[PRIVATE_STATE], nowMs, false);
  }

  #serializeFields(object: object, nowMs: number): string {
    let text = '{';
    for (const [key, item] of Object.entries(object)) {
      if (this.#isExact || !CONSTANT.has(key))
        text += `${key}:${this.#serialize(item, nowMs, this.#timestampFields.has(key))},`;
    }
    return `${text}}`;
  }
}

/** Rounds a difference of times to microseconds, so that it does not depend on the size of the times. */
export function roundedMs(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}

function historyOf({ historyValue }: AnyMachineSnapshot): string {
  return Object.entries(historyValue)
    .map(([id, states]) => `${id}:${states.map((state) => state.id).join()}`)
    .join(' ');
}

/** Returns a fingerprint of a node's disks. */
export function identityOfImage({ journal, store, starts, nowMs }: DiskImage): string {
  const hash = createHash('md5');
  for (const records of [journal, store]) {
    for (const { encoded, value } of records.from('')) {
      hash.update(encoded);
      hash.update(value);
    }
    hash.update('|');
  }
  return `${starts} ${nowMs} ${hash.digest('base64')}`;
}
