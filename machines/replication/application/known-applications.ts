import { pack } from '../../../actors/encoding/codec.ts';
import { BadChunkError, MissingApplicationError } from '../errors.ts';
import { isMarked } from '../primary/journal-operations.ts';
import type { Batch } from '../sessions/batch.ts';
import {
  decodeChunk,
  encodeChunk,
  isOnlyFor,
  type NamedOperation,
  type OperationsChunk,
} from '../sessions/command.ts';

/*
 * Nodes may be started with different applications, but an operation must have the same outcome on all of them. So only
 * the leader rejects an operation for an unknown application, before the operation enters the log. No replica
 * skips an operation that is in the log; see `replica-applications.ts`.
 */

/** A valid application name: 1 to 64 letters, digits, dots, hyphens and underscores. */
export const APPLICATION_NAME = /^[\w.-]{1,64}$/;

/**
 * Takes the place of a rejected operation, whose number in its session must still be used up. No application can have
 * this name, so the replicas of every release reject it.
 */
const REJECTED: NamedOperation = ['', null];

/** The names of the applications that a node has. Finds the operations for other applications in encoded chunks. */
export class KnownApplications {
  readonly #names: readonly string[];
  readonly #packedNames: readonly Uint8Array[];

  constructor(names: readonly string[]) {
    this.#names = names;
    this.#packedNames = names.map((name) => pack(name));
  }

  has(application: string): boolean {
    return this.#names.includes(application);
  }

  /**
   * Returns whether a replica needs the code of another application to apply an operation. It does not for an operation
   * that the leader has rejected, which has an invalid name. Nor does it for a write to the journal of a program: a
   * program writes whenever the leader changes, so its application could otherwise never be added or removed one node at
   * a time.
   */
  isMissing([name, operation]: NamedOperation): boolean {
    return !this.has(name) && APPLICATION_NAME.test(name) && !isMarked(operation);
  }

  /** Returns the chunk with each operation for another application replaced by one that all replicas reject. */
  rejectOthers(bytes: Uint8Array): Uint8Array {
    const chunk = this.#decodeIfNeeded(bytes);
    if (chunk === undefined || !chunk.operations.some((named) => this.isMissing(named))) return bytes;
    const operations = chunk.operations.map((named) => (this.isMissing(named) ? REJECTED : named));
    return encodeChunk({ ...chunk, operations });
  }

  /**
   * Checks the end of a starting node's log, whose effects the store lacks. Its peers may not have stored these effects
   * either, and then no snapshot could replace them.
   * @throws MissingApplicationError if that part has an operation for another application.
   */
  checkUnstored(log: readonly { readonly batch: Batch }[]): void {
    for (const { batch } of log) {
      const missing = this.firstMissingIn(batch);
      if (missing !== undefined) throw new MissingApplicationError(missing);
    }
  }

  /** Returns the first other application that a replica needs to apply the batch. */
  firstMissingIn(batch: Batch): string | undefined {
    for (const bytes of batch) {
      const missing = this.#decodeIfNeeded(bytes)?.operations.find((named) => this.isMissing(named));
      if (missing !== undefined) return missing[0];
    }
    return undefined;
  }

  /** Decodes a chunk, unless it cannot have an operation for another application. */
  #decodeIfNeeded(bytes: Uint8Array): OperationsChunk | undefined {
    if (this.#packedNames.some((name) => isOnlyFor(bytes, name))) return undefined;
    try {
      const chunk = decodeChunk(bytes);
      return chunk.kind === 'operations' ? chunk : undefined;
    } catch (error) {
      if (error instanceof BadChunkError) return undefined;
      throw error;
    }
  }
}
