import type { EventObject } from 'xstate';
import { BadOptionError, isSynodError, type SynodError } from '../../../../actors/support/errors.ts';
import { type Command, isCommand } from '../../api/commands.ts';
import { DataLossError } from '../../api/errors.ts';
import { REPLY_TO, RESPONSE, type Response } from '../../api/responses.ts';
import { describeThrown } from '../../api/thrown.ts';
import { fitsJournal } from '../../data/records.ts';
import { EVENT, type PackOptions, type UserData } from '../../data/user-data.ts';
import type { ActorKey, ChildPath, Operation, Watcher } from '../../messages/operations.ts';
import { isInvocationPath } from '../../messages/operations.ts';

const INPUT: PackOptions = { pathOf: (path) => ['input', ...path] };

interface Sender {
  readonly data: UserData;
  warn(warning: SynodError): void;
}

/**
 * Converts an event that a machine has sent to a report for the shard.
 * @throws Error if the input of a start or the event of a request cannot be stored.
 */
export function reportOfSent(
  sender: Sender,
  to: ActorKey,
  event: EventObject,
  path: ChildPath,
): readonly [kind: 'sent' | 'unsent', operation: Operation] {
  const { data } = sender;
  if (isCommand(event)) return ['sent', operationOf(data, to, event)];
  try {
    return ['sent', ['post', ...to, data.pack(to, event, EVENT), path]];
  } catch (cause) {
    const problem = `cannot be sent (${describeThrown(cause)})`;
    const error = isSynodError(cause) ? cause : new DataLossError(to.join('/'), 'an event', problem);
    sender.warn(error);
    if (!isInvocationPath(path))
      return ['unsent', ['post', ...to, data.tryPack({ type: event.type.slice(0, 1000) })!, path]];
    // The invocation would otherwise wait forever for this reply.
    const rejection: Response = { type: RESPONSE, kind: 'replyWithError', value: error };
    return ['sent', ['post', ...to, data.tryPack(rejection)!, path]];
  }
}

function operationOf(data: UserData, to: ActorKey, command: Command): Operation {
  const { by } = command;
  const watcher: Watcher = [by.machine, by.id, by.path];
  switch (command.type) {
    case 'synod.start':
      return ['start', ...to, data.pack(to, command.input, INPUT)];
    case 'synod.request':
      return ['post', ...to, data.pack(to, { ...command.event, [REPLY_TO]: by }, EVENT), [], watcher];
    default:
      return [command.type === 'synod.watch' ? 'watch' : 'unwatch', ...to, watcher];
  }
}

/**
 * Checks that an actor can be started, because a machine does not wait for the shard to accept the start.
 * @throws BadOptionError if the machine is unknown, or if the key is too long for any kind of journal.
 */
export function checkActorKey(key: ActorKey, machines: ReadonlyMap<string, unknown>): void {
  const [machine, id] = key;
  if (!machines.has(machine)) {
    const names = [...machines.keys()].join("', '");
    throw new BadOptionError('machine', machine, `the name of an exported machine: '${names}'`);
  }
  if (!fitsJournal(key, true))
    throw new BadOptionError(
      'id',
      id,
      'a shorter id, which fits into a journal key with the name of the machine',
    );
}
