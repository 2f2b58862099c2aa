/** A put, or a delete if the value is undefined. `past` has the puts that are known to precede it. */
export interface Put {
  readonly key: string;
  readonly value: string | undefined;
  readonly past: ReadonlySet<Put>;
}

/**
 * Tracks the order of puts as far as clients can observe it. A put follows the puts that its session made or
 * read, the puts that its server accepted or received by stabilizing, and all their predecessors.
 */
export class PutOrder {
  readonly puts: Put[] = [];
  readonly #sessions = new Map<number, Set<Put>>();
  readonly #servers = new Map<number, Set<Put>>();
  readonly #serverByClient = new Map<number, number>();

  /** Records that a client moved to a server. */
  move(client: number, server: number): void {
    this.#serverByClient.set(client, server);
  }

  /** Records that the client's current server accepted a put. */
  put(client: number, key: string, value: string | undefined): void {
    const session = setOf(this.#sessions, client);
    const held = setOf(this.#servers, this.#serverByClient.get(client)!);
    const put: Put = { key, value, past: new Set([...session, ...held]) };
    this.puts.push(put);
    for (const known of [session, held]) addAll(known, [put, ...put.past]);
  }

  /** Records that a client read a value. */
  get(client: number, key: string, value: string): void {
    const put = this.puts.find((other) => other.key === key && other.value === value);
    if (put === undefined) throw new Error(`no client put ${value} under ${key}`);
    addAll(setOf(this.#sessions, client), [put, ...put.past]);
  }

  /** Records that these servers have converged. */
  meet(servers: readonly number[]): void {
    const all = new Set(servers.flatMap((server) => [...setOf(this.#servers, server)]));
    for (const server of servers) addAll(setOf(this.#servers, server), all);
  }

  /** Returns the puts of a key that have no known successor. */
  last(key: string): Put[] {
    const ofKey = this.puts.filter((put) => put.key === key);
    return ofKey.filter((put) => ofKey.every(({ past }) => !past.has(put)));
  }
}

function setOf(sets: Map<number, Set<Put>>, id: number): Set<Put> {
  const set = sets.get(id) ?? new Set();
  sets.set(id, set);
  return set;
}

function addAll(set: Set<Put>, puts: Iterable<Put>): void {
  for (const put of puts) set.add(put);
}
