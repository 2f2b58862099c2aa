import { Queue } from '../../../../../machines/shared/queue.ts';
import { isCancel } from '../../../data/event-type.ts';
import { bytesOf, isEvent, type Operation, roleOf } from '../../../messages/operations.ts';
import type { Entry } from '../mailbox-entries.ts';

/** The operations that one actor has yet to process, in order. The counters cover only the entries in memory. */
export class Mailbox implements Iterable<Entry> {
  /** The numbers of events, of `stop` and `retry` operations, and of control operations. */
  events = 0;
  stops = 0;
  retries = 0;
  controls = 0;
  /** The size of all entries. */
  bytes = 0;
  /**
   * The number of entries at the head that were sent to the current activation or do not need to be sent. A failed
   * actor has set these entries aside for its retry.
   */
  dispatched = 0;
  /** The sequence number of the last entry that changed the actor's record. */
  processed = 0;
  /** The number of inputs that are waiting in `HeldInputs` to enter the mailbox. */
  heldInputs = 0;
  /** The sequence numbers of the entries that precede those in memory and are only on disk. See `Mailboxes.park`. */
  parked: number[] | undefined;
  /** Whether the mailbox is blocked until the journal has loaded the parked entries. */
  isUnparking = false;
  /** Whether entries were parked when the actor failed. Their senders may be waiting to receive the error. */
  wasParkedAtFailure = false;
  readonly #entries = new Queue<Entry>();
  #cancels: Set<Entry> | undefined;

  /** The number of entries in memory. */
  get length(): number {
    return this.#entries.length;
  }

  get parkedCount(): number {
    return this.parked?.length ?? 0;
  }

  /** Whether an entry in memory cancels the actor. */
  get hasCancel(): boolean {
    return this.#cancels !== undefined && this.#cancels.size > 0;
  }

  get hasStopOrControl(): boolean {
    return this.stops + this.controls > 0;
  }

  at(index: number): Entry | undefined {
    return this.#entries.at(index);
  }

  slice(start: number, end?: number): Entry[] {
    return this.#entries.slice(start, end);
  }

  [Symbol.iterator](): Iterator<Entry> {
    return this.#entries[Symbol.iterator]();
  }

  push(entry: Entry): void {
    this.#entries.push(entry);
    this.#count(entry, 1);
  }

  shift(): Entry {
    const entry = this.#entries.shift()!;
    if (this.dispatched > 0) this.dispatched -= 1;
    this.#count(entry, -1);
    return entry;
  }

  /** Removes an entry. Unless it is the first, no entry may be at an executor. */
  remove(entry: Entry): Entry {
    if (entry === this.at(0)) return this.shift();
    const { dispatched } = this;
    const followsDispatched = entry === this.at(dispatched);
    this.rearrange((entries) => entries.filter((other) => other !== entry));
    if (followsDispatched) this.dispatched = dispatched;
    return entry;
  }

  /** Replaces the entries in memory. None of them may be at an executor. */
  rearrange(change: (entries: Entry[]) => readonly Entry[]): void {
    for (const entry of change(Array.from({ length: this.length }, () => this.shift()))) this.push(entry);
  }

  /** Replaces the operation of the first entry, which keeps its position and its caller. */
  replaceHead(operation: Operation): void {
    this.replace(this.at(0)!, operation);
  }

  replace(entry: Entry, operation: Operation): void {
    this.#count(entry, -1);
    entry.operation = operation;
    this.#count(entry, 1);
  }

  noteDispatched(): void {
    this.dispatched += 1;
  }

  /** Makes dispatching start again at the head, for a new activation. */
  rewind(): void {
    this.dispatched = 0;
  }

  /** Makes all entries, including the parked ones, subject to the rules for a failed actor. */
  noteFailure(): void {
    this.rewind();
    this.wasParkedAtFailure = this.parked !== undefined;
  }

  noteProcessed({ sequence }: Entry): void {
    this.processed = sequence;
  }

  noteInputHeld(): void {
    this.heldInputs += 1;
  }

  noteInputReleased(): void {
    this.heldInputs -= 1;
  }

  /** Adds parked entries that the journal already holds. */
  addParked(sequences: readonly number[]): void {
    this.parked = (this.parked ?? []).concat(sequences);
  }

  /** Drops the entries up to a sequence number from memory, and returns their size. They must be on disk. */
  park(lastSequence: number): number {
    const { bytes } = this;
    while (this.length > 0 && this.at(0)!.sequence <= lastSequence) {
      this.parked ??= [];
      this.parked.push(this.shift().sequence);
    }
    return bytes - this.bytes;
  }

  /** Blocks the mailbox while the journal loads the parked entries. */
  beginUnparking(): void {
    this.isUnparking = true;
  }

  endUnparking(): void {
    this.isUnparking = false;
  }

  /** Puts the parked entries, as read from the journal, before those in memory. */
  unpark(entries: readonly Entry[]): void {
    this.rearrange((later) => [...entries, ...later]);
    this.parked = undefined;
    this.wasParkedAtFailure = false;
  }

  #count(entry: Entry, change: number): void {
    const { operation } = entry;
    if (change < 0) this.#cancels?.delete(entry);
    // A repeated request may never be delivered.
    else if (isCancel(operation) && !(operation.kind === 'post' && operation.isRepeated))
      this.#cancels = (this.#cancels ?? new Set()).add(entry);
    this.bytes += change * bytesOf(operation);
    if (operation.kind === 'stop') this.stops += change;
    else if (operation.kind === 'retry') this.retries += change;
    else if (isEvent(operation)) this.events += change;
    else if (roleOf(operation) === 'control') this.controls += change;
  }
}
