import { statSync } from 'node:fs';
import { type ClusterFile, readClusterFile } from '../../../actors/storage/folder/cluster-file.ts';
import { pathExists } from '../../../actors/storage/folder/files.ts';
import type { JournalView } from '../../../actors/storage/journal.ts';
import { PROTOCOL_NAMES } from '../../cluster/protocols.ts';
import { BadOptionError } from '../../errors.ts';
import type { ActorRecord } from '../data/actor-record.ts';
import { UserData } from '../data/user-data.ts';
import type { ActorKey } from '../messages/addresses.ts';
import type { MachineHistory } from '../messages/executor-messages.ts';
import { ActorReader } from '../operating/actor-reader.ts';
import { ACTORS } from '../programs/replicated.ts';
import { ActorRecords } from '../shard/storage/actor-records.ts';
import { readMachineRecords } from '../shard/storage/machine-records.ts';
import { type CopyOptions, FolderCopy } from './folder-copy.ts';
import { FolderShard } from './folder-shard.ts';
import { replicatedJournals } from './replicated-journals.ts';

export interface StoredActorsOptions extends CopyOptions {
  /** The names of applications made by `fromMachine`. Their actors are read in addition to an actor system's. */
  readonly applications?: readonly string[];
}

/** The actors of a data folder that is not in use. */
export interface StoredActors extends AsyncDisposable {
  readonly shards: readonly StoredShard[];
  /**
   * Returns a reader for the actors of an application, by default those of the actor system.
   * @param onMissingTime Called for each actor that is read with the current time, because it has no entry time.
   * @param warn Called if a search may miss actors.
   * @throws BadOptionError if the folder has no such application.
   */
  reader(application?: string, onMissingTime?: () => void, warn?: (warning: Error) => void): ActorReader;
}

/** The actors of one thread of a durable system, or of one replicated application. */
export class StoredShard {
  readonly application: string;
  readonly #journal: JournalView;
  readonly #records: ActorRecords;

  constructor(application: string, journal: JournalView) {
    this.application = application;
    this.#journal = journal;
    this.#records = new ActorRecords(journal);
  }

  /** Returns the versions that have run, by machine. */
  histories(): MachineHistory[] {
    return Array.from(readMachineRecords(this.#journal), ([machine, { history }]) => ({ machine, history }));
  }

  /** Yields the keys of all actors in sorted order. */
  keys(): IterableIterator<ActorKey> {
    return this.#records.keys();
  }

  record(key: ActorKey): ActorRecord | undefined {
    return this.#records.actor(key)?.record;
  }
}

/**
 * Opens the actors of a durable or replicated data folder for reading. It does not change the folder, and runs
 * no user code.
 * @throws BadOptionError if the folder does not belong to an actor system.
 * @throws FolderInUseError if a process has the folder open.
 * @throws CorruptJournalError or CorruptRecordError if the system could not start from these files.
 */
export async function openStoredActors(
  folder: string,
  options: StoredActorsOptions = {},
): Promise<StoredActors> {
  const cluster = clusterFileOf(folder);
  const protocol = PROTOCOL_NAMES.find((name) => name === cluster?.protocol);
  if (cluster === undefined || (protocol === undefined && cluster.protocol !== ACTORS))
    throw notAnActorFolder(folder);
  const copy = await FolderCopy.open(
    folder,
    cluster,
    protocol === undefined ? 'refuse' : 'setAside',
    options,
  );
  try {
    const journals =
      protocol === undefined
        ? copy.nodes.map(({ journal }) => [ACTORS, journal] as const)
        : [
            ...replicatedJournals(protocol, copy.nodes, [
              ...new Set([ACTORS, ...(options.applications ?? [])]),
            ]),
          ];
    if (journals.length === 0) throw notAnActorFolder(folder, options.applications);
    return {
      shards: journals.map(([application, journal]) => new StoredShard(application, journal)),
      reader(wanted = ACTORS, onMissingTime = () => {}, warn = () => {}) {
        const shards = journals
          .filter(([application]) => application === wanted)
          .map(
            ([, journal]) =>
              new FolderShard({
                journal,
                isReplicated: protocol !== undefined,
                nowMs: Date.now(),
                onMissingTime,
              }),
          );
        if (shards.length === 0) throw notAnActorFolder(folder);
        const data = new UserData({ codecs: undefined, outgoing: { sent() {} } });
        return new ActorReader({ shards, data, machines: {}, warn });
      },
      [Symbol.asyncDispose]: () => copy[Symbol.asyncDispose](),
    };
  } catch (error) {
    await copy[Symbol.asyncDispose]();
    throw error;
  }
}

function clusterFileOf(folder: string): ClusterFile | undefined {
  return pathExists(folder) && statSync(folder).isDirectory() ? readClusterFile(folder) : undefined;
}

function notAnActorFolder(folder: string, applications: readonly string[] = []): BadOptionError {
  const names = applications.filter((name) => name !== ACTORS).map((name) => `"${name}"`);
  return new BadOptionError(
    'data',
    folder,
    names.length === 0
      ? 'the data folder of an actor system, or of a cluster that has run the given fromMachine applications'
      : `the data folder of a cluster that has run a fromMachine application named ${names.join(' or ')}`,
  );
}
