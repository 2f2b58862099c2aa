import type { Address, Received } from '../../../../actors/core/address.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import { sizeMark } from '../../../shared/limits.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import type { List } from '../../messages/client-messages.ts';
import type {
  ActorPage,
  Inquire,
  Inquired,
  Inquiry,
  InquiryResult,
  Measured,
} from '../../messages/inquiries.ts';
import { INQUIRY, isAboutQueues, resultFormat, resultOfInquiry } from '../../messages/inquiries.ts';
import { inquiryFor, listedFrom } from '../../messages/legacy/key-lists.ts';
import { MEASUREMENT } from '../../messages/measurements.ts';
import type { Activations } from '../activations/activations.ts';
import type { ShardBackend } from '../backend.ts';
import type { ShardClock } from '../clock.ts';
import type { Durability } from '../durability.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { Limiter } from '../limiter/limiter.ts';
import type { Directory } from '../state/directory.ts';
import type { IndexRepair } from '../state/legacy/index-repair.ts';
import type { MailboxEntries } from '../state/mailbox-entries.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { Reads } from '../storage/reads.ts';
import type { Transaction } from '../storage/transaction.ts';
import type { Answers } from './answers.ts';
import type { Meter } from './meter.ts';

/** How long an inquiry waits for earlier operations. An operator needs a response most when actors are stuck. */
const CATCH_UP_MS = 1000;
/** The same for a queue, which is usually inspected because it has a backlog. */
const QUEUE_CATCH_UP_MS = 250;

interface InquiryServerOptions {
  readonly inbox: ShardBackend['inbox'];
  readonly fitsKey: ShardBackend['fitsKey'];
  readonly activations: Activations;
  readonly answers: Answers;
  readonly meter: Meter;
  readonly limiter: Limiter;
  readonly directory: Directory;
  readonly entries: MailboxEntries;
  readonly runner: Runner;
  readonly repair: IndexRepair;
  readonly reads: Reads;
  readonly transaction: Transaction;
  readonly clock: ShardClock;
  readonly durability: Durability;
}

interface Waiting {
  readonly inquiry: Inquiry;
  readonly respond: (result: InquiryResult | undefined) => void;
  /** The sequence number of the last operation that was accepted before the inquiry. */
  after: number;
  /** Set until the shard has accepted the rows that the inbox had at that time. */
  isInboxRead: (() => boolean) | undefined;
  readonly cancelTimeout: Cancel;
  /** The actors that may still have such operations. Undefined until all unloaded mailboxes are loaded. */
  busy?: ManagedActor[];
}

/** Responds to inquiries once the actors have processed the operations that were accepted earlier. */
export class InquiryServer {
  readonly #options: InquiryServerOptions;
  readonly #waiting = new Set<Waiting>();

  constructor(options: InquiryServerOptions) {
    this.#options = options;
  }

  inquire({ id, inquiry: encoded, from }: Received<Inquire>): void {
    const inquiry = INQUIRY.decode(encoded);
    if (inquiry.kind === 'measure') {
      this.#measure(from, id);
      return;
    }
    const { inbox, reads, directory, fitsKey } = this.#options;
    const wait = (): void => this.#wait(inquiry, (result) => this.#send(from, id, inquiry, result));
    if (inbox === undefined || !('actor' in inquiry) || !fitsKey(inquiry.actor)) {
      wait();
      return;
    }
    // The start of the actor may still be in the inbox.
    const [{ actor }, isInboxRead] = [inquiry, inbox.mark()];
    reads.when(
      inquiry,
      () => directory.has(actor),
      wait,
      () => directory.has(actor) || isInboxRead(),
    );
  }

  listKeys(request: Received<List>): void {
    this.#wait(inquiryFor(request), (page) => {
      if (page !== undefined)
        this.#options.transaction.send(request.from, listedFrom(request, page as ActorPage));
    });
  }

  /** Responds to the inquiries that no longer have to wait. Called on every turn. */
  advance(): void {
    for (const waiting of this.#waiting) if (this.#hasCaughtUp(waiting)) this.#finish(waiting);
  }

  #measure(to: Address, id: number): void {
    const { answers, meter, repair, transaction } = this.#options;
    const measurement = meter.measure(repair.isBuilt ? answers.groups({}) : undefined);
    transaction.send<Measured>(to, { type: 'measured', id, measurement: MEASUREMENT.encode(measurement) });
  }

  #wait(inquiry: Inquiry, respond: Waiting['respond']): void {
    const { entries, clock, inbox } = this.#options;
    const cancelTimeout = clock.after(isAboutQueues(inquiry) ? QUEUE_CATCH_UP_MS : CATCH_UP_MS, () =>
      this.#finish(waiting),
    );
    const waiting: Waiting = {
      inquiry,
      respond,
      cancelTimeout,
      after: isContinued(inquiry) ? 0 : entries.last,
      isInboxRead: isContinued(inquiry) || 'actor' in inquiry ? undefined : inbox?.mark(),
    };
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

  #hasCaughtUp(waiting: Waiting): boolean {
    const { directory, runner, entries } = this.#options;
    if (waiting.isInboxRead !== undefined) {
      if (!waiting.isInboxRead()) return false;
      Object.assign(waiting, { isInboxRead: undefined, after: entries.last });
    }
    const { inquiry, after } = waiting;
    if (this.#lacksIndex(inquiry)) return false;
    if (after === 0) return true;
    const isBehind = (actor: ManagedActor | undefined): boolean =>
      actor !== undefined && runner.busy.has(actor) && (actor.mailbox.at(0)?.sequence ?? Infinity) <= after;
    if (inquiry.kind === 'describe' || inquiry.kind === 'history')
      return (
        !directory.unloaded.has(uniqueName(inquiry.actor)) && !isBehind(directory.inMemory(inquiry.actor))
      );
    if (directory.unloaded.size > 0) return false;
    waiting.busy ??= [...runner.busy];
    const { busy } = waiting;
    while (busy.length > 0 && !isBehind(busy.at(-1))) busy.pop();
    return busy.length === 0;
  }

  #lacksIndex(inquiry: Inquiry): boolean {
    const { kind } = inquiry;
    if (isAboutQueues(inquiry)) return !this.#options.limiter.isCounted();
    return (kind === 'list' || kind === 'groups') && !this.#options.repair.isBuilt;
  }

  #finish(waiting: Waiting): void {
    const { answers, reads, durability } = this.#options;
    const { inquiry, respond, cancelTimeout } = waiting;
    this.#waiting.delete(waiting);
    cancelTimeout();
    const { kind } = inquiry;
    const answer = () => (this.#lacksIndex(inquiry) ? undefined : resultOfInquiry(inquiry, answers));
    const run = (): void => reads.when(waiting, answer, () => respond(answer()));
    // These two read the journal, which must first have all changes so far.
    if (kind === 'list' || kind === 'history') durability.afterStored(run);
    else if (isAboutQueues(inquiry)) respond(answer());
    else run();
  }

  #send(to: Address, id: number, { kind }: Inquiry, result: InquiryResult | undefined): void {
    const bytes =
      kind === 'describe' ? (result as InquiryResult<'describe'>)?.snapshot?.byteLength : undefined;
    const encoded = result === undefined ? undefined : resultFormat(kind).encode(result);
    this.#options.transaction.send<Inquired>(to, {
      type: 'inquired',
      id,
      result: encoded,
      ...sizeMark(bytes ?? 0),
    });
  }
}

/** Returns whether an inquiry asks for a page other than the first. */
function isContinued(inquiry: Inquiry): boolean {
  return 'from' in inquiry && inquiry.from !== undefined;
}
