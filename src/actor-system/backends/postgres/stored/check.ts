import { MemoryJournal } from '../../../../../actors/storage/memory-journal.ts';
import { ACTORS } from '../../../../../machines/actor-system/backends/replicated.ts';
import type { StoredRecord } from '../../../../../machines/actor-system/data/backup-pages.ts';
import { readValue, TABLES } from '../../../../../machines/actor-system/data/records.ts';
import { GROUP_COUNT } from '../../../../../machines/actor-system/messages/summary.ts';
import { type ActorsReport, type CheckActorsOptions, checkParts } from '../../../stored/check-actors.ts';
import { StoredShard } from '../../../stored/stored-actors.ts';
import type { PostgresSettings } from '../options.ts';
import { Snapshot } from './snapshot.ts';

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

/** Yields each page of actors with the versions that its shard has run. A dry run needs no other records. */
async function* partsOf(snapshot: Snapshot): AsyncGenerator<StoredShard> {
  for (let shard = 0; shard < snapshot.shards; shard++) {
    const machines: StoredRecord[] = [];
    for await (const page of snapshot.records(shard, TABLES.machine)) machines.push(...page);
    for await (const actors of snapshot.records(shard, TABLES.actor)) {
      const journal = new MemoryJournal();
      for (const [key, value] of [...machines, ...actors]) journal.disk.write({ key, value });
      yield new StoredShard(ACTORS, journal);
    }
  }
}
