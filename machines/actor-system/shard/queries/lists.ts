import type { JournalView } from '../../../../actors/storage/journal.ts';
import type { ActorPage, ListCursor } from '../../messages/inquiries.ts';
import type { ActorKey } from '../../messages/operations.ts';
import { keyOf } from '../../messages/operations.ts';
import type { SummaryFilter } from '../../messages/summary.ts';
import type { ShardBackend } from '../backend.ts';
import type { ActorIndex } from '../state/actor-index.ts';
import type { Directory } from '../state/directory.ts';
import { pageOf, readPage, type Scanned, scannedById } from '../state/index-scans.ts';

export interface ListsOptions {
  readonly directory: Directory;
  readonly index: ActorIndex;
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
    const { directory, index, journal, isDurable, fitsKey } = this.#options;
    const { actors, next } = isDurable
      ? readPage({ journal, fitsKey, groups: index.groups(filter) }, filter, from, countMax)
      : pageOf(this.#inMemory(from?.kind === 'id' ? keyOf(from) : undefined), filter, countMax);
    return { actors: actors.filter((actor) => !directory.isBeingStopped(keyOf(actor))), next };
  }

  *#inMemory(from: ActorKey | undefined): IterableIterator<Scanned> {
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
      if (summary !== undefined) yield scannedById(key, summary);
    }
  }
}

function compare([machine, id]: ActorKey, [otherMachine, otherId]: ActorKey): number {
  if (machine !== otherMachine) return machine < otherMachine ? -1 : 1;
  return id === otherId ? 0 : id < otherId ? -1 : 1;
}
