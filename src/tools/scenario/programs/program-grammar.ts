import type { StateValue } from 'xstate';
import type { Address, Message } from '../../../../actors/core/address.ts';
import type { Commands } from '../command.ts';
import { command, labelled, wholeNumber } from '../command.ts';
import { directionCommands, faultCommands } from '../fault-commands.ts';
import type { Grammar } from '../grammar.ts';
import { LineReader } from '../line-reader.ts';
import { StartScope, server, serverCount } from '../server-ids.ts';
import { SLEEP_MS_MAX, sleepCommand } from '../sleep-command.ts';
import { ProgramRun } from './program-run.ts';
import { address, message, stateValue } from './program-values.ts';

const anyAddress = address<StartScope>((node, scope) => server.read(new LineReader(node), scope));
const numberCommand = command<StartScope, ProgramRun, [number]>;

const commands: Commands<StartScope, ProgramRun> = {
  ...faultCommands('module', server),
  ...directionCommands(server),
  sleep: sleepCommand,
  start: numberCommand({
    arguments: [labelled(serverCount, 'N')],
    example: '3',
    details: 'The nodes are numbered from 0.',
    declare: (scope, nodes) => scope.declare(nodes, 0),
    act: (run, nodes) => run.start(nodes),
  }),
  request: command<StartScope, ProgramRun, [Address, Message]>({
    arguments: [anyAddress, message],
    example: '0/server {"type":"read"}',
    details: 'Prints the response as JSON, or ERR_CONN.',
    act: (run, to, request) => run.request(to, request),
  }),
  printState: command<StartScope, ProgramRun, [Address]>({
    arguments: [anyAddress],
    example: '0/server',
    details: 'Prints the state value, ERR_ACTOR or ERR_CONN.',
    act: (run, actor) => run.printState(actor),
  }),
  awaitState: command<StartScope, ProgramRun, [Address, StateValue]>({
    arguments: [anyAddress, stateValue],
    example: '0/server idle',
    act: (run, actor, value) => run.awaitState(actor, value),
  }),
  timeout: numberCommand({
    arguments: [wholeNumber('ms', 1, SLEEP_MS_MAX)],
    example: '1000',
    act(run, ms) {
      run.timeoutMs = ms;
    },
  }),
};

/** Returns the script grammar for the protocol that a user's module exports. */
export function programGrammar(url: string): Grammar<StartScope, ProgramRun> {
  return {
    protocol: 'module',
    commands,
    scope: (original) => new StartScope('start N', original),
    allow: (scope, name) => scope.allow(name),
    open: (environment) => new ProgramRun(environment, url),
  };
}
