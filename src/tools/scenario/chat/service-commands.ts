import { ChatStatus } from '../../../applications/chat-service/chat-status.ts';
import type { ChatService } from '../../../applications/chat-service/client.ts';
import { excerpt } from '../../../support/text.ts';
import { type Argument, command, optional, present, quotable, text } from '../command.ts';
import { LineError } from '../errors.ts';

/** The context that the chat service commands run in. */
export interface ServiceRun {
  readonly service: ChatService;
  /** Whether the words of a response are shown, which can take a further request. */
  readonly isExplained: boolean;
  respond(response: ServiceResponse): void;
}

export interface ServiceResponse {
  readonly status: ChatStatus;
  readonly items?: readonly string[];
  /** What some statuses mean for this request. */
  readonly words: Partial<Record<ChatStatus, string>>;
}

const { done, failed, noSuchAccount, noSuchMessage, nameTooLong, textTooLong } = ChatStatus;
const WORDS: ServiceResponse['words'] = {
  [nameTooLong]: 'nothing was changed: a name may have at most 20 characters',
  [textTooLong]: 'nothing was sent: a message may have at most 500 characters',
};

const name = quotable('NAME');

/** A message number. The parser accepts any integer and leaves the range check to the service. */
const id: Argument<unknown, number> = {
  label: 'ID',
  read(line) {
    const word = present(line.word(), 'ID');
    if (!/^-?\d+$/.test(word)) throw new LineError(`ID must be an integer, not "${excerpt(word)}"`);
    const { MIN_SAFE_INTEGER, MAX_SAFE_INTEGER } = Number;
    return Math.max(MIN_SAFE_INTEGER, Math.min(Number(word), MAX_SAFE_INTEGER));
  },
};

/** Returns the commands of the chat service. */
export function serviceCommands<Scope, Run extends ServiceRun>() {
  const nameCommand = command<Scope, Run, [string]>;
  return {
    create: nameCommand({
      arguments: [name],
      example: 'alice',
      async act(run, account) {
        const status = await run.service.create(account);
        // The service has only this status for a duplicate and for a timeout.
        const exists = run.isExplained && status === failed && (await run.service.check(account)) === done;
        const words = {
          [done]: `created the account ${account}`,
          ...(exists && { [failed]: `the account ${account} already exists` }),
          ...(account === '' && { [failed]: 'a name must not be empty' }),
        };
        run.respond({ status, words });
      },
    }),
    check: nameCommand({
      arguments: [name],
      example: 'alice',
      async act(run, account) {
        const words = { [done]: `the account ${account} exists`, [noSuchAccount]: missing(account) };
        run.respond({ status: await run.service.check(account), words });
      },
    }),
    delete: nameCommand({
      arguments: [name],
      example: 'alice',
      details: 'To delete a key, use del.',
      async act(run, account) {
        const absent = `there is no account ${account}. To delete a key, use del`;
        const words = {
          [done]: `deleted the account ${account}. To delete a key, use del`,
          [noSuchAccount]: absent,
          [nameTooLong]: absent,
        };
        run.respond({ status: await run.service.delete(account), words });
      },
    }),
    list: nameCommand({
      arguments: [optional(quotable('PATTERN'), '*')],
      example: 'a*',
      details: 'A pattern may contain *, ? and [...].',
      async act(run, pattern) {
        const { status, accounts } = await run.service.list(pattern);
        run.respond({ status, items: accounts, words: { [done]: counted(accounts.length, 'account') } });
      },
    }),
    message: command<Scope, Run, [string, string, string]>({
      arguments: [quotable('FROM'), quotable('TO'), text('TEXT')],
      example: 'alice bob hello',
      details: 'Both accounts must exist.',
      async act(run, from, to, content) {
        const status = await run.service.message(from, to, content);
        const lacksSender =
          run.isExplained && status === noSuchAccount && (await run.service.check(from)) === noSuchAccount;
        const words = {
          [done]: `sent; \`fetch ${typed(to)}\` reads it`,
          [noSuchAccount]: missing(lacksSender ? from : to),
        };
        run.respond({ status, words });
      },
    }),
    fetch: command<Scope, Run, [string, number]>({
      arguments: [name, optional(id, 1)],
      example: 'bob',
      details: 'ID is the number of the first message to print, from 1.',
      async act(run, account, first) {
        const { status, messages } = await run.service.fetch(account, first);
        const words = {
          [done]: counted(messages.length, 'message'),
          [noSuchAccount]: missing(account),
          [noSuchMessage]: `${account} has received ${first === 1 ? 'no' : `fewer than ${first}`} messages`,
          ...(first < 1 && { [failed]: 'messages are numbered from 1' }),
        };
        run.respond({
          status,
          items: messages.map(({ sender, text: content }) => `${sender}: ${content}`),
          words,
        });
      },
    }),
  };
}

/** Returns what a script or a pipe prints: the status code, then one line for each item. */
export function linesOfResponse({ status, items = [] }: ServiceResponse): string[] {
  // Names and messages created through the API may contain line breaks.
  return [String(status), ...items.map((item) => item.replace(/\r\n|[\n\r\u2028\u2029]/g, ' '))];
}

export function describeResponse({ status, words }: ServiceResponse, hasQuorum: boolean): string {
  const failure = hasQuorum
    ? 'the service has not responded in time. Try again'
    : 'no majority is up and connected. Use restart or connect';
  return words[status] ?? WORDS[status] ?? failure;
}

function missing(account: string): string {
  return `there is no account ${account}; \`create ${typed(account)}\` creates it`;
}

/** Returns a name as a command needs it. */
function typed(account: string): string {
  return /^"|\s/.test(account) ? `"${account.replace(/["\\]/g, '\\$&')}"` : account;
}

function counted(count: number, noun: string): string {
  return `${count || 'no'} ${noun}${count === 1 ? '' : 's'}`;
}
