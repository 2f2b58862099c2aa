import { createHash, type Hash, randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import type { Roster } from '../../../actors/network/identity/roster.ts';
import { FolderNotWritableError } from '../../../actors/platform/thread-errors.ts';
import { diskErrorOf } from '../../../actors/storage/disk/disk-errors.ts';
import { FORMAT_VERSION, SHARED_FORMATS } from '../../../actors/storage/folder/cluster-file.ts';
import { flushFolder, renameWithRetry } from '../../../actors/storage/folder/files.ts';
import { isError } from '../../../actors/support/realms.ts';
import type { SnapshotChunk } from '../../../machines/replication/snapshots/snapshot.ts';
import { BadBackupError, BadOptionError } from '../../errors.ts';
import type { Keyring } from '../../support/keyring.ts';
import { type OutputKind, readStart } from '../../support/output-file.ts';
import type { ProtocolName } from '../protocols.ts';
import { type Progress, throwIfAborted } from './progress.ts';

/*
 * The backup file format. Each frame is a 4-byte little-endian length followed by that many bytes.
 *
 *   synod backup 18 | header, as JSON | chunk | chunk ... | 0 | SHA-256 of all preceding bytes (32 bytes)
 *
 * The chunks are encoded with msgpack. For a cluster, they are the snapshot chunks that a node would send to a
 * lagging node. For an actor system without replication, they are pages of the journals of its threads.
 *
 * If the header names a key, each frame after it is encrypted, and bound to the header and its position. The last of
 * them is empty, so that missing frames are detected.
 *
 * The format is that of the data folders of the release that has written the file, so that a reader of a lower format rejects
 * records that it would misread. All earlier formats have the same layout. A line break follows the digit of 1, 2 and 3.
 */
const SIGNATURE = /^synod backup (\d+)/;
const OWN_SIGNATURE = `synod backup ${FORMAT_VERSION}`;
export const BACKUP_FILE: OutputKind = { name: 'a backup', signature: 'synod backup ' };
const FORMATS: readonly number[] = [1, 2, 3, ...SHARED_FORMATS];
const LENGTH_BYTES = 4;
const DIGEST_BYTES = 32;
/** Far more than the ids of the largest cluster need. */
const HEADER_BYTES_MAX = 1024 * 1024;
/** A chunk holds 1 MiB, or a single larger record of up to 16 MiB. */
const FRAME_BYTES_MAX = 64 * 1024 * 1024;

/** The metadata of a backup. */
export interface BackupDescription {
  readonly protocol: ProtocolName;
  /** The log position of the backup. It includes every command up to this position and none after it. */
  readonly position: number;
  /** When the backup started, as an ISO 8601 string, by the clock of the process that made it. */
  readonly time: string;
}

interface SystemHeader {
  /** Identifies the system that was backed up, as `Host.systemIds` does. Missing before format 17, or if the system has no id. */
  readonly systemIds?: readonly string[] | undefined;
}

export interface ClusterHeader extends BackupDescription, SystemHeader {
  /** The cluster that was backed up, if it ran in several processes. */
  readonly source?: Roster | undefined;
}

/** The header of a backup of an actor system without replication. */
export interface ThreadsHeader extends Pick<BackupDescription, 'time'>, SystemHeader {
  /** The number of journals: one for each thread, or for each shard on PostgreSQL. */
  readonly threads: number;
  readonly backend?: 'postgres';
  /** The name of the key, if the backup is encrypted. */
  readonly key?: string | undefined;
}

export type BackupHeader = ClusterHeader | ThreadsHeader;

export interface ThreadPage {
  readonly thread: number;
  readonly records: Uint8Array;
}

type Piece = SnapshotChunk | ThreadPage;

export interface BackupSource {
  readonly file: string;
  readonly progress: Progress;
  readonly keyring: Keyring;
}

/** A backup that has been verified. */
export interface Source extends BackupSource {
  readonly header: BackupHeader;
}

/**
 * Writes a backup to a temporary file and then renames it, so that `path` never holds a partial backup.
 * @throws BadOptionError if `path` has the backup of another system.
 */
export async function writeBackup(
  path: string,
  description: BackupHeader,
  pieces: AsyncIterable<Piece> | Iterable<Piece>,
  signal?: AbortSignal,
  keyring?: Keyring,
): Promise<void> {
  checkSameSystem(path, description);
  const { draft, file } = await openDraft(path);
  try {
    const hash = createHash('sha256');
    const write = async (bytes: Uint8Array) => {
      throwIfAborted(signal, 'backup');
      hash.update(bytes);
      await file.appendFile(bytes);
    };
    const writeFrame = async (bytes: Uint8Array) => {
      await write(lengthOf(bytes));
      await write(bytes);
    };
    const header = Buffer.from(JSON.stringify({ ...description, key: keyring?.current }));
    await write(Buffer.from(OWN_SIGNATURE));
    await writeFrame(header);
    let position = 0;
    const writePiece = (bytes: Uint8Array) =>
      writeFrame(keyring?.encrypt(bytes, contextOf(header, position++)) ?? bytes);
    for await (const piece of pieces) await writePiece(pack(piece));
    if (keyring) await writePiece(new Uint8Array());
    await write(lengthOf(new Uint8Array()));
    await file.appendFile(hash.digest());
    await file.sync();
    await file.close();
    throwIfAborted(signal, 'backup');
    // Another system may have finished a backup to this path meanwhile.
    checkSameSystem(path, description);
    renameWithRetry(draft, path);
    flushFolder(dirname(path));
  } catch (error) {
    // Closing can fail on a full disk, which must not leave the draft behind.
    await file.close().catch(() => {});
    await rm(draft, { force: true });
    throw fileError(path, error, 'write');
  }
}

function checkSameSystem(path: string, { systemIds = [] }: BackupHeader): void {
  const stored = readHeader(path);
  const theirs = stored?.systemIds ?? [];
  if (systemIds.length === 0 || theirs.length === 0 || theirs.some((id) => systemIds.includes(id))) return;
  const message =
    `file: ${path} is a backup of another system, from ${stored!.time}, so it was not replaced. ` +
    'Choose another path, or delete the file';
  throw new BadOptionError('file', path, '', message);
}

/** Returns the header without verifying the backup, or undefined if the file is missing or its header is unreadable. */
function readHeader(path: string): BackupHeader | undefined {
  try {
    const start = readStart(path, HEADER_BYTES_MAX);
    const from = OWN_SIGNATURE.length + LENGTH_BYTES;
    return JSON.parse(start.toString(undefined, from, from + start.readUInt32LE(OWN_SIGNATURE.length)));
  } catch {
    // Such a file cannot be restored either.
    return undefined;
  }
}

function contextOf(header: Buffer, position: number): string {
  return `backup ${position} ${header.toString('latin1')}`;
}

/** Creates the temporary file. Another backup to the same path, in any process, may be using the usual name. */
async function openDraft(path: string): Promise<{ readonly draft: string; readonly file: FileHandle }> {
  for (let draft = `${path}.part`; ; draft = `${path}.${randomUUID()}.part`) {
    try {
      // A backup contains all data, so only its owner may access it.
      return { draft, file: await open(draft, 'wx', 0o600) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw fileError(path, error, 'write');
    }
  }
}

export interface Checked {
  readonly digest: string;
}

/**
 * Reads a whole backup, and returns its header and a digest of its content.
 * @throws BadBackupError if the backup is incomplete or corrupt.
 */
export async function checkBackup(
  path: string,
  progress: Progress,
): Promise<{ readonly header: BackupHeader } & Checked> {
  let first: Uint8Array | undefined;
  let checked: Checked | undefined;
  const frames = framesOf(path, progress, (result) => {
    checked = result;
  });
  for await (const frame of frames) first ??= frame;
  // The header is parsed last, because only the checksum shows that it is intact.
  return { header: JSON.parse(Buffer.from(first!).toString()), ...checked! };
}

/**
 * Yields the chunks of a backup in order.
 * @throws BadBackupError or EncryptionError, possibly after some chunks have been yielded.
 */
export async function* piecesOf<Kind extends Piece>({
  file,
  progress,
  keyring,
}: BackupSource): AsyncGenerator<Kind> {
  let header: Buffer | undefined;
  let isEncrypted = false;
  let position = 0;
  for await (const frame of framesOf(file, progress)) {
    if (header === undefined) {
      header = Buffer.from(frame);
      isEncrypted = 'key' in JSON.parse(header.toString());
      continue;
    }
    const bytes = keyring.decrypt(
      frame,
      contextOf(header, position++),
      !isEncrypted,
      () => `the backup ${file}`,
    );
    if (bytes.length === 0) return;
    yield unpack(bytes) as Kind;
  }
  if (isEncrypted) throw new BadBackupError(file, 'it is truncated');
}

async function* framesOf(
  path: string,
  { signal, onProgress }: Progress,
  onChecked?: (checked: Checked) => void,
): AsyncGenerator<Uint8Array> {
  const file = await open(path).catch((error: unknown) => Promise.reject(fileError(path, error, 'read')));
  try {
    const { size } = await file.stat();
    const reader = new CheckedReader(path, file);
    const [, format] = SIGNATURE.exec(Buffer.from(await reader.read(OWN_SIGNATURE.length)).toString()) ?? [];
    if (format === undefined) throw new BadBackupError(path, 'it does not start with a backup header');
    if (!FORMATS.includes(Number(format)))
      throw new BadBackupError(
        path,
        `it has format ${format}, which this release cannot read. Upgrade Synod`,
      );
    for (let readBytes = 0; ;) {
      throwIfAborted(signal, 'restore');
      onProgress?.(readBytes / size);
      const length = Buffer.from(await reader.read(LENGTH_BYTES)).readUInt32LE();
      if (length === 0) break;
      if (length > FRAME_BYTES_MAX) throw new BadBackupError(path, 'it is corrupt');
      yield await reader.read(length);
      readBytes += LENGTH_BYTES + length;
    }
    const digest = await reader.checkDigest();
    onChecked?.({ digest });
  } catch (error) {
    throw fileError(path, error, 'read');
  } finally {
    await file.close();
  }
}

/**
 * Converts a file system error to an error with a code. Errors from the source of the chunks pass through
 * unchanged.
 */
function fileError(path: string, error: unknown, access: 'read' | 'write'): unknown {
  if (!(isError(error) && 'syscall' in error)) return error;
  const diskError = diskErrorOf(path, error);
  if (!(diskError instanceof FolderNotWritableError)) return diskError;
  return new BadOptionError('file', path, `a backup file that this user can ${access} (${error.message})`);
}

class CheckedReader {
  readonly #path: string;
  readonly #file: FileHandle;
  readonly #hash: Hash = createHash('sha256');

  constructor(path: string, file: FileHandle) {
    this.#path = path;
    this.#file = file;
  }

  async read(length: number): Promise<Uint8Array> {
    const bytes = await this.#next(length);
    this.#hash.update(bytes);
    return bytes;
  }

  async checkDigest(): Promise<string> {
    const digest = this.#hash.digest();
    const matches = digest.equals(await this.#next(DIGEST_BYTES));
    if (!matches) throw new BadBackupError(this.#path, 'it is corrupt (checksum mismatch)');
    const { bytesRead } = await this.#file.read(Buffer.alloc(1));
    if (bytesRead > 0) throw new BadBackupError(this.#path, 'it has extra data after its end');
    return digest.toString('hex');
  }

  async #next(length: number): Promise<Uint8Array> {
    const bytes = Buffer.allocUnsafeSlow(length);
    for (let filled = 0; filled < length;) {
      const { bytesRead } = await this.#file.read(bytes, filled, length - filled);
      if (bytesRead === 0) throw new BadBackupError(this.#path, 'it is truncated');
      filled += bytesRead;
    }
    return bytes;
  }
}

function lengthOf(bytes: Uint8Array): Buffer {
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32LE(bytes.length);
  return length;
}
