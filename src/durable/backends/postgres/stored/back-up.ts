import { pack } from '../../../../../actors/encoding/codec.ts';
import { timeMs } from '../../../../../actors/platform/real-time.ts';
import { checkOption, required, text } from '../../../../../actors/support/options.ts';
import { type ThreadPage, writeBackup } from '../../../../cluster/backup/backup-file.ts';
import { checkTarget } from '../../../../cluster/backup/backup-target.ts';
import { type Progress, throwIfAborted } from '../../../../cluster/backup/progress.ts';
import { Keyring } from '../../../../support/keyring.ts';
import type { StoredRecord } from '../../../data/backup-pages.ts';
import { KEPT_TABLES } from '../../../data/backup-tables.ts';
import { readValue, TABLES } from '../../../data/records.ts';
import { OPERATION, type Operation } from '../../../messages/operations.ts';
import { RESTORED } from '../../../shard/delivery/stored-operations.ts';
import { PROGRESS } from '../../../shard/state/index-records.ts';
import type { ActorBackup } from '../../../system/back-up.ts';
import type { InboxRow } from '../../fleet/database.ts';
import { storedOperationOf } from '../../fleet/exchange/inbox.ts';
import { type Validator, withInputDigest } from '../../fleet/exchange/inbox-rows.ts';
import type { PostgresSettings } from '../options.ts';
import { Snapshot } from './snapshot.ts';
import type { TransactionLimits } from './transaction.ts';

interface BackUpOptions extends TransactionLimits, Progress {
  /** Receives what a user of the command line must know about the backup. A running system has no such doubts. */
  readonly onDoubt?: (text: string) => void;
}

const OF_STANDBY =
  'the server is a standby, so the backup lacks the calls that it has not replayed yet. To include every acknowledged call, back up the primary';

/**
 * Writes a backup of a schema, in which each shard takes the place of a thread. A snapshot of the database is a
 * consistent cut, because no message leaves a shard before its commit.
 * @param validator Checks the rows that are still in the inbox. Without one, the restored system checks them.
 */
export async function backUpSchema(
  settings: PostgresSettings,
  file: string,
  options: BackUpOptions,
  validator?: Validator,
): Promise<ActorBackup> {
  checkOption(required(text), file, 'file');
  checkTarget(file);
  const time = new Date(timeMs()).toISOString();
  try {
    await using snapshot = await Snapshot.open(settings, options);
    const { onDoubt } = options;
    if (onDoubt && (await snapshot.isOfStandby())) onDoubt(OF_STANDBY);
    const current = settings.encryption?.current ?? snapshot.keyName;
    const keyring =
      current === undefined ? undefined : new Keyring({ keys: settings.encryption!.keys, current });
    const systemIds = await snapshot.systemIds();
    const header = { threads: snapshot.shards, time, systemIds, backend: 'postgres' } as const;
    await writeBackup(file, header, pagesOf(snapshot, options, validator), options.signal, keyring);
    return { time };
  } catch (error) {
    throwIfAborted(options.signal, 'backup');
    throw error;
  }
}

async function* pagesOf(
  snapshot: Snapshot,
  { onProgress }: Progress,
  validator?: Validator,
): AsyncGenerator<ThreadPage> {
  for (let shard = 0; shard < snapshot.shards; shard++) {
    onProgress?.(shard / snapshot.shards);
    for await (const records of journalOf(snapshot, shard, validator))
      yield { thread: shard, records: pack(records) };
  }
}

/** Yields the records of a shard as a thread would have them, which every release can restore. */
async function* journalOf(
  snapshot: Snapshot,
  shard: number,
  validator?: Validator,
): AsyncGenerator<StoredRecord[]> {
  let lastRestored = 0;
  for await (const records of snapshot.records(shard)) {
    for (const [[table, receiver, number]] of records)
      if (table === TABLES.forward && receiver === RESTORED) lastRestored = Number(number);
    yield records.filter(([[table]]) => KEPT_TABLES.has(String(table))).map(withoutRun);
  }
  for await (const rows of snapshot.inbox(shard))
    yield rows.map((row) => [
      [TABLES.forward, RESTORED, ++lastRestored, ...timeOf(row)],
      pack(OPERATION.encode(restoredOperationOf(row, validator))),
    ]);
}

function restoredOperationOf(row: InboxRow, validator: Validator | undefined): Operation {
  // A backup does not know which machines are functions. No later start of a statechart has a digest to compare.
  const operation = withInputDigest(storedOperationOf(row, validator).operation, row);
  if (validator !== undefined || row.kind === 'packed') return operation;
  const { kind } = operation;
  return kind === 'start' || kind === 'post' || kind === 'keyed'
    ? { ...operation, isUnchecked: true }
    : operation;
}

/** Returns the end of a row's key, if it has a time. A direct `INSERT` can give it any. */
function timeOf({ writtenMs, placeMs }: InboxRow): number[] {
  if (!writtenMs) return [];
  const clamped = (time: number): number => Math.min(Math.max(time, 0), Number.MAX_SAFE_INTEGER);
  const ms = clamped(writtenMs);
  const place = placeMs ? [clamped(Math.round(placeMs * 1000))] : [];
  return [Math.floor(ms), Math.round((ms % 1) * 1000), ...place];
}

/** A thread's run is 0. With any other, the restored system would compare its whole index with its actors. */
function withoutRun([key, value]: StoredRecord): StoredRecord {
  if (key[0] !== TABLES.indexed) return [key, value];
  return [key, pack(PROGRESS.encode({ ...readValue(value, PROGRESS)!, run: 0 }))];
}
