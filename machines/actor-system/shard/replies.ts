import type { Address } from '../../../actors/address.ts';
import type { JournalView } from '../../../actors/journal.ts';
import { partsBySize, sizeMark } from '../../replication/limits.ts';
import { SESSIONS_MAX } from '../../replication/session-table.ts';
import type { Replies as RepliesMessage, Reply } from '../messages.ts';
import { put, readValue, remove, TABLES, type Writes } from './records.ts';
import type { Transaction } from './transaction.ts';

/** An operation of a client that waits for a reply. */
export type Caller = readonly [session: number, operation: number];

/** Unacknowledged replies are discarded, the oldest first, beyond this size or age. */
const BYTES_MAX = 256 * 1024 * 1024;
const AGE_MS_MAX = 3_600_000;
const EXPIRY_INTERVAL_MS = 60_000;
const OVERHEAD_BYTES = 128;

interface Kept {
  readonly caller: Caller;
  readonly reply: Reply;
  readonly atMs: number;
  isStored: boolean;
}

/**
 * The outcomes of operations that are not known when these are accepted, such as the snapshot after an `ask`. Each is stored until
 * its client acknowledges it, so that a retry receives the same one. Unlike the results in a session they are acknowledged one by
 * one, because a slow actor must not hold up the replies of others.
 */
export class Replies {
  readonly #transaction: Transaction;
  readonly #timeMs: () => number;
  /** The oldest first. */
  readonly #kept = new Map<string, Kept>();
  #bytes = 0;
  #nextExpiryMs = 0;
  readonly #pending = new Set<string>();
  readonly #unwritten = new Set<Kept>();
  #discarded: Caller[] = [];
  readonly #addresses = new Map<number, Address>();
  readonly #unsent = new Map<number, (readonly [operation: number, reply: Reply])[]>();

  constructor(journal: JournalView, transaction: Transaction, timeMs: () => number) {
    this.#transaction = transaction;
    this.#timeMs = timeMs;
    const stored = Array.from(journal.range([TABLES.reply]), ([[, session, operation], bytes]): Kept => {
      const [reply, atMs] = readValue<readonly [Reply, number]>(bytes)!;
      return { caller: [Number(session), Number(operation)], reply, atMs, isStored: true };
    });
    for (const kept of stored.sort((a, b) => a.atMs - b.atMs)) this.#keep(kept);
  }

  /** Notes where the replies for a session go. */
  noteAddress(session: number, address: Address): void {
    if (this.#addresses.get(session) === address) return;
    this.#addresses.set(session, address);
    if (this.#addresses.size > SESSIONS_MAX) this.#addresses.delete(this.#addresses.keys().next().value!);
  }

  /** Notes that {@link give} will be called for this caller. */
  expect(caller: Caller): void {
    this.#pending.add(nameOf(caller));
  }

  give(caller: Caller, reply: Reply): void {
    const kept = { caller, reply, atMs: this.#timeMs(), isStored: false };
    this.#pending.delete(nameOf(caller));
    this.#unwritten.add(kept);
    this.#keep(kept);
    this.#enqueue(caller, reply);
  }

  /** Sends a reply again, unless it is still pending. */
  repeat(caller: Caller): void {
    if (this.#pending.has(nameOf(caller))) return;
    const kept = this.#kept.get(nameOf(caller));
    this.#enqueue(caller, kept === undefined ? ['forgotten'] : kept.reply);
  }

  acknowledge(caller: Caller): void {
    const kept = this.#kept.get(nameOf(caller));
    if (kept === undefined) return;
    this.#kept.delete(nameOf(caller));
    this.#bytes -= bytesOf(kept.reply);
    this.#unwritten.delete(kept);
    if (kept.isStored) this.#discarded.push(caller);
  }

  close(session: number): void {
    this.#addresses.delete(session);
    for (const { caller } of this.#kept.values()) if (caller[0] === session) this.acknowledge(caller);
  }

  /** Adds the new replies to the transaction's messages. */
  send(): void {
    for (const [session, unsent] of this.#unsent) {
      const address = this.#addresses.get(session);
      if (address === undefined) continue;
      for (const { items: replies, bytes } of partsBySize(unsent, ([, reply]) => bytesOf(reply)))
        this.#transaction.send<RepliesMessage>(address, {
          type: 'replies',
          session,
          replies,
          ...sizeMark(bytes),
        });
    }
    this.#unsent.clear();
  }

  collect(writes: Writes): void {
    for (const caller of this.#discarded) writes?.push(remove([TABLES.reply, ...caller]));
    for (const kept of this.#unwritten) {
      kept.isStored = true;
      writes?.push(put([TABLES.reply, ...kept.caller], [kept.reply, kept.atMs]));
    }
    this.#discarded = [];
    this.#unwritten.clear();
  }

  #keep(kept: Kept): void {
    this.acknowledge(kept.caller);
    this.#kept.set(nameOf(kept.caller), kept);
    this.#bytes += bytesOf(kept.reply);
    if (kept.atMs < this.#nextExpiryMs && this.#bytes <= BYTES_MAX) return;
    this.#nextExpiryMs = kept.atMs + EXPIRY_INTERVAL_MS;
    for (const { caller, atMs } of this.#kept.values()) {
      if (this.#bytes <= BYTES_MAX && kept.atMs - atMs <= AGE_MS_MAX) return;
      this.acknowledge(caller);
    }
  }

  #enqueue([session, operation]: Caller, reply: Reply): void {
    const unsent = this.#unsent.get(session);
    if (unsent === undefined) this.#unsent.set(session, [[operation, reply]]);
    else unsent.push([operation, reply]);
  }
}

function nameOf([session, operation]: Caller): string {
  return `${session} ${operation}`;
}

function bytesOf(reply: Reply): number {
  return OVERHEAD_BYTES + (reply?.[1]?.byteLength ?? 0) + (reply?.[2]?.byteLength ?? 0);
}
