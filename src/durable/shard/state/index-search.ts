import type { JournalView } from '../../../../actors/storage/journal.ts';
import { TABLES } from '../../data/records.ts';
import { type ActorKey, keyOf } from '../../messages/addresses.ts';
import type { ActorPage, IdCursor, ListCursor, ListedActor, TimeCursor } from '../../messages/inquiries.ts';
import {
  groupMatcher,
  hasTerms,
  matchesActor,
  type Summary,
  type SummaryFilter,
} from '../../messages/summary.ts';
import { type Term, unindexedTermOf } from '../../messages/terms.ts';
import { type Group, idOfEntry } from './index-records.ts';
import { byTime } from './index-scans.ts';

/** The number of candidates after which a page ends even if it is not full. Each costs a read of its summary. */
const CANDIDATES_MAX = { first: 100, later: 1000 };
/** If the other conditions select at most this many actors, they are cheaper to scan than a common attribute. */
const FEW_ACTORS = 1000;

interface SearchSource {
  readonly journal: JournalView;
  /** The groups that match the filter. */
  readonly groups: readonly Group[];
  summaryOf(key: ActorKey): Summary | undefined;
  isStranded(key: ActorKey): boolean;
  /** Returns whether the code lacks a machine, which strands all its actors. */
  isMissing(machine: string): boolean;
}

/** An actor that may match, and its place in the order of a table. */
interface Candidate {
  readonly machine: string;
  readonly id: string;
  readonly position: string;
}

type Found = { readonly key: ActorKey; readonly cursor: ListCursor };

/**
 * Returns a page of the actors that match a filter with `terms` or `isStranded`. It reads candidates from one range of
 * the index, and checks each against its summary.
 */
export function searchPage(
  source: SearchSource,
  filter: SummaryFilter,
  from: ListCursor | undefined,
  countMax: number,
): ActorPage {
  const matchesGroup = groupMatcher(filter);
  const candidatesMax = from === undefined ? CANDIDATES_MAX.first : CANDIDATES_MAX.later;
  const actors: ListedActor[] = [];
  let count = 0;
  for (const { key, cursor } of candidatesOf(source, filter, from, candidatesMax + 1)) {
    if (actors.length >= countMax || count++ === candidatesMax) return { actors, next: cursor };
    const [machine, id] = key;
    const summary = source.summaryOf(key);
    if (summary === undefined || !hasTerms(summary, filter)) continue;
    const { status, state, enteredAt } = summary;
    if (!matchesGroup(machine, status, state) || !matchesActor(filter, id, enteredAt)) continue;
    if (!filter.isStranded || source.isStranded(key)) actors.push({ machine, id, status, state, enteredAt });
  }
  return { actors, next: undefined };
}

/** Returns the id of an actor whose attributes could not be computed, if the machine has any. */
export function unindexedIdOf(journal: JournalView, machine: string): string | undefined {
  return holdersOf(journal, machine, unindexedTermOf(machine), '', 1)[0]?.id;
}

/** Returns the first actors that have a term, from a position on. All terms have their actors in the same order. */
export function holdersOf(
  journal: JournalView,
  machine: string,
  term: Term,
  from: string,
  countMax: number,
): Candidate[] {
  const holders: Candidate[] = [];
  const prefix = [TABLES.term, term];
  for (const [key, value] of journal.range(prefix, from === '' ? undefined : [...prefix, from]))
    if (holders.push({ machine, id: idOfEntry(key, value), position: String(key[2]) }) === countMax) break;
  return holders;
}

/** Yields at least `count` candidates, unless there are no more. */
function* candidatesOf(
  source: SearchSource,
  filter: SummaryFilter,
  from: ListCursor | undefined,
  count: number,
): IterableIterator<Found> {
  const { journal, groups } = source;
  const { machine, terms, enteredBefore } = filter;
  if (from?.kind !== 'time') {
    const candidates =
      terms === undefined
        ? stranded(source, from, count)
        : terms
            .map((term) => holdersOf(journal, machine!, term, from?.id ?? '', count))
            .reduce(sparser(count));
    const isCommon = from === undefined && terms !== undefined && candidates.length === count;
    if (!isCommon || groups.reduce((sum, group) => sum + group.count, 0) > FEW_ACTORS) {
      for (const found of candidates)
        yield { key: keyOf(found), cursor: { kind: 'id', machine: found.machine, id: found.position } };
      return;
    }
  }
  for (const { actor, cursor } of byTime(journal, groups, enteredBefore, from as TimeCursor | undefined))
    yield { key: keyOf(actor), cursor };
}

/** Selects the list that ends the search, or else the one that advances it further. */
function sparser(count: number): (one: Candidate[], other: Candidate[]) => Candidate[] {
  const endOf = (list: Candidate[]): Buffer => Buffer.from(list.at(-1)!.position);
  return (one, other) => {
    if (one.length < count || other.length < count) return one.length <= other.length ? one : other;
    return Buffer.compare(endOf(one), endOf(other)) >= 0 ? one : other;
  };
}

function stranded(
  { journal, groups, isMissing }: SearchSource,
  from: IdCursor | undefined,
  count: number,
): Candidate[] {
  const candidates: Candidate[] = [];
  for (const machine of [...new Set(groups.map((group) => group.machine))].sort()) {
    if (from !== undefined && machine < from.machine) continue;
    const prefix = [isMissing(machine) ? TABLES.summary : TABLES.stranded, machine];
    for (const [[, , id]] of journal.range(
      prefix,
      machine === from?.machine ? [...prefix, from.id] : undefined,
    ))
      if (candidates.push({ machine, id: String(id), position: String(id) }) === count) return candidates;
  }
  return candidates;
}
