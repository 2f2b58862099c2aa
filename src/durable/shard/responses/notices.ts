import type { JournalView } from '../../../../actors/storage/journal.ts';
import { Queue } from '../../../../machines/shared/queue.ts';
import { put, readTable, readValue, remove, TABLES, type Writes } from '../../data/records.ts';
import { NoticesDroppedError } from '../../logic/errors.ts';
import { isResponse } from '../../logic/responses.ts';
import { type ActorPredicate, machineOf } from '../../messages/addresses.ts';
import { type NewNotices, type NoticePage, SYSTEM } from '../../messages/client-messages.ts';
import {
  actorOfNotice,
  type DeadLetterReason,
  ERASED_NOTICE,
  isDeadLetter,
  NOTICE,
  type Notice,
} from '../../messages/dead-letters.ts';
import type { DeadLetterPage } from '../../messages/inquiries.ts';
import { Totals } from '../../messages/measurements.ts';
import { bytesOf, detached, isEvent, isInput, type Operation } from '../../messages/operations.ts';
import type { Transaction } from '../storage/transaction.ts';

const MIB = 1024 * 1024;
/** Retention limits for notices that no client has reported yet. */
const UNREPORTED = { countMax: 1_000_000, bytesMax: 256 * MIB };
/** Retention limits for reported notices, which are kept for other clients that lag behind. */
const REPORTED = { countMax: 10_000, bytesMax: 16 * MIB };
const PAGE = { countMax: 1000, bytesMax: MIB };

/** A durable, numbered log of dead letters and failures. Each client reads it from its own position. */
export class Notices {
  readonly #transaction: Transaction;
  readonly #timeMs: () => number;
  readonly #notices = new Queue<Notice>();
  #bytes = 0;
  /** The number of the first notice in the queue. */
  #first: number;
  /** The number of the last notice that any client has reported. */
  #reported: number;
  /** The state of the log in the journal. `#sent` is the number of the last notice that was broadcast. */
  #stored: { readonly first: number; readonly last: number; readonly reported: number };
  #sent: number;
  /** Exceeds the runs of all stored notices. Undefined if the journal cannot go back in time. */
  readonly #run: number | undefined;
  /** The numbers of the stored notices that have been erased since the last commit. */
  readonly #erased: number[] = [];
  #isDropping = false;
  /** The number of dead letters since the shard started. */
  deadLetters = 0;
  /** The same number by reason. */
  readonly totals: Totals = new Totals();

  /**
   * @param origin If the log is new, its numbering starts after this number.
   * @param startMs See `ShardBackend.startMs`.
   */
  constructor(
    journal: JournalView,
    transaction: Transaction,
    origin: number,
    timeMs: () => number,
    startMs?: number,
  ) {
    this.#timeMs = timeMs;
    this.#transaction = transaction;
    const reported = readValue<number>(journal.get([TABLES.reported]));
    const stored = [...readTable(journal, [TABLES.notice], NOTICE)];
    this.#first = Number(stored[0]?.[0] ?? (reported ?? origin) + 1);
    this.#reported = reported ?? this.#first - 1;
    for (const [, notice] of stored) this.#push(notice);
    this.#stored = { first: this.#first, last: this.#last, reported: this.#reported };
    this.#sent = this.#last;
    if (startMs !== undefined)
      this.#run = stored.reduce((next, [, { run = 0 }]) => Math.max(next, run + 1), startMs);
  }

  /**
   * Records an event that will not be processed. Inputs from an actor's own timers and children end with the
   * actor, so they count as dead letters only if they made the machine throw.
   */
  deadLetter(operation: Operation, reason: DeadLetterReason): void {
    const isFailedInput = reason === 'threw' && isInput(operation) && operation.data !== undefined;
    const isRefusedStart = reason === 'conflict' && operation.kind === 'start';
    if (!isEvent(operation) && !isFailedInput && !isRefusedStart) return;
    // A response is no longer needed once its invocation has ended.
    if (reason !== 'threw' && isResponse(operation)) return;
    this.deadLetters += 1;
    this.totals.increment('deadLetters', reason);
    this.add({
      kind: 'deadLetter',
      operation: detached(operation),
      reason,
      atMs: Math.floor(this.#timeMs()),
    });
  }

  add(notice: Notice): void {
    this.#push(this.#run === undefined ? notice : { ...notice, run: this.#run });
    this.#trim();
    this.#transaction.require();
  }

  /** Returns the machines that the notices name. */
  machines(): Set<string> {
    const names = new Set<string>();
    for (const notice of this.#notices) names.add(machineOf(actorOfNotice(notice)));
    return names;
  }

  /** Erases the notices of some actors, whether or not they were reported. */
  erase(isErased: ActorPredicate): void {
    for (let index = 0; index < this.#notices.length; index++) {
      const notice = this.#notices.at(index)!;
      if (!isErased(actorOfNotice(notice))) continue;
      const { run } = notice;
      this.#notices.set(index, run === undefined ? ERASED_NOTICE : { ...ERASED_NOTICE, run });
      this.#bytes += sizeOf(ERASED_NOTICE) - sizeOf(notice);
      if (this.#first + index <= this.#stored.last) this.#erased.push(this.#first + index);
    }
  }

  /**
   * Returns the position in this log of a client that has read up to `after` in the given run. If the database has
   * gone back in time since then, later runs have reused some of these numbers for notices that the client lacks.
   */
  positionOf(after: number | undefined, run: number | undefined): number | undefined {
    if (after === undefined || run === undefined) return after;
    let position = Math.min(after, this.#last);
    while (position >= this.#first && (this.#notices.at(position - this.#first)!.run ?? 0) > run)
      position -= 1;
    return position;
  }

  /** Records that a client has reported all notices up to this number. */
  acknowledge(upTo: number | undefined): void {
    if (upTo === undefined || upTo <= this.#reported || upTo > this.#last) return;
    this.#reported = upTo;
    this.#isDropping = false;
    this.#trim();
    this.#transaction.require();
  }

  /**
   * Returns a page of the notices after the given number. A client without a valid position starts at the
   * first unreported notice.
   */
  page(after: number | undefined): NoticePage {
    const position = after === undefined || after > this.#last ? this.#reported : after;
    const page = this.#pageFrom(position + 1);
    return {
      ...page,
      notices: page.notices.map(NOTICE.encode),
      ...(this.#run !== undefined && { run: this.#run }),
    };
  }

  /** Returns the dead letters in a page of the log, whether or not they were reported. */
  deadLettersFrom(from = 0): DeadLetterPage {
    const { first, notices, last } = this.#pageFrom(from);
    const next = first + notices.length;
    return {
      deadLetters: notices.filter(isDeadLetter),
      next: next > last ? undefined : next,
    };
  }

  #pageFrom(from: number): NoticePage<Notice> {
    const first = Math.max(from, this.#first);
    const notices: Notice[] = [];
    for (let bytes = 0; first + notices.length <= this.#last && bytes < PAGE.bytesMax;) {
      if (notices.length === PAGE.countMax) break;
      const notice = this.#notices.at(first + notices.length - this.#first)!;
      notices.push(notice);
      bytes += sizeOf(notice);
    }
    return { first, notices, last: this.#last };
  }

  /** Broadcasts the first page of new notices. Clients poll for the rest. */
  send(): void {
    if (this.#sent === this.#last) return;
    this.#transaction.send<NewNotices>(SYSTEM, { type: 'newNotices', ...this.page(this.#sent) });
    this.#sent = this.#last;
  }

  collect(writes: Writes): void {
    const { first, last, reported } = this.#stored;
    if (last === this.#last && reported === this.#reported && this.#erased.length === 0) return;
    const write = (number: number): unknown =>
      writes?.push(put([TABLES.notice, number], this.#notices.at(number - this.#first)!, NOTICE));
    for (const number of this.#erased.splice(0)) if (number >= this.#first) write(number);
    for (let number = first; number < this.#first && number <= last; number++)
      writes?.push(remove([TABLES.notice, number]));
    for (let number = Math.max(last + 1, this.#first); number <= this.#last; number++) write(number);
    writes?.push(put([TABLES.reported], this.#reported));
    this.#stored = { first: this.#first, last: this.#last, reported: this.#reported };
  }

  get #last(): number {
    return this.#first + this.#notices.length - 1;
  }

  #push(notice: Notice): void {
    this.#notices.push(notice);
    this.#bytes += sizeOf(notice);
  }

  #trim(): void {
    for (;;) {
      const isReported = this.#first <= this.#reported;
      const { countMax, bytesMax } = isReported ? REPORTED : UNREPORTED;
      if (this.#notices.length <= countMax && this.#bytes <= bytesMax) return;
      if (!isReported) {
        if (!this.#isDropping) this.#transaction.warn(new NoticesDroppedError());
        this.#isDropping = true;
        this.#reported = this.#first;
      }
      this.#bytes -= sizeOf(this.#notices.shift()!);
      this.#first += 1;
    }
  }
}

function sizeOf(notice: Notice): number {
  return notice.kind === 'deadLetter' ? bytesOf(notice.operation) : 64 + notice.error.byteLength;
}
