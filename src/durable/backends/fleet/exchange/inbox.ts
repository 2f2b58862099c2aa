import type { Clock } from '../../../../../actors/core/world.ts';
import type { JournalKey } from '../../../../../actors/storage/journal.ts';
import { Arrivals } from '../../../../../machines/shared/arrivals.ts';
import { type ActorKey, machineOf, uniqueName } from '../../../messages/addresses.ts';
import type { Inbox, InboxReader, InboxScope, StoredOperation } from '../../../shard/backend.ts';
import type { InboxPage, InboxRequest, InboxRow, UnreadRows } from '../database.ts';
import { InboxProgress, type Read, type Remainder } from './inbox-progress.ts';
import { operationOf, type Validator, withInputDigest } from './inbox-rows.ts';

/** A shard deletes an inbox row as if it were a record in this table of its journal. */
const INBOX = 'inbox';
/**
 * The rows of one machine in a read: in all shards of a process together, and at least and at most in each. A call may wait
 * until the shard has accepted them.
 */
const ROWS = { total: 512, min: 16, max: 256 };
/** The number of actors that can go ahead of their machines in one read. */
const ACTORS_MAX = 256;
/** Places are whole microseconds. */
const HALF_PLACE_MS = 0.0005;

/** A read of the inbox of one shard. It may never get a result. */
export interface InboxRead {
  readonly request: InboxRequest;
  deliver(page: InboxPage): void;
}

/** Converts rows to operations, in the same order. It may call `done` later. */
export type ConvertRows = (
  rows: readonly InboxRow[],
  done: (operations: readonly StoredOperation[]) => void,
) => void;

export const convertRows: ConvertRows = (rows, done) => done(rows.map((row) => storedOperationOf(row)));

/** Extends a conversion, so that the starts that SQL has written for these machines have the digests of their inputs. */
export function withInputDigests(convert: ConvertRows, functions: ReadonlySet<string>): ConvertRows {
  return (rows, done) => {
    const withDigest = (stored: StoredOperation, index: number): StoredOperation =>
      functions.has(stored.operation.machine)
        ? { ...stored, operation: withInputDigest(stored.operation, rows[index]!) }
        : stored;
    convert(rows, (operations) => done(operations.map(withDigest)));
  };
}

export interface ShardInboxOptions {
  readonly shard: number;
  readonly clock: Pick<Clock, 'now'>;
  readonly timeMs: () => number;
  readonly countShardsHere: () => number;
  readonly requestRead: () => void;
  /** Returns whether the rows of a machine must stay for the newer code to which the shard is about to move. */
  readonly leavesToSuccessor: (machine: string) => boolean;
  readonly convertRows?: ConvertRows | undefined;
}

/** An actor for whose rows something waits. */
interface AwaitedActor {
  readonly key: ActorKey;
  /** The read that must become complete for it. */
  readonly read: number;
  /** Whether a request has named it since. */
  isRequested: boolean;
}

/** Passes the rows of a shard's inbox to the shard. */
export class ShardInbox implements Inbox {
  acceptedCount = 0;
  readonly #options: ShardInboxOptions;
  readonly #progress: InboxProgress;
  readonly #places = new Arrivals(() => this.#placeMs!);
  #placeMs: number | undefined;
  #reader: InboxReader | undefined;
  /** Set from the arrival of a page until its rows are durably deleted: what that page leaves behind. */
  #delivering: readonly UnreadRows[] | undefined;
  #begun = 0;
  /** The last read that the shard has waited for. */
  #awaitedRead = 0;
  /** By unique name. The actors take turns. */
  readonly #awaited = new Map<string, AwaitedActor>();

  constructor(options: ShardInboxOptions) {
    this.#options = options;
    this.#progress = new InboxProgress(options.clock.now());
  }

  get changes(): number {
    return this.#progress.last.number;
  }

  acceptedUntilMs(scope: InboxScope): number {
    return this.#progress.completeFor(scope).beganMs;
  }

  isBehindWith(wanted: string): boolean {
    const matches = ({ machine }: UnreadRows): boolean => machine === null || machine === wanted;
    return this.#progress.unread.some(matches) || this.#delivering?.some(matches) === true;
  }

  delayedFor(ms: number): readonly (string | null)[] {
    return this.#progress.behindSince(this.#options.clock.now() - ms);
  }

  nextPlaceMs(): number | undefined {
    return this.#placeMs === undefined ? undefined : this.#places.nextMs();
  }

  listen(reader: InboxReader): void {
    this.#reader = reader;
    this.#options.requestRead();
  }

  advance(): void {
    const { last, unread } = this.#progress;
    if (
      this.#begun === last.number &&
      unread.some(({ machine }) => machine !== null && !this.#skips(machine))
    )
      this.#options.requestRead();
  }

  mark(): (scope: InboxScope) => boolean {
    const read = this.#begun + 1;
    return (scope) => {
      if (this.#progress.completeFor(scope).number >= read) return true;
      if (this.#awaitedRead < read) this.#options.requestRead();
      this.#awaitedRead = Math.max(this.#awaitedRead, read);
      if (typeof scope !== 'function') this.#await(scope, read);
      return false;
    };
  }

  markProgress(machines: (machine: string) => boolean): () => number | undefined {
    const before = this.#begun;
    const isRead = this.mark();
    return () => {
      if (isRead(machines)) return Number.POSITIVE_INFINITY;
      const { last, unread } = this.#progress;
      if (last.number <= before) return undefined;
      const wanted = unread.filter(({ machine }) => machine === null || machines(machine));
      return Math.min(...wanted.map(({ placeMs }) => placeMs)) - HALF_PLACE_MS;
    };
  }

  /** Returns undefined until the earlier rows are durably deleted, so that none is delivered twice. */
  beginRead(): InboxRead | undefined {
    if (this.#reader === undefined || this.#delivering !== undefined) return undefined;
    const { shard, clock, timeMs, countShardsHere } = this.#options;
    const read = { number: ++this.#begun, beganMs: timeMs(), clockMs: clock.now() };
    const request: InboxRequest = {
      shard,
      countMax: Math.min(Math.max(Math.ceil(ROWS.total / countShardsHere()), ROWS.min), ROWS.max),
      skipped: this.#progress.unread.flatMap(({ machine }) =>
        machine !== null && this.#skips(machine) ? machine : [],
      ),
      actors: this.#takeActors(),
      needsPlace: this.#awaited.size > 0,
    };
    return { request, deliver: (page) => this.#deliver(read, request, page) };
  }

  #skips(machine: string): boolean {
    return this.#reader!.isBusyWith(machine) || this.#options.leavesToSuccessor(machine);
  }

  #await(key: ActorKey, read: number): void {
    const name = uniqueName(key);
    if ((this.#awaited.get(name)?.read ?? 0) >= read) return;
    this.#awaited.set(name, { key, read, isRequested: false });
    if (this.isBehindWith(machineOf(key))) this.#options.requestRead();
  }

  /** Returns the awaited actors that the next read may not reach otherwise. */
  #takeActors(): ActorKey[] {
    const taken: AwaitedActor[] = [];
    for (const actor of this.#awaited.values())
      if (this.isBehindWith(machineOf(actor.key)) && taken.push(actor) === ACTORS_MAX) break;
    for (const actor of taken) {
      actor.isRequested = true;
      this.#awaited.delete(uniqueName(actor.key));
      this.#awaited.set(uniqueName(actor.key), actor);
    }
    return taken.map(({ key }) => key);
  }

  #deliver(read: Read, request: InboxRequest, page: InboxPage): void {
    const { rows, unread, readMs } = page;
    const { last, unread: before } = this.#progress;
    const isAwaited = this.#awaitedRead > last.number || this.#awaited.size > 0;
    if (rows.length + unread.length + before.length === 0 && !isAwaited) {
      this.#progress.note(read, { unread, actors: [], lastId: undefined });
      return;
    }
    this.#delivering = unread;
    const { timeMs, convertRows: convert = convertRows } = this.#options;
    const nowMs = timeMs();
    convert(rows, (converted) => {
      const all = converted.map((stored, index) => ({
        ...stored,
        writtenMs: writtenMsOf(rows[index]!, readMs, read.beganMs, nowMs),
        acceptedMs: placeMsOf(rows[index]!),
      }));
      const left = this.#findLeft(all, rows);
      const operations = all.filter(({ operation }) => !left.has(operation.machine));
      const remainder = remainderOf(request, page, left);
      this.#delivering = remainder.unread;
      this.#reader!.accept(operations, () => {
        this.#placeMs = page.placeMs ?? this.#placeMs;
        this.#noteDeleted(read, remainder, operations.length);
      });
    });
  }

  /** Returns the first row of each machine that is left to a successor. A row may not name its machine until it is converted. */
  #findLeft(operations: readonly StoredOperation[], rows: readonly InboxRow[]): Map<string, UnreadRows> {
    const left = new Map<string, UnreadRows>();
    for (const [index, { operation, acceptedMs: placeMs = 0 }] of operations.entries()) {
      const { machine } = operation;
      if (!left.has(machine) && this.#options.leavesToSuccessor(machine))
        left.set(machine, { machine, id: rows[index]!.id, placeMs });
    }
    return left;
  }

  #noteDeleted(read: Read, remainder: Remainder, count: number): void {
    this.#delivering = undefined;
    this.acceptedCount += count;
    this.#progress.note(read, remainder);
    let isReadDue = count > 0 || this.#awaitedRead > read.number;
    for (const [name, actor] of this.#awaited)
      if (this.#progress.completeFor(actor.key).number >= actor.read) this.#awaited.delete(name);
      else isReadDue ||= !actor.isRequested;
    if (isReadDue) this.#options.requestRead();
  }
}

function remainderOf(
  request: InboxRequest,
  page: InboxPage,
  left: ReadonlyMap<string, UnreadRows>,
): Remainder {
  const actors = page.actors.map(({ index, id }) => ({
    key: request.actors[index]!,
    id: id ?? Number.POSITIVE_INFINITY,
  }));
  return {
    unread: [...page.unread, ...left.values()],
    actors: actors.filter(({ key }) => !left.has(machineOf(key))),
    lastId: page.lastId,
  };
}

export function placeMsOf({ placeMs, writtenMs }: InboxRow): number | undefined {
  return placeMs ?? writtenMs ?? undefined;
}

/**
 * Converts the time of a row to the shard's clock. The two clocks differ at least as much as the database's time of the
 * read is outside its duration.
 */
function writtenMsOf(
  { writtenMs }: InboxRow,
  readMs: number | undefined,
  beganMs: number,
  nowMs: number,
): number | undefined {
  if (typeof writtenMs !== 'number' || readMs === undefined) return undefined;
  return writtenMs + (Math.min(Math.max(readMs, beganMs), nowMs) - readMs);
}

export function storedOperationOf(row: InboxRow, validator?: Validator): StoredOperation {
  return { key: [INBOX, row.id], operation: operationOf(row, validator) };
}

/** Returns the id of the inbox row that a key stands for, if any. */
export function inboxIdOf([table, id]: JournalKey): number | undefined {
  return table === INBOX ? Number(id) : undefined;
}
