import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../client/eventual/limits.ts';
import { bounded, command } from '../command.ts';
import { directionCommands, faultCommands } from '../fault-commands.ts';
import type { Grammar } from '../grammar.ts';
import { sleepCommand } from '../sleep-command.ts';
import { scriptKey, scriptValue } from '../store-arguments.ts';
import { type Connection, client, connection, SharedIds, server } from './eventual-ids.ts';
import { EventualRun, type EventualRunOptions } from './eventual-run.ts';

const key = bounded(scriptKey, KEY_BYTES_MAX);
/** Leaves room for the header of the encoded value. */
const value = bounded(scriptValue, VALUE_BYTES_MAX - 8);

/**
 * A script that names no protocol is an `eventual` script if it starts with one of these words.
 */
export const EVENTUAL_COMMANDS = [
  'join',
  'move',
  'joinServer',
  'killServer',
  'joinClient',
  'breakConnection',
  'createConnection',
  'restoreConnection',
  'stabilize',
  'printStore',
] as const;

const faults = faultCommands('eventual', server);
const none = command<SharedIds, EventualRun, []>;
const one = command<SharedIds, EventualRun, [number]>;
const two = command<SharedIds, EventualRun, [number, number]>;
const keyCommand = command<SharedIds, EventualRun, [number, string]>;
const connectionCommand = command<SharedIds, EventualRun, [Connection]>;

/**
 * Returns the script grammar for the eventually consistent store: servers join, crash and are partitioned
 * while clients read and write.
 */
export function eventualGrammar(options: EventualRunOptions): Grammar<SharedIds, EventualRun> {
  return {
    protocol: 'eventual',
    commands: {
      join: one({
        arguments: [server],
        example: '1',
        act: (run, id) => run.joinServer(id),
      }),
      ...faults,
      ...directionCommands(server),
      restart: { ...faults.restart, details: 'Unlike join, it restores no link.' },
      sleep: sleepCommand,
      move: two({
        arguments: [client, server],
        example: '5 0',
        details: 'Starts client c if necessary. Servers and clients share one range of numbers.',
        act: (run, id, to) => run.connectClient(id, to),
      }),
      // In these scripts, a client can be one end of a link too.
      disconnect: connectionCommand({
        arguments: [connection],
        example: '0 1',
        details: 'Each end is a server or a client.',
        act: (run, link) => run.breakConnection(link),
      }),
      connect: connectionCommand({
        arguments: [connection],
        example: '0 1',
        details: 'If one end is a client, it moves to that server.',
        act: (run, link) => run.createConnection(link),
      }),
      allClear: none({
        arguments: [],
        act: (run) => run.stabilize(),
      }),
      printStore: one({
        arguments: [server],
        example: '0',
        act: (run, id) => run.printStore(id),
      }),
      set: command<SharedIds, EventualRun, [number, string, string]>({
        arguments: [client, key, value],
        example: '5 colour blue',
        act: (run, id, name, stored) => run.put(id, name, stored),
      }),
      get: keyCommand({
        arguments: [client, key],
        example: '5 colour',
        details:
          'Prints key:value, key:ERR_KEY if it has no value, or key:ERR_CONN if no server can respond. Prints key:ERR_DEP if the server lacks a write that the client has read or made.',
        act: (run, id, name) => run.get(id, name),
      }),
      del: keyCommand({
        arguments: [client, key],
        example: '5 colour',
        act: (run, id, name) => run.delete(id, name),
      }),
    },
    scope: (original) => new SharedIds(original),
    allow: () => {},
    open: (environment) => new EventualRun(environment, options),
  };
}
