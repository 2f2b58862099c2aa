import {
  CopyTooLargeError,
  estimateBytes,
  isWellFormedString,
  plainCopy,
} from '../../actors/encoding/plain-data.ts';
import { OPERATION_BYTES_MAX, packedBytesOver } from '../../machines/shared/limits.ts';
import { type FailureDetails, isInstanceOf, isRefusal, textOf } from '../../machines/shared/refusal.ts';
import { RefusedError } from '../errors.ts';
import { BadOperationError, OperationTooLargeError } from './application-errors.ts';

const EMPTY_ARRAY_BYTES = estimateBytes([]);
const SMALL_ITEMS_MAX = 64;
const SMALL_BYTES_MAX = 1024 * 1024;

export type InputKind = 'an operation' | 'a query';

/** An operation or query that is ready to be sent, and resent if necessary. */
export interface PlainInput {
  /** A copy of the input, unaffected by later changes to the original. */
  readonly copy: unknown;
  /** The estimated size of the copy. */
  readonly bytes: number;
}

/**
 * Validates and copies an operation or query that a caller submits to an application.
 *
 * @throws BadOperationError if the value is not plain data.
 * @throws OperationTooLargeError if the value exceeds the size limit.
 */
export function plainInput(application: string, kind: InputKind, value: unknown): PlainInput {
  let copy: unknown;
  try {
    const tuple = Array.isArray(value) ? smallTuple(value) : undefined;
    if (tuple !== undefined) return tuple;
    copy = plainCopy(value);
  } catch (error) {
    if (isInstanceOf(error, CopyTooLargeError))
      throw new OperationTooLargeError(application, kind, undefined, OPERATION_BYTES_MAX);
    throw new BadOperationError(application, `${kind} is not plain data (${textOf(error)})`);
  }
  const bytes = estimateBytes(copy);
  const tooManyBytes = packedBytesOver(OPERATION_BYTES_MAX, copy, bytes);
  if (tooManyBytes === undefined) return { copy, bytes };
  throw new OperationTooLargeError(application, kind, tooManyBytes, OPERATION_BYTES_MAX);
}

/**
 * Validates and copies a short array of strings and numbers in one pass. Returns undefined for any other
 * array.
 */
function smallTuple(items: readonly unknown[]): PlainInput | undefined {
  const { length } = items;
  if (length >>> 0 !== length || length > SMALL_ITEMS_MAX) return undefined;
  const copy = new Array<unknown>(length);
  let bytes = EMPTY_ARRAY_BYTES;
  for (let index = 0; index < length; index++) {
    const item = items[index];
    if (typeof item === 'number') copy[index] = item + 0;
    else if (isWellFormedString(item)) copy[index] = item;
    else return undefined;
    bytes += estimateBytes(item);
  }
  return bytes <= SMALL_BYTES_MAX ? { copy, bytes } : undefined;
}

/** Returns an error if `output` says that the application rejected its input, otherwise undefined. */
export function refusalIn(
  output: unknown,
  application: string,
  kind: InputKind,
  message?: string,
  details?: FailureDetails,
): RefusedError | undefined {
  if (!isRefusal(output)) return undefined;
  const fallback =
    output.refused === 'SYNOD_UNKNOWN_APPLICATION'
      ? `unknown application "${application}"; the cluster's leader does not have it. Pass it to every node of the cluster`
      : `${application} rejected ${kind}: ${output.refused}`;
  return refusedError(output.refused, message ?? fallback, details);
}

/**
 * Creates the error for a request that a node rejected. Adds the `SYNOD_` prefix to `code` if it is missing.
 */
export function refusedError(
  code: string,
  message: string,
  { rejection, frames }: FailureDetails = {},
): RefusedError {
  const prefixed: `SYNOD_${string}` = code.startsWith('SYNOD_')
    ? (code as `SYNOD_${string}`)
    : `SYNOD_${code}`;
  const error = new RefusedError(prefixed, message);
  // The client's own frames only show that a response has arrived.
  if (frames !== undefined) error.stack = `${error.name}: ${message}\n${frames}`;
  return rejection === undefined ? error : Object.assign(error, { rejection });
}
