import type { DeadLetterNotice } from './dead-letters.ts';
import type { Step } from './history.ts';
import type { Measurement } from './measurements.ts';
import type { ActorKey, Revision } from './operations.ts';
import type { GroupCount, Summary, SummaryFilter } from './summary.ts';

// An inquiry is a request to a shard that changes nothing, loads no actor and waits in no mailbox.

/** The position at which a listing continues. Each kind names an order, which a listing keeps to its end. */
export type ListCursor =
  | readonly [order: 'id', machine: string, id: string]
  | readonly [order: 'time', enteredAt: number, indexedId: string];

export type ListedActor = readonly [machine: string, id: string, ...summary: Summary];

export interface ActorPage {
  readonly actors: readonly ListedActor[];
  /** Undefined if this is the last page. */
  readonly next: ListCursor | undefined;
}

export interface HistoryPage {
  readonly steps: readonly Step[];
  /** The incarnation of the actor and the number of the next step. Undefined if this is the last page. */
  readonly next: Revision | undefined;
}

/** The state of an actor, with the user's data still packed. */
export interface PackedDescription {
  readonly summary: Summary;
  readonly snapshot: Uint8Array | undefined;
  /** The error that made the actor fail permanently. */
  readonly error: Uint8Array | undefined;
  /** The event that `retry` would repeat. */
  readonly failedStep: Step | undefined;
  readonly isStranded: boolean;
  /** The time of the next supervised restart, if the actor is waiting for one. */
  readonly restartAt: number | undefined;
  readonly mailboxDepth: number;
}

export interface DeadLetterPage {
  readonly deadLetters: readonly DeadLetterNotice[];
  /** The number of the next notice. Undefined if this is the last page. */
  readonly next: number | undefined;
}

/** The arguments and the result of each kind of inquiry. A result of null means that the actor does not exist. */
export interface Inquiries {
  list(filter: SummaryFilter, from: ListCursor | undefined, countMax: number): ActorPage;
  groups(filter: SummaryFilter): readonly GroupCount[];
  describe(actor: ActorKey): PackedDescription | null;
  history(actor: ActorKey, from: Revision | undefined): HistoryPage | null;
  deadLetters(from: number | undefined): DeadLetterPage;
}

export type InquiryKind = keyof Inquiries;

export type Inquiry = {
  [Kind in InquiryKind]: readonly [kind: Kind, ...Parameters<Inquiries[Kind]>];
}[InquiryKind];

export type InquiryResult<Kind extends InquiryKind = InquiryKind> = ReturnType<Inquiries[Kind]>;

export type Inquire = { readonly type: 'inquire'; readonly id: number; readonly inquiry: Inquiry };
export type Inquired = {
  readonly type: 'inquired';
  readonly id: number;
  /** Undefined if the shard is still indexing a data folder of an earlier format. The client then asks again. */
  readonly result: InquiryResult | undefined;
};

/** Asks a running shard for its metrics. Unlike other inquiries, it never waits. */
export type Measure = {
  readonly type: 'inquire';
  readonly id: number;
  readonly inquiry: readonly ['measure'];
};
export type Measured = { readonly type: 'measured'; readonly id: number; readonly measurement: Measurement };
