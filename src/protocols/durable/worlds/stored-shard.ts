import { encodeKey } from '../../../../actors/encoding/key-bytes.ts';
import type { SimulatedHost } from '../../../../actors/hosts/simulated/index.ts';
import type { JournalKey, JournalView } from '../../../../actors/storage/journal.ts';
import type { SortedRecords } from '../../../../actors/storage/sorted-records.ts';
import { ApplicationStore } from '../../../../machines/replication/application/application-store.ts';
import { ReplicatedRecords } from '../../../../machines/replication/primary/journal-operations.ts';
import { decodeHeader, HEADER_KEY } from '../../../../machines/replication/state-records.ts';
import type { ActorRecord } from '../../../durable/data/actor-record.ts';
import { DataCodec } from '../../../durable/data/codec/data-codec.ts';
import { readValue, TABLES } from '../../../durable/data/records.ts';
import type { SavedMachine } from '../../../durable/data/saved-machine.ts';
import { readEntry } from '../../../durable/data/stored-entry.ts';
import { fromStored } from '../../../durable/data/stored-snapshot.ts';
import { type ActorKey, keyOf } from '../../../durable/messages/addresses.ts';
import { chunksOf, STEPS, type Step } from '../../../durable/messages/history.ts';
import {
  type IndexStatus,
  type StateText,
  type Summary,
  stateTextOf,
} from '../../../durable/messages/summary.ts';
import { ACTORS } from '../../../durable/programs/replicated.ts';
import { ActorRecords } from '../../../durable/shard/storage/actor-records.ts';

/** An actor on disk. `status`, `state` and `context` come from its record, not from the index. */
export interface StoredActor {
  readonly key: ActorKey;
  readonly name: string;
  readonly record: ActorRecord;
  readonly status: IndexStatus;
  readonly state: StateText;
  readonly context: unknown;
  readonly summary: Summary | undefined;
  /** Whether the actor's mailbox has an entry. */
  readonly hasMail: boolean;
  /** The transitions in the chunks that the record refers to, followed by those in the record. */
  readonly steps: readonly Step[];
}

/** What a crash would leave of a shard, or of one replica of it. */
export interface StoredShard {
  readonly journal: JournalView;
  readonly actors: readonly StoredActor[];
  readonly eventsMax: number;
}

const codec = new DataCodec(undefined, { isLenient: true });

/** Reads the disk of a node. Returns undefined if the disk is damaged. */
export function storedShardOn(
  host: SimulatedHost,
  node: string,
  isReplica: boolean,
  eventsMax: number,
): StoredShard | undefined {
  const disk = isReplica ? host.storeDiskOf(node) : host.diskOf(node);
  if (disk.isDamaged) return undefined;
  return storedShardIn(disk.records, eventsMax, isReplica);
}

export function storedShardIn(stored: SortedRecords, eventsMax: number, isReplica = false): StoredShard {
  const journal = isReplica ? replicatedIn(viewOf(stored)) : viewOf(stored);
  const records = new ActorRecords(journal);
  const receivers = Array.from(journal.range([TABLES.mailbox]), ([, bytes]) =>
    keyOf(readEntry(bytes).operation).join('/'),
  );
  const actors = Array.from(records.keys(), (key): StoredActor => {
    const { record } = records.actor(key)!;
    const { snapshot, error, history } = record;
    const saved = savedIn(snapshot);
    const chunks = Array.from(
      history === undefined ? [] : chunksOf(history),
      ([first]) => readValue(journal.get([TABLES.history, ...key, first]), STEPS) ?? [],
    );
    return {
      key,
      name: key.join('/'),
      record,
      status:
        error !== undefined
          ? 'error'
          : saved?.status === 'done'
            ? 'done'
            : record.isPaused
              ? 'paused'
              : 'active',
      state: stateTextOf(saved?.value),
      context: saved?.context,
      summary: records.summary(key),
      hasMail: receivers.includes(key.join('/')),
      steps: [...chunks.flat(), ...(history?.tail ?? [])],
    };
  });
  return { journal, actors, eventsMax };
}

/** Decodes the context in the record of an actor that has no watchers. */
export function contextIn(key: ActorKey, record: Uint8Array | undefined): unknown {
  const journal: JournalView = {
    get: ([table]) => (table === TABLES.actor ? record : undefined),
    range: () => [].values(),
  };
  return savedIn(new ActorRecords(journal).actor(key)?.record.snapshot)?.context;
}

function savedIn(snapshot: ActorRecord['snapshot']): SavedMachine | undefined {
  return snapshot && (fromStored(codec.unpack(snapshot.bytes)).snapshot as SavedMachine);
}

function replicatedIn(store: JournalView): JournalView {
  const header = store.get(HEADER_KEY);
  const state = new ApplicationStore(
    store,
    header === undefined ? 0 : decodeHeader(header).generation,
    ACTORS,
  );
  return new ReplicatedRecords(() => state);
}

/** Opening a `MemoryJournal` would take the disk away from its node. */
export function viewOf(records: SortedRecords): JournalView {
  return {
    get: (key) => records.get(encodeKey(key)),
    *range(prefix, from): IterableIterator<readonly [JournalKey, Uint8Array]> {
      const start = encodeKey(prefix);
      for (const { encoded, key, value } of records.from(from === undefined ? start : encodeKey(from))) {
        if (!prefix.every((part, index) => key[index] === part)) return;
        if (encoded !== start) yield [key, value];
      }
    },
  };
}
