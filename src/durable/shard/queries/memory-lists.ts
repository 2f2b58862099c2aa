import { countUpTo } from '../../../../actors/support/binary-search.ts';
import { type ActorKey, idOf, keyOf } from '../../messages/addresses.ts';
import type { ActorPage, ListCursor, TimeCursor } from '../../messages/inquiries.ts';
import { groupMatcher, hasTerms, matchesActor, type SummaryFilter } from '../../messages/summary.ts';
import { unindexedTermOf } from '../../messages/terms.ts';
import type { Directory } from '../state/directory.ts';
import { compareTimeCursors, pageOf, type Scanned, scannedById } from '../state/index-scans.ts';

type IsStranded = (key: ActorKey) => boolean;

/** Lists the actors of an in-memory shard, which has no index to read. */
export class MemoryLists {
  readonly #directory: Directory;
  /** The sorted keys, captured at the most recent request for a first page. */
  #sorted: readonly ActorKey[] = [];

  constructor(directory: Directory) {
    this.#directory = directory;
  }

  page(
    filter: SummaryFilter,
    from: ListCursor | undefined,
    countMax: number,
    isStranded: IsStranded,
  ): ActorPage {
    if (from?.kind === 'time') return pageOf(this.#byTime(filter, from), filter, countMax);
    return pageOf(
      this.#scan(filter, from?.kind === 'id' ? keyOf(from) : undefined, isStranded),
      filter,
      countMax,
    );
  }

  unindexedId(machine: string): string | undefined {
    const term = unindexedTermOf(machine);
    for (const { key, summary } of this.#directory.all) if (summary?.terms?.includes(term)) return idOf(key);
    return undefined;
  }

  /** Only a listing of the latest actors has this order, and it is never a search. */
  *#byTime(filter: SummaryFilter, from: TimeCursor): IterableIterator<Scanned> {
    const matches = groupMatcher(filter);
    const found: Scanned<TimeCursor>[] = [];
    for (const { key, summary } of this.#directory.all) {
      if (summary === undefined || summary.enteredAt < from.enteredAt) continue;
      const [machine, id] = key;
      const { status, state, enteredAt } = summary;
      if (matchesActor(filter, id, enteredAt) && matches(machine, status, state))
        found.push({
          actor: { machine, id, status, state, enteredAt },
          cursor: { kind: 'time', enteredAt, indexedId: id },
        });
    }
    for (const one of found.sort((a, b) => compareTimeCursors(a.cursor, b.cursor)))
      if (compareTimeCursors(one.cursor, from) >= 0) yield one;
  }

  *#scan(
    filter: SummaryFilter,
    from: ActorKey | undefined,
    isStranded: IsStranded,
  ): IterableIterator<Scanned> {
    const directory = this.#directory;
    if (from === undefined) this.#sorted = Array.from(directory.all, ({ key }) => key).sort(compare);
    const sorted = this.#sorted;
    const first = from === undefined ? 0 : countUpTo(sorted, (key) => compare(key, from) < 0);
    for (let position = first; position < sorted.length; position++) {
      const key = sorted[position]!;
      const summary = directory.inMemory(key)?.summary;
      if (summary === undefined || !hasTerms(summary, filter)) continue;
      if (!filter.isStranded || isStranded(key)) yield scannedById(key, summary);
    }
  }
}

function compare([machine, id]: ActorKey, [otherMachine, otherId]: ActorKey): number {
  if (machine !== otherMachine) return machine < otherMachine ? -1 : 1;
  return id === otherId ? 0 : id < otherId ? -1 : 1;
}
