import { compareKeys } from '../../../../actors/storage/cache/key-order.ts';
import type { JournalKey, JournalView } from '../../../../actors/storage/journal.ts';
import { countUpTo } from '../../../../actors/support/binary-search.ts';
import { actorKeyIn } from '../../data/actor-record.ts';
import { readValue, TABLES } from '../../data/records.ts';
import type { ActorKey } from '../../messages/addresses.ts';
import type { ActorPage, IdCursor, ListCursor, ListedActor, TimeCursor } from '../../messages/inquiries.ts';
import {
  groupMatcher,
  matchesActor,
  SUMMARY,
  type Summary,
  type SummaryFilter,
} from '../../messages/summary.ts';
import type { ShardBackend } from '../backend.ts';
import { type Group, readMember } from './index-records.ts';

/** The number of entries after which a page ends even if it is not full, so that the shard keeps serving calls. */
const SCANNED_MAX = 10_000;

/** An actor, and the cursor from which a scan would yield that actor again. */
export interface Scanned<Cursor = ListCursor> {
  readonly actor: ListedActor;
  readonly cursor: Cursor;
}

export function scannedById([machine, id]: ActorKey, summary: Summary): Scanned {
  return { actor: { machine, id, ...summary }, cursor: { kind: 'id', machine, id } };
}

interface IndexSource {
  readonly journal: JournalView;
  /** The groups that match the filter. */
  readonly groups: readonly Group[];
  readonly fitsKey: ShardBackend['fitsKey'];
}

/** Returns a page of the actors that match a filter. */
export function readPage(
  source: IndexSource,
  filter: SummaryFilter,
  from: ListCursor | undefined,
  countMax: number,
): ActorPage {
  const { journal, groups } = source;
  const scan =
    (from?.kind ?? cheapestOrder(groups, filter)) === 'time'
      ? byTime(journal, groups, filter.enteredBefore, from as TimeCursor | undefined)
      : byId(source, filter.idPrefix, from as IdCursor | undefined);
  return pageOf(scan, filter, countMax);
}

export function pageOf(scan: Iterable<Scanned>, filter: SummaryFilter, countMax: number): ActorPage {
  const matchesGroup = groupMatcher(filter);
  const actors: ListedActor[] = [];
  let scanned = 0;
  let last: ListCursor | undefined;
  for (const { actor, cursor } of scan) {
    // Actors of different machines can have the same cursor. The next page could not start between them.
    const isTie =
      cursor.kind === 'time' &&
      last?.kind === 'time' &&
      cursor.enteredAt === last.enteredAt &&
      cursor.indexedId === last.indexedId;
    if ((actors.length >= countMax || ++scanned > SCANNED_MAX) && !isTie) return { actors, next: cursor };
    last = cursor;
    const { machine, id, status, state, enteredAt } = actor;
    // A scan in time order reads only groups that match.
    if (
      matchesActor(filter, id, enteredAt) &&
      (cursor.kind === 'time' || matchesGroup(machine, status, state))
    )
      actors.push(actor);
  }
  return { actors, next: undefined };
}

function cheapestOrder(groups: readonly Group[], filter: SummaryFilter): ListCursor['kind'] {
  const { matches, status, isPaused, enteredBefore, idPrefix } = filter;
  if ((matches ?? status ?? isPaused ?? enteredBefore) === undefined) return 'id';
  const isFew = groups.reduce((sum, { count }) => sum + count, 0) <= SCANNED_MAX;
  return idPrefix === undefined || isFew ? 'time' : 'id';
}

function* byId(
  { journal, groups, fitsKey }: IndexSource,
  idPrefix = '',
  { machine: fromMachine, id: fromId }: IdCursor = { kind: 'id', machine: '', id: '' },
): IterableIterator<Scanned> {
  for (const machine of [...new Set(groups.map((group) => group.machine))].sort()) {
    const first = machine === fromMachine && fromId !== '' ? fromId : idPrefix;
    if (machine < fromMachine || !fitsKey([machine, first])) continue;
    const prefix = [TABLES.summary, machine];
    for (const [key, bytes] of journal.range(prefix, first === '' ? undefined : [...prefix, first])) {
      const [, id] = actorKeyIn(key);
      if (!id.startsWith(idPrefix)) break;
      yield scannedById([machine, id], readValue(bytes, SUMMARY)!);
    }
  }
}

interface Head {
  readonly scanned: Scanned<TimeCursor>;
  readonly group: Group;
  readonly rest: Iterator<readonly [JournalKey, Uint8Array]>;
}

/**
 * Yields the members of several groups in the order of their entry times. An actor that changes its state moves
 * to a later position, so a listing in this order may meet an actor twice, but never misses one.
 */
export function* byTime(
  journal: JournalView,
  groups: readonly Group[],
  enteredBefore: number | undefined,
  from: TimeCursor | undefined,
): IterableIterator<Scanned> {
  /** The next member of each group, latest first. */
  const heads: Head[] = [];
  const opened: Head['rest'][] = [];
  const readNext = (group: Group, rest: Head['rest']): void => {
    const { done, value } = rest.next();
    if (done) return;
    const { id, indexedId, enteredAt } = readMember(...value);
    if (enteredBefore !== undefined && enteredAt >= enteredBefore) return;
    const scanned: Scanned<TimeCursor> = {
      actor: { machine: group.machine, id, status: group.status, state: group.state, enteredAt },
      cursor: { kind: 'time', enteredAt, indexedId },
    };
    // A machine with parallel states can have thousands of groups.
    const position = countUpTo(heads, (head) => compareTimeCursors(head.scanned.cursor, scanned.cursor) >= 0);
    heads.splice(position, 0, { scanned, group, rest });
  };
  try {
    for (const group of groups) {
      const prefix = [TABLES.member, group.id];
      const rest = journal.range(prefix, from && [...prefix, from.enteredAt, from.indexedId]);
      opened.push(rest);
      readNext(group, rest);
    }
    for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
      yield head.scanned;
      readNext(head.group, head.rest);
    }
  } finally {
    for (const rest of opened) rest.return?.();
  }
}

/** Compares two positions as the journal does. */
export function compareTimeCursors(one: TimeCursor, other: TimeCursor): number {
  return one.enteredAt - other.enteredAt || compareKeys(one.indexedId, other.indexedId);
}
