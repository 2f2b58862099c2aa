import { SERVER_ID_LIMIT } from '../../../client/eventual/limits.ts';
import { type Argument, parseWholeNumber, present } from '../command.ts';
import { LineError } from '../errors.ts';
import type { LineReader } from '../line-reader.ts';
import { CLIENTS_MAX, SERVERS_MAX } from '../server-ids.ts';

type Kind = 'server' | 'client';

/** A connection between two servers, or between a client and a server. */
export type Connection =
  | { readonly between: 'servers'; readonly a: number; readonly b: number }
  | { readonly between: 'client and server'; readonly client: number; readonly server: number };

/** Servers and clients share one id space. The first use of an id fixes its kind for the whole script. */
export class SharedIds {
  readonly #kinds = new Map<number, Kind>();
  readonly #counts: Record<Kind, number> = { server: 0, client: 0 };

  constructor(original?: SharedIds) {
    if (original !== undefined) for (const [id, kind] of original.#kinds) this.use(id, kind);
  }

  kindOf(id: number): Kind | undefined {
    return this.#kinds.get(id);
  }

  /**
   * Registers an id as a server or a client.
   * @throws LineError if the id already has the other kind, is too large for a server, or exceeds the number
   * allowed.
   */
  use(id: number, kind: Kind): void {
    const known = this.#kinds.get(id);
    if (known === kind) return;
    if (known !== undefined)
      throw new LineError(`${id} is a ${known}, not a ${kind}. An id keeps its kind for the whole script`);
    if (kind === 'server' && id >= SERVER_ID_LIMIT)
      throw new LineError(`invalid server id ${id}. Server ids must be below ${SERVER_ID_LIMIT}`);
    const max = kind === 'server' ? SERVERS_MAX : CLIENTS_MAX;
    if (this.#counts[kind] === max)
      throw new LineError(`cannot add ${kind} ${id}. A script may have at most ${max}`);
    this.#counts[kind] += 1;
    this.#kinds.set(id, kind);
  }
}

export const server = ofKind('server', 's');
export const client = ofKind('client', 'c');

/** Parses the ids of the two ends of a connection, in either order. */
export const connection: Argument<SharedIds, Connection> = {
  label: 'a b',
  read(line, ids) {
    const a = idOf(line, 'a');
    const b = idOf(line, 'b');
    const kinds = [ids.kindOf(a), ids.kindOf(b)];
    if (a === b) throw new LineError(`${a} cannot be connected to itself`);
    if (kinds[0] === 'client' && kinds[1] === 'client')
      throw new LineError(`${a} and ${b} are clients; a connection needs a server`);
    if (kinds[0] === 'client') return betweenClientAndServer(ids, a, b);
    if (kinds[1] === 'client') return betweenClientAndServer(ids, b, a);
    for (const [index, id] of [a, b].entries()) {
      if (kinds[index] === undefined) throw new LineError(`${id} has not joined yet. Use join or move first`);
    }
    return { between: 'servers', a, b };
  },
};

function betweenClientAndServer(ids: SharedIds, clientId: number, serverId: number): Connection {
  ids.use(serverId, 'server');
  return { between: 'client and server', client: clientId, server: serverId };
}

function ofKind(kind: Kind, label: string): Argument<SharedIds, number> {
  return {
    label,
    read(line, ids) {
      const id = idOf(line, label);
      ids.use(id, kind);
      return id;
    },
  };
}

function idOf(line: LineReader, label: string): number {
  return parseWholeNumber(present(line.word(), label), `id ${label}`);
}
