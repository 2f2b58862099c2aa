import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../client/limits.ts';
import {
  TRANSACTION_MESSAGES,
  type TransactionMessageType,
} from '../../../cluster/transactions/transaction-cluster.ts';
import { excerpt } from '../../../support/text.ts';
import { type Argument, bounded, type Commands, command, present, wholeNumber } from '../command.ts';
import { LineError } from '../errors.ts';
import type { Grammar } from '../grammar.ts';
import { linkCommands } from '../link-commands.ts';
import { clientCount } from '../server-ids.ts';
import { scriptKey, scriptValue } from '../store-arguments.ts';
import { anyServer, client, follower, followerCount, TransactionScope } from './transaction-ids.ts';
import { type OpenTransactionCluster, TransactionRun } from './transaction-run.ts';

const DELAY_MS_MAX = 600_000;

/** Common alternative names for two of the messages. */
const ALIASES: Readonly<Record<string, TransactionMessageType>> = { PREPARE: 'VOTE-REQ', ROLLBACK: 'ABORT' };

const key = bounded(scriptKey, KEY_BYTES_MAX);
const value = bounded(scriptValue, VALUE_BYTES_MAX);
const message: Argument<unknown, TransactionMessageType> = {
  label: 'MESSAGE',
  read(line) {
    const name = present(line.word(), 'MESSAGE');
    const known = TRANSACTION_MESSAGES.find((type) => type === name);
    const type = known ?? (Object.hasOwn(ALIASES, name) ? ALIASES[name] : undefined);
    if (type !== undefined) return type;
    throw new LineError(
      `unknown message "${excerpt(name)}". Use one of ${[...TRANSACTION_MESSAGES, ...Object.keys(ALIASES)].join(', ')}`,
    );
  },
};

const none = command<TransactionScope, TransactionRun, []>;
const one = command<TransactionScope, TransactionRun, [number]>;
const keyCommand = command<TransactionScope, TransactionRun, [number, string]>;
const messageCommand = command<TransactionScope, TransactionRun, [number, TransactionMessageType]>;

const remove = keyCommand({
  arguments: [client, key],
  meaning: 'client c deletes a key; outside a transaction, prints the outcome',
  act: (run, id, name) => run.delete(id, name),
});

const commands: Commands<TransactionScope, TransactionRun> = {
  ...linkCommands(anyServer),
  start: command<TransactionScope, TransactionRun, [number, number]>({
    arguments: [followerCount, clientCount],
    meaning: 'starts leader 0, followers 1 to F, and C clients',
    declare: (scope, followers, clients) => scope.declare(followers + 1, clients),
    act: (run, followers, clients) => run.start(followers, clients),
  }),
  begin: one({
    arguments: [client],
    meaning: 'client c begins a transaction',
    declare: (scope, id) => scope.begin(id),
    act: (run, id) => run.begin(id),
  }),
  commit: one({
    arguments: [client],
    meaning: 'commits the transaction and prints COMMIT, ABORT or UNKNOWN',
    declare: (scope, id) => scope.end(id),
    act: (run, id) => run.commit(id),
  }),
  abort: one({
    arguments: [client],
    meaning: 'discards the transaction',
    declare: (scope, id) => scope.end(id),
    act: (run, id) => run.abort(id),
  }),
  put: command<TransactionScope, TransactionRun, [number, string, string]>({
    arguments: [client, key, value],
    meaning: 'client c sets a key; outside a transaction, prints the outcome',
    act: (run, id, name, stored) => run.put(id, name, stored),
  }),
  del: remove,
  delete: remove,
  get: keyCommand({
    arguments: [client, key],
    meaning: 'prints key:value, key:ERR_KEY, or key:ERR_CONN',
    act: (run, id, name) => run.get(id, name),
  }),
  voteNo: one({
    arguments: [follower],
    meaning: 'makes follower f vote no in its next vote',
    act: (run, id) => run.voteNo(id),
  }),
  delayVote: command<TransactionScope, TransactionRun, [number, number]>({
    arguments: [follower, wholeNumber('ms', 0, DELAY_MS_MAX)],
    meaning: 'delays the next vote of follower f by ms milliseconds',
    act: (run, id, ms) => run.delayVote(id, ms),
  }),
  crashServer: one({
    arguments: [anyServer],
    meaning: 'crashes server n immediately',
    act: (run, id) => run.crashServer(id),
  }),
  restartServer: one({
    arguments: [anyServer],
    meaning: 'restarts server n from its disk; waits until it is up',
    act: (run, id) => run.restartServer(id),
  }),
  crashBefore: messageCommand({
    arguments: [anyServer, message],
    meaning: 'crashes server n just before it next sends MESSAGE',
    act: (run, id, type) => run.crashBefore(id, type),
  }),
  crashAfter: messageCommand({
    arguments: [anyServer, message],
    meaning: 'crashes server n just after it next sends MESSAGE to one server',
    act: (run, id, type) => run.crashAfter(id, type),
  }),
  allClear: none({
    arguments: [],
    meaning: 'waits until no transaction is pending or no progress is possible',
    act: (run) => run.allClear(),
  }),
  printStore: one({
    arguments: [anyServer],
    meaning: 'prints the entries of server n as key:value, sorted by key',
    act: (run, id) => run.printStore(id),
  }),
  printJournal: one({
    arguments: [anyServer],
    meaning: 'prints the journal of server n: <transaction> <RECORD> [key value ...]',
    act: (run, id) => run.printJournal(id),
  }),
};

/** Returns the script grammar for the transactional store, which has a leader, followers and clients. */
export function transactionGrammar(
  openCluster: OpenTransactionCluster,
): Grammar<TransactionScope, TransactionRun> {
  return {
    commands,
    scope: () => new TransactionScope(),
    allow: (scope, name) => scope.allow(name),
    open: (environment) => new TransactionRun(environment, openCluster),
  };
}
