import type { JournalView } from '../../../../actors/storage/journal.ts';
import type { ActorPage, ListCursor, SearchState } from '../../messages/inquiries.ts';
import { type ActorKey, idOf, keyOf, machineOf } from '../../messages/operations.ts';
import { hasTerms, isSearch, type SummaryFilter } from '../../messages/summary.ts';
import { unindexedTermOf } from '../../messages/terms.ts';
import type { ShardBackend } from '../backend.ts';
import type { Deploys } from '../deploys/deploys.ts';
import type { Reindex } from '../deploys/reindex.ts';
import type { Executors } from '../executors/executors.ts';
import type { ActorIndex } from '../state/actor-index.ts';
import type { Directory } from '../state/directory.ts';
import { pageOf, readPage, type Scanned, scannedById } from '../state/index-scans.ts';
import { searchPage, unindexedIdOf } from '../state/index-search.ts';
import type { ActorRecords } from '../storage/actor-records.ts';

export interface ListsOptions {
  readonly directory: Directory;
  readonly index: ActorIndex;
  readonly records: ActorRecords;
  readonly deploys: Deploys;
  readonly reindex: Reindex;
  readonly executors: Executors;
  readonly journal: JournalView;
  readonly isDurable: boolean;
  readonly fitsKey: ShardBackend['fitsKey'];
}

/** Lists the actors of a shard, a page at a time. */
export class Lists {
  readonly #options: ListsOptions;
  /** The sorted keys of an in-memory shard's actors, captured at the most recent request for a first page. */
  #sorted: readonly ActorKey[] = [];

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

  /** Returns whether the code lacks an actor's machine, or the last attempt to load or check the actor has failed. */
  readonly isStranded = (key: ActorKey): boolean => {
    const { directory, records } = this.#options;
    if (this.#isMissing(machineOf(key))) return true;
    const state = directory.inMemory(key)?.state ?? 'evicted';
    if (state === 'evicted' || state === 'failed') return records.strandedIn(key) !== undefined;
    return state === 'unreadable';
  };

  readonly #isMissing = (machine: string): boolean => this.#options.deploys.deployed?.has(machine) === false;

  #read(filter: SummaryFilter, from: ListCursor | undefined, countMax: number): ActorPage {
    const { directory, index, records, journal, isDurable, fitsKey } = this.#options;
    if (!isDurable)
      return pageOf(this.#inMemory(filter, from?.kind === 'id' ? keyOf(from) : undefined), filter, countMax);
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
    const { deploys, reindex, executors, isDurable } = this.#options;
    const { deployed } = deploys;
    // Only a search makes an in-memory shard ask for the machines.
    if (deployed === undefined && !isDurable) deploys.introduce([...executors.links][0]!);
    if (deployed === undefined || (isStranded && !deploys.hasFoundStranded())) return { kind: 'reloading' };
    if (terms === undefined) return { kind: 'ready' };
    if (deployed.get(machine!)?.attributes === undefined) return { kind: 'noFunction' };
    const state: SearchState = isDurable ? reindex.stateOf(machine!) : { kind: 'ready' };
    return state.kind === 'ready' && isFirstPage
      ? { ...state, unindexedId: this.#unindexedId(machine!) }
      : state;
  }

  #unindexedId(machine: string): string | undefined {
    const { directory, journal, isDurable } = this.#options;
    if (isDurable) return unindexedIdOf(journal, machine);
    const term = unindexedTermOf(machine);
    for (const { key, summary } of directory.all) if (summary?.terms?.includes(term)) return idOf(key);
    return undefined;
  }

  *#inMemory(filter: SummaryFilter, from: ActorKey | undefined): IterableIterator<Scanned> {
    const { directory } = this.#options;
    if (from === undefined) this.#sorted = Array.from(directory.all, ({ key }) => key).sort(compare);
    const sorted = this.#sorted;
    let [low, high] = [0, from === undefined ? 0 : sorted.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compare(sorted[middle]!, from!) < 0) low = middle + 1;
      else high = middle;
    }
    for (let position = low; position < sorted.length; position++) {
      const key = sorted[position]!;
      const summary = directory.inMemory(key)?.summary;
      if (summary === undefined || !hasTerms(summary, filter)) continue;
      if (!filter.isStranded || this.isStranded(key)) yield scannedById(key, summary);
    }
  }
}

function compare([machine, id]: ActorKey, [otherMachine, otherId]: ActorKey): number {
  if (machine !== otherMachine) return machine < otherMachine ? -1 : 1;
  return id === otherId ? 0 : id < otherId ? -1 : 1;
}
