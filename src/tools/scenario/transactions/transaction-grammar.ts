import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../client/limits.ts';
import type { ProtocolKind } from '../actions.ts';
import { bounded, type Commands, command } from '../command.ts';
import { directionCommands, faultCommands } from '../fault-commands.ts';
import type { Grammar } from '../grammar.ts';
import { clientCount } from '../server-ids.ts';
import { sleepCommand } from '../sleep-command.ts';
import { scriptKey, scriptValue } from '../store-arguments.ts';
import {
  anyServer,
  client,
  follower,
  followerCount,
  TransactionScope,
  voteDelay,
} from './transaction-ids.ts';
import { type OpenTransactionCluster, TransactionRun } from './transaction-run.ts';

const key = bounded(scriptKey, KEY_BYTES_MAX);
const value = bounded(scriptValue, VALUE_BYTES_MAX);
const none = command<TransactionScope, TransactionRun, []>;
const one = command<TransactionScope, TransactionRun, [number]>;
const keyCommand = command<TransactionScope, TransactionRun, [number, string]>;

const remove = keyCommand({
  arguments: [client, key],
  example: '0 colour',
  details: 'Outside a transaction, commits and prints the outcome.',
  act: (run, id, name) => run.delete(id, name),
});

const commands: Commands<TransactionScope, TransactionRun> = {
  ...directionCommands(anyServer),
  sleep: sleepCommand,
  start: command<TransactionScope, TransactionRun, [number, number]>({
    arguments: [followerCount, clientCount],
    example: '2 1',
    details: 'Starts the leader 0, the followers 1 to F, and C clients from 0.',
    declare: (scope, followers, clients) => scope.declare(followers + 1, clients),
    act: (run, followers, clients) => run.start(followers, clients),
  }),
  begin: one({
    arguments: [client],
    example: '0',
    declare: (scope, id) => scope.begin(id),
    act: (run, id) => run.begin(id),
  }),
  commit: one({
    arguments: [client],
    example: '0',
    details: 'Prints COMMIT, ABORT or UNKNOWN.',
    declare: (scope, id) => scope.end(id),
    act: (run, id) => run.commit(id),
  }),
  abort: one({
    arguments: [client],
    example: '0',
    declare: (scope, id) => scope.end(id),
    act: (run, id) => run.abort(id),
  }),
  set: command<TransactionScope, TransactionRun, [number, string, string]>({
    arguments: [client, key, value],
    example: '0 colour blue',
    details: 'Outside a transaction, commits and prints the outcome.',
    act: (run, id, name, stored) => run.put(id, name, stored),
  }),
  del: remove,
  get: keyCommand({
    arguments: [client, key],
    example: '0 colour',
    details: 'Prints key:value, key:ERR_KEY if it has no value, or key:ERR_CONN if no server can respond.',
    act: (run, id, name) => run.get(id, name),
  }),
  voteNo: one({
    arguments: [follower],
    example: '1',
    act: (run, id) => run.voteNo(id),
  }),
  delayVote: command<TransactionScope, TransactionRun, [number, number]>({
    arguments: [follower, voteDelay],
    example: '1 200',
    act: (run, id, ms) => run.delayVote(id, ms),
  }),
  allClear: none({
    arguments: [],
    act: (run) => run.allClear(),
  }),
  printStore: one({
    arguments: [anyServer],
    example: '1',
    act: (run, id) => run.printStore(id),
  }),
  journal: one({
    arguments: [anyServer],
    example: '1',
    details: 'Prints "<transaction> <RECORD> [key value ...]".',
    act: (run, id) => run.printJournal(id),
  }),
};

/** Returns the script grammar for the transactional store, which has a leader, followers and clients. */
export function transactionGrammar(
  openCluster: OpenTransactionCluster,
  protocol: ProtocolKind = '2pc',
): Grammar<TransactionScope, TransactionRun> {
  return {
    protocol,
    commands: { ...commands, ...faultCommands(protocol, anyServer) },
    scope: (original) => new TransactionScope(original),
    allow: (scope, name) => scope.allow(name),
    open: (environment) => new TransactionRun(environment, openCluster),
  };
}
