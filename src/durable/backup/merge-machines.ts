import { withNames } from '../messages/terms.ts';
import { type VersionHistory, withDeployed } from '../messages/versions.ts';
import type { IndexedAttributes, MachineRecord } from '../shard/storage/machine-records.ts';

/** Merges what several shards remember about each machine. */
export function mergeMachines(
  shards: readonly ReadonlyMap<string, MachineRecord>[],
): Map<string, MachineRecord> {
  const merged = new Map<string, MachineRecord>();
  for (const machine of new Set(shards.flatMap((shard) => [...shard.keys()]))) {
    const records = shards.flatMap((shard) => shard.get(machine) ?? []);
    const { fingerprint } = records[0]!;
    const isReloaded =
      records.length === shards.length &&
      records.every((record) => record.fingerprint === fingerprint && record.reload === undefined);
    const history = records.map((record) => record.history).reduce(mergeHistories);
    const attributes = mergeAttributes(shards.map((shard) => shard.get(machine)?.attributes));
    const queues = [...new Set(records.flatMap((record) => record.queues ?? []))];
    merged.set(machine, {
      history,
      fingerprint,
      reload: isReloaded ? undefined : {},
      ...(queues.length > 0 && { queues }),
      ...(attributes && { attributes }),
    });
  }
  return merged;
}

/** The new shards reindex, unless all sources had finished with the same function. */
function mergeAttributes(all: readonly (IndexedAttributes | undefined)[]): IndexedAttributes | undefined {
  const first = all.find((attributes) => attributes !== undefined);
  if (first === undefined) return undefined;
  const isComplete = all.every((other) => other && other.signature === first.signature && !other.pass);
  const names = isComplete
    ? withNames(
        [],
        all.flatMap((other) => other!.names),
      )
    : [];
  return { signature: first.signature, pass: isComplete ? undefined : {}, names };
}

/** Inserts each missing version after the version that precedes it in `other`. */
function mergeHistories(history: VersionHistory, other: VersionHistory): VersionHistory {
  let merged = history;
  let position = 0;
  for (const deployed of other) {
    const index = merged.findIndex(({ version }) => version === deployed.version);
    merged = index < 0 ? merged.toSpliced(position, 0, deployed) : withDeployed(merged, deployed);
    position = Math.max(position, (index < 0 ? position : index) + 1);
  }
  return merged;
}
