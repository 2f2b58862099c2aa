import type { Clock } from '../../../../../actors/core/world.ts';
import { LINK_BYTES_MAX, pack, unpack } from '../../../../../actors/encoding/codec.ts';
import type { WorkerProfile } from '../../../messages/attempts/loans.ts';
import {
  type Encoded,
  type Format,
  listOf,
  PLAIN,
  unconverted,
  variantsOf,
} from '../../../messages/format.ts';
import type { Database, Exchanged, InboxPage } from '../database.ts';
import { DueFlag, Requester } from '../requester.ts';
import type { InboxRead } from './inbox.ts';

/** The interval at which inboxes are read. A transaction of the application sends no notification. */
const INBOX_MS = 400;
/** Converting rows blocks the thread, so it pauses after this much to let the lease be renewed. */
const DELIVERY = { bytesMax: 1024 * 1024, pauseMs: 50 };
/** Without notifications, the member polls after a part of the time for which it has seen no parcel. */
const POLL = { partOfSilence: 0.25, msMin: 1, msMax: 100 };

/** What members send each other. */
export type Item =
  /** `from` is the node part of the sender's address. */
  | { readonly kind: 'toShard'; readonly shard: number; readonly from: string; readonly frame: Uint8Array }
  | { readonly kind: 'fromShard'; readonly shard: number; readonly run: number; readonly frame: Uint8Array }
  /** A frame from a shard for the attempts that the receiver still runs, or may borrow. */
  | { readonly kind: 'toHolders'; readonly frame: Uint8Array }
  /** Introduces a member that runs actors. With `isRequest`, the sender also lacks the profile of the receiver. */
  | {
      readonly kind: 'profile';
      readonly member: string;
      readonly profile: WorkerProfile;
      readonly isRequest: boolean;
    }
  /** The members or the owners have changed. */
  | { readonly kind: 'changed' }
  /** Newcomers keep dying, so the receiver should leave the shards of dead members to the sender. */
  | { readonly kind: 'standBy' }
  /** Why a member cannot use the database. It repeats this with each renewal, and ends with an item without `code`. */
  | {
      readonly kind: 'problem';
      readonly member: string;
      readonly code: string | undefined;
      readonly message: string | undefined;
    };

const PARCEL: Format<readonly Item[]> = listOf(
  variantsOf<Item>({
    toShard: { shard: PLAIN, from: PLAIN, frame: PLAIN },
    fromShard: { shard: PLAIN, run: PLAIN, frame: PLAIN },
    toHolders: { frame: PLAIN },
    profile: { member: PLAIN, profile: unconverted(), isRequest: PLAIN },
    changed: {},
    standBy: {},
    problem: { member: PLAIN, code: PLAIN, message: PLAIN },
  }),
);

export interface ExchangeOptions {
  readonly member: string;
  readonly database: Database;
  readonly clock: Clock;
  readonly wake: () => void;
  readonly receive: (item: Item) => void;
  /** Begins a read for each of these shards that is ready for it, or for all that are. */
  readonly beginInboxReads: (shards: ReadonlySet<number> | undefined) => readonly InboxRead[];
}

/** Carries items between members through the database, and reads the inboxes. An item may be lost, but not repeated. */
export class Exchange {
  readonly requester: Requester;
  readonly #options: ExchangeOptions;
  readonly #outgoing = new Map<string, Item[]>();
  #outgoingBytes = 0;
  readonly #receiving: DueFlag;
  readonly #inboxes: DueFlag;
  readonly #wanted = new Set<number>();
  /** The number of inboxes in one request. It shrinks after a failure, which their total size may have caused. */
  #readsMax = Number.POSITIVE_INFINITY;
  /** The pages that have been read but not delivered. No read begins meanwhile, because it would repeat their rows. */
  readonly #undelivered: { readonly read: InboxRead; readonly page: InboxPage }[] = [];
  #activeMs: number;

  constructor(options: ExchangeOptions) {
    const { member, database, clock, wake } = options;
    this.#options = options;
    this.requester = new Requester(clock, wake);
    this.#receiving = new DueFlag(clock, wake);
    this.#inboxes = new DueFlag(clock, wake);
    this.#activeMs = clock.now();
    database.listen(member, () => this.#receiving.set());
  }

  get isIdle(): boolean {
    return this.requester.isFree && this.#outgoing.size === 0;
  }

  send(member: string, item: Item): void {
    if (this.#outgoingBytes > LINK_BYTES_MAX) return;
    if ('frame' in item) this.#outgoingBytes += item.frame.byteLength;
    if (!this.#outgoing.has(member)) this.#outgoing.set(member, []);
    this.#outgoing.get(member)!.push(item);
    this.#options.wake();
  }

  dropOutgoing(): void {
    this.#outgoing.clear();
    this.#outgoingBytes = 0;
  }

  /** Reads the inbox of a shard ahead of the interval. */
  readInbox(shard: number): void {
    this.#wanted.add(shard);
    this.#options.wake();
  }

  /** Sends a request, if there is a reason to and the requester is free. */
  advance(): void {
    const mayRead = this.#undelivered.length === 0 && (this.#wanted.size > 0 || this.#inboxes.isDue);
    if (!this.requester.isFree || !(mayRead || this.#outgoing.size > 0 || this.#receiving.isDue)) return;
    const { member, database, clock } = this.#options;
    const reads = mayRead ? this.#beginReads() : [];
    this.#receiving.isDue = false;
    const parcels = new Map<string, Uint8Array>();
    for (const [receiver, items] of this.#outgoing) parcels.set(receiver, pack(PARCEL.encode(items)));
    if (parcels.size > 0) this.#activeMs = clock.now();
    this.dropOutgoing();
    const request = { member, parcels, inboxes: reads.map(({ request }) => request) };
    // The lost parcels may have had this item. A next request that asks for less would also hide a lasting error.
    const failed = (): void => {
      for (const receiver of parcels.keys()) this.send(receiver, { kind: 'changed' });
      for (const { shard } of request.inboxes) this.#wanted.add(shard);
      if (reads.length > 0) this.#readsMax = Math.ceil(reads.length / 4);
    };
    database.exchange(
      request,
      this.requester.begin((result: Exchanged) => this.#handle(result, reads), failed),
    );
  }

  #beginReads(): readonly InboxRead[] {
    const reads = this.#options.beginInboxReads(this.#inboxes.isDue ? undefined : this.#wanted);
    this.#wanted.clear();
    if (this.#inboxes.isDue) this.#inboxes.clearFor(INBOX_MS);
    for (const { request } of reads.slice(this.#readsMax)) this.#wanted.add(request.shard);
    return reads.slice(0, this.#readsMax);
  }

  #deliver(): void {
    const { clock, wake } = this.#options;
    for (let bytes = 0; this.#undelivered.length > 0 && bytes < DELIVERY.bytesMax;) {
      const { read, page } = this.#undelivered.shift()!;
      for (const row of page.rows) bytes += (row.kind === 'packed' ? row.operation : row.json)?.length ?? 0;
      read.deliver(page);
    }
    if (this.#undelivered.length > 0) clock.after(DELIVERY.pauseMs, () => this.#deliver());
    wake();
  }

  #handle({ parcels, hasMore, inboxes }: Exchanged, reads: readonly InboxRead[]): void {
    const { database, clock, receive } = this.#options;
    if (parcels.length > 0) this.#activeMs = clock.now();
    for (const parcel of parcels)
      for (const item of PARCEL.decode(unpack(parcel) as Encoded<readonly Item[]>)) receive(item);
    if (inboxes.length > 0) {
      this.#readsMax *= 2;
      this.#undelivered.push(...inboxes.map((page, index) => ({ read: reads[index]!, page })));
      this.#deliver();
    }
    const pollMs = POLL.partOfSilence * (clock.now() - this.#activeMs);
    if (hasMore) this.#receiving.set();
    else if (!database.isListening)
      this.#receiving.clearFor(Math.min(Math.max(pollMs, POLL.msMin), POLL.msMax));
  }
}
