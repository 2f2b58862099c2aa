import type { EventObject } from 'xstate';
import type { ReplicatedActorSystem } from '../../durable/backends/replicated/replicated-backend.ts';
import type { ActorSystem } from '../../durable/system/actor-system.ts';
import type { Action } from '../scenario/actions.ts';
import { type Argument, type Commands, command, word } from '../scenario/command.ts';
import { parseJson } from '../scenario/programs/program-values.ts';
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
    return parseJson(text, '{"card": "4242"}');
  },
};
const MACHINE = word('MACHINE');
const ID = word('ID');

/** These commands address durable actors instead of a protocol, so their names are not those of `actions.ts`. */
export const ACTOR_ACTIONS: readonly Action[] = Object.entries({
  start: 'start an actor, with optional input',
  send: 'send an event to an actor, with an optional payload',
  stop: 'stop an actor and delete its data',
}).map(([name, meaning]) => ({ name, meaning, prompts: ['module'], scripts: [] }));

/** Shell commands for user-defined machines. */
export const actorCommands: Commands<ShellScope, Session> = {
  start: command<ShellScope, Session, [string, string, unknown]>({
    arguments: [MACHINE, ID, data],
    async act({ system, note }, machine, id, input) {
      await system.start(machine, { id, input });
      note('started');
    },
  }),
  send: command<ShellScope, Session, [string, string, string, unknown]>({
    arguments: [MACHINE, ID, word('EVENT'), data],
    async act({ system, note }, machine, id, type, rest) {
      const event: EventObject = { ...(rest as object | undefined), type };
      await system.get(machine, id).send(event);
      note('sent');
    },
  }),
  stop: command<ShellScope, Session, [string, string]>({
    arguments: [MACHINE, ID],
    async act({ system, note }, machine, id) {
      await system.get(machine, id).delete();
      note('stopped');
    },
  }),
};
