import type { ActorRecord } from '../../data/actor-record.ts';
import { PATCHED_BYTES_MIN } from '../../data/patches/patch.ts';
import { SnapshotLog } from '../../data/snapshot-log.ts';
import type { Notification } from '../../messages/client-messages.ts';
import type { State } from '../../messages/executor-messages.ts';

/**
 * Applies the snapshots that an executor has reported to the record of their actor.
 * @returns The notifications for the subscribers, if the actor has any. A snapshot is a patch if the executor has made one.
 */
export function updateSnapshot(
  record: ActorRecord,
  { snapshot, notifications }: Pick<State, 'snapshot' | 'notifications'>,
  isObserved: boolean,
): Notification[] | undefined {
  const published: Notification[] | undefined = isObserved ? [] : undefined;
  let unapplied = snapshot;
  const update = (view: Uint8Array): Uint8Array => {
    // A view would keep the whole frame in memory.
    const data = new Uint8Array(view);
    if (record.snapshot === undefined) record.snapshot = new SnapshotLog(data);
    else record.snapshot.update(data);
    return data;
  };
  for (const { kind, data } of notifications) {
    const view = data ?? unapplied;
    if (data === undefined) unapplied = undefined;
    const copy = kind === 'emitted' ? new Uint8Array(data!) : view && update(view);
    published?.push({ kind, data: copy ?? record.snapshot!.bytes });
  }
  if (unapplied === undefined) return published;
  const data = update(unapplied);
  if (record.snapshot!.byteLength >= PATCHED_BYTES_MIN) published?.push({ kind: 'silent', data });
  return published;
}
