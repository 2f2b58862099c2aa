import { nextTurn } from '../../../actors/platform/real-time.ts';
import type { JournalView } from '../../../actors/storage/journal.ts';
import type { CallLimits } from '../client/call-limits.ts';
import { type ActorRecord, actorKeyIn } from '../data/actor-record.ts';
import { mailboxDepthInFormat4 } from '../data/migrations/format-4.ts';
import { fitsJournal, readTable, readValue, TABLES } from '../data/records.ts';
import { summaryOfStored } from '../data/stored-snapshot.ts';
import { readStarts } from '../data/stored-starts.ts';
import { type ActorKey, keyOf, uniqueName } from '../messages/addresses.ts';
import type { Notice } from '../messages/dead-letters.ts';
import { isDeadLetter, NOTICE } from '../messages/dead-letters.ts';
import type {
  ActorPage,
  DeadLetterPage,
  Inquiries,
  Inquiry,
  InquiryResult,
  ListCursor,
  SearchState,
} from '../messages/inquiries.ts';
import { resultOfInquiry } from '../messages/inquiries.ts';
import {
  GROUP_COUNT,
  type GroupCount,
  groupMatcher,
  isSearch,
  type Summary,
  type SummaryFilter,
} from '../messages/summary.ts';
import type { InquiredShard } from '../operating/actor-reader.ts';
import { describeRecord } from '../shard/queries/answers.ts';
import { UnstartedActors } from '../shard/queries/unstarted-actors.ts';
import { readHistory } from '../shard/state/histories.ts';
import { type Group, newGroup, readProgress } from '../shard/state/index-records.ts';
import { pageOf, readPage, type Scanned, scannedById } from '../shard/state/index-scans.ts';
import { searchPage, unindexedIdOf } from '../shard/state/index-search.ts';
import { StoredMail } from '../shard/state/stored-mail.ts';
import { ActorRecords } from '../shard/storage/actor-records.ts';
import { readMachineRecords, searchStateOf } from '../shard/storage/machine-records.ts';
import type { ReplicatedJournal } from './replicated-journals.ts';

/** The settings of the system are not stored, so the history shows everything that is. */
const WHOLE_HISTORY = { eventsMax: Number.POSITIVE_INFINITY, payloads: true };
const PAGE_NOTICES_MAX = 1000;

export interface FolderShardOptions {
  readonly journal: JournalView & Partial<Pick<ReplicatedJournal, 'lastRun'>>;
  readonly isReplicated: boolean;
  /** The entry time of actors that were stored without one. */
  readonly nowMs: number;
  /** Called when such an actor is listed or described. */
  readonly onMissingTime?: () => void;
}

/** Responds to inquiries from the journal of a shard that is not running. */
export class FolderShard implements InquiredShard {
  readonly #options: FolderShardOptions;
  readonly #records: ActorRecords;
  /** Without a complete index, as in formats 4 to 6, summaries are derived from the actors' records. */
  readonly #isIndexed: boolean;
  readonly #handlers: Inquiries;
  readonly #fitsKey = (key: ActorKey): boolean => fitsJournal(key, this.#options.isReplicated);
  #unstartedActors: UnstartedActors | undefined;
  #storedMail: StoredMail | undefined;
  #allGroups: readonly GroupCount[] | undefined;

  constructor(options: FolderShardOptions) {
    const { journal, nowMs, onMissingTime } = options;
    const progress = readProgress(journal);
    this.#options = options;
    this.#records = new ActorRecords(journal);
    // In older data, the last run may not have maintained the index.
    this.#isIndexed =
      progress?.isBuilt === true && !progress.position && (journal.lastRun ?? progress.run) === progress.run;
    this.#handlers = {
      list: (filter, from, countMax) => {
        if (isSearch(filter)) return this.#search(filter, from, countMax);
        if (!this.#isIndexed) return pageOf(this.#scan(from, onMissingTime), filter, countMax);
        const groups = this.#indexGroups(filter);
        return readPage({ journal, groups, fitsKey: this.#fitsKey }, filter, from, countMax);
      },
      groups: (filter) => [...this.#groups(filter), ...(this.#unstarted?.groups(filter) ?? [])],
      describe: (key) => {
        const record = this.#record(key);
        if (record === undefined) return null;
        return describeRecord(record, {
          summary: this.#isIndexed ? this.#records.summary(key) : this.#derivedSummary(record, onMissingTime),
          isStranded: this.#records.strandedIn(key) !== undefined,
          mailboxDepth:
            this.#mail.get(uniqueName(key))?.sequences.length ?? mailboxDepthInFormat4(journal, key),
          starts: readStarts(journal, key, record.incarnation),
          nowMs,
        });
      },
      history: (key, from) => {
        const record = this.#record(key);
        return record === undefined ? null : readHistory(journal, key, record, from, WHOLE_HISTORY);
      },
      deadLetters: (from) => this.#deadLetters(from),
    };
  }

  async inquire<Asked extends Inquiry>(
    { signal }: CallLimits,
    inquiry: Asked,
  ): Promise<InquiryResult<Asked['kind']>> {
    // Reads are synchronous, so signals would otherwise not be handled during a long listing.
    await nextTurn();
    signal?.throwIfAborted();
    return (this.#unstartedPage(inquiry) ?? resultOfInquiry(inquiry, this.#handlers)) as InquiryResult<
      Asked['kind']
    >;
  }

  get #mail(): StoredMail['unloaded'] {
    this.#storedMail ??= new StoredMail().read(this.#options.journal);
    return this.#storedMail.unloaded;
  }

  get #unstarted(): UnstartedActors | undefined {
    if (!this.#isIndexed) return undefined;
    const { journal } = this.#options;
    this.#unstartedActors ??= new UnstartedActors({
      journal,
      entries: { unloaded: this.#mail, hasRecovered: true },
      index: { groups: (filter) => this.#indexGroups(filter) },
    });
    return this.#unstartedActors;
  }

  #unstartedPage(inquiry: Inquiry): ActorPage | undefined {
    if (inquiry.kind !== 'list' || inquiry.unstartedAfter === undefined) return undefined;
    return this.#unstarted?.page(inquiry.filter, inquiry.unstartedAfter, inquiry.countMax);
  }

  #record(key: ActorKey): ActorRecord | undefined {
    return this.#fitsKey(key) ? this.#records.actor(key)?.record : undefined;
  }

  /** Without the code, the attributes and the stranded actors are those that the last run has stored. */
  #search(filter: SummaryFilter, from: ListCursor | undefined, countMax: number): ActorPage {
    const { journal, onMissingTime } = this.#options;
    const { machine = '', terms } = filter;
    const search: SearchState =
      terms === undefined
        ? { kind: 'ready' }
        : searchStateOf(readMachineRecords(journal).get(machine)?.attributes);
    if (search.kind !== 'ready') return { actors: [], next: undefined, search };
    const summaryOf = (key: ActorKey): Summary | undefined => {
      const record = this.#isIndexed ? undefined : this.#record(key);
      return this.#records.summary(key) ?? (record && this.#derivedSummary(record, onMissingTime));
    };
    const isStranded = (key: ActorKey): boolean => this.#records.strandedIn(key) !== undefined;
    const source = {
      journal,
      groups: this.#indexGroups(filter),
      summaryOf,
      isStranded,
      isMissing: () => false,
    };
    const unindexedId = terms && unindexedIdOf(journal, machine);
    return { ...searchPage(source, filter, from, countMax), search: { ...search, unindexedId } };
  }

  #indexGroups(filter: SummaryFilter): Group[] {
    return this.#groups(filter).map(({ machine, status, state, count }) => ({
      ...newGroup(machine, status, state),
      count,
    }));
  }

  #groups(filter: SummaryFilter): GroupCount[] {
    this.#allGroups ??= this.#isIndexed
      ? Array.from(readTable(this.#options.journal, [TABLES.group], GROUP_COUNT), ([, group]) => group)
      : this.#derivedGroups();
    const matches = groupMatcher(filter);
    return this.#allGroups.filter(({ machine, status, state }) => matches(machine, status, state));
  }

  #derivedGroups(): GroupCount[] {
    const groups = new Map<string, GroupCount>();
    for (const { actor } of this.#scan(undefined)) {
      const { machine, status, state } = actor;
      const name = JSON.stringify([machine, status, state]);
      groups.set(name, { machine, status, state, count: (groups.get(name)?.count ?? 0) + 1 });
    }
    return [...groups.values()];
  }

  #derivedSummary(record: ActorRecord, onMissingTime: (() => void) | undefined): Summary {
    const { nowMs } = this.#options;
    const summary = summaryOfStored(record, nowMs);
    if (summary.enteredAt === Math.floor(nowMs)) onMissingTime?.();
    return summary;
  }

  *#scan(from: ListCursor | undefined, onMissingTime?: () => void): IterableIterator<Scanned> {
    const { journal } = this.#options;
    for (const [stored] of journal.range(
      [TABLES.actor],
      from?.kind === 'id' ? [TABLES.actor, ...keyOf(from)] : undefined,
    )) {
      const key = actorKeyIn(stored);
      yield scannedById(key, this.#derivedSummary(this.#records.actor(key)!.record, onMissingTime));
    }
  }

  #deadLetters(from: number | undefined): DeadLetterPage {
    const notices: Notice[] = [];
    let next: number | undefined;
    const start = from === undefined ? undefined : [TABLES.notice, from];
    for (const [[, number], bytes] of this.#options.journal.range([TABLES.notice], start)) {
      if (notices.length === PAGE_NOTICES_MAX) {
        next = Number(number);
        break;
      }
      notices.push(readValue(bytes, NOTICE)!);
    }
    return { deadLetters: notices.filter(isDeadLetter), next };
  }
}
