import type { Application } from '../../../../machines/replication/application/application.ts';
import { TEXT_BYTES_MAX } from '../../../applications/chatroom/application.ts';
import { KEY_BYTES_MAX } from '../../../client/limits.ts';
import type { ProtocolName } from '../../../cluster/protocols.ts';
import type { CallKind } from '../../simulation/user-applications.ts';
import { bounded, command, labelled, optional, quotable, text, wholeNumber } from '../command.ts';
import { directionCommands, faultCommands } from '../fault-commands.ts';
import type { Grammar } from '../grammar.ts';
import { client, clientCount, StartScope, server, serverCount } from '../server-ids.ts';
import { sharedCommands } from '../shared-commands.ts';
import { CALL_DETAILS, CALL_EXAMPLES, callArgument, type TypedCall } from './application-calls.ts';
import { ChatRun } from './chat-run.ts';
import type { OpenChatSystem } from './chat-system.ts';

export const BOMB_MESSAGES_MAX = 1_000_000;
const SKIPPED_SLOTS_MAX = 10_000;

const none = command<StartScope, ChatRun, []>;
const lockName = bounded(quotable('name'), KEY_BYTES_MAX);
const named = command<StartScope, ChatRun, [number, string]>;
const one = command<StartScope, ChatRun, [number]>;

/**
 * Returns the grammar of chat scripts, in which servers replicate a chat room and clients send messages to
 * it.
 */
export function chatGrammar(
  openSystem: OpenChatSystem,
  protocol: ProtocolName = 'paxos',
  applications: readonly Application[] = [],
): Grammar<StartScope, ChatRun> {
  const callCommand = (kind: CallKind) =>
    command<StartScope, ChatRun, [number, TypedCall]>({
      arguments: [client, callArgument(applications, kind)],
      example: `0 ${CALL_EXAMPLES[kind]}`,
      details: `${CALL_DETAILS} Prints ERR_CONN if no majority responds.`,
      act: (run, id, call) => run.call(id, kind, call),
    });
  return {
    protocol,
    commands: {
      ...sharedCommands(client),
      start: command<StartScope, ChatRun, [number, number]>({
        arguments: [serverCount, clientCount],
        example: '3 1',
        details: 'S servers and C clients are each numbered from 0. Server 0 is the first leader.',
        declare: (scope, servers, clients) => scope.declare(servers, clients),
        act: (run, servers, clients) => run.start(servers, clients),
      }),
      send: command<StartScope, ChatRun, [number, string]>({
        arguments: [client, bounded(text('text'), TEXT_BYTES_MAX)],
        example: '0 hello',
        details: 'Does not wait.',
        act: (run, sender, message) => run.sendMessage(sender, message),
      }),
      execute: callCommand('execute'),
      query: callCommand('query'),
      lock: named({
        arguments: [client, lockName],
        example: '0 import',
        details: 'Prints name:token, or name:ERR_HELD if the lock has a holder.',
        act: (run, id, name) => run.lock(id, name),
      }),
      unlock: named({
        arguments: [client, lockName],
        example: '0 import',
        details: 'Prints name:ERR_NOT_HELD if client c does not hold the lock.',
        act: (run, id, name) => run.unlock(id, name),
      }),
      locks: named({
        arguments: [client, optional(labelled(lockName, 'prefix'), '')],
        example: '0',
        details: 'Prints "name:token holder" for each lock that is held.',
        act: (run, id, prefix) => run.printLocks(id, prefix),
      }),
      timeBombLeader: one({
        arguments: [wholeNumber('n', 0, BOMB_MESSAGES_MAX)],
        example: '1',
        details: 'Heartbeats do not count. With 0, the leader crashes immediately.',
        act: (run, messages) => run.timeBombLeader(messages),
      }),
      ...faultCommands(protocol, server),
      ...directionCommands(server),
      allClear: none({
        arguments: [],
        act: (run) => run.allClear(),
      }),
      skipSlots: one({
        arguments: [wholeNumber('k', 0, SKIPPED_SLOTS_MAX)],
        example: '2',
        act: (run, slots) => run.skipSlots(slots),
      }),
      log: one({
        arguments: [client],
        example: '0',
        details: 'Prints the log of client c as "<slot> <sender>: <text>".',
        act: (run, id) => run.printChatLog(id),
      }),
    },
    scope: (original) => new StartScope('start S C', original),
    allow: (scope, name) => scope.allow(name),
    open: (environment) => new ChatRun(environment, openSystem),
  };
}
