import type { Address, Received } from '../../../../actors/core/address.ts';
import type { Cancel } from '../../../../actors/core/world.ts';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { sizeMark } from '../../../shared/limits.ts';
import type { ActorRecord } from '../../data/actor-record.ts';
import { fitsJournal } from '../../data/records.ts';
import type { List, Listed } from '../../messages/client-messages.ts';
import type {
  Inquire,
  Inquired,
  Inquiries,
  Inquiry,
  InquiryResult,
  Measure,
  Measured,
} from '../../messages/inquiries.ts';
import type { ActorKey } from '../../messages/operations.ts';
import type { Balancer } from '../executors/balancer.ts';
import type { Runner } from '../lifecycle/runner.ts';
import type { ShardParts } from '../shard-parts.ts';
import { readHistory } from '../state/histories.ts';
import type { IndexRepair } from '../state/index-repair.ts';
import type { ManagedActor } from '../state/managed-actor.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import { describeRecord } from './descriptions.ts';
import { Lists } from './lists.ts';

/** How long an inquiry waits for earlier operations. An operator needs a response most when actors are stuck. */
const CATCH_UP_MS = 1000;
const LEGACY_PAGE_ACTORS = 1000;

export interface InquiryServerParts extends ShardParts {
  readonly journal: JournalView;
  readonly records: ActorRecords;
  readonly runner: Runner;
  readonly repair: IndexRepair;
  readonly isReplicated: boolean;
  readonly balancer: Balancer | undefined;
}

interface Waiting {
  readonly inquiry: Inquiry;
  readonly respond: (result: InquiryResult | undefined) => void;
  /** The sequence number of the last operation that was accepted before the inquiry. */
  readonly after: number;
  readonly cancelTimeout: Cancel;
  /** The actors that may still have such operations. Undefined until all recovered mailboxes are loaded. */
  busy?: ManagedActor[];
}

/** Responds to inquiries once the actors have processed the operations that were accepted earlier. */
export class InquiryServer {
  readonly #parts: InquiryServerParts;
  readonly #waiting = new Set<Waiting>();
  readonly #handlers: Inquiries;

  constructor(parts: InquiryServerParts) {
    this.#parts = parts;
    const { journal, index, notices, settings, isReplicated } = parts;
    const lists = new Lists(parts, { journal, isReplicated });
    this.#handlers = {
      list: (filter, from, countMax) => lists.page(filter, from, countMax),
      groups: (filter) =>
        index
          .groups(filter)
          .filter(({ count }) => count > 0)
          .map(({ machine, status, state, count }) => [machine, status, state, count]),
      describe: (key) => this.#describe(key),
      history: (key, from) => {
        const record = this.#storedRecord(key);
        return record === undefined ? null : readHistory(journal, key, record, from, settings.history);
      },
      deadLetters: (from) => notices.deadLettersFrom(from),
    };
  }

  inquire({ id, inquiry, from }: Received<Inquire | Measure>): void {
    if (inquiry[0] === 'measure') this.#measure(from, id);
    else this.#wait(inquiry, (result) => this.#send(from, id, inquiry, result));
  }

  /** Serves the clients of earlier releases. */
  listKeys({ id, after, from }: Received<List>): void {
    this.#wait(['list', {}, after && ['id', ...after], LEGACY_PAGE_ACTORS], (result) => {
      const page = result as InquiryResult<'list'> | undefined;
      if (page === undefined) return;
      const actors = page.actors
        .map(([machine, actor]): ActorKey => [machine, actor])
        .filter(([machine, actor]) => machine !== after?.[0] || actor !== after[1]);
      this.#parts.transaction.send<Listed>(from, {
        type: 'listed',
        id,
        actors,
        isLast: page.next === undefined,
      });
    });
  }

  /** Responds to the inquiries that no longer have to wait. Called on every turn. */
  advance(): void {
    for (const waiting of this.#waiting) if (this.#hasCaughtUp(waiting)) this.#finish(waiting);
  }

  #measure(to: Address, id: number): void {
    const { metrics, repair, transaction, balancer } = this.#parts;
    const partitions = balancer?.status.map(({ node, partitions }) => [node, partitions] as const);
    const groups = repair.isBuilt ? this.#handlers.groups({}) : undefined;
    const measurement = { ...metrics.measure(this.#parts), groups, partitions };
    transaction.send<Measured>(to, { type: 'measured', id, measurement });
  }

  #wait(inquiry: Inquiry, respond: Waiting['respond']): void {
    const { entries, clock } = this.#parts;
    const cancelTimeout = clock.after(CATCH_UP_MS, () => this.#finish(waiting));
    const waiting: Waiting = {
      inquiry,
      respond,
      cancelTimeout,
      after: isContinued(inquiry) ? 0 : entries.last,
    };
    this.#waiting.add(waiting);
  }

  #hasCaughtUp(waiting: Waiting): boolean {
    const { directory, runner } = this.#parts;
    const { inquiry, after } = waiting;
    if (this.#lacksIndex(inquiry)) return false;
    if (after === 0) return true;
    if (directory.nextRecovered !== undefined) return false;
    const isBehind = (actor: ManagedActor | undefined): boolean =>
      actor !== undefined && runner.busy.has(actor) && actor.mailbox.at(0)!.sequence <= after;
    if (inquiry[0] === 'describe' || inquiry[0] === 'history')
      return !isBehind(directory.inMemory(inquiry[1]));
    waiting.busy ??= [...runner.busy];
    const { busy } = waiting;
    while (busy.length > 0 && !isBehind(busy.at(-1))) busy.pop();
    return busy.length === 0;
  }

  #lacksIndex([kind]: Inquiry): boolean {
    return (kind === 'list' || kind === 'groups') && !this.#parts.repair.isBuilt;
  }

  #finish(waiting: Waiting): void {
    const { settings, transaction } = this.#parts;
    const { inquiry, respond, cancelTimeout } = waiting;
    this.#waiting.delete(waiting);
    cancelTimeout();
    const [kind, ...parameters] = inquiry;
    const handler = this.#handlers[kind] as (...values: unknown[]) => InquiryResult;
    const run = (): void => respond(this.#lacksIndex(inquiry) ? undefined : handler(...parameters));
    // These two read the journal, which must first have all changes so far.
    if (settings.isDurable && (kind === 'list' || kind === 'history')) transaction.afterDurable(run);
    else run();
  }

  #send(to: Address, id: number, [kind]: Inquiry, result: InquiryResult | undefined): void {
    const bytes =
      kind === 'describe' ? (result as InquiryResult<'describe'>)?.snapshot?.byteLength : undefined;
    this.#parts.transaction.send<Inquired>(to, { type: 'inquired', id, result, ...sizeMark(bytes ?? 0) });
  }

  #storedRecord(key: ActorKey): ActorRecord | undefined {
    const { settings, directory, records, isReplicated } = this.#parts;
    if (!settings.isDurable) return directory.inMemory(key)?.record;
    records.settle();
    return fitsJournal(key, isReplicated) ? records.actor(key)?.record : undefined;
  }

  #describe(key: ActorKey): InquiryResult<'describe'> {
    const { directory, records, settings, isReplicated, timeMs } = this.#parts;
    const actor = directory.inMemory(key);
    const isStored = actor === undefined && settings.isDurable && fitsJournal(key, isReplicated);
    const record = isStored ? records.actor(key)?.record : actor?.record;
    if (record === undefined) return null;
    const isLoaded = actor !== undefined && actor.state !== 'evicted';
    return describeRecord(record, {
      summary: actor === undefined ? records.summary(key) : actor.summary,
      isStranded: isLoaded ? actor.state === 'unreadable' : records.strandedIn(key) !== undefined,
      mailboxDepth: directory.mailboxDepthOf(key),
      nowMs: timeMs(),
    });
  }
}

/** Returns whether an inquiry asks for a page other than the first. */
function isContinued(inquiry: Inquiry): boolean {
  if (inquiry[0] === 'list' || inquiry[0] === 'history') return inquiry[2] !== undefined;
  return inquiry[0] === 'deadLetters' && inquiry[1] !== undefined;
}
