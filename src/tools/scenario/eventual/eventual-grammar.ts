import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../../machines/eventual/encoding/operations.ts';
import { bounded, command, wholeNumber } from '../command.ts';
import type { Grammar } from '../grammar.ts';
import { SLEEP_MS_MAX } from '../link-commands.ts';
import { scriptKey, scriptValue } from '../store-arguments.ts';
import { type Connection, client, connection, SharedIds, server } from './eventual-ids.ts';
import { EventualRun, type EventualRunOptions } from './eventual-run.ts';

const key = bounded(scriptKey, KEY_BYTES_MAX);
/** Leaves room for the header of the encoded value. */
const value = bounded(scriptValue, VALUE_BYTES_MAX - 8);

/**
 * Commands unique to this grammar. A script that starts with one of them is detected as an `eventual` script.
 */
export const EVENTUAL_COMMANDS = [
  'joinServer',
  'killServer',
  'joinClient',
  'breakConnection',
  'createConnection',
  'restoreConnection',
  'stabilize',
  'printStore',
] as const;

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
    commands: {
      joinServer: one({
        arguments: [server],
        meaning:
          'starts server s, from its disk if it has run before, and connects it to all running servers',
        act: (run, id) => run.joinServer(id),
      }),
      killServer: one({
        arguments: [server],
        meaning: 'crashes server s immediately',
        act: (run, id) => run.killServer(id),
      }),
      joinClient: two({
        arguments: [client, server],
        meaning: 'starts client c if necessary and connects it to server s',
        act: (run, id, to) => run.connectClient(id, to),
      }),
      breakConnection: connectionCommand({
        arguments: [connection],
        meaning: 'disconnects two servers, or a client and a server',
        act: (run, link) => run.breakConnection(link),
      }),
      createConnection: connectionCommand({
        arguments: [connection],
        meaning: 'connects two servers, or moves a client to a server',
        act: (run, link) => run.createConnection(link),
      }),
      restoreConnection: connectionCommand({
        arguments: [connection],
        meaning: 'alias for createConnection',
        act: (run, link) => run.createConnection(link),
      }),
      stabilize: none({
        arguments: [],
        meaning: 'waits until all connected servers have converged',
        act: (run) => run.stabilize(),
      }),
      printStore: one({
        arguments: [server],
        meaning: 'prints the entries of server s as key:value, sorted by key',
        act: (run, id) => run.printStore(id),
      }),
      put: command<SharedIds, EventualRun, [number, string, string]>({
        arguments: [client, key, value],
        meaning: 'client c stores a value',
        act: (run, id, name, stored) => run.put(id, name, stored),
      }),
      get: keyCommand({
        arguments: [client, key],
        meaning: 'prints key:value, key:ERR_KEY, key:ERR_DEP, or key:ERR_CONN',
        act: (run, id, name) => run.get(id, name),
      }),
      delete: keyCommand({
        arguments: [client, key],
        meaning: 'client c deletes a key',
        act: (run, id, name) => run.delete(id, name),
      }),
      sleep: one({
        arguments: [wholeNumber('ms', 0, SLEEP_MS_MAX)],
        meaning: 'waits for ms milliseconds',
        act: (run, ms) => run.sleep(ms),
      }),
    },
    scope: () => new SharedIds(),
    allow: () => {},
    open: (environment) => new EventualRun(environment, options),
  };
}
