import { join } from 'node:path';
import { CorruptFolderError, WrongFolderError } from '../../platform/thread-errors.ts';
import type { Incarnations } from '../lmdb/incarnation.ts';
import { checksumError, readCheckedJson, writeCheckedJson } from './checked-json.ts';
import { pathExists } from './files.ts';

/**
 * The version of the data folder format that this release writes. All earlier versions can be read:
 * - Version 1 records neither the members nor which nodes have run.
 * - Logs have one segment in version 2 and two in version 3. Stores in these versions have no tables.
 * - Version 5 changed the records of actor systems, which convert version 4 records themselves.
 * - Version 6 added node identities and checks for lost data.
 * - Version 7 added the index and the histories of actor systems, which index earlier actors themselves.
 * - Version 8 added the patches of large snapshots, and replies that refer to them.
 * - Only actor systems have the versions 11 to 15, which added the data of functions and queues.
 * - Version 17 changed the meaning of sessions, snapshot generations, run numbers, ballots and rosters, and added the
 *   record of an arriving snapshot and the checksums of a transaction's reads.
 * - Version 18 added the date, the seed and the digest of the code to log entries, and the floor of positions after a restore.
 *   Actor systems got Temporal values, the seeds of functions, the digests of inputs, and the name of a schema's application.
 */
export const FORMAT_VERSION: number = 18;

/** The readable versions above 8. They mean the same in a folder, a PostgreSQL schema and a backup. */
export const SHARED_FORMATS: readonly number[] = [11, 12, 14, 15, 17, FORMAT_VERSION];

const FILE = 'cluster.json';

/** The content of a data folder's `cluster.json`. */
export interface ClusterFile {
  readonly formatVersion: number;
  /** The protocol that the nodes run. */
  readonly protocol: string;
  /** The initial members. */
  readonly nodes: readonly string[];
  /** The cluster's id. */
  readonly cluster: string;
  /** The id of the system from whose backup the folder was restored. */
  readonly restoredFrom?: string;
  /** The current members. */
  readonly members: readonly string[];
  /** Members that were removed. */
  readonly former: readonly string[];
  /** Members that have run or were about to start. */
  readonly ran: readonly string[];
  /** Members that lost their state and, as of their last start, had written nothing since. */
  readonly lost: readonly string[];
  /**
   * The last incarnation of each member; see `incarnation.ts`. Releases that do not track incarnations omit
   * this field.
   */
  readonly incarnations: Readonly<Record<string, Incarnations>>;
}

/** Returns the format of a data folder, even one that this release cannot open, or undefined if it is none. */
export function readFolderFormat(path: string): unknown {
  const content = readCheckedJson(join(path, FILE))?.content;
  return content !== undefined && 'formatVersion' in content ? content.formatVersion : undefined;
}

/**
 * Reads the `cluster.json` of a data folder. Returns undefined if the file does not exist.
 * @throws CorruptFolderError, WrongFolderError, or a disk error.
 */
export function readClusterFile(path: string): ClusterFile | undefined {
  const file = readCheckedJson(join(path, FILE));
  if (file === undefined) return undefined;
  const { content, checksum } = file;
  if (!('formatVersion' in content)) throw new CorruptFolderError(path, `its ${FILE} is not a Synod file`);
  const formatVersion = content.formatVersion as number;
  if (![1, 2, 3, 4, 5, 6, 7, 8, ...SHARED_FORMATS].includes(formatVersion)) {
    throw new WrongFolderError(
      path,
      `its format is ${JSON.stringify(formatVersion)}, which this release cannot read`,
      'open it with the release of Synod that has written it, or a later one',
      'another release of Synod',
    );
  }
  const completed = {
    former: [],
    incarnations: {},
    ...(formatVersion === 1 && 'nodes' in content ? fieldsOfVersion1(path, content.nodes) : {}),
    ...content,
  };
  if (!isClusterFile(completed)) throw new CorruptFolderError(path, `its ${FILE} is incomplete`);
  if (checksum === 'invalid' || (checksum === 'missing' && formatVersion >= 6))
    throw checksumError(join(path, FILE));
  const { protocol, nodes, cluster, members, former, ran, lost, incarnations, restoredFrom } = completed;
  const known = { formatVersion, protocol, nodes, cluster, members, former, ran, lost, incarnations };
  return restoredFrom === undefined ? known : { ...known, restoredFrom };
}

/** Returns the ids by which the backups of a folder are recognized. */
export function systemIdsOf({ cluster, restoredFrom }: ClusterFile): string[] {
  return [restoredFrom ?? cluster];
}

/**
 * Derives the fields that version 1 lacks. In that version all nodes started together, so if any node has
 * files, all have run.
 */
function fieldsOfVersion1(path: string, nodes: unknown): Partial<Record<keyof ClusterFile, unknown>> {
  const ran = areNames(nodes) && nodes.some((name) => pathExists(join(path, folderNameOf(name))));
  return { members: nodes, ran: ran ? nodes : [], lost: [] };
}

/** Replaces `cluster.json` atomically and durably. @throws a disk error. */
export function writeClusterFile(path: string, content: ClusterFile): void {
  writeCheckedJson(join(path, FILE), content);
}

function isClusterFile(content: object): content is ClusterFile {
  return (
    'protocol' in content &&
    typeof content.protocol === 'string' &&
    'cluster' in content &&
    typeof content.cluster === 'string' &&
    'nodes' in content &&
    areNames(content.nodes) &&
    'members' in content &&
    areNames(content.members) &&
    content.members.length > 0 &&
    'former' in content &&
    areNames(content.former) &&
    'ran' in content &&
    areNames(content.ran) &&
    'lost' in content &&
    areNames(content.lost) &&
    'incarnations' in content &&
    areIncarnations(content.incarnations)
  );
}

function areIncarnations(content: unknown): content is ClusterFile['incarnations'] {
  if (typeof content !== 'object' || content === null) return false;
  return Object.values(content).every(
    (ofNode) => typeof ofNode === 'object' && ofNode !== null && areNames(Object.values(ofNode)),
  );
}

function areNames(content: unknown): content is readonly string[] {
  return Array.isArray(content) && content.every((name) => typeof name === 'string');
}

/** Returns the name of a node's folder, escaped so that it is unique and valid on every file system. */
export function folderNameOf(node: string): string {
  return encodeURIComponent(node).replaceAll('.', '%2E');
}
