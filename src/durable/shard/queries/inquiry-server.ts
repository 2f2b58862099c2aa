import type { Address, Received } from '../../../../actors/core/address.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import { sizeMark } from '../../../../machines/shared/limits.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import type {
  Inquire,
  Inquired,
  Inquiry,
  InquiryResult,
  Measured,
  PackedDescription,
} from '../../messages/inquiries.ts';
import { INQUIRY, isAboutQueues, resultFormat, resultOfInquiry } from '../../messages/inquiries.ts';
import { MEASUREMENT } from '../../messages/measurements.ts';
import { hasStatus, needsState, type SummaryFilter } from '../../messages/summary.ts';
import type { Activations } from '../activations/activations.ts';
import type { ShardBackend } from '../backend.ts';
import type { ShardClock } from '../clock.ts';
import type { Intake } from '../delivery/intake.ts';
import type { Durability } from '../durability.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Work } from '../state/background.ts';
import type { Directory } from '../state/directory.ts';
import type { IndexRepair } from '../state/migrations/index-repair.ts';
import type { InterruptionTotals } from '../storage/interruption-totals.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { Answers } from './answers.ts';
import type { AwaitedActors } from './awaited-actors.ts';
import type { Backlog } from './backlog.ts';
import type { Meter } from './meter.ts';
import type { UnstartedActors } from './unstarted-actors.ts';

/** How long an inquiry waits for earlier operations. An operator needs a response most when actors are stuck. */
const CATCH_UP_MS = 1000;
/** The same for a queue, which is usually inspected because it has a backlog. */
const QUEUE_CATCH_UP_MS = 250;

interface InquiryServerOptions {
  readonly inbox: ShardBackend['inbox'];
  readonly fitsKey: ShardBackend['fitsKey'];
  readonly activations: Activations;
  readonly awaited: AwaitedActors;
  readonly answers: Answers;
  readonly interruptions: InterruptionTotals;
  readonly meter: Meter;
  readonly limiter: Limiter;
  readonly directory: Directory;
  readonly intake: Intake;
  readonly backlog: Backlog;
  readonly unstarted: UnstartedActors;
  readonly runner: Runner;
  readonly repair: IndexRepair;
  readonly reads: Reads;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  readonly durability: Durability;
}

interface Waiting {
  readonly inquiry: Inquiry;
  /** When the client first asked. */
  readonly askedMs: number;
  readonly respond: (result: InquiryResult | undefined, unreadMs?: number) => void;
  /** Ends when the shard has processed the earlier operations. */
  readonly work: Work;
  readonly cancelTimeout: Cancel;
}

/** Responds to inquiries once the actors have processed the operations that were accepted earlier. */
export class InquiryServer {
  readonly #options: InquiryServerOptions;
  readonly #waiting = new Set<Waiting>();

  constructor(options: InquiryServerOptions) {
    this.#options = options;
  }

  inquire({ id, inquiry: encoded, unreadMs, from }: Received<Inquire>): void {
    const inquiry = INQUIRY.decode(encoded);
    if (inquiry.kind === 'measure') {
      this.#measure(from, id);
      return;
    }
    const { inbox, reads, directory, intake, clock, fitsKey } = this.#options;
    const wait = (): void =>
      this.#wait(inquiry, unreadMs ?? clock.timeMs(), (...response) =>
        this.#send(from, id, inquiry, ...response),
      );
    if (inbox === undefined || !('actor' in inquiry) || !fitsKey(inquiry.actor)) {
      wait();
      return;
    }
    // The start of the actor may still be in the inbox.
    const { actor } = inquiry;
    const isInboxRead = inbox.mark();
    reads.when(
      inquiry,
      () => directory.probe(actor),
      wait,
      () => !intake.isFree(actor) || isInboxRead(actor),
    );
  }

  /** Responds to the inquiries that no longer have to wait. Called on every turn. */
  advance(): void {
    for (const waiting of this.#waiting) if (waiting.work.next().done) this.#finish(waiting, true);
  }

  #measure(to: Address, id: number): void {
    const { answers, meter, repair, transaction } = this.#options;
    const measurement = meter.measure(repair.isBuilt ? answers.indexedGroups({}) : undefined);
    this.#options.interruptions.noteMeasured();
    transaction.send<Measured>(to, { type: 'measured', id, measurement: MEASUREMENT.encode(measurement) });
  }

  #wait(given: Inquiry, askedMs: number, respond: Waiting['respond']): void {
    const { clock, backlog } = this.#options;
    const inquiry = given.kind === 'backlog' ? { ...given, mark: given.mark ?? backlog.mark() } : given;
    const cancelTimeout = clock.after(waitMsOf(inquiry), () => this.#finish(waiting, false));
    const waiting: Waiting = { inquiry, askedMs, respond, cancelTimeout, work: this.#catchUp(inquiry) };
    this.#waiting.add(waiting);
    if (inquiry.kind === 'describe' || inquiry.kind === 'history') this.#hurry(inquiry.actor);
  }

  /** Lets the pending operations of an actor go ahead of other stored work. An actor without any stays unloaded. */
  #hurry(key: ActorKey): void {
    const { directory, runner, activations, reads } = this.#options;
    const hasMail = (): boolean =>
      directory.unloaded.has(uniqueName(key)) || runner.busy.has(directory.inMemory(key)!);
    const advance = (): void => {
      if (!hasMail()) return;
      const actor = directory.find(key)!;
      activations.noteAddressed(actor, 'caller');
      runner.advance(actor);
    };
    if (hasMail()) reads.when(key, () => directory.probe(key), advance);
  }

  *#catchUp(inquiry: Inquiry): Work {
    const { backlog } = this.#options;
    const filter = 'filter' in inquiry ? inquiry.filter : {};
    while (this.#lacksIndex(inquiry)) yield;
    if (isContinued(inquiry)) return;
    if ('actor' in inquiry) return yield* backlog.untilProcessedBy(inquiry.actor);
    if (inquiry.kind === 'backlog' && inquiry.place === 'mailboxes')
      return yield* backlog.untilProcessed(filter);
    const skipsStarts = inquiry.kind === 'list' && inquiry.skipsStarts === true;
    if (!skipsStarts) yield* backlog.untilInboxRead(filter);
    if (inquiry.kind === 'backlog' || inquiry.kind === 'queues') yield* backlog.untilForwarded(filter);
    if (inquiry.kind !== 'backlog') yield* backlog.untilProcessed(filter, skipsStarts);
  }

  #lacksIndex(inquiry: Inquiry): boolean {
    const { kind } = inquiry;
    if (isAboutQueues(inquiry)) return !this.#options.limiter.isCounted();
    return (kind === 'list' || kind === 'groups' || kind === 'machines') && !this.#options.repair.isBuilt;
  }

  #finish(waiting: Waiting, hasCaughtUp: boolean): void {
    const { answers, backlog, limiter } = this.#options;
    const { inquiry, askedMs, respond, cancelTimeout } = waiting;
    this.#waiting.delete(waiting);
    cancelTimeout();
    // A description can say that it is incomplete, so it need not wait until a new run has counted a backlog.
    const isPartial = inquiry.kind === 'queues' && limiter.queues.isReady();
    if (this.#lacksIndex(inquiry) && !isPartial) {
      respond(undefined);
    } else if (!hasCaughtUp && findsUnstarted(inquiry) && !backlog.hasReadInbox(inquiry.filter, askedMs)) {
      respond(undefined, askedMs);
    } else if (inquiry.kind === 'backlog') {
      const mark = inquiry.mark!;
      respond({ report: hasCaughtUp ? { mark, isEmpty: true, progress: 0 } : backlog.report(inquiry, mark) });
    } else if (isAboutQueues(inquiry)) {
      respond({
        ...(resultOfInquiry(inquiry, answers) as InquiryResult<'queues'>),
        isIncomplete: !hasCaughtUp,
      });
    } else if (inquiry.kind === 'list' && inquiry.unstartedAfter !== undefined) {
      this.#listUnstarted(waiting, inquiry);
    } else {
      this.#read(waiting);
    }
  }

  /** An actor that is not among the unstarted ones now is in the index by the time that {@link #read} reads it. */
  #listUnstarted(
    waiting: Waiting,
    { filter, unstartedAfter, countMax }: Extract<Inquiry, { kind: 'list' }>,
  ): void {
    const { reads, unstarted } = this.#options;
    const respond = (): void => {
      const page = unstarted.page(filter, unstartedAfter!, countMax);
      if (page === undefined) this.#read(waiting);
      else waiting.respond(page);
    };
    reads.when(waiting, () => unstarted.probe(filter), respond);
  }

  #read(waiting: Waiting): void {
    const { answers, reads, durability } = this.#options;
    const { inquiry, respond } = waiting;
    const answer = (): InquiryResult => resultOfInquiry(inquiry, answers);
    const run = (): void => reads.when(waiting, answer, () => respond(this.#withProgress(inquiry, answer())));
    // These two read the journal, which must first have all changes so far.
    if (inquiry.kind === 'list' || inquiry.kind === 'history') durability.afterStored(run);
    else run();
  }

  #withProgress(inquiry: Inquiry, result: InquiryResult): InquiryResult {
    if (inquiry.kind !== 'describe' || !inquiry.isAwaited || result === null) return result;
    return { ...(result as PackedDescription), progress: this.#options.awaited.continue(inquiry.actor) };
  }

  #send(
    to: Address,
    id: number,
    { kind }: Inquiry,
    result: InquiryResult | undefined,
    unreadMs?: number,
  ): void {
    const bytes =
      kind === 'describe' ? (result as InquiryResult<'describe'>)?.snapshot?.byteLength : undefined;
    const encoded = result === undefined ? undefined : resultFormat(kind).encode(result);
    this.#options.transaction.send<Inquired>(to, {
      type: 'inquired',
      id,
      result: encoded,
      ...(unreadMs !== undefined && { unreadMs }),
      ...sizeMark(bytes ?? 0),
    });
  }
}

/** Returns whether an inquiry asks for a page other than the first. */
function isContinued(inquiry: Inquiry): boolean {
  if (inquiry.kind === 'list' && inquiry.unstartedAfter) return true;
  return 'from' in inquiry && inquiry.from !== undefined;
}

/** Returns whether the result of an inquiry must include the jobs whose actors have not started yet. */
function findsUnstarted(inquiry: Inquiry): inquiry is Inquiry & { readonly filter: SummaryFilter } {
  const isFirstPage = inquiry.kind === 'list' && inquiry.unstartedAfter === 0 && !inquiry.skipsStarts;
  if (inquiry.kind !== 'groups' && !isFirstPage) return false;
  return hasStatus('active', inquiry.filter) && !needsState(inquiry.filter);
}

function waitMsOf(inquiry: Inquiry): number {
  if (inquiry.kind === 'backlog') return inquiry.waitMs;
  return isAboutQueues(inquiry) ? QUEUE_CATCH_UP_MS : CATCH_UP_MS;
}
