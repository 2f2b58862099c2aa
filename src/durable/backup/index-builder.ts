import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { TABLES } from '../data/records.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { Summary } from '../messages/summary.ts';
import {
  type Group,
  groupWrite,
  type IndexProgress,
  memberWrite,
  newGroup,
  progressWrite,
  summaryWrite,
  termWrites,
} from '../shard/state/index-records.ts';

/** Builds the index of a new shard from the summaries of its actors. */
export class IndexBuilder {
  readonly #groups = new Map<string, Group>();

  add(key: ActorKey, summary: Summary): JournalWrite[] {
    const [machine, id] = key;
    const { status, state, enteredAt } = summary;
    const name = JSON.stringify([machine, status, state]);
    const group = this.#groups.get(name) ?? newGroup(machine, status, state);
    this.#groups.set(name, group);
    group.count += 1;
    return [
      summaryWrite(key, summary),
      memberWrite(group, enteredAt, id),
      ...termWrites(id, [], summary.terms),
    ];
  }

  /**
   * Returns the remaining records. Unless the index of every source was complete and current, the new shard
   * compares its index with its actors when it starts.
   * @param sourceRun The last run of the shards that were backed up.
   */
  finish(sources: readonly (IndexProgress | undefined)[], sourceRun: number, run: number): JournalWrite[] {
    const isCurrent = sources.every(
      (progress) => progress?.run === sourceRun && progress.position === undefined,
    );
    const progress: IndexProgress = {
      run,
      isBuilt: sources.every((progress) => progress?.isBuilt),
      position: isCurrent ? undefined : { table: TABLES.actor },
    };
    return [...Array.from(this.#groups.values(), groupWrite), progressWrite(progress)];
  }
}
