import { readdirSync, statSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { JOURNAL_BYTES_MAX } from '../../../actors/hosts/threads/thread-host-options.ts';
import {
  initialRecord,
  type MemberRecord,
  memberFileIn,
} from '../../../actors/network/identity/member-record.ts';
import { clusterIdOf, type Roster, sortedNames } from '../../../actors/network/identity/roster.ts';
import { DiskStorage } from '../../../actors/storage/disk/disk-storage.ts';
import {
  folderNameOf,
  readClusterFile,
  writeClusterFile,
} from '../../../actors/storage/folder/cluster-file.ts';
import { flushNames, makeFolder, pathExists, renameWithRetry } from '../../../actors/storage/folder/files.ts';
import type { JournalWrite } from '../../../actors/storage/journal.ts';
import { BulkWriter } from '../../../actors/storage/lmdb/bulk-writer.ts';
import {
  abortSignal,
  anything,
  callback,
  checkOptions,
  oneOf,
  optionsOf,
  required,
  text,
  whole,
} from '../../../actors/support/options.ts';
import { openChunk, type SnapshotChunk } from '../../../machines/replication/snapshots/snapshot.ts';
import { SnapshotInstall } from '../../../machines/replication/snapshots/snapshot-install.ts';
import {
  decodeHeader,
  encodeHeader,
  HEADER_KEY,
  SESSION,
} from '../../../machines/replication/state-records.ts';
import { BadOptionError } from '../../errors.ts';
import { checkedEncryption, type EncryptionOptions, Keyring } from '../../support/keyring.ts';
import { NODES_MAX } from '../cluster-options.ts';
import { ANY_MEMBERS, type Members, namesOf } from '../network/network-options.ts';
import { type LogBeginning, PROTOCOL_NAMES, PROTOCOLS, type ProtocolName } from '../protocols.ts';
import { defaultThreadCount } from '../start-on-threads.ts';
import {
  type BackupDescription,
  type BackupHeader,
  type Checked,
  checkBackup,
  piecesOf,
  type Source,
  type ThreadPage,
} from './backup-file.ts';
import { type Progress, phaseOf, throwIfAborted } from './progress.ts';

/**
 * Options for `restoreBackup`. Use `nodes` to restore a cluster that runs in one process, `node` and
 * `members` to restore one node of a cluster that spans several machines, or `threads` to restore an actor
 * system without replication. Without any of these or `protocol`, a backup of such a system keeps its number of threads,
 * and a backup of PostgreSQL gets the default number of `createActorSystem`.
 */
export interface RestoreOptions {
  /** The path of the backup file. */
  readonly file: string;
  /** The data folder to create. It must be new or empty. */
  readonly dataDir: string;
  /** The protocol of the new cluster. Defaults to the protocol of the cluster that was backed up, or else to `raft`. */
  readonly protocol?: ProtocolName;
  /** The number of nodes that `createCluster` will start in the folder. Defaults to 3. */
  readonly nodes?: number;
  /** The number of the single node that `joinCluster` will start in the folder. Requires `members`. */
  readonly node?: number;
  /** All nodes of the new cluster, as they will be passed to `joinCluster`. */
  readonly members?: Members;
  /** The number of threads of an actor system without `replicate`. The backup must be of an actor system. */
  readonly threads?: number;
  /** The keys of an encrypted backup of PostgreSQL. The data folder is not encrypted. */
  readonly encryption?: EncryptionOptions | undefined;
  /** Aborts the restore, which then leaves nothing behind. */
  readonly signal?: AbortSignal;
  /** Called with the fraction that is done, from 0 to 1. */
  readonly onProgress?: (part: number) => void;
}

/**
 * The result of `restoreBackup`. The backup of an actor system without replication has no log, so its
 * `protocol` and `position` are those with which a cluster that is restored from it starts.
 */
export interface RestoredBackup extends BackupDescription {
  /** The number of threads, if the new folder is for an actor system without replication. */
  readonly threads?: number;
}

/** Converts the records of actor systems, whose layout depends on the number of threads. */
export interface ActorBackups {
  /** The protocol that the data folder of a system without replication names. */
  readonly protocol: string;
  /** The log position at which a cluster starts if it is restored from the backup of such a system. */
  readonly firstPosition: number;
  /** Yields batches of writes, with one list for each shard. */
  shardWritesOf(source: Source, shards: number): AsyncIterable<readonly (readonly JournalWrite[])[]>;
  threadsToReplica(
    pages: AsyncIterable<ThreadPage>,
    threads: number,
    anchor: unknown,
  ): AsyncIterable<readonly JournalWrite[]>;
  /** Passes on the writes that restore a replica, and adds a mark of the restore to each actor system in them. */
  markRestored(batches: AsyncIterable<readonly JournalWrite[]>): AsyncIterable<readonly JournalWrite[]>;
}

const OPTIONS = required(
  optionsOf<RestoreOptions>({
    file: required(text),
    dataDir: required(text),
    protocol: oneOf(PROTOCOL_NAMES),
    nodes: whole(1, NODES_MAX),
    node: whole(0),
    members: ANY_MEMBERS,
    threads: whole(1),
    encryption: anything,
    signal: abortSignal,
    onProgress: callback,
  }),
);

const CLUSTER_OPTIONS = ['protocol', 'nodes', 'node', 'members'] as const;
/** The share of the progress that verifying the file accounts for. */
const CHECK_PART = 0.1;

/** The subfolder in which the data is assembled, so that a node cannot start from an incomplete restore. */
const DRAFT = 'restoring';
/**
 * Clients of the old cluster may still be running. Skipping this many session numbers keeps new sessions from
 * reusing theirs.
 */
const SESSIONS_SKIPPED = 1_000_000;

/** Creates a data folder from a backup. The package's `restoreBackup` calls this unless it restores to PostgreSQL. */
export async function restoreFolder(options: RestoreOptions, actors: ActorBackups): Promise<RestoredBackup> {
  checkOptions(OPTIONS, options);
  const { nodes = 3, node, members } = options;
  const clusterOption = CLUSTER_OPTIONS.find((name) => options[name] !== undefined);
  if (options.threads !== undefined && clusterOption !== undefined)
    throw new BadOptionError('threads', options.threads, `no value when ${clusterOption} is set`);
  if (members === undefined && node !== undefined)
    throw new BadOptionError('members', members, 'the addresses of all nodes when node is set');
  const all = members === undefined ? numbered(nodes) : namesOf(members);
  if (members !== undefined && !all.includes(String(node)))
    throw new BadOptionError('node', node, `one of members (${all})`);
  const source = await openSource(options, checkedEncryption(options.encryption, 'encryption'));
  const { header, digest } = source;
  const { time } = header;
  const description: BackupDescription =
    'threads' in header
      ? { protocol: options.protocol ?? 'raft', position: actors.firstPosition, time }
      : { protocol: header.protocol, position: header.position, time };
  const folder = resolve(options.dataDir);
  const threads = options.threads ?? (clusterOption ? undefined : threadsOf(header));
  if (threads !== undefined) {
    const names = numbered(threads);
    await createFolder(folder, names, header, options.signal, (draft) =>
      writeNodes(draft, { protocol: actors.protocol, nodes: names }, ({ journals }) =>
        fillThreads(actors.shardWritesOf(source, threads), journals),
      ),
    );
    return { ...description, threads };
  }
  const { protocol = description.protocol } = options;
  const own = node === undefined ? all : [String(node)];
  await createFolder(folder, own, header, options.signal, async (draft) => {
    const beginning = PROTOCOLS[protocol].beginAfter(description.position, all);
    await writeNodes(draft, { protocol, nodes: own }, (writers) =>
      fillReplicas(source, actors, beginning, writers),
    );
    if (node !== undefined)
      memberFileIn(join(draft, folderNameOf(String(node)))).write(
        restoredRecord(protocol, all, digest, 'threads' in header ? undefined : header.source),
      );
  });
  return description;
}

/** Verifies a backup, which is the first phase of every restore. */
export async function openSource(
  options: Progress & { readonly file: string },
  encryption?: EncryptionOptions,
): Promise<Source & Checked> {
  const { file } = options;
  const checked = await checkBackup(file, phaseOf(options, 0, CHECK_PART));
  return { ...checked, file, keyring: new Keyring(encryption), progress: phaseOf(options, CHECK_PART, 1) };
}

/** Returns the default number of threads. The number of shards on PostgreSQL says nothing about this host. */
function threadsOf(header: BackupHeader): number | undefined {
  if (!('threads' in header)) return undefined;
  return header.backend === undefined ? header.threads : defaultThreadCount();
}

/** The writers of each node's two databases. */
interface Writers {
  readonly journals: readonly BulkWriter[];
  readonly stores: readonly BulkWriter[];
}

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, number) => String(number));
}

async function fillThreads(
  batches: ReturnType<ActorBackups['shardWritesOf']>,
  journals: readonly BulkWriter[],
): Promise<void> {
  for await (const batch of batches)
    for (const [thread, writes] of batch.entries())
      if (writes.length > 0) await journals[thread]!.write(writes);
}

async function fillReplicas(
  source: Source,
  actors: ActorBackups,
  { anchor, journal }: LogBeginning,
  { journals, stores }: Writers,
): Promise<void> {
  const { header } = source;
  const batches =
    'threads' in header
      ? actors.threadsToReplica(piecesOf(source), header.threads, anchor)
      : actors.markRestored(restoredWrites(piecesOf(source), header.position, anchor));
  for await (const writes of batches)
    if (writes.length > 0) for (const store of stores) await store.write(writes);
  if (journal.length > 0) for (const one of journals) await one.write(journal);
}

/** Lets `write` assemble the data in a draft, and then moves it into place. A failure leaves nothing behind. */
async function createFolder(
  folder: string,
  nodes: readonly string[],
  { systemIds: [restoredFrom] = [] }: BackupHeader,
  signal: AbortSignal | undefined,
  write: (draft: string) => Promise<void>,
): Promise<void> {
  const created: string[] = [];
  let ancestor = folder;
  for (; !pathExists(ancestor); ancestor = dirname(ancestor)) created.push(ancestor);
  if (!statSync(ancestor).isDirectory())
    throw new BadOptionError('dataDir', folder, `a new or empty folder (${ancestor} is a file)`);
  makeFolder(folder);
  // Move `cluster.json` last, because it marks the folder as a data folder.
  const names = [...nodes.map(folderNameOf), 'cluster.json'];
  const existing = readdirSync(folder).find((name) => names.includes(name));
  if (existing !== undefined)
    throw new BadOptionError('dataDir', folder, `a new or empty folder (it already contains '${existing}')`);
  const draft = join(folder, DRAFT);
  const removeDraft = (): Promise<void> => rm(draft, { recursive: true, force: true });
  await removeDraft();
  try {
    await write(draft);
    if (restoredFrom !== undefined) writeClusterFile(draft, { ...readClusterFile(draft)!, restoredFrom });
    throwIfAborted(signal, 'restore');
    for (const name of names) renameWithRetry(join(draft, name), join(folder, name));
    flushNames(folder);
  } catch (error) {
    await removeDraft();
    // A folder that something else has written to meanwhile stays.
    for (const path of created) await rmdir(path).catch(() => {});
    throw error;
  }
  await removeDraft();
}

async function writeNodes(
  folder: string,
  identity: { readonly protocol: string; readonly nodes: readonly string[] },
  fill: (writers: Writers) => Promise<void>,
): Promise<void> {
  const warnings: Error[] = [];
  const storage = await DiskStorage.open(folder, identity, JOURNAL_BYTES_MAX, 'refuse', (warning) =>
    warnings.push(warning),
  );
  try {
    const prepared = await storage.prepare(identity.nodes, () => undefined);
    const disks = prepared.flatMap(({ disks }) => disks ?? []);
    try {
      const stores = disks.map(({ storeDisk }) => new BulkWriter(storeDisk));
      const journals = disks.map(({ journalDisk }) => new BulkWriter(journalDisk));
      await fill({ journals, stores });
      for (const writer of [...stores, ...journals]) await writer.flush();
      // From now on, missing or corrupt files mean data loss rather than a new node.
      storage.begin(identity.nodes);
    } finally {
      for (const { journalDisk, storeDisk } of disks) {
        journalDisk.close();
        storeDisk.close();
      }
    }
  } finally {
    await storage[Symbol.asyncDispose]();
  }
  const [failure] = warnings;
  if (failure !== undefined) throw failure;
}

/**
 * Yields the writes that restore the replicated state, without the old cluster's client sessions. The header,
 * which activates the records, comes last.
 */
export async function* restoredWrites(
  pieces: AsyncIterable<SnapshotChunk> | Iterable<SnapshotChunk>,
  position: number,
  anchor: unknown,
): AsyncGenerator<readonly JournalWrite[]> {
  // Skip the first generation: records that no header refers to are deleted.
  const install = new SnapshotInstall(position, 1);
  let first: SnapshotChunk | undefined;
  for await (const piece of pieces) {
    first ??= piece;
    yield install.take(piece).filter((write) => !('key' in write && write.key[0] === SESSION));
  }
  const [[, record]] = openChunk(first!) as [[unknown, Uint8Array]];
  const header = decodeHeader(record);
  const nextSession = header.nextSession + SESSIONS_SKIPPED;
  const restored = { floor: header.restored?.floor ?? 0, awaitsFloor: true };
  const value = encodeHeader({ ...header, generation: install.generation, nextSession, anchor, restored });
  yield [{ key: HEADER_KEY, value }];
}

/** The identity of a restored node. Nodes that were restored from different backups get different cluster ids. */
export function restoredRecord(
  protocol: ProtocolName,
  members: readonly string[],
  digest: string,
  source: Roster | undefined,
): MemberRecord {
  const initialMembers = sortedNames(members);
  return {
    ...initialRecord(clusterIdOf(protocol, initialMembers, digest), initialMembers),
    ...(source && { restoredFrom: source }),
  };
}
