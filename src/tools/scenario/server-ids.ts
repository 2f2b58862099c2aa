import { type Argument, parseWholeNumber, present, wholeNumber } from './command.ts';
import { LineError } from './errors.ts';

/** Maximum number of servers and of clients in one script. */
export const SERVERS_MAX = 25;
export const CLIENTS_MAX = 1000;

/**
 * Tracks the servers and clients declared by a script's `start` command. Servers and clients are numbered
 * separately from 0.
 */
export class StartScope {
  readonly #synopsis: string;
  /** `absent` means that a command before `start` was already reported, so ids can no longer be validated. */
  #state: 'fresh' | 'started' | 'absent' = 'fresh';
  #servers = Number.POSITIVE_INFINITY;
  #clients = Number.POSITIVE_INFINITY;

  /** `synopsis` is the usage of the `start` command, for error messages. */
  constructor(synopsis: string, original?: StartScope) {
    this.#synopsis = synopsis;
    if (original === undefined) return;
    this.#state = original.#state;
    this.declare(original.#servers, original.#clients);
  }

  /** @throws LineError unless `start` is the first command and appears only once. */
  allow(command: string): void {
    if (command === 'start') {
      if (this.#state === 'started')
        throw new LineError('duplicate start. A script can start only one cluster');
      this.#state = 'started';
    } else if (this.#state === 'fresh') {
      this.#state = 'absent';
      throw new LineError(`${command} before start; the first command must be "${this.#synopsis}"`);
    }
  }

  declare(servers: number, clients: number): void {
    this.#servers = servers;
    this.#clients = clients;
  }

  /** @throws LineError if `id` was not declared. */
  check(kind: 'server' | 'client', id: number): void {
    const count = kind === 'server' ? this.#servers : this.#clients;
    if (id < count) return;
    throw new LineError(
      count === 0
        ? `there is no ${kind} ${id}: start created none`
        : `there is no ${kind} ${id}: valid ids are 0 to ${count - 1}`,
    );
  }
}

/** The id of a declared server. */
export const server: Argument<StartScope, number> = declared('server', 's');
/** The id of a declared client. */
export const client: Argument<StartScope, number> = declared('client', 'c');

export const serverCount = wholeNumber('S', 1, SERVERS_MAX);
export const clientCount = wholeNumber('C', 0, CLIENTS_MAX);

function declared(kind: 'server' | 'client', label: string): Argument<StartScope, number> {
  return {
    label,
    read(line, scope) {
      const id = parseWholeNumber(present(line.word(), label), `${kind} ${label}`);
      scope.check(kind, id);
      return id;
    },
  };
}
