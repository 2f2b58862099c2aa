import type { Address } from '../../../actors/core/address.ts';
import { unpack } from '../../../actors/encoding/codec.ts';
import { CopyTooLargeError, estimateBytes, responseCopy } from '../../../actors/encoding/plain-data.ts';
import { CorruptJournalError, CorruptRecordError } from '../../../actors/support/errors.ts';
import {
  ANSWERS_BYTES_MAX,
  excessOf,
  packedBytesOver,
  partsBySize,
  RESULT_BYTES_MAX,
  sizeMark,
} from '../../shared/limits.ts';
import { failureOf, isInstanceOf, notAsync } from '../../shared/refusal.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import type { Answer, Answers, ApplicationQuery, Followed, Query } from './client-messages.ts';

/** A client's request with queries that have not been answered yet. */
export interface WaitingQuery {
  readonly client: Address;
  readonly id: number;
  readonly queries: Query['queries'];
}

/** A query that waits for a newer state (`follow`). */
export interface Watcher {
  readonly client: Address;
  readonly id: number;
  readonly application: string;
  readonly query: unknown;
  readonly newerThan: number;
}

/** The part of a state that queries read. */
export type QueriedState = Pick<ReplicatedState, 'query' | 'directAccess'>;

/** Answers queries from the applied state, up to `ANSWERS_BYTES_MAX`. */
export function answersTo({ id, queries }: WaitingQuery, state: QueriedState): Answers[] {
  if (!('packed' in queries)) return answerEach(id, queries, state);
  const { application, packed } = queries;
  const answers = attempt(() => state.directAccess(application)?.getAll(packed));
  if (answers !== undefined) return [{ type: 'answers', id, first: 0, answers }];
  const decoded = attempt(() => unpack(packed));
  // Drop the request like any undecodable frame. It must not crash the node.
  if (!Array.isArray(decoded)) return [];
  return answerEach(
    id,
    decoded.map((query) => [application, query]),
    state,
  );
}

/** Returns the result of `work`, or undefined if it throws. Corruption errors are rethrown. */
function attempt<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (isCorruption(error)) throw error;
    return undefined;
  }
}

function answerEach(id: number, queries: readonly ApplicationQuery[], state: QueriedState): Answers[] {
  const answers: Answer[] = [];
  const sizes: number[] = [];
  let bytes = 0;
  for (const { 0: name, 1: query } of queries) {
    const { answer, size } = sizedAnswerTo(name, query, state);
    bytes += size;
    if (bytes > ANSWERS_BYTES_MAX && answers.length > 0) break;
    answers.push(answer);
    sizes.push(size);
  }
  const messages = partsBySize(sizes, (size) => size).map(
    ({ from, items, bytes }): Answers => ({
      type: 'answers',
      id,
      first: from,
      answers: answers.slice(from, from + items.length),
      ...sizeMark(bytes),
    }),
  );
  if (answers.length === queries.length) return messages;
  return messages.map((message, index) =>
    index === messages.length - 1 ? { ...message, askAgain: true } : message,
  );
}

/** Returns the response for a watcher, or undefined if the state is not new enough yet. */
export function answerIfNewer(watcher: Watcher, state: ReplicatedState): Followed | undefined {
  if (state.isReplaying) return undefined;
  const version = state.version(watcher.application);
  // The version of an unknown application would never change, so its error is not held back.
  if (version <= watcher.newerThan && state.known.has(watcher.application)) return undefined;
  const { answer } = sizedAnswerTo(watcher.application, watcher.query, state);
  return { type: 'followed', id: watcher.id, answer, version };
}

/**
 * Runs one query. A failure is the fault of the client or the application, so it is returned to the client.
 * Corruption errors are rethrown and stop the node.
 */
function answerTo(name: string, query: unknown, state: QueriedState): Answer {
  try {
    return [responseCopy(notAsync(state.query(name, query)))];
  } catch (error) {
    if (isCorruption(error)) throw error;
    if (isInstanceOf(error, CopyTooLargeError)) return tooLargeAnswer(name);
    const failure = failureOf(name, error, 'SYNOD_QUERY_FAILED');
    return [undefined, failure.code, ...failure.explain('caller')];
  }
}

/** Runs one query, and estimates the size of its answer. An answer that is too large to send becomes an error. */
function sizedAnswerTo(name: string, query: unknown, state: QueriedState): { answer: Answer; size: number } {
  const answer = answerTo(name, query, state);
  const size = estimateBytes(answer[0]);
  const bytes = packedBytesOver(RESULT_BYTES_MAX, answer[0], size);
  return bytes === undefined ? { answer, size } : { answer: tooLargeAnswer(name, bytes), size: 0 };
}

function tooLargeAnswer(name: string, bytes?: number): Answer {
  const message = `an answer ${excessOf(RESULT_BYTES_MAX, bytes)}: query ${name} for less data at a time`;
  return [undefined, 'SYNOD_RESULT_TOO_LARGE', message];
}

function isCorruption(error: unknown): boolean {
  return isInstanceOf(error, CorruptRecordError) || isInstanceOf(error, CorruptJournalError);
}
