import type { EventObject } from 'xstate';
import type { ReplicatedActorSystem } from '../../actor-system/backends/replicated/replicated-backend.ts';
import type { ActorSystem } from '../../actor-system/system/actor-system.ts';
import { roundingProblemIn } from '../../support/json-text.ts';
import { type Argument, type Commands, command, word } from '../scenario/command.ts';
import { LineError } from '../scenario/errors.ts';
import type { ShellOutput, ShellScope } from './shell-language.ts';

/** The context that the actor commands run in. */
export interface ActorCommandsSystem {
  readonly system: Pick<ActorSystem | ReplicatedActorSystem, 'start' | 'get'>;
}

type Session = ActorCommandsSystem & ShellOutput;

/** An optional JSON argument that consumes the rest of the line. */
const data: Argument<unknown, unknown> = {
  label: '[JSON]',
  read(line) {
    const text = line.text();
    if (text === undefined || text.trim() === '') return undefined;
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch {
      throw new LineError('invalid JSON. Expected a value such as {"card": "4242"}');
    }
    const problem = roundingProblemIn(text, false);
    if (problem !== undefined) throw new LineError(problem);
    return value;
  },
};
const MACHINE = word('MACHINE');
const ID = word('ID');

/** Shell commands for user-defined machines. */
export const actorCommands: Commands<ShellScope, Session> = {
  start: command<ShellScope, Session, [string, string, unknown]>({
    arguments: [MACHINE, ID, data],
    meaning: 'start an actor, with optional input',
    async act({ system, note }, machine, id, input) {
      await system.start(machine, { id, input });
      note('started');
    },
  }),
  send: command<ShellScope, Session, [string, string, string, unknown]>({
    arguments: [MACHINE, ID, word('EVENT'), data],
    meaning: 'send an event to an actor, with an optional payload',
    async act({ system, note }, machine, id, type, rest) {
      const event: EventObject = { ...(rest as object | undefined), type };
      await system.get(machine, id).send(event);
      note('sent');
    },
  }),
  stop: command<ShellScope, Session, [string, string]>({
    arguments: [MACHINE, ID],
    meaning: 'stop an actor and delete its data',
    async act({ system, note }, machine, id) {
      await system.get(machine, id).delete();
      note('stopped');
    },
  }),
};
