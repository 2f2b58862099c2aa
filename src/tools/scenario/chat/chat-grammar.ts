import { CLIENTS } from '../../../../actors/core/host.ts';
import { TEXT_BYTES_MAX } from '../../../applications/chatroom/application.ts';
import type { LinkEndpoint } from '../../../cluster/link-controls.ts';
import type { ProtocolName } from '../../../cluster/protocols.ts';
import { type Argument, bounded, type Command, command, text, wholeNumber } from '../command.ts';
import { LineError } from '../errors.ts';
import type { Grammar } from '../grammar.ts';
import { client, clientCount, StartScope, server, serverCount } from '../server-ids.ts';
import { sharedCommands } from '../shared-commands.ts';
import { ChatRun } from './chat-run.ts';
import type { OpenChatSystem } from './chat-system.ts';
import { crashCommands } from './fault-arguments.ts';

export const BOMB_MESSAGES_MAX = 1_000_000;
const SKIPPED_SLOTS_MAX = 10_000;

const none = command<StartScope, ChatRun, []>;
const one = command<StartScope, ChatRun, [number]>;

function directionCommand(isConnected: boolean): Command<StartScope, ChatRun> {
  const end = (label: string): Argument<StartScope, LinkEndpoint> => ({
    label,
    read: (line, scope) =>
      line.fork().word() === CLIENTS ? (line.word() as LinkEndpoint) : server.read(line, scope),
  });
  return command<StartScope, ChatRun, [LinkEndpoint, LinkEndpoint]>({
    arguments: [end('from'), end('to')],
    example: '1 2',
    details: 'Each end is a server, or the word clients. Does not wait for earlier commands.',
    declare(_scope, from, to) {
      if (from === to) throw new LineError('the two ends of a link must differ');
    },
    act: (run, from, to) => run.changeDirection(from, to, isConnected),
  });
}

/**
 * Returns the grammar of chat scripts, in which servers replicate a chat room and clients send messages to
 * it.
 */
export function chatGrammar(
  openSystem: OpenChatSystem,
  protocol: ProtocolName = 'paxos',
): Grammar<StartScope, ChatRun> {
  return {
    protocol,
    commands: {
      ...sharedCommands({ client, server }),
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
      crash: one({
        arguments: [server],
        example: '1',
        act: (run, id) => run.crashServer(id),
      }),
      restart: one({
        arguments: [server],
        example: '1',
        act: (run, id) => run.restartServer(id),
      }),
      timeBombLeader: one({
        arguments: [wholeNumber('n', 0, BOMB_MESSAGES_MAX)],
        example: '1',
        details: 'Heartbeats do not count. With 0, the leader crashes immediately.',
        act: (run, messages) => run.timeBombLeader(messages),
      }),
      ...crashCommands(protocol, server, (run: ChatRun, ...crash) => run.crashAt(...crash)),
      drop: directionCommand(false),
      pass: directionCommand(true),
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
