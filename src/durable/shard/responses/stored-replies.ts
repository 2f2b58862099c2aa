import type { JournalKey, JournalView, JournalWrite } from '../../../../actors/storage/journal.ts';
import { type ActorRecord, readableSnapshotOf } from '../../data/actor-record.ts';
import { PATCHED_BYTES_MIN } from '../../data/patches/patch.ts';
import { putBriefly, readValue, TABLES } from '../../data/records.ts';
import { readRecords, type SnapshotLog, versionIn } from '../../data/snapshot-log.ts';
import type { Caller } from '../../messages/addresses.ts';
import { type ActorKey, uniqueName } from '../../messages/addresses.ts';
import { REPLY, type Reply, type SnapshotReply } from '../../messages/client-messages.ts';
import { PLAIN, tupleOf } from '../../messages/format.ts';

/** The version of a large snapshot that a reply holds. */
export interface Source {
  readonly key: ActorKey;
  readonly version: number;
  /** Undefined for a reply that was read from the journal. */
  readonly log?: SnapshotLog;
}

/** A reply that its client has not acknowledged. */
export interface StoredReply {
  readonly caller: Caller;
  readonly reply: Reply;
  /** The actor whose data the reply holds, if any. Older records lack it. */
  readonly actor?: ActorKey | undefined;
  atMs: number;
  source?: Source | undefined;
  /** The actor that has processed a request, and has yet to respond. Until then, `reply` is {@link FORGOTTEN}. */
  readonly responder?: ActorKey | undefined;
}

/**
 * With `key` and `version`, a record refers to a snapshot. With only `key`, it waits for the response of that actor. Its
 * reply is then `forgotten`, which is right for a release that ignores these fields.
 */
interface ReplyRecord extends Pick<StoredReply, 'reply' | 'atMs' | 'actor'> {
  readonly key?: ActorKey;
  readonly version?: number;
}

const REPLY_RECORD = tupleOf<ReplyRecord>({
  reply: REPLY,
  atMs: PLAIN,
  key: PLAIN,
  version: PLAIN,
  actor: PLAIN,
});
export const FORGOTTEN: Reply = { kind: 'forgotten' };

/** Returns the reply to an `ask` or a read of an actor. */
export function snapshotReplyOf({
  key,
  record,
}: {
  readonly key: ActorKey;
  readonly record: ActorRecord | undefined;
}): SnapshotReply & { readonly source?: Source } {
  const { snapshot: log, error } = record ?? {};
  const snapshot = record && readableSnapshotOf(record);
  if (log === undefined || log.byteLength < PATCHED_BYTES_MIN || error !== undefined)
    return { kind: 'snapshot', snapshot, error };
  return { kind: 'snapshot', snapshot, error, source: { key, version: log.version, log } };
}

export function hasData(reply: Reply): boolean {
  return reply?.kind === 'snapshot' || reply?.kind === 'response' || reply?.error !== undefined;
}

export function replyKey({ session, operation }: Caller): JournalKey {
  return [TABLES.reply, session, operation];
}

/** Returns whether the records of the actor have the snapshot of a reply, so that the reply need not repeat it. */
export function canRefer({ source }: StoredReply): boolean {
  return source?.log?.isStored(source.version) === true;
}

export function replyWrite(stored: StoredReply): JournalWrite {
  const { caller, reply, actor, atMs, source, responder } = stored;
  const record: ReplyRecord = canRefer(stored)
    ? { reply: FORGOTTEN, atMs, key: source!.key, version: source!.version }
    : { reply, atMs, ...(responder && { key: responder }), ...(actor && { actor }) };
  return putBriefly(replyKey(caller), record, REPLY_RECORD);
}

export function readReplies(journal: JournalView): StoredReply[] {
  const records = new Map<string, Map<number, Uint8Array>>();
  const snapshots = new Map<string, Uint8Array | undefined>();
  const snapshotOf = (key: ActorKey, version: number): Uint8Array | undefined => {
    const name = uniqueName(key);
    const versionName = `${version} ${name}`;
    if (!records.has(name)) records.set(name, readRecords(journal, key));
    if (!snapshots.has(versionName)) snapshots.set(versionName, versionIn(records.get(name)!, version));
    return snapshots.get(versionName);
  };
  const stored = Array.from(journal.range([TABLES.reply]), ([[, session, operation], bytes]) => ({
    caller: { session: Number(session), operation: Number(operation) },
    ...readValue(bytes, REPLY_RECORD)!,
  }));
  return stored.map(({ caller, reply, actor, atMs, key, version }): StoredReply => {
    if (version === undefined) return { caller, reply, actor, atMs, responder: key };
    const snapshot = snapshotOf(key!, version);
    if (snapshot === undefined) return { caller, reply, atMs };
    return {
      caller,
      reply: { kind: 'snapshot', snapshot, error: undefined },
      actor: key,
      atMs,
      source: { key: key!, version },
    };
  });
}
