import { readdirSync, realpathSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { programNameIn } from '../../core/user-programs.ts';
import { pause } from '../../core/world.ts';
import { freshId, realClock } from '../../platform/real-time.ts';
import { ensureSupportedRuntime } from '../../platform/runtime.ts';
import {
  CorruptFolderError,
  FolderInUseError,
  PermissionModelError,
  WITHOUT_FSYNC,
  WrongFolderError,
  WrongNodeFolderError,
} from '../../platform/thread-errors.ts';
import { diskErrorOf } from '../disk/disk-errors.ts';
import { closedIncarnation, type Incarnations, nextIncarnation } from '../lmdb/incarnation.ts';
import {
  type ClusterFile,
  FORMAT_VERSION,
  folderNameOf,
  readClusterFile,
  writeClusterFile,
} from './cluster-file.ts';
import { closeToOthers, flushNames, makeFolder, pathExists } from './files.ts';
import { claimFolder, type FolderClaim, nameOfThisProcess } from './folder-lock.ts';
import { RECORD_LEASE_MS } from './process-records.ts';

const CLAIM_RETRY_MS = 250;

/** Identifies the cluster that a data folder belongs to. */
export interface ClusterIdentity {
  /** The protocol that the nodes run. */
  readonly protocol: string;
  /** All initial members. */
  readonly nodes: readonly string[];
  /** The cluster's id. Defaults to the id stored in the folder, or to a random id for a new folder. */
  readonly cluster?: string;
}

/**
 * Opens a data folder, creating it if necessary. A folder of an earlier format gets the current one before any node writes
 * to it, so that code that knows only the earlier format rejects it from then on.
 *
 *   DIR/cluster.json     the cluster's identity, its current members, and which of them have run
 *   DIR/in-use...        lock files, present while a process has the folder open
 *   DIR/NODE/journal/    the node's durable state
 *   DIR/NODE/store/      the node's write-behind records
 *
 * @throws WrongFolderError if the folder belongs to another cluster.
 * @throws FolderInUseError if the folder is already open.
 * @throws CorruptFolderError if `cluster.json` is corrupt, or missing from a folder that has data.
 * @throws an error from {@link diskErrorOf} if the disk fails.
 */
export async function openDataFolder(directory: string, identity: ClusterIdentity): Promise<DataFolder> {
  const { path, claimed } = await claim(directory);
  try {
    const known = readClusterFile(path) ?? initialize(path, identity);
    if (isOtherNode(known, identity))
      throw new WrongNodeFolderError(path, known.nodes[0]!, identity.nodes[0]!);
    const difference = differenceOf(known, identity);
    if (difference !== undefined) throw new WrongFolderError(path, difference, remedyFor(known, identity));
    const folder = new DataFolder(path, claimed, known);
    folder.raiseFormat(FORMAT_VERSION);
    // The data folder itself may have other uses, so only the nodes' folders are closed.
    const nodeFolders = known.members.map(folderNameOf);
    for (const name of readdirSync(path))
      if (nodeFolders.includes(name.replace(/\.damaged-\d+$/, ''))) closeToOthers(join(path, name));
    return folder;
  } catch (error) {
    claimed.release();
    throw diskErrorOf(path, error);
  }
}

/** An open data folder, held exclusively until it is disposed. */
export class DataFolder implements AsyncDisposable {
  readonly path: string;
  readonly #claim: FolderClaim;
  #known: ClusterFile;
  #released = false;

  constructor(path: string, claim: FolderClaim, known: ClusterFile) {
    this.path = path;
    this.#claim = claim;
    this.#known = known;
  }

  get identity(): Required<ClusterIdentity> {
    const { protocol, nodes, cluster } = this.#known;
    return { protocol, nodes, cluster };
  }

  /** The current members. */
  get members(): readonly string[] {
    return this.#known.members;
  }

  /** Members that were removed. */
  get removedNodes(): readonly string[] {
    return this.#known.former;
  }

  /** Returns the folder that holds a node's journal and store. */
  nodeFolder(name: string): string {
    return join(this.path, folderNameOf(name));
  }

  /** Durably adds a member, which starts without files. */
  async addMember(name: string): Promise<void> {
    // An interrupted removal of a member with the same name may have left files behind.
    await this.#removeFiles(name);
    const others = without(this.#known, name);
    const former = others.former.filter((other) => other !== name);
    this.#write({ ...others, members: [...this.members, name], former });
  }

  /** Durably removes a member, then deletes its files. */
  async removeMember(name: string): Promise<void> {
    const others = without(this.#known, name);
    this.#write({ ...others, former: [...new Set([...others.former, name])] });
    await this.#removeFiles(name);
  }

  /** Returns whether a member has run or was about to start. */
  hasRun(name: string): boolean {
    return this.#known.ran.includes(name);
  }

  /** Returns whether a member had lost its state as of its last start. */
  hasLost(name: string): boolean {
    return this.#known.lost.includes(name);
  }

  /** Returns the recorded incarnations of a member. */
  incarnationsOf(name: string): Incarnations {
    return this.#known.incarnations[name] ?? {};
  }

  /** Durably reserves an id for the next incarnation of each given member. */
  reserveIncarnations(names: readonly string[]): void {
    this.#noteIncarnations(names, (known) => ({ ...known, next: nextIncarnation(known) }));
  }

  /** Durably records that the given members are about to run. */
  noteRan(names: readonly string[]): void {
    const ran = [...new Set([...this.#known.ran, ...names])];
    this.#noteIncarnations(names, ({ last, next = last }) => (next === undefined ? {} : { last: next }), {
      ran,
    });
  }

  /**
   * Durably records that the files of these incarnations are closed. @param closed incarnation ids by member
   * name.
   */
  noteClosed(closed: ReadonlyMap<string, string>): void {
    this.#noteIncarnations([...closed.keys()], (known, name) =>
      known.last === closed.get(name) ? { ...known, last: closedIncarnation(known.last!) } : known,
    );
  }

  /** Durably records, for each given member, whether it has lost its state. */
  noteMemories(memories: readonly { readonly name: string; readonly isLost: boolean }[]): void {
    const lost = new Set(this.#known.lost);
    for (const { name, isLost } of memories) {
      if (isLost) lost.add(name);
      else lost.delete(name);
    }
    this.#write({ ...this.#known, lost: [...lost] });
  }

  /** Durably makes the releases that do not know a format reject the folder. */
  raiseFormat(format: number): void {
    if (format > this.#known.formatVersion) this.#write({ ...this.#known, formatVersion: format });
  }

  /** Releases the lock on the folder. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#released) this.#claim.release();
    this.#released = true;
  }

  #noteIncarnations(
    names: readonly string[],
    change: (known: Incarnations, name: string) => Incarnations,
    otherChanges: Partial<ClusterFile> = {},
  ): void {
    const changed = names.map((name) => [name, change(this.incarnationsOf(name), name)]);
    const incarnations = { ...this.#known.incarnations, ...Object.fromEntries(changed) };
    this.#write({ ...this.#known, ...otherChanges, incarnations });
  }

  #write(content: ClusterFile): void {
    if (isDeepStrictEqual(content, this.#known)) return;
    writeClusterFile(this.path, content);
    this.#known = content;
  }

  async #removeFiles(name: string): Promise<void> {
    try {
      await rm(this.nodeFolder(name), { recursive: true, force: true });
      flushNames(this.path);
    } catch (cause) {
      throw diskErrorOf(this.path, cause);
    }
  }
}

const OPENED_TWICE =
  'That is this process, so open the system once and share it, or close it first. If a hot reload has evaluated ' +
  'the module again, use the plugin for Next.js or Vite, or restart the process at each change (docs/actors/toolchains.md#frameworks)';

async function claim(directory: string): Promise<{ path: string; claimed: FolderClaim }> {
  ensureSupportedRuntime();
  // Node.js would name one missing flag after the other, although no flag is enough.
  if (process.permission !== undefined)
    throw new PermissionModelError(`using the data folder ${directory}`, WITHOUT_FSYNC);
  let path = directory;
  let claimed: ReturnType<typeof claimFolder>;
  try {
    makeFolder(directory);
    path = realpathSync(directory);
    claimed = claimFolder(path);
    // A container that restarts after a kill must outwait the record of its predecessor.
    for (
      let waitedMs = 0;
      'mayExpire' in claimed && waitedMs <= RECORD_LEASE_MS;
      waitedMs += CLAIM_RETRY_MS
    ) {
      await pause(realClock, CLAIM_RETRY_MS);
      claimed = claimFolder(path);
    }
  } catch (cause) {
    throw diskErrorOf(path, cause);
  }
  if ('owner' in claimed)
    throw new FolderInUseError(
      path,
      claimed.owner,
      claimed.owner === nameOfThisProcess() ? OPENED_TWICE : undefined,
    );
  return { path, claimed };
}

/**
 * Initializes a new folder for a cluster. @throws CorruptFolderError if the folder already holds node data.
 */
function initialize(path: string, { protocol, nodes, cluster = freshId() }: ClusterIdentity): ClusterFile {
  const ours = nodes.map(folderNameOf);
  const journal = readdirSync(path).find(
    (name) => ours.includes(name) || pathExists(join(path, name, 'journal', 'data.mdb')),
  );
  if (journal !== undefined) {
    throw new CorruptFolderError(
      path,
      `it contains the journal ${journal} but no cluster.json to identify its cluster`,
    );
  }
  const content = {
    formatVersion: FORMAT_VERSION,
    protocol,
    nodes: [...nodes],
    cluster,
    members: [...nodes],
    former: [],
    ran: [],
    lost: [],
    incarnations: {},
  };
  writeClusterFile(path, content);
  return content;
}

function without(content: ClusterFile, name: string): ClusterFile {
  const others = (names: readonly string[]) => names.filter((other) => other !== name);
  const { members, ran, lost } = content;
  const { [name]: _, ...incarnations } = content.incarnations;
  return { ...content, members: others(members), ran: others(ran), lost: others(lost), incarnations };
}

/** Returns the remedy for an actor system whose `threads` or `replicate` option has changed. */
function remedyFor(known: ClusterFile, requested: ClusterIdentity): string | undefined {
  const protocols = [known.protocol, requested.protocol];
  const isMovable = protocols.every((protocol) => ['actors', 'raft', 'paxos'].includes(protocol));
  if (!isMovable || !protocols.includes('actors')) return undefined;
  return (
    'to change `threads`, or to add or remove `replicate`, open it with its previous options, call ' +
    '`system.backUp(file)`, and restore the file to a new folder with `restoreBackup` or `synod restore`'
  );
}

/** On several hosts, each folder holds one node. */
function isOtherNode(known: ClusterFile, requested: ClusterIdentity): boolean {
  if (known.protocol !== requested.protocol) return false;
  return known.nodes.length === 1 && requested.nodes.length === 1 && known.nodes[0] !== requested.nodes[0];
}

function differenceOf(known: ClusterFile, requested: ClusterIdentity): string | undefined {
  if (programNameIn(known.protocol) === requested.protocol && known.nodes.length === 1)
    return `it holds one node of the program ${requested.protocol}, as \`synod serve\` and joinProgram store it`;
  if (known.protocol !== requested.protocol) return `it runs ${known.protocol}, not ${requested.protocol}`;
  if (known.nodes.length !== requested.nodes.length) {
    const unit = known.protocol === 'actors' ? 'threads' : 'nodes';
    return `it has ${known.nodes.length} ${unit}, not ${requested.nodes.length}`;
  }
  if (requested.nodes.some((name) => !known.nodes.includes(name))) {
    return `its nodes are ${known.nodes.join(', ')}, not ${requested.nodes.join(', ')}`;
  }
  if (requested.cluster !== undefined && known.cluster !== requested.cluster) {
    return `its id is ${known.cluster}, not ${requested.cluster}`;
  }
  return undefined;
}
