import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { checksumError, readCheckedJson, writeCheckedJson } from '../../storage/folder/checked-json.ts';
import { makeFolder } from '../../storage/folder/files.ts';
import type { Roster } from './roster.ts';
import type { History, IncarnationIds } from './runs.ts';

/** The `host:port` address of each node, by name. */
export type Addresses = Readonly<Record<string, string>>;

/** What a node knows about its cluster, and shares with its peers. */
export interface ClusterView {
  readonly roster: Roster;
  /** The initial members. */
  readonly founders: readonly string[];
  /** The current voters and learners. */
  readonly members: readonly string[];
  /**
   * A quorum needs a majority of each of these sets. There are two while the voters change. Undefined if every member
   * votes.
   */
  readonly voterSets?: readonly (readonly string[])[];
  /** Removed members. Their names are never reused. */
  readonly removed: readonly string[];
  /** The addresses that the nodes have announced. */
  readonly addresses: Addresses;
  /** The cluster whose backup this one was restored from, if the backup names it. */
  readonly restoredFrom?: Roster;
  /** The incarnations of the nodes that have rejoined, ended or not. A node inherits them when it enters or rejoins. */
  readonly knownLives?: IncarnationIds;
}

/** What a node stores about itself and its cluster, beside its journal. */
export interface MemberRecord extends ClusterView, History {
  /**
   * The member list at the node's first start. Undefined until the list of an upgraded folder has been
   * checked.
   */
  readonly listed?: readonly string[];
  /** The incarnations that a later incarnation has replaced. */
  readonly endedLives?: IncarnationIds;
  /** Whether the node has rejoined without its data. If so, an empty journal counts as lost. */
  readonly hasRejoined?: boolean;
  /** Set if a peer remembers a later state than the journal contains. */
  readonly outdated?: { readonly reason: string };
  /** The id of the last run's start marker, and the peers that have confirmed that run or were accepted by it. Set if the policy accepts lost data. */
  readonly lastStart?: { readonly id: string; readonly peers: readonly string[] };
}

/** What releases up to data format 5 stored about the peers that a node had connected to. */
export type EarlierPeers = Readonly<Record<string, { readonly folder?: string; readonly address?: string }>>;

export interface MemberStore {
  /** Whether the record is lost when the node stops, as its journal is. */
  readonly isVolatile: boolean;
  read(): MemberRecord | undefined;
  readEarlierPeers(): EarlierPeers;
  /** Writes the record, and returns after it is on disk. */
  write(record: MemberRecord): void;
}

/**
 * Returns a store that keeps the record in a node's folder. Its methods throw CorruptFolderError or a disk
 * error.
 */
export function memberFileIn(nodeFolder: string): MemberStore {
  const path = join(nodeFolder, 'member.json');
  const earlierPath = join(nodeFolder, 'peers.json');
  return {
    isVolatile: false,
    read() {
      const file = readCheckedJson(path);
      if (file !== undefined && file.checksum !== 'valid') throw checksumError(path);
      return file?.content as MemberRecord | undefined;
    },
    readEarlierPeers() {
      const peers = readCheckedJson(earlierPath)?.content ?? {};
      if (!Object.values(peers).every(isEarlierPeer)) throw checksumError(earlierPath);
      return peers as EarlierPeers;
    },
    write(record) {
      makeFolder(nodeFolder);
      writeCheckedJson(path, record);
      rmSync(earlierPath, { force: true });
    },
  };
}

/** The store of a node without a data folder. Every start of that node finds nothing. */
export const NO_MEMBER_FILE: MemberStore = {
  isVolatile: true,
  read: () => undefined,
  readEarlierPeers: () => ({}),
  write: () => {},
};

/** Returns the record of a node that has not run yet. */
export function initialRecord(cluster: string, founders: readonly string[]): MemberRecord {
  return {
    roster: { cluster, nodes: {} },
    founders,
    members: founders,
    removed: [],
    addresses: {},
    listed: founders,
    runs: [],
  };
}

function isEarlierPeer(value: unknown): boolean {
  return (
    typeof value === 'object' &&
    value !== null &&
    Object.values(value).every((detail) => typeof detail === 'string')
  );
}
