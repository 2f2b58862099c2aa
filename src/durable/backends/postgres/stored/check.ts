import type { JournalKey } from '../../../../../actors/storage/journal.ts';
import { MemoryJournal } from '../../../../../actors/storage/memory-journal.ts';
import { actorKeyIn, readActor } from '../../../data/actor-record.ts';
import type { StoredRecord } from '../../../data/backup-pages.ts';
import { readValue, TABLES } from '../../../data/records.ts';
import { GROUP_COUNT } from '../../../messages/summary.ts';
import { ACTORS } from '../../../programs/replicated.ts';
import { type ActorsReport, type CheckActorsOptions, checkParts } from '../../../stored/check-actors.ts';
import { StoredShard } from '../../../stored/stored-actors.ts';
import type { PostgresSettings } from '../options.ts';
import { Snapshot } from './snapshot.ts';

const NO_RECORDS = new MemoryJournal();

/** Like `checkActors`, for a snapshot of a schema whose system may be running. */
export async function checkSchema(
  settings: PostgresSettings,
  options: CheckActorsOptions,
): Promise<ActorsReport> {
  await using snapshot = await Snapshot.open(settings, options);
  let total = 0;
  for (let shard = 0; shard < snapshot.shards; shard++)
    for await (const groups of snapshot.records(shard, TABLES.group))
      for (const [, group] of groups) total += readValue(group, GROUP_COUNT)!.count;
  return await checkParts(partsOf(snapshot), total, options);
}

/** Yields some actors at a time, with the versions that their shard has run. A dry run needs no other records. */
async function* partsOf(snapshot: Snapshot): AsyncGenerator<StoredShard> {
  for (let shard = 0; shard < snapshot.shards; shard++) {
    const read = async (...prefix: JournalKey): Promise<StoredRecord[]> => {
      const pages: StoredRecord[][] = [];
      for await (const page of snapshot.records(shard, ...prefix)) pages.push(page);
      return pages.flat();
    };
    const machines = await read(TABLES.machine);
    const partOf = (records: readonly StoredRecord[]): StoredShard => {
      const journal = new MemoryJournal();
      for (const [key, value] of [...machines, ...records]) journal.disk.write({ key, value });
      return new StoredShard(ACTORS, journal);
    };
    for await (const actors of snapshot.records(shard, TABLES.actor)) {
      const small: StoredRecord[] = [];
      for (const actor of actors) {
        const key = actorKeyIn(actor[0]);
        const log = readActor(NO_RECORDS, key, actor[1])?.record.snapshot;
        if (log?.isStored(log.version)) yield partOf([actor, ...(await read(TABLES.snapshot, ...key))]);
        else small.push(actor);
      }
      yield partOf(small);
    }
  }
}
