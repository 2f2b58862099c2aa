import type { ActorRecord } from '../../../durable/data/actor-record.ts';
import { HEAD } from '../../../durable/data/event-log.ts';
import { readTable, TABLES } from '../../../durable/data/records.ts';
import { idOf, machineOf } from '../../../durable/messages/addresses.ts';
import { INIT } from '../../../durable/messages/child-events.ts';
import { chunksOf, SKIPPED } from '../../../durable/messages/history.ts';
import { GROUP_COUNT } from '../../../durable/messages/summary.ts';
import { haveSameTerms, termOf } from '../../../durable/messages/terms.ts';
import { readReplies } from '../../../durable/shard/responses/stored-replies.ts';
import { idOfEntry, newGroup } from '../../../durable/shard/state/index-records.ts';
import { readMachineRecords, searchStateOf } from '../../../durable/shard/storage/machine-records.ts';
import { END, START, type TicketContext, WORK } from '../operator/ticket-machine.ts';
import { inLowerCase, inUpperCase, type LabelContext } from '../search/label-machine.ts';
import type { StoredActor, StoredShard } from '../worlds/stored-shard.ts';
import type { ActorInvariant } from './invariant.ts';

/** Yields the items that one list has more often than the other. */
export function* mismatches(
  what: string,
  actual: readonly string[],
  expected: readonly string[],
): Iterable<string> {
  const [found, wanted] = [Map.groupBy(actual, String), Map.groupBy(expected, String)];
  for (const item of new Set([...expected, ...actual])) {
    const [count, wantedCount] = [found.get(item)?.length ?? 0, wanted.get(item)?.length ?? 0];
    if (count !== wantedCount) yield `${what}: found ${count} of '${item}' instead of ${wantedCount}`;
  }
}

const groupOf = ({ key, status, state }: StoredActor): string => newGroup(machineOf(key), status, state).id;

export const theIndexMatchesTheActors: ActorInvariant<StoredShard> = {
  name: 'The index matches the actors',
  *violations({ journal, actors }) {
    for (const { name, status, state, summary } of actors)
      if (summary?.status !== status || summary.state !== state)
        yield `${name} is ${status} in the state ${state}, but its summary is ${JSON.stringify(summary)}`;
    yield* mismatches(
      'the members of the groups',
      Array.from(journal.range([TABLES.member]), ([key, id]) => `${idOfEntry(key, id)} ${key[1]} ${key[2]}`),
      actors.map((actor) => `${idOf(actor.key)} ${groupOf(actor)} ${actor.summary?.enteredAt}`),
    );
  },
};

export const countsMatchTheActors: ActorInvariant<StoredShard> = {
  name: 'Counts match the actors',
  violations: ({ journal, actors }) =>
    mismatches(
      'the stored counts',
      Array.from(readTable(journal, [TABLES.group], GROUP_COUNT), ([, { machine, status, state, count }]) =>
        [machine, status, state, count].join(' '),
      ),
      Array.from(Map.groupBy(actors, groupOf).values(), (members) => {
        const { key, status, state } = members[0]!;
        return [machineOf(key), status, state, members.length].join(' ');
      }),
    ),
};

export const searchesAreComplete: ActorInvariant<Record<'found' | 'expected', readonly string[]>> = {
  name: 'A search is complete',
  violations: ({ found, expected }) => mismatches('the result', found, expected),
};

const attributesMatchTheActors: ActorInvariant<StoredShard> = {
  name: 'The attributes match the actors',
  *violations({ journal, actors }) {
    yield* mismatches(
      'the holders of the terms',
      Array.from(journal.range([TABLES.term]), ([key, id]) => `${idOfEntry(key, id)} ${key[1]}`),
      actors.flatMap(({ key, summary }) => summary?.terms?.map((term) => `${idOf(key)} ${term}`) ?? []),
    );
    if (searchStateOf(readMachineRecords(journal).get('label')?.attributes).kind !== 'ready') return;
    const labels = actors.filter(({ key }) => machineOf(key) === 'label');
    if (![inLowerCase, inUpperCase].some((compute) => labels.every((actor) => isIndexedBy(compute, actor))))
      yield 'reindexing has finished, but no function returns the stored attributes of all labels';
  },
};

function isIndexedBy(compute: typeof inLowerCase, { context, summary }: StoredActor): boolean {
  const colors = context === undefined ? [] : compute({ context: context as LabelContext }).color;
  return haveSameTerms(summary?.terms, colors.map((color) => termOf('label', 'color', color)).sort());
}

export const HISTORIES_MATCH_THE_EVENTS = 'Histories match the events';

const historiesMatchTheEvents: ActorInvariant<StoredShard> = {
  name: HISTORIES_MATCH_THE_EVENTS,
  *violations({ actors, eventsMax }) {
    for (const actor of actors) {
      const { key, name, record, status, state, steps } = actor;
      const { end = 0, chunks = [], tail = [] } = record.history ?? {};
      const length = chunks.reduce((sum, size) => sum + size, tail.length);
      if (steps.length !== length || length < Math.min(end, eventsMax))
        yield `the history of ${name} has ${steps.length} of its ${end} transitions`;
      // The oldest chunk is dropped only as a whole, and only when a chunk is added.
      if (tail.length > eventsMax || length - tail.length - (chunks[0] ?? 0) >= eventsMax)
        yield `the history of ${name} has ${length} transitions, although the limit is ${eventsMax}`;
      const last = steps.at(-1);
      if ((last?.state ?? '') !== state)
        yield `${name} is in the state ${state}, but its history ends in ${last?.state}`;
      if (status === 'error' && last?.details?.error === undefined)
        yield `${name} has failed, but its history does not end with an error`;
      if (machineOf(key) === 'ticket') yield* differencesFromLog(actor, length === end);
    }
  },
};

/** A ticket logs each transition in its context, except for the transitions within `withRetry`. */
function* differencesFromLog({ name, context, steps }: StoredActor, isWhole: boolean): Iterable<string> {
  const recorded = steps
    .filter(
      ({ type, state, details }) =>
        !details?.error && type !== SKIPPED && (!type.startsWith('synod.retry') || state === '"idle"'),
    )
    .map(({ type }) => (type === INIT ? START : type.startsWith(WORK) ? type.slice(WORK.length) : END));
  const log = ((context as TicketContext | undefined)?.log ?? []).map((entry) =>
    entry.endsWith(END) ? END : entry.endsWith(START) ? START : entry,
  );
  const expected = isWhole ? log : log.slice(Math.max(0, log.length - recorded.length));
  if (recorded.join() !== expected.join())
    yield `${name} has processed ${expected}, but its history has ${recorded}`;
}

const removedActorsLeaveNothing: ActorInvariant<StoredShard> = {
  name: 'Removed actors leave nothing',
  *violations({ journal, actors }) {
    const numbers = (list: readonly unknown[] = []) => list.map((_, index) => [index]);
    const suffixes: Record<string, (actor: StoredActor) => readonly (readonly number[])[]> = {
      [TABLES.summary]: () => [[]],
      [TABLES.snapshot]: ({ record }) => Array.from(storedVersionsOf(record), (version) => [version]),
      [TABLES.history]: ({ record: { history } }) =>
        history === undefined ? [] : Array.from(chunksOf(history), ([first]) => [first]),
      [TABLES.emitted]: ({ record: { emitted: log } }) =>
        log === undefined
          ? []
          : [[HEAD], ...Array.from({ length: log.last - log.first + 1 }, (_, index) => [log.first + index])],
      [TABLES.failedOperation]: ({ record }) => (record.failedOperation === undefined ? [] : [[]]),
      [TABLES.heldResponse]: ({ record }) => numbers(record.heldResponses),
      [TABLES.watcher]: ({ record }) => numbers(record.watchers),
    };
    for (const [table, suffixesOf] of Object.entries(suffixes))
      yield* mismatches(
        `the table '${table}'`,
        Array.from(journal.range([table]), ([key]) => key.slice(1).join('/')),
        actors.flatMap((actor) => suffixesOf(actor).map((suffix) => [actor.name, ...suffix].join('/'))),
      );
  },
};

function* storedVersionsOf({ snapshot }: ActorRecord): Iterable<number> {
  for (let version = snapshot?.version ?? 0; snapshot?.isStored(version); version--) yield version;
}

const storedRepliesAreComplete: ActorInvariant<StoredShard> = {
  name: 'Stored replies are complete',
  *violations({ journal }) {
    for (const { caller, reply, responder } of readReplies(journal))
      if (reply?.kind === 'forgotten' && responder === undefined)
        yield `the reply to operation ${caller.operation} of session ${caller.session} refers to a missing snapshot`;
  },
};

/** These invariants hold for the content of a disk at any time. */
export const STORED_INVARIANTS: readonly ActorInvariant<StoredShard>[] = [
  theIndexMatchesTheActors,
  countsMatchTheActors,
  attributesMatchTheActors,
  historiesMatchTheEvents,
  removedActorsLeaveNothing,
  storedRepliesAreComplete,
];
