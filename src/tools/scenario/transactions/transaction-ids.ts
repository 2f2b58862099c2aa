import { type Argument, labelled, parseWholeNumber, present, wholeNumber } from '../command.ts';
import { LineError } from '../errors.ts';
import { client, SERVERS_MAX, StartScope, server } from '../server-ids.ts';

/** Tracks a transaction script's servers and clients, and which clients have an open transaction. */
export class TransactionScope extends StartScope {
  readonly #open: Set<number>;

  constructor(original?: TransactionScope) {
    super('start F C', original);
    this.#open = new Set(original === undefined ? [] : original.#open);
  }

  /** @throws LineError if the client already has an open transaction. */
  begin(id: number): void {
    if (this.#open.has(id))
      throw new LineError(`client ${id} already has an open transaction; commit or abort it first`);
    this.#open.add(id);
  }

  /** @throws LineError if the client has no open transaction. */
  end(id: number): void {
    if (!this.#open.delete(id)) throw new LineError(`client ${id} has no open transaction; begin one first`);
  }
}

/** The number of followers. */
export const followerCount = wholeNumber('F', 1, SERVERS_MAX - 1);

export const voteDelay: Argument<unknown, number> = wholeNumber('ms', 0, 600_000);

/** The id of a declared server. Server 0 is the leader and the others are followers. */
export const anyServer: Argument<TransactionScope, number> = labelled(server, 'n');

/** The id of a declared follower. */
export const follower: Argument<TransactionScope, number> = {
  label: 'f',
  read(line, scope) {
    const id = parseWholeNumber(present(line.word(), 'f'), 'follower f');
    scope.check('server', id);
    if (id === 0) throw new LineError('server 0 is the leader and does not vote. Follower ids start at 1');
    return id;
  },
};

export { client };
