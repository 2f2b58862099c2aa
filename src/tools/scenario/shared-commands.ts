import type { ChatService } from '../../applications/chat-service/client.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../client/limits.ts';
import { type ServiceRun, serviceCommands } from './chat/service-commands.ts';
import { type Argument, bounded, type Command, command } from './command.ts';
import { type SleepRun, sleepCommand } from './sleep-command.ts';
import { scriptKey, scriptValue } from './store-arguments.ts';

/**
 * The key-value store of a script's client. Each method returns `unreachable` if no majority (or no server)
 * can be reached.
 */
export interface ScriptStore {
  get(key: string): Promise<string | undefined | Unreachable>;
  put(key: string, value: string): Promise<undefined | Unreachable>;
  delete(key: string): Promise<undefined | Unreachable>;
}

export const unreachable: unique symbol = Symbol('unreachable');
export type Unreachable = typeof unreachable;

/** The context that the shared commands run in. */
export interface SharedRun extends SleepRun, ServiceRun {
  print(line: string): void;
  store(client: number): ScriptStore;
  /**
   * The chat service, accessed through the run's own client. Each method returns status 199 if no majority
   * (or no server) can be reached.
   */
  readonly service: ChatService;
}

const key = bounded(scriptKey, KEY_BYTES_MAX);
const value = bounded(scriptValue, VALUE_BYTES_MAX);

/**
 * Returns the commands common to all replicated-log protocols. A grammar supplies the argument for a client, and
 * may override commands.
 */
export function sharedCommands<Scope>(clientId: Argument<Scope, number>) {
  const define = command<Scope, SharedRun, [number, string, string]>;
  const defineKey = command<Scope, SharedRun, [number, string]>;
  const service = serviceCommands<Scope, SharedRun>();
  const del = defineKey({
    arguments: [clientId, key],
    example: '0 colour',
    details: 'Waits for the commit.',
    async act(run, client, name) {
      if ((await run.store(client).delete(name)) === unreachable) run.print(`${name}:ERR_CONN`);
    },
  });
  return {
    ...service,
    set: define({
      arguments: [clientId, key, value],
      example: '0 colour blue',
      details: 'Waits for the commit.',
      async act(run, client, name, stored) {
        if ((await run.store(client).put(name, stored)) === unreachable) run.print(`${name}:ERR_CONN`);
      },
    }),
    get: defineKey({
      arguments: [clientId, key],
      example: '0 colour',
      details: 'Prints key:value, key:ERR_KEY if it has no value, or key:ERR_CONN if no server can respond.',
      async act(run, client, name) {
        const found = await run.store(client).get(name);
        if (found === unreachable) run.print(`${name}:ERR_CONN`);
        else run.print(found === undefined ? `${name}:ERR_KEY` : `${name}:${found}`);
      },
    }),
    del,
    delete: overloadByArity(service.delete, del),
    sleep: sleepCommand,
  };
}

/** Overloads a command name: the first command handles a single argument, and the second handles more. */
function overloadByArity<Scope, Run>(
  unary: Command<Scope, Run>,
  variadic: Command<Scope, Run>,
): Command<Scope, Run> {
  return {
    ...unary,
    bind(line, scope) {
      const ahead = line.fork();
      ahead.quotable();
      return (ahead.word() === undefined ? unary : variadic).bind(line, scope);
    },
  };
}
