import { pack } from '../../../actors/encoding/codec.ts';
import {
  decodeIfOperations,
  encodeChunk,
  isOnlyFor,
  type NamedOperation,
  type OperationsChunk,
} from '../sessions/command.ts';

/*
 * Nodes may be started with different applications, but an operation must have the same outcome on all of them. So only
 * the leader rejects an operation for an unknown application, before the operation enters the log. No replica
 * skips an operation that is in the log; see `deferred-operations.ts`.
 */

/** A valid application name: 1 to 64 letters, digits, dots, hyphens and underscores. */
export const APPLICATION_NAME = /^[\w.-]{1,64}$/;

/**
 * Takes the place of a rejected operation, whose number in its session must still be used up. No application can have
 * this name, so the replicas of every release reject it.
 */
export const REJECTED: NamedOperation = ['', null];

/** Like {@link REJECTED}, for an application whose replicas differ. The operation is that application's name. */
export const DISPUTED = ':disputed';

/** In a query, takes the place of an application's name. The query is then a name, and asks for the version in force. */
export const IN_FORCE = ':inForce';

/** The names of the applications that a node has. Finds the operations for other applications in encoded chunks. */
export class KnownApplications {
  readonly names: readonly string[];
  readonly #packedNames: readonly Uint8Array[];
  /** The applications that are not built in, and whose `apply` a deploy may therefore change. */
  readonly deployed: readonly string[];
  /** The applications with `usesTime` in one of their versions. */
  readonly timed: readonly string[];

  constructor(names: readonly string[], deployed: readonly string[] = [], timed: readonly string[] = []) {
    this.timed = timed;
    this.deployed = deployed;
    this.names = names;
    this.#packedNames = names.map((name) => pack(name));
  }

  has(application: string): boolean {
    return this.names.includes(application);
  }

  /** Returns the chunk with each operation for another application replaced by one that all replicas reject. */
  rejectOthers(bytes: Uint8Array): Uint8Array {
    const chunk = this.#decodeIfNeeded(bytes);
    if (chunk === undefined || chunk.operations.every(([name]) => this.has(name))) return bytes;
    const operations = chunk.operations.map((named) => (this.has(named[0]) ? named : REJECTED));
    return encodeChunk({ ...chunk, operations });
  }

  /** Returns whether the chunk has an operation for another application, which {@link rejectOthers} has not replaced. */
  hasOthers(bytes: Uint8Array): boolean {
    const operations = this.#decodeIfNeeded(bytes)?.operations ?? [];
    return operations.some(([name]) => APPLICATION_NAME.test(name) && !this.has(name));
  }

  /** Returns whether the chunk has an operation for one of these known applications. */
  hasAny(bytes: Uint8Array, names: readonly string[]): boolean {
    if (names.length === 0) return false;
    const only = this.names[this.#packedNames.findIndex((name) => isOnlyFor(bytes, name))];
    if (only !== undefined) return names.includes(only);
    return decodeIfOperations(bytes)?.operations.some(([name]) => names.includes(name)) ?? false;
  }

  /** Decodes a chunk, unless it cannot have an operation for another application. */
  #decodeIfNeeded(bytes: Uint8Array): OperationsChunk | undefined {
    if (this.#packedNames.some((name) => isOnlyFor(bytes, name))) return undefined;
    return decodeIfOperations(bytes);
  }
}
