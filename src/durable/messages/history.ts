import { type ChildPath, isInvocationPath } from './addresses.ts';
import { type Format, listOf, mapOf, PLAIN, tupleOf } from './format.ts';
import { type MachineOperation, operationFormat } from './operations.ts';
import type { StateText } from './summary.ts';

/** The size limit for a payload in the history or in the description of an actor. */
const PAYLOAD_BYTES_MAX = 64 * 1024;

/** The type under which the history records a failure that no event has caused. */
export const NO_EVENT = 'synod.error';

/** The type under which the history records that a retry has dropped the failed event. */
export const SKIPPED = 'synod.skip';

/** The type under which the history records a change that a load has made, such as a migration. */
export const LOADED = 'synod.load';

/** The error of an invocation that a statechart has handled, as with `onError`. */
export interface HandledError {
  readonly message: string;
  readonly name?: string;
  readonly code?: string | number;
  readonly stack?: string;
}

/** What has gone wrong in a macrostep. */
export type StepErrors = Pick<EventDetails, 'error' | 'handledError'>;

/** Describes an event beyond its type. */
interface EventDetails {
  /** The descendant that received the event. */
  readonly child?: ChildPath;
  /** The whole event, if its payload is kept. */
  readonly operation?: MachineOperation;
  /** The packed error, if the macrostep failed. */
  readonly error?: Uint8Array;
  readonly handledError?: HandledError;
}

export interface Step {
  readonly atMs: number;
  /** The type of the event. */
  readonly type: string;
  /** The state after the macrostep, or the last good state if the macrostep failed. */
  readonly state: StateText;
  readonly details?: EventDetails;
}

export const STEP: Format<Step> = tupleOf<Step>({
  atMs: PLAIN,
  type: PLAIN,
  state: PLAIN,
  details: mapOf<EventDetails>({ operation: operationFormat() }),
});

export const STEPS: Format<readonly Step[]> = listOf(STEP);

/**
 * The history of an actor, as stored in its record. Macrosteps are numbered from 0. The latest macrosteps are
 * part of the record, which is written anyway, so most macrosteps cost no additional write. Earlier
 * macrosteps are stored in chunks.
 */
export interface History {
  /** The number of the next macrostep. */
  end: number;
  /** The number of macrosteps in each chunk, oldest first. The key of a chunk is the number of its first macrostep. */
  readonly chunks: number[];
  tail: Step[];
}

/** Returns the details of the event that an operation delivers, or undefined if there are none. */
export function detailsOf(operation: MachineOperation, hasPayload: boolean): EventDetails | undefined {
  const child = operation.kind === 'start' ? undefined : operation.path;
  const isForChild = child !== undefined && child.length > 0 && !isInvocationPath(child);
  const fits = hasPayload && (operation.data?.byteLength ?? 0) <= PAYLOAD_BYTES_MAX;
  return isForChild || fits ? { ...(isForChild && { child }), ...(fits && { operation }) } : undefined;
}

/** Returns the approximate packed size of a macrostep in bytes. */
export function bytesOfStep({ type, state, details }: Step): number {
  const { operation, error, handledError } = details ?? {};
  const errorBytes =
    error?.byteLength ?? (handledError?.message.length ?? 0) + (handledError?.stack?.length ?? 0);
  return 12 + type.length + state.length + (operation?.data?.byteLength ?? 0) + errorBytes;
}

/** Yields the number of the first macrostep of each chunk, and the number of macrosteps in the chunk. */
export function* chunksOf({ end, chunks, tail }: History): IterableIterator<readonly [number, number]> {
  let first = end - tail.length - chunks.reduce((sum, size) => sum + size, 0);
  for (const size of chunks) {
    yield [first, size];
    first += size;
  }
}
