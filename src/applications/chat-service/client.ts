import { SynodError } from '../../../actors/support/errors.ts';
import { checkOption, checkOptions, optionsOf, whole } from '../../../actors/support/options.ts';
import type { Client } from '../../client/client.ts';
import { CLIENT } from '../../client/client-options.ts';
import type { WaitOptions } from '../key-value-store/client.ts';
import {
  type ChatServiceAnswer,
  type ChatServiceOperation,
  type ChatServiceQuery,
  chatService,
  chatServiceOperation,
  chatServiceQuery,
  statusWithoutAccounts,
} from './application.ts';
import { ChatStatus } from './chat-status.ts';

/** A message in an account's mailbox. */
export interface ChatMessage {
  /** The name of the sending account, which may since have been deleted. */
  readonly sender: string;
  readonly text: string;
}

/**
 * A replicated chat service with accounts and messages. Create one with {@link openChatService}.
 *
 * Every method returns a {@link ChatStatus}. A name has 1 to 20 code points, and a message at most 500. If
 * several errors apply, the status is the first of `nameTooLong`, `textTooLong`, `noSuchAccount` and
 * `failed`.
 *
 * Errors from {@link Client.execute} and {@link Client.query} are also reported as `failed`, except for the
 * two below. After a timeout, the operation may have been applied, or may still be applied.
 *
 * @throws ClosedError if the client is closed.
 * @throws RefusedError with the code `SYNOD_UNKNOWN_APPLICATION` if the cluster does not run the service.
 */
export interface ChatService {
  /** Creates an empty account. Returns `failed` if the account already exists. */
  create(name: string, options?: WaitOptions): Promise<ChatStatus>;
  /** Deletes an account and the messages it has received. Messages it has sent remain. */
  delete(name: string, options?: WaitOptions): Promise<ChatStatus>;
  /** Returns `done` if the account exists, or `noSuchAccount` if it does not. */
  check(name: string, options?: WaitOptions): Promise<ChatStatus>;
  /**
   * Lists the accounts that match a glob pattern, in creation order. `*` matches any characters, `?` matches
   * one, and `[a-z]` and `[!a-z]` match one character in or outside a set. A pattern has at most 1,000
   * characters.
   *
   * Accounts are read in pages of up to 1,000 matches or 10,000 examined accounts. A list that spans several
   * pages may reflect accounts created or deleted while it is read.
   */
  list(
    pattern: string,
    options?: WaitOptions,
  ): Promise<{ readonly status: ChatStatus; readonly accounts: readonly string[] }>;
  /** Sends a message from one account to another. An account may send to itself. */
  message(from: string, to: string, text: string, options?: WaitOptions): Promise<ChatStatus>;
  /**
   * Returns an account's messages, starting at the 1-based `id`. The status is `noSuchMessage` if `id` is
   * past the end.
   */
  fetch(
    name: string,
    id: number,
    options?: WaitOptions,
  ): Promise<{ readonly status: ChatStatus; readonly messages: readonly ChatMessage[] }>;
}

/** Options for {@link openChatService}. */
export interface ChatServiceOptions {
  /**
   * Checks before each request that this node is the leader. If it is not, the request is not submitted and
   * returns `notLeader` (190). By default, the client finds the leader automatically.
   */
  readonly node?: number;
}

const OPTIONS = optionsOf<ChatServiceOptions>({ node: whole(0) });

/** The part of a client that the service uses. */
export type ChatServiceClient = Pick<Client, 'execute' | 'query'>;

/** Runs `work` with a client, or returns a status that explains why `work` was not run. */
export type Reach = <Answer>(
  work: (client: ChatServiceClient) => Promise<Answer>,
  options: WaitOptions | undefined,
) => Promise<Answer | ChatStatus>;

/**
 * Opens the chat service of a cluster that runs the {@link chatService} application.
 *
 * @example
 * ```ts
 * await using cluster = await createCluster({ protocol: 'raft', nodes: 3, application: chatService });
 * const chat = openChatService(await cluster.client());
 * await chat.create('anna');
 * await chat.message('anna', 'anna', 'hello');
 * const { messages } = await chat.fetch('anna', 1); // [{ sender: 'anna', text: 'hello' }]
 * ```
 */
export function openChatService(client: Client, options: ChatServiceOptions = {}): ChatService {
  checkOption(CLIENT, client, 'client');
  checkOptions(OPTIONS, options);
  const { node } = options;
  if (node === undefined) return chatServiceThrough((work) => work(client));
  return chatServiceThrough(async (work, options) =>
    (await client.leads(node, options)) ? work(client) : ChatStatus.notLeader,
  );
}

/**
 * Creates a chat service that obtains its client through `reach`. Requests that fail validation are answered
 * locally.
 */
export function chatServiceThrough(reach: Reach): ChatService {
  const serve = async <Answer>(
    request: ChatServiceOperation | ChatServiceQuery,
    work: (client: ChatServiceClient) => Promise<Answer>,
    options: WaitOptions | undefined,
  ): Promise<Answer | ChatStatus> => {
    const known = statusWithoutAccounts(request);
    if (known !== undefined) return known;
    try {
      return await reach(work, options);
    } catch (error) {
      if (error instanceof SynodError && !USAGE_ERRORS.has(error.code)) return ChatStatus.failed;
      throw error;
    }
  };
  const execute = (operation: ChatServiceOperation, options?: WaitOptions) =>
    serve(
      operation,
      (client) => client.execute<ChatServiceOperation, ChatStatus>(chatService, operation, options),
      options,
    );

  return {
    create: (name, options) => execute(chatServiceOperation.create(name), options),
    delete: (name, options) => execute(chatServiceOperation.delete(name), options),
    message: (from, to, text, options) => execute(chatServiceOperation.message(from, to, text), options),
    async check(name, options) {
      const query = chatServiceQuery.check(name);
      const answer = await serve(query, (client) => client.query(chatService, query, options), options);
      return isStatus(answer) ? answer : ChatStatus.failed;
    },
    async list(pattern, options) {
      const query = chatServiceQuery.list(pattern);
      const found = await serve(query, (client) => allAccounts(client, pattern, options), options);
      return isStatus(found) ? { status: found, accounts: [] } : { status: ChatStatus.done, accounts: found };
    },
    async fetch(name, id, options) {
      const query = chatServiceQuery.fetch(name, id);
      const found = await serve(query, (client) => allMessages(client, name, id, options), options);
      return isStatus(found) ? { status: found, messages: [] } : { status: ChatStatus.done, messages: found };
    },
  };
}

const USAGE_ERRORS: ReadonlySet<string> = new Set(['SYNOD_CLOSED', 'SYNOD_UNKNOWN_APPLICATION']);

async function allAccounts(
  client: ChatServiceClient,
  pattern: string,
  options: WaitOptions | undefined,
): Promise<readonly string[] | ChatStatus> {
  const accounts: string[] = [];
  for (let from: number | null = 0; from !== null;) {
    const page: ChatServiceAnswer = await client.query(
      chatService,
      chatServiceQuery.list(pattern, from),
      options,
    );
    if (isStatus(page)) return page;
    if (!('accounts' in page)) return ChatStatus.failed;
    accounts.push(...page.accounts);
    from = page.next;
  }
  return accounts;
}

async function allMessages(
  client: ChatServiceClient,
  name: string,
  id: number,
  options: WaitOptions | undefined,
): Promise<readonly ChatMessage[] | ChatStatus> {
  let found: readonly ChatMessage[] | ChatStatus | undefined;
  while (found === undefined) found = await tryReadMessages(client, name, id, options);
  return found;
}

/**
 * Reads all pages of an account's messages. Returns undefined if the account was recreated between two pages.
 */
async function tryReadMessages(
  client: ChatServiceClient,
  name: string,
  id: number,
  options: WaitOptions | undefined,
): Promise<readonly ChatMessage[] | ChatStatus | undefined> {
  const messages: ChatMessage[] = [];
  let account: number | undefined;
  for (let from: number | null = id; from !== null;) {
    const page: ChatServiceAnswer = await client.query(
      chatService,
      chatServiceQuery.fetch(name, from),
      options,
    );
    // The previous page announced more messages, so the account must have been recreated.
    if (page === ChatStatus.noSuchMessage && account !== undefined) return undefined;
    if (isStatus(page)) return page;
    if (!('messages' in page)) return ChatStatus.failed;
    account ??= page.account;
    if (account !== page.account) return undefined;
    for (const [sender, text] of page.messages) messages.push({ sender, text });
    from = page.next;
  }
  return messages;
}

function isStatus(answer: unknown): answer is ChatStatus {
  return typeof answer === 'number';
}
