import type { ActorRecord } from '../../data/actor-record.ts';
import { PATCHED_BYTES_MIN } from '../../data/patches/patch.ts';
import { SnapshotLog } from '../../data/snapshot-log.ts';
import type { Notification } from '../../messages/client-messages.ts';
import type { State } from '../../messages/executor-messages.ts';

/** The notifications of one macrostep, in the forms that the subscribers of its actor need. */
export interface MacrostepNotifications {
  /** Has each new version of the snapshot, as a patch if the executor has made one. */
  readonly patched: Notification[];
  /** Has only whole snapshots. Undefined unless a subscriber of an earlier release needs it. */
  readonly whole: Notification[] | undefined;
}

/**
 * Applies the snapshots that an executor has reported to the record of their actor.
 * @param forms Receives the notifications. Undefined if the actor has no subscribers.
 */
export function updateSnapshot(
  record: ActorRecord,
  { snapshot, notifications }: Pick<State, 'snapshot' | 'notifications'>,
  forms: MacrostepNotifications | undefined,
): MacrostepNotifications | undefined {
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
    forms?.patched.push({ kind, data: copy ?? record.snapshot!.bytes });
    forms?.whole?.push({ kind, data: kind === 'emitted' ? copy! : record.snapshot!.bytes });
  }
  if (unapplied === undefined) return forms;
  const data = update(unapplied);
  if (record.snapshot!.byteLength >= PATCHED_BYTES_MIN) forms?.patched.push({ kind: 'silent', data });
  return forms;
}
