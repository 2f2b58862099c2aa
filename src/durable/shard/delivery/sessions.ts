import type { JournalView } from '../../../../actors/storage/journal.ts';
import {
  DISCARDED,
  resultOf,
  type SessionCounters,
  SessionTable,
} from '../../../../machines/replication/sessions/session-table.ts';
import { put, readValue, TABLES, type Writes } from '../../data/records.ts';
import type { Exchange } from '../../messages/backup-messages.ts';
import type { Numbered, Result } from '../../messages/client-messages.ts';
import type { Operation } from '../../messages/operations.ts';

export type Applied =
  | { readonly kind: 'results'; readonly results: readonly Result[]; readonly hasDuplicates: boolean }
  | { readonly kind: 'gap'; readonly expected: number }
  | { readonly kind: 'expired' };

/** Returns the session of a durable peer shard, given the position of that shard among all shards. */
export function peerSessionOf(index: number): number {
  return index + 1;
}

/**
 * Applies each sender's numbered operations exactly once and in order, and remembers the results. Reuses the
 * replicated log's SessionTable, stored in the shard's journal. Clients and peer shards have separate tables,
 * so that clients can never cause a shard's session to expire.
 */
export class Sessions {
  readonly #name: 'client' | 'shard';
  readonly #table: SessionTable;

  /** @param skipped How many session numbers to leave unused. */
  constructor(name: 'client' | 'shard', journal: JournalView, skipped = 0) {
    this.#name = name;
    const { nextSession = 1, uses = 0 } =
      readValue<SessionCounters>(journal.get([TABLES.sessionCounters, name])) ?? {};
    const records = Array.from(
      journal.range([TABLES.session, name]),
      ([key, bytes]) => [Number(key[2]), new Uint8Array(bytes)] as const,
    );
    this.#table = SessionTable.restore({ nextSession: nextSession + skipped, uses }, records);
  }

  /** Opens a session whose first operation has the number `last + 1`. */
  open(last = 0): number {
    const number = this.#table.open();
    this.#table.skipTo(this.#table.use(number)!, last);
    return number;
  }

  /** Returns the number of the last operation that a session has applied. */
  lastOf(session: number): number {
    return this.#table.use(session)?.last ?? 0;
  }

  close(session: number): void {
    this.#table.close(session);
  }

  /** Calls `accept` for each new operation. Returns the results of all operations, including duplicates. */
  apply(
    number: number,
    { first, operations, acknowledged }: Numbered<Operation>,
    accept: (operation: Operation, number: number) => Result,
  ): Applied {
    const session = this.#table.use(number);
    if (session === undefined) return { kind: 'expired' };
    // Reads are served without a commit, so after a crash the sender's numbering may be ahead of the session.
    this.#table.skipTo(session, acknowledged);
    this.#table.acknowledge(session, acknowledged);
    if (operations.length > 0 && first > session.last + 1) return { kind: 'gap', expected: session.last + 1 };
    const hasDuplicates = first <= session.last;
    const results = operations.map((operation, index) => {
      if (first + index > session.last) this.#table.keep(session, accept(operation, first + index));
      const result = resultOf(session, first + index);
      return result === DISCARDED ? 'forgotten' : (result as Result);
    });
    return { kind: 'results', results, hasDuplicates };
  }

  /** @param withheld See {@link SessionTable.takeDirty}. */
  collect(writes: Writes, withheld?: ReadonlyMap<number, number>): void {
    const dirty = this.#table.takeDirty(withheld);
    if (writes === undefined || dirty.length === 0) return;
    for (const [number, value] of dirty) writes.push({ key: [TABLES.session, this.#name, number], value });
    writes.push(put([TABLES.sessionCounters, this.#name], this.#table.counters));
  }
}

/** Returns a shard's exchange with each of `nodes`. */
export function exchangesOf(journal: JournalView, nodes: readonly string[]): Exchange[] {
  const sessions = new Sessions('shard', journal);
  return nodes.map((node, index) => {
    const acknowledged = readValue<number>(journal.get([TABLES.forwarded, node])) ?? 0;
    let sent = acknowledged;
    for (const [key] of journal.range([TABLES.forward, node])) sent = Number(key[2]);
    return { acknowledged, sent, applied: sessions.lastOf(peerSessionOf(index)) };
  });
}
