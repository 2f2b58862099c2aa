import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { isBinary } from '../../../actors/encoding/plain-data.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { RUN, type RunRecord } from '../../../machines/replication/primary/journal-operations.ts';
import { isRecordKey, journalKeyOf, recordKeyOf } from '../../../machines/replication/primary/record-keys.ts';
import { openChunk, type SnapshotChunk } from '../../../machines/replication/snapshots/snapshot.ts';
import {
  DATA,
  dataPrefix,
  decodeHeader,
  EMPTY_HEADER,
  encodeHeader,
  HEADER_KEY,
  KEYS,
} from '../../../machines/replication/state-records.ts';
import { piecesOf, type Source, type ThreadPage } from '../../cluster/backup/backup-file.ts';
import type { ActorBackups } from '../../cluster/backup/restore-backup.ts';
import { BadOptionError, DeferredBackupError } from '../../errors.ts';
import { type Layout, Reshard, type ShardWrites } from '../backup/reshard.ts';
import { openPage, type StoredRecord } from '../data/backup-pages.ts';
import { RESTORE_MARK } from '../data/event-log.ts';
import { TABLES } from '../data/records.ts';
import { ACTORS } from '../programs/replicated.ts';

type Pieces<Piece> = AsyncIterable<Piece> | Iterable<Piece>;

/** The log position at which a cluster starts if it is restored from the backup of a durable system. */
export const FIRST_POSITION = 1;
const REPLICATED: Layout = { shards: 1, run: 1 };
/** Records that no header refers to are deleted, so generation 0 cannot be filled before the header exists. */
const GENERATION = 1;

export const ACTOR_BACKUPS: ActorBackups = {
  protocol: ACTORS,
  firstPosition: FIRST_POSITION,
  shardWritesOf,
  threadsToReplica,
  markRestored,
};

/**
 * Yields the writes that restore any backup to the journals of `shards` shards.
 * @param otherApplication Returns the error for data that does not belong to an actor system.
 */
export function shardWritesOf(
  source: Source,
  shards: number,
  otherApplication?: (name: unknown) => Error,
): AsyncGenerator<ShardWrites> {
  const { header } = source;
  return 'threads' in header
    ? threadsToThreads(piecesOf(source), header.threads, shards)
    : replicaToThreads(piecesOf(source), shards, otherApplication);
}

/** Yields the writes that restore the backup of a durable system to the journals of `threads` threads. */
export function threadsToThreads(
  pages: Pieces<ThreadPage>,
  sources: number,
  threads: number,
): AsyncGenerator<ShardWrites> {
  return resharded(pages, sources, { shards: threads, run: 0 });
}

/** Yields the writes that restore the backup of a durable system to the store of a replica. */
export async function* threadsToReplica(
  pages: Pieces<ThreadPage>,
  sources: number,
  anchor: unknown,
): AsyncGenerator<readonly JournalWrite[]> {
  const put = (key: string, value: unknown): JournalWrite => ({
    key: [...dataPrefix(GENERATION, ACTORS), key],
    value: pack(value),
  });
  for await (const [writes] of resharded(pages, sources, REPLICATED))
    yield writes!.flatMap((write) =>
      'key' in write && write.value ? put(recordKeyOf(write.key), write.value) : [],
    );
  const header = { ...EMPTY_HEADER, generation: GENERATION, applied: FIRST_POSITION, anchor };
  yield [put(RUN, [REPLICATED.run, 0] satisfies RunRecord), { key: HEADER_KEY, value: encodeHeader(header) }];
}

/**
 * Yields the writes that restore the backup of a replicated system to the journals of `threads` threads.
 * @throws BadOptionError if the backup has data that does not belong to an actor system.
 * @throws DeferredBackupError if the backup has deferred operations.
 */
export async function* replicaToThreads(
  chunks: Pieces<SnapshotChunk>,
  threads: number,
  otherApplication = (name: unknown): Error =>
    new BadOptionError(
      'threads',
      threads,
      `no value, because the backup has data of the application ${JSON.stringify(name)}, which only a cluster can hold`,
    ),
): AsyncGenerator<ShardWrites> {
  const reshard = new Reshard(1, { shards: threads, run: 0 });
  let run = 0;
  let isEmpty = true;
  for await (const chunk of chunks) {
    const records: StoredRecord[] = [];
    for (const [[table, application, key], payload] of openChunk(chunk)) {
      if (table === HEADER_KEY[0]) checkNoneDeferred(payload);
      // Like the sessions, the keys of `execute` mean nothing without a cluster.
      if (table !== DATA || application === KEYS) continue;
      if (application !== ACTORS) throw otherApplication(application);
      isEmpty = false;
      const value = unpack(payload);
      // The remaining keys hold parts of a transaction that was not committed.
      if (key === RUN && Array.isArray(value)) [run] = value as unknown as RunRecord;
      else if (isRecordKey(String(key)) && isBinary(value)) records.push([journalKeyOf(String(key)), value]);
    }
    yield reshard.add(0, records);
  }
  // An ordinary application can have the same name as the one that hosts an actor system.
  if (!isEmpty && run === 0) throw otherApplication(ACTORS);
  yield reshard.finish(run);
}

/** Implements {@link ActorBackups.markRestored}. An actor system can have any name, but always has records of machines. */
async function* markRestored(
  batches: AsyncIterable<readonly JournalWrite[]>,
): AsyncGenerator<readonly JournalWrite[]> {
  const machines = recordKeyOf([TABLES.machine]);
  const marks = new Map<unknown, JournalWrite>();
  for await (const writes of batches) {
    for (const write of writes) {
      if (!('key' in write)) continue;
      const [table, generation, application, key] = write.key;
      if (table !== DATA || !String(key).startsWith(machines)) continue;
      marks.set(application, {
        key: [...dataPrefix(Number(generation), String(application)), recordKeyOf(RESTORE_MARK.key)],
        value: pack(RESTORE_MARK.value),
      });
    }
    yield writes;
  }
  // The marks come last, to replace the floors of an earlier restore.
  yield [...marks.values()];
}

function checkNoneDeferred(header: Uint8Array): void {
  const [application] = decodeHeader(header).deferred?.[0] ?? [];
  if (application !== undefined) throw new DeferredBackupError(application);
}

async function* resharded(
  pages: Pieces<ThreadPage>,
  sources: number,
  layout: Layout,
): AsyncGenerator<ShardWrites> {
  const reshard = new Reshard(sources, layout);
  for await (const { thread, records } of pages) yield reshard.add(thread, openPage(records));
  yield reshard.finish(0);
}
