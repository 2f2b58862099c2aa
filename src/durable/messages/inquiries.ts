import { type ActorKey, REVISION, type Revision, type Watcher } from './addresses.ts';
import { type DeadLetterNotice, NOTICE } from './dead-letters.ts';
import {
  type Encoded,
  type Format,
  listOf,
  mapOf,
  PLAIN,
  tupleOf,
  unconverted,
  variantsOf,
} from './format.ts';
import { STEP, STEPS, type Step } from './history.ts';
import type { Measurement } from './measurements.ts';
import type { JobCursor, JobPhase, ListedJob, QueueReport } from './queues.ts';
import { GROUP_COUNT, type GroupCount, SUMMARY, type Summary, type SummaryFilter } from './summary.ts';

// An inquiry is a request to a shard that changes nothing, loads no actor and waits in no mailbox.

/** The position at which a listing continues. Each kind names an order, which a listing keeps to its end. */
export type ListCursor = IdCursor | TimeCursor;
export type IdCursor = { readonly kind: 'id'; readonly machine: string; readonly id: string };
export type TimeCursor = { readonly kind: 'time'; readonly enteredAt: number; readonly indexedId: string };

export interface ListedActor extends Omit<Summary, 'terms'> {
  readonly machine: string;
  readonly id: string;
}

export interface ActorPage {
  readonly actors: readonly ListedActor[];
  /** Undefined if this is the last page. */
  readonly next: ListCursor | undefined;
  /** Set if the filter is a search. */
  readonly search?: SearchState;
  /** Set if these are unstarted actors. The listing continues with `next` as `unstartedAfter`, and the index may repeat them. */
  readonly unstarted?: { readonly next: number | undefined };
}

/** Whether a shard can evaluate a filter with attributes or `isStranded`. Unless it is `ready`, the page is empty. */
export type SearchState =
  | {
      readonly kind: 'ready';
      /** Identifies the function that has computed the attributes. */
      readonly signature?: string | undefined;
      /** The names that this function has returned so far. See `withNames`. */
      readonly names?: readonly string[] | undefined;
      /** An actor whose attributes could not be computed. Only the first page has it. */
      readonly unindexedId?: string | undefined;
    }
  | { readonly kind: 'noFunction' }
  /** The shard is computing attributes, or loading actors after a deploy. */
  | { readonly kind: 'indexing' | 'reloading' };

export interface HistoryPage {
  readonly steps: readonly Step[];
  /** The incarnation of the actor and the number of the next macrostep. Undefined if this is the last page. */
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
  /** The ids of the attempts that are waiting for a permit. */
  readonly waiting?: readonly string[] | undefined;
  /** The ids of those that hold one, since when, and in which process. */
  readonly running?:
    | readonly (readonly [attemptId: string, grantedMs: number | undefined, process?: string | undefined])[]
    | undefined;
  /** For a schedule, the machines that a deploy has removed from its shard. */
  readonly removedMachines?: readonly string[];
  /** The types of the events for which a function is waiting. */
  readonly awaitedTypes?: readonly string[];
  /** The counts of the children that have been interrupted. A snapshot lacks them, or may be behind. */
  readonly interruptions?: readonly (readonly [child: number, count: number])[];
  /** Whether each waiting invocation waits for an output, by its address. */
  readonly waits?: readonly (readonly [address: string, isForOutput: boolean])[];
  readonly caller?: ActorKey;
  /** Set if the actor has failed. */
  readonly relations?: FailedRelations;
  /** The response to `isAwaited`. */
  readonly progress?: AwaitedProgress;
}

/** What a draining process must know about an actor for whose result it is waiting. */
export interface AwaitedProgress {
  /**
   * - `working`: the actor processes an event, or runs a step or a promise without a limit.
   * - `held`: a drain keeps it from continuing.
   * - `waiting`: it waits for anything else, or runs under a permit.
   */
  readonly activity: 'working' | 'held' | 'waiting';
  readonly callees: readonly ActorKey[];
}

/** What a bulk retry must know about a failed actor. */
export interface FailedRelations {
  /** The incarnations of the actor and of its caller. See `ownerOf`. */
  readonly own: string;
  readonly owner: string | undefined;
  /** Set if the actor has a cancellation. A retry makes it clean up, unless it has no transition for the event. */
  readonly cancellation: 'cleansUp' | 'ignored' | undefined;
  /** The actors for whose results its calls may ask again. */
  readonly callees: readonly ActorKey[];
  /** The actors for whose reply or output it is still waiting. */
  readonly awaited: readonly ActorKey[];
  /** The invocations of other actors that were notified of the failure while they waited for a reply or the output. */
  readonly waiters: readonly Watcher[];
  /** The invocation whose request has caused the failure. */
  readonly requester: Watcher | undefined;
  /** Whether it has failed on the failure of an actor that it was waiting for. */
  readonly isDueToAwaited: boolean;
  /** See `ActorRecord.handledBy`. */
  readonly handledBy: ActorKey | undefined;
}

export interface DeadLetterPage {
  readonly deadLetters: readonly DeadLetterNotice[];
  /** The number of the next notice. Undefined if this is the last page. */
  readonly next: number | undefined;
}

export type Inquiry =
  | {
      readonly kind: 'list';
      readonly filter: SummaryFilter;
      readonly from: ListCursor | undefined;
      readonly countMax: number;
      /** Asks first for the unstarted actors after this sequence number, if there are any. See `UnstartedActors`. */
      readonly unstartedAfter?: number | undefined;
      /** Keeps the shard from waiting for such actors to start. */
      readonly skipsStarts?: boolean | undefined;
    }
  | { readonly kind: 'groups'; readonly filter: SummaryFilter }
  /** With `isBrief`, the shard may omit the snapshot. With `isAwaited`, a drain lets the actor continue. */
  | {
      readonly kind: 'describe';
      readonly actor: ActorKey;
      readonly isBrief?: true | undefined;
      readonly isAwaited?: true | undefined;
      /** Has the effect of `isBrief` if the snapshot is larger. */
      readonly bytesMax?: number | undefined;
    }
  | { readonly kind: 'history'; readonly actor: ActorKey; readonly from: Revision | undefined }
  | { readonly kind: 'deadLetters'; readonly from: number | undefined }
  | { readonly kind: 'queues' }
  /** Asks for the machines that have run on the shard, or of which it has actors or dead letters. */
  | { readonly kind: 'machines' }
  | JobsInquiry
  | BacklogInquiry;

/** Asks whether the starts that were accepted earlier have come far enough for a filter to find their actors. */
export interface BacklogInquiry {
  readonly kind: 'backlog';
  readonly filter: SummaryFilter;
  /** `transit`: in the inbox, or on their way to another shard. */
  readonly place: 'transit' | 'mailboxes';
  /** From the first result. Later starts do not count. */
  readonly mark: BacklogMark | undefined;
  readonly waitMs: number;
}

/** One moment, by the shard's clock, by its `Arrivals`, and by the sequence numbers of its mailboxes. */
export interface BacklogMark {
  readonly timeMs: number;
  readonly arrivalMs: number;
  readonly sequence: number;
}

export interface BacklogReport {
  readonly mark: BacklogMark;
  readonly isEmpty: boolean;
  /** Changes whenever one of the starts has advanced. */
  readonly progress: number;
}

export interface JobsInquiry {
  readonly kind: 'jobs';
  readonly name: string;
  readonly phase: JobPhase | undefined;
  /** The last job of the previous page. */
  readonly from: JobCursor | undefined;
  readonly countMax: number;
}

export function isAboutQueues({ kind }: Inquiry | Measure): boolean {
  return kind === 'queues' || kind === 'jobs';
}

export type InquiryKind = Inquiry['kind'];

/** The result of each kind of inquiry. Null means that the actor does not exist. */
interface InquiryResults {
  readonly list: ActorPage;
  readonly groups: readonly GroupCount[];
  readonly describe: PackedDescription | null;
  readonly history: HistoryPage | null;
  readonly deadLetters: DeadLetterPage;
  readonly queues: { readonly list: readonly QueueReport[]; readonly isIncomplete?: boolean };
  readonly machines: { readonly names: readonly string[] };
  readonly jobs: { readonly list: readonly ListedJob[] };
  readonly backlog: { readonly report: BacklogReport };
}

export type InquiryResult<Kind extends InquiryKind = InquiryKind> = InquiryResults[Kind];

/** Computes the results of inquiries, in a running shard or from a data folder. */
export interface Inquiries {
  list(filter: SummaryFilter, from: ListCursor | undefined, countMax: number): InquiryResult<'list'>;
  groups(filter: SummaryFilter): InquiryResult<'groups'>;
  describe(actor: ActorKey, bytesMax?: number): InquiryResult<'describe'>;
  history(actor: ActorKey, from: Revision | undefined): InquiryResult<'history'>;
  deadLetters(from: number | undefined): InquiryResult<'deadLetters'>;
  /** Undefined for a data folder. */
  machines?(): string[];
  /** Undefined for a data folder. */
  readonly census?: { reports(): QueueReport[]; jobs(inquiry: JobsInquiry): ListedJob[] };
}

export function resultOfInquiry(inquiry: Inquiry, inquiries: Inquiries): InquiryResult {
  switch (inquiry.kind) {
    case 'list':
      return inquiries.list(inquiry.filter, inquiry.from, inquiry.countMax);
    case 'groups':
      return inquiries.groups(inquiry.filter);
    case 'describe':
      return inquiries.describe(inquiry.actor, inquiry.isBrief ? -1 : inquiry.bytesMax);
    case 'history':
      return inquiries.history(inquiry.actor, inquiry.from);
    case 'queues':
      return { list: inquiries.census!.reports() };
    case 'jobs':
      return { list: inquiries.census!.jobs(inquiry) };
    case 'machines':
      return { names: inquiries.machines!() };
    case 'backlog':
      throw new TypeError('only a running shard has a backlog');
    default:
      return inquiries.deadLetters(inquiry.from);
  }
}

/** Asks a running shard for its metrics. Unlike other inquiries, it never waits. */
export type Measure = { readonly kind: 'measure' };

export type Inquire = {
  readonly type: 'inquire';
  readonly id: number;
  readonly inquiry: Encoded<Inquiry | Measure>;
  /** From the previous response. The shard need not read the rows of its inbox that were written later. */
  readonly unreadMs?: number;
};
export type Inquired = {
  readonly type: 'inquired';
  readonly id: number;
  /** Undefined if the shard is still indexing a data folder of an earlier format, or with `unreadMs`. The client then asks again. */
  readonly result: Encoded<InquiryResult> | undefined;
  /** Set if the result could lack jobs that were in the inbox at this time, when the client first asked. */
  readonly unreadMs?: number;
};
export type Measured = {
  readonly type: 'measured';
  readonly id: number;
  readonly measurement: Encoded<Measurement>;
};

const LIST_CURSOR = variantsOf<ListCursor>({
  id: { machine: PLAIN, id: PLAIN },
  time: { enteredAt: PLAIN, indexedId: PLAIN },
});
const LISTED_ACTOR = tupleOf<ListedActor>({
  machine: PLAIN,
  id: PLAIN,
  status: PLAIN,
  state: PLAIN,
  enteredAt: PLAIN,
});

export const INQUIRY: Format<Inquiry | Measure> = variantsOf<Inquiry | Measure>({
  list: { filter: mapOf(), from: LIST_CURSOR, countMax: PLAIN, unstartedAfter: PLAIN, skipsStarts: PLAIN },
  groups: { filter: mapOf() },
  describe: { actor: PLAIN, isBrief: PLAIN, isAwaited: PLAIN, bytesMax: PLAIN },
  history: { actor: PLAIN, from: REVISION },
  deadLetters: { from: PLAIN },
  queues: {},
  jobs: { name: PLAIN, phase: PLAIN, from: mapOf(), countMax: PLAIN },
  backlog: { filter: mapOf(), place: PLAIN, mark: mapOf(), waitMs: PLAIN },
  measure: {},
  machines: {},
});

const RESULTS: { readonly [Kind in InquiryKind]: Format<NonNullable<InquiryResult<Kind>>> } = {
  list: mapOf<ActorPage>({ actors: listOf(LISTED_ACTOR), next: LIST_CURSOR }),
  groups: listOf(GROUP_COUNT),
  describe: mapOf<PackedDescription>({
    summary: SUMMARY,
    failedStep: STEP,
  }),
  history: mapOf<HistoryPage>({ steps: STEPS, next: REVISION }),
  deadLetters: mapOf<DeadLetterPage>({ deadLetters: listOf(NOTICE as Format<DeadLetterNotice>) }),
  queues: unconverted(),
  machines: unconverted(),
  jobs: unconverted(),
  backlog: unconverted(),
};

/** Returns the format of the result for a kind of inquiry. */
export function resultFormat<Kind extends InquiryKind>(kind: Kind): Format<InquiryResult<Kind>> {
  return RESULTS[kind] as Format<InquiryResult<Kind>>;
}
