import { addressOf } from '../../../../actors/core/address.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { partsBySize, sizeMark } from '../../../../machines/shared/limits.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import { put, putBriefly, readTable, readValue, remove, TABLES, type Writes } from '../../data/records.ts';
import { type Forward, type Forwarded, SHARD } from '../../messages/client-messages.ts';
import { bytesOf, OPERATION, type Operation } from '../../messages/operations.ts';
import { graceMs, SendWindow } from '../../messages/send-window.ts';
import type { ShardClock } from '../clock.ts';
import type { Transaction } from '../storage/transaction.ts';

/** Operations are resent if none has been acknowledged for this long, or for longer if they are large. */
const RETRY_MS = 250;

interface Destination {
  readonly node: string;
  /** The unacknowledged operations. The first has the number `acknowledged + 1`. */
  readonly operations: Queue<Operation>;
  acknowledged: number;
  readonly window: SendWindow;
  /** The number of queued operations that are in flight, and their total size. */
  sent: number;
  sentBytes: number;
  /** The range of operation numbers stored in the journal. */
  stored: { readonly after: number; readonly last: number };
  acknowledgedAtRetry: number;
  /** How often the operations were resent since the last acknowledgement, and the silence since they were last sent. */
  repeats: number;
  silenceMs: number;
}

interface OutboxOptions {
  /** All shards. This shard forwards an operation to itself if the records of the receiver must be loaded first. */
  readonly nodes: readonly string[];
  /** The `run` of a {@link Forward}. */
  readonly origin: number;
  readonly journal: JournalView;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
}

/**
 * A transactional outbox for operations addressed to actors on other shards. Each operation is stored
 * together with the macrostep that sent it, and is resent until acknowledged. The receiving shard deduplicates
 * operations with a session.
 */
export class Outbox {
  readonly #options: OutboxOptions;
  readonly #destinations = new Map<string, Destination>();
  #isRetryScheduled = false;
  /** False only if no operation is queued or stored. With many shards, most commits then skip a long loop. */
  #isInUse = true;

  constructor(options: OutboxOptions) {
    this.#options = options;
    const { nodes, journal } = options;
    for (const node of nodes) {
      const acknowledged = readValue<number>(journal.get([TABLES.forwarded, node])) ?? 0;
      const operations = new Queue<Operation>();
      for (const [, operation] of readTable(journal, [TABLES.forward, node], OPERATION))
        operations.push(operation);
      const stored = { after: acknowledged, last: acknowledged + operations.length };
      const progress = {
        acknowledged,
        sent: 0,
        sentBytes: 0,
        acknowledgedAtRetry: -1,
        repeats: 0,
        silenceMs: 0,
      };
      const window = new SendWindow(nodes.length);
      this.#destinations.set(node, { node, operations, window, stored, ...progress });
    }
  }

  push(node: string, operation: Operation): void {
    this.#destinations.get(node)!.operations.push(operation);
    this.#isInUse = true;
    this.#options.transaction.require();
  }

  isEmptyFor(node: string): boolean {
    return this.#destinations.get(node)!.operations.length === 0;
  }

  /** Returns how many of the unacknowledged operations satisfy a condition, for each shard that has any. */
  countsOf(isWanted: (operation: Operation) => boolean): Map<string, number> {
    const counts = new Map<string, number>();
    for (const { node, operation } of this.unacknowledged())
      if (isWanted(operation)) counts.set(node, (counts.get(node) ?? 0) + 1);
    return counts;
  }

  /** Yields each operation with its receiver, and with its number for {@link mark}. */
  *unacknowledged(): Iterable<{ node: string; number: number; operation: Operation }> {
    for (const { node, operations, acknowledged } of this.#destinations.values()) {
      let number = acknowledged;
      for (const operation of operations) yield { node, number: ++number, operation };
    }
  }

  /** Returns a function that checks whether a shard has acknowledged all operations so far, or those up to a number. */
  mark(node: string, upTo?: number): () => boolean {
    const destination = this.#destinations.get(node)!;
    const last = upTo ?? destination.acknowledged + destination.operations.length;
    return () => destination.acknowledged >= last;
  }

  acknowledge(node: string, { run, upTo }: Forwarded): void {
    const destination = this.#destinations.get(node);
    if (destination === undefined || run !== this.#options.origin) return;
    destination.window.noteFinished(Math.max(upTo - destination.acknowledged, 0), this.#options.clock.now());
    for (; destination.acknowledged < upTo && destination.operations.length > 0; destination.acknowledged++) {
      const operation = destination.operations.shift()!;
      if (destination.sent === 0) continue;
      destination.sent -= 1;
      destination.sentBytes -= bytesOf(operation);
    }
  }

  /** Adds the operations that fit into the window to the transaction's messages. */
  send(): void {
    if (!this.#isInUse) return;
    const { transaction, clock, origin: run } = this.#options;
    for (const destination of this.#destinations.values()) {
      const { node, operations, acknowledged, window, sent: start } = destination;
      if (start === operations.length) continue;
      const end = Math.min(operations.length, window.countAt(clock.now()));
      while (destination.sent < end && destination.sentBytes < window.bytesMax)
        destination.sentBytes += bytesOf(operations.at(destination.sent++)!);
      if (destination.sent === start) continue;
      for (const { from, items, bytes } of partsBySize(operations.slice(start, destination.sent), bytesOf)) {
        const first = acknowledged + 1 + start + from;
        const message: Forward = {
          type: 'forward',
          run,
          first,
          acknowledged,
          operations: items.map(OPERATION.encode),
        };
        transaction.send(addressOf(node, SHARD), { ...message, ...sizeMark(bytes) });
      }
      this.#scheduleRetry();
    }
  }

  collect(writes: Writes): void {
    if (!this.#isInUse) return;
    this.#isInUse = false;
    for (const destination of this.#destinations.values()) {
      const { node, operations, acknowledged, stored } = destination;
      this.#isInUse ||= operations.length > 0;
      const last = acknowledged + operations.length;
      if (stored.after === acknowledged && stored.last === last) continue;
      for (let number = stored.after + 1; number <= Math.min(acknowledged, stored.last); number++)
        writes?.push(remove([TABLES.forward, node, number]));
      for (let number = Math.max(acknowledged, stored.last) + 1; number <= last; number++)
        writes?.push(
          putBriefly([TABLES.forward, node, number], operations.at(number - acknowledged - 1)!, OPERATION),
        );
      if (stored.after !== acknowledged) writes?.push(put([TABLES.forwarded, node], acknowledged));
      destination.stored = { after: acknowledged, last };
    }
  }

  #scheduleRetry(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    this.#options.clock.after(RETRY_MS, () => this.#retry());
  }

  #retry(): void {
    this.#isRetryScheduled = false;
    const waiting = [...this.#destinations.values()].filter(({ operations }) => operations.length > 0);
    for (const destination of waiting) {
      const { acknowledged, sentBytes, repeats } = destination;
      destination.silenceMs += RETRY_MS;
      if (acknowledged !== destination.acknowledgedAtRetry) {
        Object.assign(destination, { acknowledgedAtRetry: acknowledged, repeats: 0, silenceMs: 0 });
      } else if (destination.silenceMs > graceMs(sentBytes, this.#destinations.size, repeats)) {
        Object.assign(destination, { sent: 0, sentBytes: 0, repeats: repeats + 1, silenceMs: 0 });
        // The receiver may only be busy.
        destination.window.reset();
      }
    }
    if (waiting.length > 0) this.#scheduleRetry();
  }
}
