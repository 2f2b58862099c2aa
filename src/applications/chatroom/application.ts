import { isWellFormedString } from '../../../actors/encoding/plain-data.ts';
import type { SynodError } from '../../../actors/support/errors.ts';
import type {
  Application,
  ApplicationState,
  ReadableState,
} from '../../../machines/replication/application/application.ts';
import { declareBuiltIn } from '../../../machines/replication/application/built-in.ts';
import { isIntegerAtLeast } from '../../../machines/shared/integers.ts';
import type { Refusal } from '../../../machines/shared/refusal.ts';
import { BadOperationError, ValueTooLargeError } from '../../client/application-errors.ts';
import { bytesOver } from '../../client/limits.ts';
import { checkWith, validated } from '../validation.ts';

/** Maximum length of a sender name, in UTF-8 bytes. */
export const SENDER_BYTES_MAX = 512;
/** Maximum length of a message, in UTF-8 bytes. */
export const TEXT_BYTES_MAX = 64 * 1024;
/** Maximum number of slots that one operation can skip. */
export const SKIP_COUNT_MAX = 1_000_000_000;
/** Maximum number of entries in one page of the log. */
export const LOG_ENTRIES_MAX = 1000;
/** Approximate size limit of one page of the log. The first entry is included regardless of its size. */
export const LOG_BYTES_MAX = 1024 * 1024;

const NAME = 'chatroom';

const SEND = 0;
const SKIP = 1;

const LOG = 0;

/** An operation of the chat room. Create one with {@link chatOperation}. */
export type ChatOperation =
  readonly [type: typeof SEND, sender: string, text: string] | readonly [type: typeof SKIP, count: number];

/** A query to the chat room. Create one with {@link chatQuery}. */
export type ChatQuery = readonly [type: typeof LOG, from: number, limit: number];

/** The slot of the message, or the first skipped slot. */
export type ChatResult = number | Refusal;

/** A message and its slot in the log. Slots start at 0, and skipped slots have no entry. */
export interface ChatEntry {
  readonly slot: number;
  readonly sender: string;
  readonly text: string;
}

/** One page of the log. */
export interface ChatPage {
  readonly entries: readonly ChatEntry[];
  /** The first slot of the next page. Equals `length` on the last page. */
  readonly next: number;
  /** The number of slots in the log, including skipped slots. */
  readonly length: number;
}

export type ChatAnswer = ChatPage | Refusal;

export const chatOperation = {
  /** Appends a message to the log. */
  send: (sender: string, text: string): ChatOperation => [SEND, sender, text],
  /** Leaves the next `count` slots of the log empty. */
  skip: (count: number): ChatOperation => [SKIP, count],
};

export const chatQuery = {
  /** Reads up to `limit` messages, starting at slot `from`. */
  log: (from = 0, limit = LOG_ENTRIES_MAX): ChatQuery => [LOG, from, limit],
};

/** The key that stores the number of slots in the log. */
const LENGTH_KEY = 'length';
/** Messages are keyed by slot, zero-padded so that the keys sort numerically. */
const MESSAGE_PREFIX = 'message/';
const SLOT_DIGITS = 16;

/**
 * A chat room application with a single message log. Pass it to `createCluster`, and use it through
 * `openChatroom`.
 */
export const chatroom: Application<ChatOperation, ChatResult, ChatQuery, ChatAnswer> = {
  name: NAME,
  module: import.meta.url,
  check: checkWith(problemOf),
  apply: validated(problemOf, applyChecked),
  checkQuery: checkWith(queryProblemOf),
  query: validated(queryProblemOf, pageOf),
};
declareBuiltIn(chatroom);

function applyChecked(operation: ChatOperation, state: ApplicationState): number {
  const slot = lengthOf(state);
  if (operation[0] === SEND) {
    const [, sender, text] = operation;
    state.put(messageKey(slot), [sender, text]);
    state.put(LENGTH_KEY, slot + 1);
  } else {
    state.put(LENGTH_KEY, slot + operation[1]);
  }
  return slot;
}

function pageOf([, from, limit]: ChatQuery, state: ReadableState): ChatPage {
  const length = lengthOf(state);
  const entries: ChatEntry[] = [];
  let bytes = 0;
  for (const [key, message] of state.scan(MESSAGE_PREFIX, messageKey(from))) {
    const slot = Number(key.slice(MESSAGE_PREFIX.length));
    const [sender, text] = message as [string, string];
    bytes += sender.length + text.length;
    const isFull = entries.length >= Math.min(limit, LOG_ENTRIES_MAX) || bytes > LOG_BYTES_MAX;
    if (isFull && entries.length > 0) return { entries, next: slot, length };
    entries.push({ slot, sender, text });
  }
  return { entries, next: Math.max(from, length), length };
}

function lengthOf(state: ReadableState): number {
  const length = state.get(LENGTH_KEY);
  return typeof length === 'number' ? length : 0;
}

function messageKey(slot: number): string {
  return MESSAGE_PREFIX + String(slot).padStart(SLOT_DIGITS, '0');
}

function problemOf(operation: unknown): SynodError | undefined {
  if (!Array.isArray(operation)) return new BadOperationError(NAME, 'an operation is not an array');
  const [type, first, second]: unknown[] = operation;
  if (type === SEND)
    return (
      textProblemOf('a sender', first, SENDER_BYTES_MAX) ?? textProblemOf('a message', second, TEXT_BYTES_MAX)
    );
  if (type !== SKIP) return new BadOperationError(NAME, 'the operation type is unknown');
  if (isIntegerAtLeast(first, 1) && first <= SKIP_COUNT_MAX) return undefined;
  return new BadOperationError(
    NAME,
    `the number of slots to skip is not an integer from 1 to ${SKIP_COUNT_MAX}`,
  );
}

function queryProblemOf(query: unknown): SynodError | undefined {
  if (!Array.isArray(query) || query[0] !== LOG)
    return new BadOperationError(NAME, 'the query type is unknown');
  const [, from, limit]: unknown[] = query;
  if (isIntegerAtLeast(from, 0) && isIntegerAtLeast(limit, 1)) return undefined;
  return new BadOperationError(NAME, 'a query has an invalid position or limit');
}

function textProblemOf(what: string, text: unknown, bytesMax: number): SynodError | undefined {
  if (!isWellFormedString(text)) return new BadOperationError(NAME, `${what} is not a well-formed string`);
  const bytes = bytesOver(text, bytesMax);
  return bytes === undefined ? undefined : new ValueTooLargeError(what, bytes, bytesMax);
}
