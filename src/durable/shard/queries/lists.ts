import type { JournalView } from '../../../../actors/storage/journal.ts';
import { type ActorKey, keyOf, machineOf } from '../../messages/addresses.ts';
import type { ActorPage, ListCursor, SearchState } from '../../messages/inquiries.ts';
import { SCHEDULE_MACHINE } from '../../messages/schedules.ts';
import { isSearch, type SummaryFilter } from '../../messages/summary.ts';
import type { ShardBackend } from '../backend.ts';
import type { Deploys } from '../deploys/deploys.ts';
import type { Reindex } from '../deploys/reindex.ts';
import type { ActorIndex } from '../state/actor-index.ts';
import type { Directory } from '../state/directory.ts';
import { readPage } from '../state/index-scans.ts';
import { searchPage, unindexedIdOf } from '../state/index-search.ts';
import type { ActorRecords } from '../storage/actor-records.ts';
import type { MemoryLists } from './memory-lists.ts';

interface ListsOptions {
  readonly directory: Directory;
  readonly index: ActorIndex;
  readonly records: ActorRecords;
  readonly deploys: Deploys;
  readonly reindex: Reindex;
  readonly journal: JournalView;
  /** Takes the place of the journal in an in-memory shard. */
  readonly memory: MemoryLists | undefined;
  readonly fitsKey: ShardBackend['fitsKey'];
}

/** Lists the actors of a shard, a page at a time. */
export class Lists {
  readonly #options: ListsOptions;

  constructor(options: ListsOptions) {
    this.#options = options;
  }

  /** In a durable shard, the page reflects the changes that are on disk. */
  page(filter: SummaryFilter, from: ListCursor | undefined, countMax: number): ActorPage {
    const search = isSearch(filter) ? this.#searchState(filter, from === undefined) : undefined;
    if (search !== undefined && search.kind !== 'ready') return { actors: [], next: undefined, search };
    const { actors, next } = this.#read(filter, from, countMax);
    const existing = actors.filter((actor) => !this.#options.directory.isBeingStopped(keyOf(actor)));
    return { actors: existing, next, ...(search && { search }) };
  }

  get removedMachines(): readonly string[] {
    return this.#options.deploys.removed;
  }

  /** Returns whether the code lacks an actor's machine, or the last attempt to load or check the actor has failed. */
  readonly isStranded = (key: ActorKey): boolean => {
    const { directory, records } = this.#options;
    if (this.#isMissing(machineOf(key))) return true;
    const state = directory.inMemory(key)?.state ?? 'evicted';
    if (state === 'evicted' || state === 'failed' || state === 'paused')
      return records.strandedIn(key) !== undefined;
    return state === 'unreadable';
  };

  readonly #isMissing = (machine: string): boolean =>
    machine !== SCHEDULE_MACHINE && this.#options.deploys.deployed?.has(machine) === false;

  #read(filter: SummaryFilter, from: ListCursor | undefined, countMax: number): ActorPage {
    const { directory, index, records, journal, memory, fitsKey } = this.#options;
    if (memory !== undefined) return memory.page(filter, from, countMax, this.isStranded);
    const groups = index.groups(filter);
    if (!isSearch(filter)) return readPage({ journal, fitsKey, groups }, filter, from, countMax);
    records.settle();
    // An actor that has just gained a term is in memory, so a page never waits for the records of ever new actors.
    const summaryOf = (key: ActorKey) =>
      (directory.inMemory(key) ?? { summary: records.summary(key) }).summary;
    const source = { journal, groups, summaryOf, isStranded: this.isStranded, isMissing: this.#isMissing };
    return searchPage(source, filter, from, countMax);
  }

  #searchState({ machine, terms, isStranded }: SummaryFilter, isFirstPage: boolean): SearchState {
    const { deploys, reindex, journal, memory } = this.#options;
    const { deployed } = deploys;
    deploys.request();
    if (deployed === undefined || (isStranded && !deploys.hasFoundStranded())) return { kind: 'reloading' };
    if (terms === undefined) return { kind: 'ready' };
    if (deployed.get(machine!)?.attributes === undefined) return { kind: 'noFunction' };
    const state: SearchState = memory === undefined ? reindex.stateOf(machine!) : { kind: 'ready' };
    return state.kind === 'ready' && isFirstPage
      ? { ...state, unindexedId: memory ? memory.unindexedId(machine!) : unindexedIdOf(journal, machine!) }
      : state;
  }
}
