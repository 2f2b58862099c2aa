import { isWellFormedString } from '../../../actors/encoding/plain-data.ts';
import type {
  Application,
  ApplicationState,
  ReadableState,
} from '../../../machines/replication/application/application.ts';
import { declareBuiltIn } from '../../../machines/replication/application/built-in.ts';
import { isIntegerAtLeast } from '../../../machines/shared/integers.ts';
import { ValueTooLargeError } from '../../client/application-errors.ts';
import { bytesOver } from '../../client/limits.ts';
import { ChatStatus } from './chat-status.ts';
import { globMatcher } from './glob.ts';

/** Maximum length of a user name, in code points. */
export const NAME_CHARACTERS_MAX = 20;
/** Maximum length of a message, in code points. */
export const TEXT_CHARACTERS_MAX = 500;
/** Maximum length of a pattern, in code points. */
export const PATTERN_CHARACTERS_MAX = 1000;
/** Maximum number of accounts in one page of a list. */
export const LIST_ACCOUNTS_MAX = 1000;
/** Maximum number of accounts examined for one page of a list, including those that do not match. */
export const LIST_CHECKED_MAX = 10_000;
/** Maximum number of messages in one page of a fetch. */
export const FETCH_MESSAGES_MAX = 1000;
/** Maximum number of messages of deleted accounts that each operation garbage-collects. */
export const DISCARDS_MAX = 100;
/**
 * Maximum size of a string sent to the replicas, in UTF-8 bytes. The replicas enforce the smaller limits
 * above.
 */
export const REQUEST_TEXT_BYTES_MAX = 64 * 1024;

// Operations and queries use distinct type codes, so that sending one as the other returns `notSupported`.
const CREATE = 0;
const DELETE = 1;
const MESSAGE = 2;
const CHECK = 3;
const LIST = 4;
const FETCH = 5;

/** An operation of the chat service. Create one with {@link chatServiceOperation}. */
export type ChatServiceOperation =
  | readonly [type: typeof CREATE, name: string]
  | readonly [type: typeof DELETE, name: string]
  | readonly [type: typeof MESSAGE, from: string, to: string, text: string];

/** A query to the chat service. Create one with {@link chatServiceQuery}. */
export type ChatServiceQuery =
  | readonly [type: typeof CHECK, name: string]
  | readonly [type: typeof LIST, pattern: string, from: number]
  | readonly [type: typeof FETCH, name: string, id: number];

/** One page of matching accounts, in creation order. */
export interface AccountsPage {
  readonly accounts: readonly string[];
  /** The cursor for the next page, or null on the last page. */
  readonly next: number | null;
}

/** One page of an account's messages, in the order received. */
export interface MessagesPage {
  readonly messages: readonly (readonly [sender: string, text: string])[];
  /** The id of the first message on the next page, or null on the last page. */
  readonly next: number | null;
  /** The account number, which distinguishes a recreated account from a deleted one with the same name. */
  readonly account: number;
}

export type ChatServiceAnswer = ChatStatus | AccountsPage | MessagesPage;

export const chatServiceOperation = {
  /** Creates an empty account. */
  create: (name: string): ChatServiceOperation => [CREATE, name],
  /** Deletes an account and the messages it has received. Messages it has sent remain. */
  delete: (name: string): ChatServiceOperation => [DELETE, name],
  message: (from: string, to: string, text: string): ChatServiceOperation => [MESSAGE, from, to, text],
};

export const chatServiceQuery = {
  /** Checks whether an account exists. */
  check: (name: string): ChatServiceQuery => [CHECK, name],
  /** Lists the accounts whose names match `pattern`. `from` is the `next` cursor of the previous page. */
  list: (pattern: string, from = 0): ChatServiceQuery => [LIST, pattern, from],
  /** Fetches an account's messages, starting at the 1-based `id`. */
  fetch: (name: string, id: number): ChatServiceQuery => [FETCH, name, id],
};

/*
 * Record layout. NUMBER is assigned to accounts in creation order and is never reused.
 *
 *   account/NAME           [NUMBER, messages received]
 *   order/NUMBER           NAME
 *   message/NUMBER/ID      [sender, text]
 *   next                   the number of the next account
 *   discard/TICKET         [NUMBER, messages left] of a deleted account
 *   discards               [first TICKET, next TICKET]
 *
 * A deleted account may have any number of messages. They become unreadable immediately, and each later
 * operation deletes a few of them, so that no single operation takes long.
 */
const ACCOUNT_PREFIX = 'account/';
const ORDER_PREFIX = 'order/';
const MESSAGE_PREFIX = 'message/';
const DISCARD_PREFIX = 'discard/';
const NEXT_KEY = 'next';
const DISCARDS_KEY = 'discards';
/** Numbers in keys are zero-padded to this width, so that keys sort numerically. */
const NUMBER_DIGITS = 16;

interface Account {
  readonly number: number;
  /** The number of messages that the account has received. */
  readonly received: number;
}

/**
 * A chat service application with accounts and a mailbox per account. Pass it to `createCluster`, and use it
 * through `openChatService`. Every operation returns a {@link ChatStatus}.
 */
export const chatService: Application<ChatServiceOperation, ChatStatus, ChatServiceQuery, ChatServiceAnswer> =
  {
    name: 'chat-service',
    module: import.meta.url,

    check(operation) {
      if (!Array.isArray(operation)) return; // The replicas respond with `notSupported`.
      for (const part of operation) {
        const bytes = typeof part === 'string' ? bytesOver(part, REQUEST_TEXT_BYTES_MAX) : undefined;
        if (bytes !== undefined) throw new ValueTooLargeError('a string', bytes, REQUEST_TEXT_BYTES_MAX);
      }
    },

    apply(operation, state) {
      if (isQuery(operation)) return ChatStatus.notSupported;
      const status = statusWithoutAccounts(operation) ?? applyChecked(operation, state);
      discardSome(state);
      return status;
    },

    query(query, state) {
      if (!isQuery(query)) return ChatStatus.notSupported;
      return statusWithoutAccounts(query) ?? answerChecked(query, state);
    },
  };
declareBuiltIn(chatService);

/**
 * Validates an operation or query. Returns its status if that does not depend on any account, otherwise
 * undefined.
 */
export function statusWithoutAccounts(request: unknown): ChatStatus | undefined {
  if (!Array.isArray(request)) return ChatStatus.notSupported;
  const [type, first, second, third]: unknown[] = request;
  switch (type) {
    case CREATE:
    case DELETE:
    case CHECK:
      return nameProblemOf(first);
    case MESSAGE:
      return nameProblemOf(first) ?? nameProblemOf(second) ?? textProblemOf(third);
    case LIST:
      if (!isWellFormedString(first) || charactersOver(first, PATTERN_CHARACTERS_MAX))
        return ChatStatus.failed;
      return isIntegerAtLeast(second, 0) ? undefined : ChatStatus.failed;
    case FETCH:
      return nameProblemOf(first) ?? (typeof second === 'number' ? undefined : ChatStatus.failed);
    default:
      return ChatStatus.notSupported;
  }
}

function applyChecked(operation: ChatServiceOperation, state: ApplicationState): ChatStatus {
  switch (operation[0]) {
    case CREATE:
      return create(operation[1], state);
    case DELETE:
      return remove(operation[1], state);
    case MESSAGE:
      return deliver(operation, state);
  }
}

function create(name: string, state: ApplicationState): ChatStatus {
  if (name === '' || accountOf(name, state) !== undefined) return ChatStatus.failed;
  const number = Number(state.get(NEXT_KEY) ?? 0);
  state.put(NEXT_KEY, number + 1);
  state.put(orderKey(number), name);
  putAccount(name, { number, received: 0 }, state);
  return ChatStatus.done;
}

function remove(name: string, state: ApplicationState): ChatStatus {
  const account = accountOf(name, state);
  if (account === undefined) return ChatStatus.noSuchAccount;
  state.delete(ACCOUNT_PREFIX + name);
  state.delete(orderKey(account.number));
  if (account.received > 0) {
    const [first, next] = pairOf(state.get(DISCARDS_KEY)) ?? [0, 0];
    state.put(discardKey(next), [account.number, account.received]);
    state.put(DISCARDS_KEY, [first, next + 1]);
  }
  return ChatStatus.done;
}

function deliver(
  [, from, to, text]: Extract<ChatServiceOperation, readonly [typeof MESSAGE, ...unknown[]]>,
  state: ApplicationState,
): ChatStatus {
  const receiver = accountOf(to, state);
  if (receiver === undefined || accountOf(from, state) === undefined) return ChatStatus.noSuchAccount;
  const { number, received } = receiver;
  state.put(messageKey(number, received + 1), [from, text]);
  putAccount(to, { number, received: received + 1 }, state);
  return ChatStatus.done;
}

/** Deletes up to {@link DISCARDS_MAX} messages of deleted accounts, oldest deletion first. */
function discardSome(state: ApplicationState): void {
  const tickets = pairOf(state.get(DISCARDS_KEY));
  if (tickets === undefined) return;
  let [ticket, next] = tickets;
  for (let budget = DISCARDS_MAX; budget > 0 && ticket < next;) {
    const [number, left] = pairOf(state.get(discardKey(ticket))) ?? [0, 0];
    const kept = Math.max(0, left - budget);
    for (let id = left; id > kept; id -= 1) state.delete(messageKey(number, id));
    budget -= left - kept;
    if (kept > 0) {
      state.put(discardKey(ticket), [number, kept]);
    } else {
      state.delete(discardKey(ticket));
      ticket += 1;
    }
  }
  if (ticket === next) state.delete(DISCARDS_KEY);
  else if (ticket !== tickets[0]) state.put(DISCARDS_KEY, [ticket, next]);
}

function answerChecked(query: ChatServiceQuery, state: ReadableState): ChatServiceAnswer {
  switch (query[0]) {
    case CHECK:
      return accountOf(query[1], state) === undefined ? ChatStatus.noSuchAccount : ChatStatus.done;
    case LIST:
      return accountsFrom(query[2], query[1], state);
    case FETCH:
      return messagesFrom(query[2], query[1], state);
  }
}

function accountsFrom(from: number, pattern: string, state: ReadableState): AccountsPage {
  const isMatch = globMatcher(pattern);
  const accounts: string[] = [];
  let checked = 0;
  for (const [key, value] of state.scan(ORDER_PREFIX, orderKey(from))) {
    if (checked === LIST_CHECKED_MAX || accounts.length === LIST_ACCOUNTS_MAX)
      return { accounts, next: Number(key.slice(ORDER_PREFIX.length)) };
    checked += 1;
    const name = String(value);
    if (isMatch(name)) accounts.push(name);
  }
  return { accounts, next: null };
}

function messagesFrom(id: number, name: string, state: ReadableState): ChatStatus | MessagesPage {
  const account = accountOf(name, state);
  if (account === undefined) return ChatStatus.noSuchAccount;
  if (!Number.isInteger(id) || id < 1) return ChatStatus.failed;
  const { number, received } = account;
  if (id > received) return ChatStatus.noSuchMessage;
  const messages: [sender: string, text: string][] = [];
  for (const [, message] of state.scan(messagePrefix(number), messageKey(number, id))) {
    if (messages.length === FETCH_MESSAGES_MAX) break;
    messages.push(message as [string, string]);
  }
  const next = id + messages.length;
  return { messages, next: next > received ? null : next, account: number };
}

function accountOf(name: string, state: ReadableState): Account | undefined {
  const record = pairOf(state.get(ACCOUNT_PREFIX + name));
  return record === undefined ? undefined : { number: record[0], received: record[1] };
}

function putAccount(name: string, { number, received }: Account, state: ApplicationState): void {
  state.put(ACCOUNT_PREFIX + name, [number, received]);
}

/** Casts a record that this application stored as a pair of numbers. */
function pairOf(record: unknown): [number, number] | undefined {
  return record === undefined ? undefined : (record as [number, number]);
}

function orderKey(number: number): string {
  return ORDER_PREFIX + digits(number);
}

function messagePrefix(number: number): string {
  return `${MESSAGE_PREFIX}${digits(number)}/`;
}

function messageKey(number: number, id: number): string {
  return messagePrefix(number) + digits(id);
}

function discardKey(ticket: number): string {
  return DISCARD_PREFIX + digits(ticket);
}

function digits(number: number): string {
  return String(number).padStart(NUMBER_DIGITS, '0');
}

function isQuery(request: unknown): boolean {
  return Array.isArray(request) && (request[0] === CHECK || request[0] === LIST || request[0] === FETCH);
}

function nameProblemOf(name: unknown): ChatStatus | undefined {
  if (!isWellFormedString(name)) return ChatStatus.failed;
  return charactersOver(name, NAME_CHARACTERS_MAX) ? ChatStatus.nameTooLong : undefined;
}

function textProblemOf(text: unknown): ChatStatus | undefined {
  if (!isWellFormedString(text)) return ChatStatus.failed;
  return charactersOver(text, TEXT_CHARACTERS_MAX) ? ChatStatus.textTooLong : undefined;
}

/** Returns whether `text` has more than `max` code points. Counts them only if the length is inconclusive. */
function charactersOver(text: string, max: number): boolean {
  if (text.length <= max) return false;
  // A code point takes at most two UTF-16 code units.
  return text.length > 2 * max || [...text].length > max;
}
